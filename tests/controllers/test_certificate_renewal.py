"""Renewal of all certificates over ten years by the control plane and the nodes, without restarts."""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncIterator
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from steersman.client import Api
from steersman.controller.manager import Manager
from steersman.core.v1 import Node
from steersman.server.tls import TLSFiles

from apiserver.bootstrap import Apiserver
from apiserver.config import ApiserverSettings
from apiserver.storage.memory import MemoryStorage
from component_base.certificates import certificate_manager
from component_base.certificates.certificate_manager import (
    API_CLIENT,
    KUBELET_CLIENT,
    KUBELET_SERVING,
    CertificateManager,
    renewing,
)
from component_base.certificates.renewal import CertificateFile
from component_base.node_channels import node_channels
from controllers.certificates.controller import CertificateController, CertificateSigner
from controllers.certificates.renewer import CertificateRenewer
from host.commands.certificates import read
from lab import certificates
from lab.layout import Lab
from tests.support.apiserver.server import Served
from tests.support.eventually import eventually

YEARS = timedelta(days=3653)
STEP = timedelta(days=5)
# Waits that are shorter take their real time.
LONG_S = 600.0


def certificates_of(lab):
    return read(lab.home, [lab.pki, *(node.pki for node in lab.nodes)]).values()


class Calendar:
    """A clock that the test advances by days."""

    def __init__(self) -> None:
        self._start, self._begun = datetime.now(UTC), time.monotonic()
        self._turned_s = 0.0
        self._turn = asyncio.Event()

    def now(self) -> datetime:
        return self._start + timedelta(seconds=self.monotonic())

    def monotonic(self) -> float:
        return time.monotonic() - self._begun + self._turned_s

    async def sleep(self, seconds: float) -> None:
        if seconds < LONG_S:
            await asyncio.sleep(seconds)
            return
        due = self.monotonic() + seconds
        while self.monotonic() < due:
            await self._turn.wait()

    def turn(self, by: timedelta) -> None:
        self._turned_s += by.total_seconds()
        self._turn.set()
        self._turn = asyncio.Event()


@pytest.fixture
def calendar() -> Calendar:
    return Calendar()


@pytest.fixture
async def served(identities: tuple[Path, object], calendar: Calendar) -> AsyncIterator[Served]:
    """Like the fixture of the apiserver's tests, with the calendar as clock."""
    folder, authority = identities
    tls = TLSFiles.of(folder / "apiserver.pem", folder / "ca.crt")
    apiserver = Apiserver(
        ApiserverSettings(["localhost:0"], tls), MemoryStorage(), node_channel=node_channels(tls), clock=calendar
    )
    made = Served(apiserver, apiserver._storage, folder, authority)  # type: ignore[arg-type]
    await apiserver.start()
    try:
        await apiserver.ready()
        yield made
    finally:
        for api in made.opened:
            await api.close()
        await apiserver.stop(grace_s=0)


async def join(api: Api, lab: Lab) -> None:
    node = Node()
    node.metadata.name = "n1"
    node.status.addresses.add(type="InternalIP", address=str(lab.nodes[0].address))
    made = await api.nodes.create(node)
    made.status.CopyFrom(node.status)
    await api.nodes.update_status(made)


def assert_good(file: CertificateFile, now: datetime) -> None:
    authority = file.authority
    assert authority is not None, f"{file.path} is signed by nobody who is here"
    for certificate in (file.certificate, authority.certificate):
        assert certificate.not_valid_before_utc <= now < certificate.not_valid_after_utc, (file.path, now)


@pytest.mark.slow
async def test_no_certificate_expires_in_ten_years(
    served: Served, calendar: Calendar, tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(certificate_manager, "START_S", 0.0)
    # The lab's sockets need a short path.
    lab = Lab("t", 1, tmp_path_factory.mktemp("lab"))
    certificates.ensure(lab, calendar.now())
    node = lab.nodes[0].pki
    first = {file.path: file.certificate.serial_number for file in certificates_of(lab)}
    await join(served.as_user("admin", "system:masters"), lab)

    manager = Manager(served.as_user("system:kube-controller-manager"), "controllers", clock=calendar)
    CertificateController(manager, CertificateSigner.read(lab.pki / "ca.crt", lab.pki / "ca.key"))
    manager.always(CertificateRenewer(lab.pki, calendar, manager.recorder).run)
    agent, proxy = (
        served.as_user("system:node:n1", "system:nodes"),
        served.as_user("system:kube-proxy", "system:node-proxier"),
    )
    warnings: list[str] = []
    managers = [
        CertificateManager(agent, calendar, node / "nodeagent.pem", KUBELET_CLIENT, warnings.append),
        CertificateManager(agent, calendar, node / "serving.pem", KUBELET_SERVING, warnings.append),
        CertificateManager(proxy, calendar, node / "netproxy.pem", API_CLIENT, warnings.append),
        CertificateManager(served.as_user("system:kube-dns"), calendar, node / "dns.pem", API_CLIENT, warnings.append),
    ]
    async with manager, renewing(*managers):
        end = calendar.now() + YEARS
        while calendar.now() < end:
            calendar.turn(STEP)

            def renewed() -> bool:
                return all(calendar.now() < file.renewal_time for file in certificates_of(lab))

            await eventually(renewed, 30)
            for file in certificates_of(lab):
                assert_good(file, calendar.now())
    assert not warnings
    last = {file.path: file.certificate.serial_number for file in certificates_of(lab)}
    assert last.keys() == first.keys()
    assert not {path for path in first if first[path] == last[path]}, "the authorities too are renewed"
