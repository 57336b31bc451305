"""Commands, arguments and flags of `steer` and of the services."""

from __future__ import annotations

import json
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from tools.compat.surface import Surface, collect


def read(tree: Path) -> Surface:
    """Return the surface of the programs of a tree.

    Raises:
        SystemExit: a program fails before it parses its arguments.
    """
    script = Path(__file__).with_name("list_commands.py")
    done = subprocess.run([sys.executable, script, tree], capture_output=True, text=True, timeout=300)
    if done.returncode != 0:
        raise SystemExit(f"cannot list the commands of {tree}:\n{done.stderr}")
    return collect((element, json.dumps(form, separators=(",", ":"))) for element, form in json.loads(done.stdout))


def compare(old: str, new: str) -> Iterator[str]:
    """Yield the reasons why a command line for one form of a command, argument or flag fails with another."""
    before, after = json.loads(old), json.loads(new)
    if after["values"][0] > before["values"][0]:
        yield f"needs {after['values'][0]} values, was {before['values'][0]}"
    if after["values"][1] < before["values"][1]:
        yield f"takes at most {after['values'][1]} values, was {before['values'][1]}"
    if added := set(after.get("required", ())) - set(before.get("required", ())):
        yield f"requires {', '.join(sorted(added))}"
    if "choices" in after and "choices" not in before:
        yield f"takes only {', '.join(after['choices'])}"
    elif "choices" in after and (lost := set(before["choices"]) - set(after["choices"])):
        yield f"no longer takes {', '.join(sorted(lost))}"
    if "repeats" in before and "repeats" not in after:
        yield "cannot be repeated"
