"""Runs nginx, and gives it the routes through a socket that only this user can open."""

from __future__ import annotations

import asyncio
import http.client
import json
import os
import shutil
import signal
import socket
from collections.abc import Callable, Mapping
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path

import structlog
from steersman._base.retry import Backoff
from steersman.clock import Clock
from steersman.server.pki import Authority, key_pem
from typing_extensions import override

from addons.ingress import nginx_config
from addons.ingress.nginx_config import EngineSettings

log = structlog.get_logger(__name__)

TIMEOUT_S = 10.0
# WebSockets and long downloads would last for ever.
DRAIN_S = 3.0


class EngineError(Exception):
    """nginx did not take an update."""


class Engine:
    """nginx and what it has been given.

    Attributes:
        on_start: called when nginx runs, without any entries.
    """

    def __init__(self, settings: EngineSettings, clock: Clock) -> None:
        self._settings = settings
        self._clock = clock
        self._given: dict[str, str | None] = {}
        self._starts = 0
        self.on_start: Callable[[], None] = lambda: None
        self._is_running = asyncio.Event()

    async def run(self) -> None:
        """Keep nginx running until cancelled."""
        folder = self._settings.folder
        folder.mkdir(mode=0o711, parents=True, exist_ok=True)
        (folder / nginx_config.SOCKET).parent.mkdir(mode=0o700, exist_ok=True)
        (folder / "nginx.conf").write_text(nginx_config.render(self._settings))
        _write_default_certificate(folder / "default.pem")
        backoff = Backoff(base_s=0.1, limit_s=10.0)
        while True:
            (folder / nginx_config.SOCKET).unlink(missing_ok=True)
            process = await asyncio.create_subprocess_exec(
                shutil.which("nginx") or "/usr/sbin/nginx",
                *("-c", str(folder / "nginx.conf"), "-p", str(folder)),
                start_new_session=True,
            )
            waiting = asyncio.create_task(process.wait())
            try:
                while not waiting.done() and not _accepts_connections(folder / nginx_config.SOCKET):
                    await self._clock.sleep(0.02)
                self._given.clear()
                self._starts += 1
                self._is_running.set()
                self.on_start()
                code = await asyncio.shield(waiting)
                log.error("nginx exited, restarting it", code=code)
            finally:
                self._is_running.clear()
                if process.returncode is None:
                    # It completes the requests that it has, and takes no more.
                    process.send_signal(signal.SIGQUIT)
                    await asyncio.wait([waiting], timeout=DRAIN_S)
                # Without the main process, the others would keep the ports.
                with suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
                await waiting
            await self._clock.sleep(backoff.next_s())

    async def give(self, entries: Mapping[str, str]) -> None:
        """Make nginx have exactly these entries.

        Raises:
            EngineError: nginx has ended, or its memory is full.
        """
        await self._is_running.wait()
        changes: dict[str, str | None] = {key: text for key, text in entries.items() if self._given.get(key) != text}
        changes |= {key: None for key in self._given if key not in entries}
        if not changes:
            return
        # Unknown until nginx has confirmed it.
        self._given |= dict.fromkeys(changes)
        starts = self._starts
        answer = await asyncio.to_thread(self._ask, "POST", json.dumps(changes).encode())
        if self._starts != starts:
            raise EngineError("nginx restarted during the update")
        failed = set(json.loads(answer))
        if failed:
            log.error("nginx is out of shared memory for routes", missing=sorted(failed)[:10], count=len(failed))
        self._given = {key: text for key, text in entries.items() if key not in failed}

    def read_counters(self) -> bytes:
        """Return the counters of requests as JSON. Blocks: for other threads than that of the event loop.

        Raises:
            EngineError: nginx does not run.
        """
        return self._ask("GET")

    def _ask(self, method: str, body: bytes | None = None) -> bytes:
        return _request(self._settings.folder / nginx_config.SOCKET, method, body)


class _UnixConnection(http.client.HTTPConnection):
    def __init__(self, path: Path) -> None:
        super().__init__("localhost", timeout=TIMEOUT_S)
        self._path = path

    @override
    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        self.sock.settimeout(TIMEOUT_S)
        self.sock.connect(str(self._path))


def _accepts_connections(path: Path) -> bool:
    """Return whether a server listens. The file of its socket exists a moment earlier."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as probe:
        try:
            probe.connect(str(path))
        except OSError:
            return False
    return True


def _request(path: Path, method: str, body: bytes | None) -> bytes:
    connection = _UnixConnection(path)
    try:
        connection.request(method, "/", body)
        response = connection.getresponse()
        content = response.read()
    except (OSError, http.client.HTTPException) as error:
        raise EngineError(f"nginx does not answer: {error}") from error
    finally:
        connection.close()
    if response.status != 200:
        raise EngineError(f"nginx rejected an update: {content[:1000].decode(errors='replace').strip()}")
    return content


def _write_default_certificate(path: Path) -> None:
    """Write the certificate for hosts that have none. Browsers warn of it, which is right."""
    authority = Authority.create("ingress", now=datetime.now(UTC))
    path.touch(mode=0o600)
    path.write_bytes(authority.pem() + key_pem(authority.key))
