"""Registration of plugins: each serves `pluginregistration.Registration` on a socket in one folder."""

from __future__ import annotations

import asyncio
import stat
from collections.abc import Mapping
from pathlib import Path
from typing import Protocol

import csi
import grpc
import structlog
from csi import registration_pb2
from steersman._base.retry import Backoff
from steersman.clock import Clock

from nodeagent.plugins.channel import PluginChannel, PluginError

log = structlog.get_logger(__name__)

_SERVICE = registration_pb2.DESCRIPTOR.services_by_name["Registration"].full_name
# Looking into a small folder costs microseconds.
LOOK_EVERY_S = 0.5
CALL_TIMEOUT_S = 10.0
SOCKETS_MAX = 256


class PluginHandler(Protocol):
    """Uses the plugins of one type."""

    async def register(self, name: str, endpoint: Path, versions: list[str]) -> None:
        """Use a plugin, which replaces an earlier one of the same name.

        Raises:
            PluginError: the plugin cannot be used.
        """

    async def deregister(self, name: str) -> None:
        """Stop using a plugin, because its socket has been removed. Idempotent."""


class PluginWatcher:
    """Registers the plugins whose sockets are in a folder."""

    def __init__(self, folder: Path, handlers: Mapping[str, PluginHandler], clock: Clock) -> None:
        """Watch a folder.

        Args:
            folder: the folder, which is created.
            handlers: who uses the plugins, by their type, such as "CSIPlugin".
            clock: the clock.
        """
        self._folder = folder
        self._handlers = handlers
        self._clock = clock
        self._tasks: dict[Path, tuple[tuple[int, int], asyncio.Task[None]]] = {}
        self._owners: dict[tuple[str, str], Path] = {}
        self._absent: set[Path] = set()

    async def run(self) -> None:
        """Register and deregister plugins until cancelled."""
        try:
            while True:
                await self._look()
                await self._clock.sleep(LOOK_EVERY_S)
        finally:
            for _, task in self._tasks.values():
                task.cancel()

    async def _look(self) -> None:
        try:
            sockets = await asyncio.to_thread(_sockets_in, self._folder)
        except OSError as error:
            log.warning("cannot read the folder of plugins", folder=str(self._folder), error=str(error))
            return
        absent = self._tasks.keys() - sockets.keys()
        # A restarting plugin replaces its socket, which is missing for a moment.
        gone, self._absent = absent & self._absent, absent
        for path in gone:
            self._tasks.pop(path)[1].cancel()
            for (kind, name), owner in list(self._owners.items()):
                if owner == path:
                    del self._owners[(kind, name)]
                    log.info("plugin deregistered", type=kind, plugin=name)
                    await self._handlers[kind].deregister(name)
        for path, version in sockets.items():
            known = self._tasks.get(path)
            if known is not None and known[0] == version:
                continue
            if known is not None:
                known[1].cancel()
            # A task for each, because a plugin may hang.
            task = asyncio.create_task(self._register(path), name=f"registration of {path.name}")
            self._tasks[path] = (version, task)

    async def _register(self, path: Path) -> None:
        backoff = Backoff(base_s=0.2, limit_s=60.0)
        while True:
            channel = PluginChannel(path)
            try:
                if await self._register_once(path, channel):
                    return
            except Exception as error:
                if not isinstance(error, PluginError):
                    log.exception("plugin registration failed", socket=str(path))
                log.warning("plugin cannot be registered, retrying", socket=str(path), error=str(error))
            finally:
                await channel.close()
            await self._clock.sleep(backoff.next_s())

    async def _register_once(self, path: Path, channel: PluginChannel) -> bool:
        info = await channel.call(f"/{_SERVICE}/GetInfo", csi.InfoRequest(), csi.PluginInfo, timeout_s=CALL_TIMEOUT_S)
        problem = ""
        try:
            handler = self._handlers.get(info.type)
            if handler is None:
                types = ", ".join(self._handlers)
                raise PluginError(grpc.StatusCode.UNIMPLEMENTED, f"plugin type {info.type!r} must be one of {types}")
            await handler.register(info.name, Path(info.endpoint or path), list(info.supported_versions))
        except PluginError as error:
            problem = error.message
            log.warning("plugin rejected", type=info.type, plugin=info.name, socket=str(path), error=problem)
        else:
            self._owners[(info.type, info.name)] = path
            log.info("plugin registered", type=info.type, plugin=info.name)
        await channel.call(
            f"/{_SERVICE}/NotifyRegistrationStatus",
            csi.RegistrationStatus(plugin_registered=not problem, error=problem),
            csi.RegistrationStatusResponse,
            timeout_s=CALL_TIMEOUT_S,
        )
        return not problem


def _sockets_in(folder: Path) -> dict[Path, tuple[int, int]]:
    """Return the sockets in a folder with a version, which differs when a restarted plugin has replaced its socket."""
    folder.mkdir(mode=0o750, parents=True, exist_ok=True)
    found: dict[Path, tuple[int, int]] = {}
    for path in folder.iterdir():
        try:
            status = path.lstat()
        except FileNotFoundError:
            continue
        if stat.S_ISSOCK(status.st_mode) and not path.name.startswith(".") and len(found) < SOCKETS_MAX:
            found[path] = (status.st_ino, status.st_ctime_ns)
    return found
