"""Cleanups that outlive a killed test run: the next run performs them.

A record names a function and its arguments. Its owner holds a lock on it, which the kernel releases however the owner
ends, so runs side by side leave each other's labs alone.
"""

import fcntl
import importlib
import json
import os
import secrets
import warnings
from contextlib import contextmanager, suppress
from pathlib import Path

from lab import network
from lab.machines import process_tree

# Only root writes to /run, and a reboot empties it together with the namespaces and mounts.
RECORDS = Path(os.environ.get("STEERSMAN_TEST_RECORDS", "/run/steersman-tests"))


@contextmanager
def recorded(clean_up, *arguments):
    """Have the next run call a module's function with these strings, if this process is killed within the block."""
    if os.geteuid() != 0:
        yield
        return
    RECORDS.mkdir(mode=0o700, exist_ok=True)
    path = RECORDS / f"{secrets.token_hex(8)}.json"
    with path.with_suffix(".new").open("x") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        json.dump([clean_up.__module__, clean_up.__name__, *map(str, arguments)], file)
        file.flush()
        path.with_suffix(".new").rename(path)
        try:
            yield
        finally:
            path.unlink()


def remove_all():
    """Perform the cleanups of killed runs, latest first. One that fails brings a warning, and is not repeated."""
    if os.geteuid() != 0:
        return
    for path in sorted(RECORDS.glob("*.json"), key=_written, reverse=True):
        with suppress(FileNotFoundError, BlockingIOError), path.open() as file:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            path.unlink()
            module, name, *arguments = json.load(file)
            try:
                getattr(importlib.import_module(module), name)(*arguments)
            except Exception as error:
                warnings.warn(f"cleanup of a killed run failed: {module}.{name}{arguments}: {error!r}", stacklevel=1)


def _written(path):
    try:
        return path.stat().st_mtime_ns
    except FileNotFoundError:
        return 0


def remove_namespaces(prefix):
    """Kill the processes in the network namespaces with this prefix, and remove the namespaces."""
    found = network.namespaces(prefix)
    process_tree.end_all(found, grace_s=0)
    for name in found:
        network.remove(name)
