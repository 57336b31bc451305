"""`steer` against an apiserver without controllers."""

from __future__ import annotations

import asyncio
import json
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest
from steersman import config
from steersman.client import Api
from steersman.config import Context

from tests.support.apiserver.server import Served
from tests.support.steer_command import Done, run_steer


@dataclass(frozen=True)
class Steer:
    """`steer` as one user.

    Attributes:
        file: the client configuration.
        folder: directory for files of the test.
    """

    file: Path
    folder: Path

    async def __call__(self, *words: str, stdin: str | bytes = "", env: dict[str, str] | None = None) -> Done:
        """Run a command concurrently with the apiserver; a traceback fails the test."""
        return await asyncio.to_thread(run_steer, self.file, *words, stdin=stdin, environment=env)

    async def ok(self, *words: str, stdin: str | bytes = "", env: dict[str, str] | None = None) -> str:
        """Run a command, require success, and return its output."""
        done = await self(*words, stdin=stdin, env=env)
        assert done.code == 0, f"steer {' '.join(words)}: {done}"
        return done.out

    async def json(self, *words: str, stdin: str | bytes = "") -> Any:
        """Return the JSON output of a command."""
        return json.loads(await self.ok(*words, "-o", "json", stdin=stdin))

    def write(self, name: str, content: str) -> str:
        """Write a file and return its path."""
        path = self.folder / name
        path.write_text(content)
        return str(path)


@pytest.fixture
def api(served: Served) -> Api:
    """A client with administrator permissions."""
    return served.as_user("admin", "system:masters")


@pytest.fixture
def steer(served: Served, tmp_path: Path) -> Steer:
    """`steer` with administrator permissions."""
    return command_line(served, tmp_path, "admin", "system:masters")


def command_line(served: Served, folder: Path, user: str, *groups: str) -> Steer:
    """`steer` as a given user."""
    certificate, key = served.authority.issue(user, groups=groups, now=datetime.now(UTC))
    path = folder / f"{user}.config"
    server = f"localhost:{served.apiserver.ports[0]}"
    config.save(path, Context("t", server, "", served.ca, certificate, key))
    return Steer(path, folder)
