"""A control plane for tests of `steer`."""

from __future__ import annotations

import asyncio
import itertools
import json
import os
import subprocess
import sys
import threading
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, TypeVar

from steersman import config
from steersman.client import Api, connect
from steersman.core.v1 import Namespace, ServiceAccount
from steersman.server.pki import Authority, key_pem, new_key, write_identity
from steersman.server.tls import TLSFiles

from apiserver.bootstrap import Apiserver
from apiserver.config import ApiserverSettings, ServiceRange, TokenSettings
from apiserver.storage.memory import MemoryStorage
from component_base.node_channels import node_channels
from tests.support.steer_command import Done, run_steer

T = TypeVar("T")
_numbers = itertools.count(1)


# Restores SIGINT, which shells ignore for background jobs. A preexec_fn would fork beside grpcio's threads.
INTERRUPTIBLE = ("env", "--default-signal=INT")


class Cluster:
    """An apiserver in a thread of its own; `steer` runs in the calling thread."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.config = folder / "config"
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, name="apiserver", daemon=True)
        self._storage = MemoryStorage()
        self.authority: Authority
        self._apiserver: Apiserver

    def start(self) -> None:
        folder, now = self.folder, datetime.now(UTC)
        self.authority = Authority.create("test", now=now)
        (folder / "ca.crt").write_bytes(self.authority.pem())
        (folder / "sa.key").write_bytes(key_pem(new_key()))
        names = ["localhost", "127.0.0.1"]
        write_identity(
            folder, "apiserver", self.authority, "kube-apiserver", groups=["system:masters"], hosts=names, now=now
        )
        tls = TLSFiles(folder / "apiserver.pem", folder / "apiserver.pem", folder / "ca.crt")
        self._settings = ApiserverSettings(
            addresses=["localhost:0"],
            tls=tls,
            ranges=ServiceRange(("10.96.0.0/16",), 30000, 30100),
            advertise_address="192.0.2.1",
            tokens=TokenSettings(signing_key=folder / "sa.key"),
        )
        self._thread.start()
        self.inside(self._serve(self._settings))
        config.save(self.config, self.context("admin", "system:masters"))

    async def _serve(self, settings: ApiserverSettings) -> None:
        self._apiserver = Apiserver(settings, self._storage, node_channel=node_channels(settings.tls))
        await self._apiserver.start()
        await self._apiserver.ready()

    @contextmanager
    def outage(self) -> Iterator[None]:
        """Stop the apiserver, and start it at the same address after the block."""
        settings = replace(self._settings, addresses=[self.server])
        self.inside(self._apiserver.stop(grace_s=0))
        try:
            yield
        finally:
            self.inside(self._serve(settings))

    def stop(self) -> None:
        self.inside(self._apiserver.stop(grace_s=0))
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join(10)
        self._loop.close()

    def inside(self, work: Any) -> Any:
        """Run a coroutine in the apiserver's event loop."""
        return asyncio.run_coroutine_threadsafe(work, self._loop).result(30)

    @property
    def server(self) -> str:
        return f"localhost:{self._apiserver.ports[0]}"

    def context(self, user: str, *groups: str, name: str = "test", namespace: str = "default") -> config.Context:
        certificate, key = self.authority.issue(user, groups=groups, now=datetime.now(UTC))
        return config.Context(name, self.server, "", self.folder / "ca.crt", certificate, key, namespace=namespace)

    def do(self, work: Callable[[Api], Awaitable[T]]) -> T:
        """Run `work` with an administrator's client."""

        async def talk() -> T:
            async with connect(self.context("admin", "system:masters")) as api:
                return await work(api)

        return asyncio.run(talk())

    def create(self, *objects: Any) -> list[Any]:
        """Create objects, including their status."""

        async def work(api: Api) -> list[Any]:
            made = []
            for obj in objects:
                client: Any = api.resource(type(obj))
                one = await client.create(obj)
                if "status" in obj.DESCRIPTOR.fields_by_name and obj.HasField("status"):
                    one.status.MergeFrom(obj.status)
                    one = await client.update_status(one)
                made.append(one)
            return made

        return self.do(work)

    def namespace(self) -> str:
        """Create a namespace in which pods can be created."""
        name = f"n{next(_numbers)}"
        namespace, account = Namespace(), ServiceAccount()
        namespace.metadata.name = name
        account.metadata.name, account.metadata.namespace = "default", name
        self.create(namespace, account)
        return name

    def run(self, *words: str, stdin: str | bytes = "") -> Done:
        """Run `steer` in this process."""
        return run_steer(self.config, *words, stdin=stdin)

    def steer(self, *words: str, stdin: str | bytes = "") -> str:
        """Run `steer`, require success, and return its output."""
        done = self.run(*words, stdin=stdin)
        assert done.code == 0, f"steer {' '.join(words)}: {done.code}\n{done.out}\n{done.err}"
        return done.out

    def json(self, *words: str) -> Any:
        return json.loads(self.steer(*words, "-o", "json"))

    def start_process(self, *words: str, **options: Any) -> subprocess.Popen[str]:
        """Start `steer` as a process."""
        environment = {**os.environ, "STEERCONFIG": str(self.config), **options.pop("env", {})}
        return subprocess.Popen(
            [*INTERRUPTIBLE, sys.executable, "-m", "steer.main", *words],
            env=environment,
            stdin=options.pop("stdin", subprocess.DEVNULL),
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            **options,
        )
