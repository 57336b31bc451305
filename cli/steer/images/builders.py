"""The programs that build Dockerfiles."""

from __future__ import annotations

import asyncio
import shutil
import sys
from asyncio.subprocess import DEVNULL, PIPE, STDOUT
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from steer.errors import CommandError

PROGRAMS = ("buildah", "podman", "docker")
OUTPUT_BYTES_KEPT = 4000


async def run_program(
    purpose: str,
    *command: str | Path,
    shows_output: bool = False,
    cwd: Path | None = None,
    env: Mapping[str, str] | None = None,
) -> None:
    """Run a program. Its output goes to standard error, or else its end is part of the CommandError of a failure."""
    process = await asyncio.create_subprocess_exec(
        *command, stdin=DEVNULL, stdout=PIPE, stderr=STDOUT, cwd=cwd, env=env
    )
    assert process.stdout is not None
    kept = b""
    try:
        while part := await process.stdout.read(65536):
            if shows_output:
                print(part.decode(errors="replace"), end="", file=sys.stderr, flush=True)
            else:
                kept = (kept + part)[-OUTPUT_BYTES_KEPT:]
        code = await process.wait()
    finally:
        if process.returncode is None:
            with suppress(ProcessLookupError):
                process.terminate()
    if code:
        raise CommandError(f"{purpose} failed with exit code {code}\n{kept.decode(errors='replace')}".strip())


@dataclass(frozen=True)
class Builder:
    """buildah, podman or docker. Methods raise CommandError."""

    program: str

    async def load(self, archive: Path) -> None:
        """Add the image in an archive to the builder's own images."""
        words = ("pull", f"docker-archive:{archive}") if self.program == "buildah" else ("load", f"--input={archive}")
        await self._run(*words)

    async def build(self, directory: Path, dockerfile: Path, name: str, flags: Sequence[str], archive: Path) -> None:
        """Build an image, and write it to an archive in the format of `docker save`."""
        id_file = archive.with_suffix(".id")
        # Only buildah has to be asked to cache its steps.
        cache = ["--layers"] if self.program == "buildah" else []
        files = (f"--file={dockerfile}", f"--iidfile={id_file}")
        await self._run("build", *cache, *files, f"--tag={name}", *flags, Path.cwd() / directory, shows_output=True)
        # By ID, because another build may have moved the name.
        image = id_file.read_text().strip().removeprefix("sha256:")
        if self.program == "buildah":
            await self._run("push", image, f"docker-archive:{archive}")
        else:
            await self._run("save", f"--output={archive}", image)

    async def _run(self, *words: str | Path, shows_output: bool = False) -> None:
        await run_program(f"{self.program} {words[0]}", self.program, *words, shows_output=shows_output)


async def find_builder(wanted: str | None) -> Builder:
    """Return the named builder, or the first one that works. Raises CommandError."""
    problems = []
    for program in [wanted] if wanted else PROGRAMS:
        if shutil.which(program) is None:
            problems.append(f"{program} is not installed")
            continue
        try:
            # Docker's client is often installed without a daemon that this user may call.
            await run_program(program, program, "images", "--quiet")
            return Builder(program)
        except CommandError as error:
            problems.append(str(error).replace("\n", ": ", 1))
    remedy = "install one (apt install buildah), or put the files on top of an image with --base IMAGE"
    raise CommandError("\n  ".join([f"a Dockerfile needs a builder; {remedy}", *problems]))
