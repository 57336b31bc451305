"""A slow disk: `python -m tests.support.stalling_disk MS MOUNT`, until standard input ends.

The file system at MOUNT is frozen for MS milliseconds again and again, so that its writers wait. It is a process of
its own, which thaws the file system even if the test is killed: nothing could end the writers otherwise.
"""

from __future__ import annotations

import fcntl
import os
import select
import signal
import sys
from pathlib import Path

_FREEZE, _THAW = 0xC0045877, 0xC0045878
WORKS_S = 0.05


def has_input_ended(timeout_s: float) -> bool:
    return bool(select.select([sys.stdin], [], [], timeout_s)[0])


def main(stall_ms: str, mount: str) -> None:
    # The request freezes the whole file system that contains the directory.
    assert Path(mount).is_mount() and mount != "/", f"{mount} is not a file system of its own"
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    directory = os.open(mount, os.O_RDONLY)
    print("ready", flush=True)
    while not has_input_ended(WORKS_S):
        try:
            fcntl.ioctl(directory, _FREEZE)
            has_input_ended(float(stall_ms) / 1000)
        finally:
            fcntl.ioctl(directory, _THAW)


if __name__ == "__main__":
    main(*sys.argv[1:])
