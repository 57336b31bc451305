"""Subprocesses with clear errors."""

from __future__ import annotations

import subprocess
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from host.deadline import SAMPLE_S, Deadline
from host.errors import ClusterError

IDLE_MAX_S = 60.0


class CommandFailed(ClusterError):
    """A program failed.

    Attributes:
        command: what was run.
        output: what it said.
        code: its exit status; None: it did not end by itself.
    """

    def __init__(self, command: Sequence[str], output: str, code: int | None = None) -> None:
        super().__init__(f"{' '.join(command)}: {output.strip() or 'failed without output'}")
        self.command = command
        self.output = output
        self.code = code


def run(*command: str | Path, timeout_s: float | None = None, stdin: str | None = None) -> str:
    """Run a program and return its output.

    Args:
        command: the program and its arguments.
        timeout_s: seconds after which it is killed; None: a minute in which the machine makes no progress.
        stdin: its input.

    Raises:
        CommandFailed: it is missing, ended badly, or took too long.
    """
    words = [str(word) for word in command]
    pipe = subprocess.PIPE
    try:
        process = subprocess.Popen(words, stdin=None if stdin is None else pipe, stdout=pipe, stderr=pipe, text=True)
    except FileNotFoundError as error:
        raise CommandFailed(words, f"{words[0]} is not installed") from error
    with process:
        try:
            output, said = _communicate(process, stdin, timeout_s)
        except subprocess.TimeoutExpired as error:
            raise CommandFailed(words, f"timed out after {error.timeout:g} s") from error
        finally:
            process.kill()
    if process.returncode != 0:
        raise CommandFailed(words, said or output, process.returncode)
    return output


def _communicate(process: subprocess.Popen[str], stdin: str | None, timeout_s: float | None) -> tuple[str, str]:
    if timeout_s is not None:
        return process.communicate(stdin, timeout_s)
    # Only the first call of communicate() sends input, so it must not time out while the program is starting.
    with suppress(subprocess.TimeoutExpired):
        return process.communicate(stdin, SAMPLE_S if stdin is None else IDLE_MAX_S)
    deadline = Deadline(IDLE_MAX_S)
    while not deadline.has_passed():
        with suppress(subprocess.TimeoutExpired):
            return process.communicate(timeout=SAMPLE_S)
    raise subprocess.TimeoutExpired(process.args, round(deadline.waited_s))
