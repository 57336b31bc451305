"""Clients in other languages, and the apiserver that they call."""

from __future__ import annotations

import asyncio
import os
import subprocess
from pathlib import Path

from steersman.server.pki import key_pem, new_key

from tests.scheduler.control_plane import ControlPlane

GRPCURL = "github.com/fullstorydev/grpcurl/cmd/grpcurl@v1.9.4"
BUILD = Path(__file__).parents[2] / "build"
GRPCURL_DIRECTORY = BUILD / GRPCURL.rpartition("/")[2]
PROTO = Path(__file__).parents[2] / "proto"


class Served(ControlPlane):
    """A control plane that also signs tokens, with the address of its apiserver."""

    address = ""
    """host:port of the apiserver, on the loopback."""

    def start(self, *arguments: str) -> subprocess.Popen[bytes]:
        if arguments[0] == "apiserver":
            key = self.folder / "sa.key"
            key.write_bytes(key_pem(new_key()))
            arguments = (*arguments, "--service-account-signing-key-file", str(key))
            self.address = arguments[arguments.index("--bind-address") + 1]
        return super().start(*arguments)


def declared_services() -> set[str]:
    """Return the full names of the services in proto/steersman, for every component."""
    return {
        f"steersman.{path.parent.parent.name}.{path.parent.name}.{line.split()[1]}"
        for path in PROTO.glob("steersman/*/*/*.proto")
        for line in path.read_text().splitlines()
        if line.startswith("service ")
    }


async def run(*command: str, cwd: Path | None = None, **environment: str) -> tuple[int, str]:
    """Run a program to its end; return its exit code and all that it wrote."""
    process = await asyncio.create_subprocess_exec(
        *command,
        cwd=cwd,
        env={**os.environ, **environment},
        stdin=asyncio.subprocess.DEVNULL,
        stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.STDOUT,
    )
    try:
        async with asyncio.timeout(240):
            output, _ = await process.communicate()
    except BaseException:
        process.kill()
        await process.wait()
        raise
    assert process.returncode is not None
    return process.returncode, output.decode()


async def grpcurl_directory() -> Path:
    """Return the directory of grpcurl, which Go builds once."""
    cache = GRPCURL_DIRECTORY
    if not (cache / "grpcurl").exists():
        # The module cache stays writable, so that build/ can be removed like everything else in it.
        code, output = await run(
            "go", "install", GRPCURL, GOBIN=str(cache), GOPATH=str(cache / "go"), GOFLAGS="-modcacherw"
        )
        assert code == 0, output
    return cache
