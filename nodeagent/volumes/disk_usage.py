"""Measurement of directory trees with coreutils.

A container can nest directories deeper than Python's recursion limit and the agent's file descriptors allow, and
replace a directory with a symbolic link at any time. `du` handles both.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from pathlib import Path


async def bytes_used(paths: Iterable[Path]) -> dict[Path, int]:
    """Return the disk usage of each existing path, without crossing mount points.

    It may take minutes; cancel it to give up.
    """
    present = {str(path): path for path in paths if path.exists()}
    if not present:
        return {}
    counting = await asyncio.create_subprocess_exec(
        *("du", "--summarize", "--one-file-system", "--block-size=1", "--", *present),
        stdin=asyncio.subprocess.DEVNULL,
        stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.DEVNULL,
    )
    try:
        output, _ = await counting.communicate()
    finally:
        if counting.returncode is None:
            counting.kill()
    # `du` fails if files are deleted while it runs, but its sums are usable.
    lines = (line.partition("\t") for line in output.decode().splitlines())
    return {present[path]: int(size) for size, _, path in lines if path in present}
