"""Command-line arguments of the log exporter."""

import argparse
from pathlib import Path


def parser() -> argparse.ArgumentParser:
    """Return the parser of the command line."""
    text = "Exports the logs of a node. The node agent starts this process, and it ends with the agent."
    result = argparse.ArgumentParser(prog="python -m nodeagent.log_export", description=text)
    result.add_argument("root", type=Path, help="root directory of the node agent")
    result.add_argument("node", help="name of the node")
    result.add_argument("url", help="URL of the collector")
    return result
