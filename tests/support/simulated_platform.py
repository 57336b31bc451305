"""Runs Python with only those parts of the standard library that another system has.

    python simulated_platform.py Windows -m steer.main get pods
    python simulated_platform.py macOS -c "import steersman"

It is a simulation on Linux: kernel, paths and `sys.platform` stay as they are. The names include all that
`mypy --platform win32` and `--platform darwin` found in the clients' code.
"""

from __future__ import annotations

import asyncio
import importlib
import runpy
import socket
import sys
from contextlib import suppress
from functools import partial
from typing import NoReturn

_LINUX_ONLY = "os.memfd_create os.MFD_CLOEXEC os.O_PATH os.fdatasync time.CLOCK_BOOTTIME socket.TCP_USER_TIMEOUT"
_POSIX_ONLY = """
    os.O_NOFOLLOW os.O_DIRECTORY os.O_CLOEXEC os.fchmod os.chown os.getuid os.geteuid os.killpg os.statvfs
    signal.SIGALRM signal.SIGWINCH signal.SIGHUP signal.SIGPIPE signal.alarm socket.AF_UNIX time.clock_gettime
"""
ABSENT_NAMES = {"macOS": f"{_LINUX_ONLY} socket.TCP_KEEPIDLE", "Windows": f"{_LINUX_ONLY} {_POSIX_ONLY}"}
WINDOWS_ABSENT_MODULES = ("termios", "tty", "pty", "fcntl", "resource", "pwd", "grp")
WINDOWS_ABSENT_LOOP_METHODS = ("add_reader", "add_writer", "add_signal_handler", "create_unix_connection")


def command(system: str, *words: str) -> list[str]:
    """Return the command that runs Python with these arguments, as on the system."""
    return [sys.executable, "-P", __file__, system, *words]


def _not_implemented(*_arguments: object, **_options: object) -> NoReturn:
    raise NotImplementedError


def _simulate(system: str) -> None:
    # Event loops need a pair of sockets, whose default family on Linux is about to be removed.
    socket.socketpair = partial(socket.socketpair, socket.AF_UNIX)
    for name in ABSENT_NAMES[system].split():
        module, attribute = name.split(".")
        with suppress(AttributeError):
            delattr(importlib.import_module(module), attribute)
    if system == "Windows":
        sys.modules.update(dict.fromkeys(WINDOWS_ABSENT_MODULES))
        for method in WINDOWS_ABSENT_LOOP_METHODS:
            setattr(asyncio.SelectorEventLoop, method, _not_implemented)
        sys.stdout.reconfigure(encoding="cp1252")


if __name__ == "__main__":
    _, chosen, mode, *sys.argv = sys.argv
    _simulate(chosen)
    if mode == "-m":
        runpy.run_module(sys.argv[0], run_name="__main__", alter_sys=True)
    else:
        exec(sys.argv[0], {"__name__": "__main__"})
