"""A real apiserver in the test's process, and its fixtures."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable
from dataclasses import dataclass, field
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest
from steersman.client import Api, connect
from steersman.config import Context
from steersman.server.pki import Authority, key_pem, new_key, write_identity
from steersman.server.tls import TLSFiles

from apiserver.bootstrap import Apiserver
from apiserver.config import ApiserverSettings, ServiceRange, TokenSettings
from apiserver.storage.memory import MemoryStorage
from component_base.node_channels import node_channels


@dataclass
class Served:
    """A running apiserver, and clients for it."""

    apiserver: Apiserver
    storage: MemoryStorage
    folder: Path
    authority: Authority
    opened: list[Api] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)

    def as_user(self, user: str, *groups: str) -> Api:
        """Return a client with a certificate for a user."""
        certificate, key = self.authority.issue(user, groups=groups, now=datetime.now(UTC))
        return self._connect(Context("t", f"localhost:{self.apiserver.ports[0]}", "", self.ca, certificate, key))

    def without_certificate(self, token: str = "") -> Api:
        """Return a client without a certificate, with a token or without any credentials."""
        return self._connect(Context("t", f"localhost:{self.apiserver.token_ports[0]}", "", self.ca, token=token))

    def count_reads(self) -> Callable[[], int]:
        """Count reads of single keys from now on; the returned function returns their number."""
        count = 0
        read = self.storage.get

        async def counted(key: str) -> Any:
            nonlocal count
            count += 1
            # Let other tasks run, as with a remote store.
            await asyncio.sleep(0)
            return await read(key)

        self.storage.get = counted  # type: ignore[method-assign]
        return lambda: count

    @property
    def ca(self) -> Path:
        return self.folder / "ca.crt"

    def _connect(self, context: Context) -> Api:
        api = connect(context, on_warning=self.warnings.append)
        api.wait_for_server = False
        self.opened.append(api)
        return api


@pytest.fixture(scope="session")
def identities(tmp_path_factory: pytest.TempPathFactory) -> tuple[Path, Authority]:
    folder: Path = tmp_path_factory.mktemp("pki")
    now = datetime.now(UTC)
    authority = Authority.create("test", now=now)
    (folder / "ca.crt").write_bytes(authority.pem())
    (folder / "sa.key").write_bytes(key_pem(new_key()))
    hosts = ["localhost", "127.0.0.1"]
    write_identity(folder, "apiserver", authority, "kube-apiserver", groups=["system:masters"], hosts=hosts, now=now)
    return folder, authority


@pytest.fixture
async def served(identities: tuple[Path, Authority]) -> AsyncIterator[Served]:
    folder, authority = identities
    tls = TLSFiles(folder / "apiserver.pem", folder / "apiserver.pem", folder / "ca.crt")
    storage = MemoryStorage()
    settings = ApiserverSettings(
        addresses=["localhost:0"],
        tls=tls,
        ranges=ServiceRange(("10.96.0.0/24", "fd00:96::/120"), 30000, 30005),
        advertise_address="192.0.2.1",
        tokens=TokenSettings(signing_key=folder / "sa.key"),
    )
    apiserver = Apiserver(settings, storage, node_channel=node_channels(tls))
    made = Served(apiserver, storage, folder, authority)
    await apiserver.start()
    try:
        await apiserver.ready()
        yield made
    finally:
        for api in made.opened:
            await api.close()
        await apiserver.stop(grace_s=0)


@pytest.fixture
def api(served: Served) -> Api:
    """The administrator's client."""
    return served.as_user("admin", "system:masters")
