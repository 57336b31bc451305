"""Runs external programs."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Mapping, Sequence

NOT_INSTALLED = 127
"""Exit code of a program that is not installed."""


class ProgramError(Exception):
    """A program failed.

    Attributes:
        program: name of the program.
        code: exit code, 127 if it is not installed.
        stderr: its error output.
        stdout: its output.
    """

    def __init__(self, program: str, code: int, stderr: str, stdout: str = "") -> None:
        super().__init__(f"{program} failed ({code}): {stderr.strip() or 'no error output'}")
        self.program = program
        self.code = code
        self.stderr = stderr
        self.stdout = stdout


async def run(
    arguments: Sequence[str],
    *,
    text: str = "",
    environment: Mapping[str, str] | None = None,
    timeout_s: float = 60.0,
    is_silent: bool = False,
) -> str:
    """Run a program with `text` as its standard input and return its standard output. Cancelling kills the program.

    Args:
        arguments: the program and its arguments.
        text: its input.
        environment: additional variables.
        timeout_s: time after which it is killed.
        is_silent: whether any error output means that it failed, as with `ipvsadm --restore`, which exits with 0 then.

    Raises:
        ProgramError: the program is not installed, failed, or was killed after the timeout.
    """
    try:
        process = await asyncio.create_subprocess_exec(
            *arguments,
            stdin=asyncio.subprocess.PIPE,
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.PIPE,
            env={**os.environ, "LC_ALL": "C", **(environment or {})},
        )
    except OSError as error:
        raise ProgramError(arguments[0], NOT_INSTALLED, error.strerror or str(error)) from error
    try:
        async with asyncio.timeout(timeout_s):
            output, errors = await process.communicate(text.encode())
    except TimeoutError:
        raise ProgramError(arguments[0], -9, f"not done after {timeout_s:g} s") from None
    finally:
        # After a timeout, or if the caller was cancelled.
        if process.returncode is None:
            process.kill()
            await process.wait()
    if process.returncode or (is_silent and errors):
        raise ProgramError(
            arguments[0], process.returncode or 0, errors.decode(errors="replace"), output.decode(errors="replace")
        )
    return output.decode(errors="replace")
