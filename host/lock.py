"""A lock, so that only one command at a time changes this computer."""

from __future__ import annotations

import fcntl
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from host.errors import ClusterError
from host.requirements import check_root

# Only root may write in /run. In /run/lock any user could hold the lock.
FILE = Path("/run/steersman.lock")


class Locked(ClusterError):
    """Another command changes this computer; the message names it."""


@contextmanager
def exclusive(command: str, file: Path = FILE) -> Iterator[None]:
    """Hold the lock for the duration of the block. It ends with the process, however that ends.

    Args:
        command: the command that holds it, for the error of others.
        file: the lock.

    Raises:
        RequirementsMissing: the process has no root rights.
        Locked: another process has the lock.
    """
    check_root(f"for {command}")
    with os.fdopen(os.open(file, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600), "r+") as content:
        try:
            fcntl.flock(content, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError as error:
            holder = content.read().strip() or "another command"
            raise Locked(f"{holder} is changing this machine; wait for it to finish, and try again") from error
        content.truncate()
        content.write(f"{command} (process {os.getpid()})")
        content.flush()
        yield
