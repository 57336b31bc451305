"""h2spec, the public conformance suite for HTTP/2. It is built from the Go module proxy if Go is installed."""

from __future__ import annotations

import asyncio
import os
from pathlib import Path

import pytest

from tests.support.echo_server import Served

H2SPEC = "github.com/summerwind/h2spec/cmd/h2spec@v2.2.1+incompatible"
CACHE = Path(__file__).parents[2] / "build" / H2SPEC.rpartition("/")[2]

pytestmark = [
    pytest.mark.long,
    pytest.mark.needs("go"),
]


async def _run(*command: str, **environment: str) -> tuple[int, str]:
    process = await asyncio.create_subprocess_exec(
        *command,
        env={**os.environ, **environment},
        stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.STDOUT,
    )
    output, _ = await process.communicate()
    return process.returncode or 0, output.decode()


async def test_every_case_of_h2spec_passes(served: Served) -> None:
    program = CACHE / "h2spec"
    if not program.exists():
        # Keep the module cache writable, so that build/ can be deleted.
        code, output = await _run(
            "go", "install", H2SPEC, GOBIN=str(CACHE), GOPATH=str(CACHE / "go"), GOFLAGS="-modcacherw"
        )
        assert code == 0, output
    code, output = await _run(str(program), "-h", "127.0.0.1", "-p", str(served.port), "--timeout", "5")
    assert code == 0, output
    assert " 0 skipped, 0 failed" in output
