"""Services that start as forks of a process that has imported their modules.

A fork runs after milliseconds, where a new interpreter imports for half a second, and it shares the memory of the
modules.
"""

from __future__ import annotations

import ctypes
import gc
import importlib
import os
import runpy
import signal
import sys
import time
import traceback
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path

import steersman
from steersman.server.imports import without_collector

from host.services.program import BUILD_VARIABLE

# The services of a machine, each with a module that imports nearly all of its code.
SERVICES = {
    "store": "store.bootstrap",
    "apiserver": "apiserver.bootstrap",
    "scheduler": "scheduler.bootstrap",
    "controllers": "controllers.bootstrap",
    "nodeagent": "nodeagent.bootstrap",
    "netproxy": "netproxy.bootstrap",
    "addons.dns": "addons.dns.bootstrap",
    "addons.local_volumes": "addons.local_volumes.bootstrap",
}
# The same for services that only some supervisors have.
_FURTHER = {"lab.simulated.nodes": "lab.simulated.nodes.bootstrap"}
# Arguments of prctl(2) that set the memory map of a process, with the place of the command line that /proc shows.
_PR_SET_MM, _PR_SET_MM_MAP = 35, 14
# A running process cannot take over changes of these variables.
_AT_START = ("FAKETIME", "LD_", "MALLOC_", "PYTHON")

_loaded: dict[str, float] = {}
"""Time at which the modules of a program were imported, by program."""
_files = b""
"""The files of the loaded modules, separated by NUL. A fork that visited the modules would copy 10 MB of pages."""
_command_line = ctypes.create_string_buffer(0)
"""The command line that /proc shows. Its memory must not be freed."""


def load(programs: Mapping[str, str]) -> None:
    """Import modules, before the first fork.

    Args:
        programs: by program, "store" for `python -m store`, a module that imports nearly all of its code.
    """
    global _files
    # NumPy starts threads otherwise, which forks do not have.
    os.environ["OPENBLAS_NUM_THREADS"] = "1"
    # The collector would also write to the shared pages later.
    with without_collector():
        # Before all others, because it keeps structlog from loading rich.
        importlib.import_module("steersman.server.logs")
        try:
            for program, module in programs.items():
                _loaded[program] = time.time()
                importlib.import_module(module)
        finally:
            _files = b"\0".join(os.fsencode(getattr(each, "__file__", None) or "") for each in [*sys.modules.values()])


def load_service(words: Sequence[str]) -> None:
    """Import the modules of a service, before the fork that runs its command line.

    Modules of two versions do not fit together: after an upgrade, no others are imported.
    """
    program = _program(_without_nice(words)[1])
    module = SERVICES.get(program) or _FURTHER.get(program)
    if module and program not in _loaded and not (_loaded and _has_changed(min(_loaded.values()))):
        # Otherwise the service itself reports the error.
        with suppress(Exception):
            load({program: module})


def _without_nice(words: Sequence[str]) -> tuple[int, list[str]]:
    """Return the niceness and the rest of a command line."""
    if words[0] == "nice":
        return int(words[1].partition("=")[2]), list(words[2:])
    return 0, list(words)


def _program(command: Sequence[str]) -> str:
    """Return the program of `python -m PROGRAM`; empty: it is another command."""
    return command[2] if len(command) > 2 and list(command[:2]) == [sys.executable, "-m"] else ""


def run(words: Sequence[str], environment: Mapping[str, str]) -> None:
    """Run a program in this process, a fork, and exit as it does.

    Return if that needs a new interpreter: the program is not loaded, its code has changed since, or the environment
    replaces libraries.

    Args:
        words: a command line; `nice --adjustment=N` may stand before it.
        environment: its variables.
    """
    niceness, command = _without_nice(words)
    program = _program(command)
    if program not in _loaded:
        return
    if _at_start(environment) != _at_start(os.environ) or _has_changed(_loaded[program]):
        return
    if environment.get(BUILD_VARIABLE, steersman.__version__) != steersman.__version__:
        return
    if not show_command_line(command):
        return
    os.nice(niceness)
    os._exit(_run_module(command[2:], environment))


def _run_module(words: list[str], environment: Mapping[str, str]) -> int:
    """Run a module as the main program; return its exit code."""
    for number in (signal.SIGTERM, signal.SIGQUIT, signal.SIGHUP, signal.SIGCHLD, signal.SIGUSR2):
        signal.signal(number, signal.SIG_DFL)
    signal.signal(signal.SIGINT, signal.default_int_handler)
    os.environ.clear()
    os.environ.update(environment)
    sys.argv = words
    # Files of the parent are closed, but their objects exist. Collected later, they would close files of this program.
    gc.freeze()
    code = 0
    try:
        runpy.run_module(words[0], run_name="__main__", alter_sys=True)
    except SystemExit as error:
        if isinstance(error.code, str):
            print(error.code, file=sys.stderr)
        code = error.code if isinstance(error.code, int) else int(error.code is not None)
    except BaseException:  # As the interpreter does it at the top.
        traceback.print_exc()
        code = 1
    for stream in (sys.stdout, sys.stderr):
        with suppress(OSError, ValueError):
            stream.flush()
    return code


class _MemoryMap(ctypes.Structure):
    """The kernel's `prctl_mm_map`."""

    _fields_ = [
        *((f"{end}_{name}", ctypes.c_uint64) for name in ("code", "data") for end in ("start", "end")),
        *((name, ctypes.c_uint64) for name in ("start_brk", "brk", "start_stack")),
        *((f"{name}_{end}", ctypes.c_uint64) for name in ("arg", "env") for end in ("start", "end")),
        ("auxv", ctypes.c_void_p),
        ("auxv_size", ctypes.c_uint32),
        ("exe_fd", ctypes.c_uint32),
    ]


def show_command_line(words: Sequence[str]) -> bool:
    """Set the command line of this process in /proc; return False if the kernel cannot."""
    global _command_line
    data = b"".join(os.fsencode(word) + b"\0" for word in words)
    _command_line = ctypes.create_string_buffer(data, len(data))
    # The name before the parenthesis may contain spaces. Numbers are those of proc(5), from the third on.
    known = Path("/proc/self/stat").read_text().rpartition(")")[2].split()
    fields = {number: int(text) for number, text in enumerate(known[1:], 4)}
    libc = ctypes.CDLL(None)
    libc.sbrk.restype = ctypes.c_void_p
    wanted = _MemoryMap(
        start_code=fields[26],
        end_code=fields[27],
        start_data=fields[45],
        end_data=fields[46],
        start_brk=fields[47],
        brk=libc.sbrk(0),
        start_stack=fields[28],
        arg_start=ctypes.addressof(_command_line),
        arg_end=ctypes.addressof(_command_line) + len(data),
        env_start=fields[50],
        env_end=fields[51],
        exe_fd=2**32 - 1,
    )
    size = ctypes.c_ulong(ctypes.sizeof(wanted))
    return bool(libc.prctl(_PR_SET_MM, _PR_SET_MM_MAP, ctypes.byref(wanted), size, ctypes.c_ulong(0)) == 0)


def _at_start(environment: Mapping[str, str]) -> dict[str, str]:
    return {name: value for name, value in environment.items() if name.startswith(_AT_START)}


def _has_changed(since: float) -> bool:
    """Return whether the file of a loaded module is newer than a given time, or missing."""
    try:
        return any(os.stat(file).st_mtime > since for file in _files.split(b"\0") if file)  # noqa: PTH116
    except OSError:
        return True
