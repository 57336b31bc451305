"""A client whose `exec` runs the command on this machine, for tests of copies."""

from __future__ import annotations

import asyncio
import os
from collections.abc import AsyncIterator
from pathlib import Path
from types import SimpleNamespace

from steersman.core.v1.pod_pb2 import PodExecRequest, PodExecResponse


class Here:
    """A simulated container over a local directory that records its commands."""

    def __init__(self, folder: Path, path: str = os.environ["PATH"]) -> None:
        self.folder = folder
        self.namespace = "default"
        self.commands: list[list[str]] = []
        self.pods = SimpleNamespace(rpc=SimpleNamespace(exec=self.exec))
        self._path = path

    async def exec(self, requests: AsyncIterator[PodExecRequest]) -> AsyncIterator[PodExecResponse]:
        start = (await anext(requests)).start
        self.commands.append(list(start.command))
        try:
            process = await asyncio.create_subprocess_exec(
                *start.command, stdin=-1, stdout=-1, stderr=-1, cwd=self.folder, env={"PATH": self._path}
            )
        except FileNotFoundError:
            yield PodExecResponse(exit_code=127)
            return
        assert process.stdin and process.stdout and process.stderr

        async def feed() -> None:
            assert process.stdin
            async for request in requests:
                if request.stdin_eof:
                    break
                process.stdin.write(request.stdin)
                await process.stdin.drain()
            process.stdin.close()

        feeding = asyncio.create_task(feed()) if start.stdin else None
        while piece := await process.stdout.read(1000):
            yield PodExecResponse(stdout=piece)
        complaints = await process.stderr.read()
        if complaints:
            yield PodExecResponse(stderr=complaints)
        yield PodExecResponse(exit_code=await process.wait())
        if feeding is not None:
            feeding.cancel()
            await asyncio.gather(feeding, return_exceptions=True)
