"""The state of a cluster of `steer init`."""

from __future__ import annotations

import re

from tests.host.computers import Computer


def tokens(text: str) -> list[str]:
    """Return the tokens in the output of `steer init` or `steer token create`."""
    return re.findall(r" join \S+ (\S+)", text)


def ready_nodes(computer: Computer) -> set[str]:
    rows = [line.split() for line in computer.steer("get", "nodes").splitlines()[1:]]
    return {name for name, status, *_ in rows if status == "Ready"}
