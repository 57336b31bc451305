"""Several worker processes behind one port."""

from __future__ import annotations

import asyncio
import os
import re
import signal
import ssl
import subprocess
import sys
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from pathlib import Path
from urllib.request import urlopen

import pytest
from steersman.client import Api
from steersman.clock import RealClock
from steersman.core.v1 import Node
from steersman.rules.nodes.heartbeats import CONNECTED, NAMESPACE, nodes_in
from steersman.server.pki import Authority
from steersman.streams.heartbeats import HeartbeatStream

from tests.apiserver.custom_resources import definitions as custom_resources
from tests.apiserver.objects import config_map
from tests.scheduler.control_plane import ROOT, ControlPlane, free_port
from tests.support.eventually import eventually
from tests.support.processes import children, is_running

WORKERS = 2


class WorkersPlane(ControlPlane):
    """A control plane whose apiserver has several workers."""

    def __init__(self, folder: Path) -> None:
        self.metrics_address = f"localhost:{free_port()}"
        super().__init__(folder, f"--workers={WORKERS}", f"--metrics-address={self.metrics_address}")

    def workers(self) -> set[int]:
        """Return the pids of the running workers."""
        return children(self.apiserver.pid)

    async def requests_by_worker(self) -> dict[str, float]:
        """Return the number of successful requests for ConfigMaps, by worker."""
        identity = self.folder / "admin.pem"
        tls = ssl.create_default_context(cafile=str(self.folder / "ca.crt"))
        tls.load_cert_chain(identity)

        def read() -> str:
            with urlopen(f"https://{self.metrics_address}/metrics", context=tls) as response:
                return str(response.read().decode())

        counts: dict[str, float] = {}
        for line in (await asyncio.to_thread(read)).splitlines():
            found = re.match(r'apiserver_calls_total\{code="OK",resource="configmaps",.*worker="(\d)"\} (.*)', line)
            if found:
                counts[found[1]] = counts.get(found[1], 0) + float(found[2])
        return counts


@pytest.fixture
async def plane(tmp_path: Path) -> AsyncIterator[WorkersPlane]:
    async with WorkersPlane(tmp_path) as made:
        await eventually(lambda: len(made.workers()) == WORKERS)
        yield made


async def connections(plane: ControlPlane, stack: AsyncExitStack, count: int) -> list[Api]:
    """Return clients with a connection each."""
    clients = [await stack.enter_async_context(plane.connect()) for _ in range(count)]
    for api in clients:
        await api.configmaps.list(namespace="default")
    return clients


async def test_all_workers_serve_and_a_write_through_one_is_visible_on_the_others(plane: WorkersPlane) -> None:
    async with AsyncExitStack() as stack:

        async def is_spread() -> bool:
            await connections(plane, stack, 2)
            return len(await plane.requests_by_worker()) == WORKERS

        await eventually(is_spread, 30)
        clients = await connections(plane, stack, 4)
        before = await plane.requests_by_worker()
        for turn in range(20):
            writer = clients[turn % len(clients)]
            made = await writer.configmaps.create(config_map(f"c{turn}"))
            seen = await asyncio.gather(*(api.configmaps.get(f"c{turn}") for api in clients))
            assert {found.metadata.resource_version for found in seen} == {made.metadata.resource_version}
            lists = await asyncio.gather(*(api.configmaps.list(namespace="default") for api in clients))
            assert {len(found) for found in lists} == {turn + 1}
        after = await plane.requests_by_worker()
        assert all(after[worker] > before[worker] for worker in before)
        assert sum(after.values()) - sum(before.values()) == 20 * (1 + 2 * len(clients))


async def test_a_custom_kind_is_served_by_all_workers_at_once(plane: WorkersPlane) -> None:
    async with AsyncExitStack() as stack:
        clients = await connections(plane, stack, 8)
        for number in range(5):
            tabs = await custom_resources.create(clients[0], custom_resources.definition(kind=f"Tab{number}"))
            made = [custom_resources.custom(tabs, f"o{index}") for index in range(len(clients))]
            await asyncio.gather(*(api.resource(tabs.kind).create(obj) for api, obj in zip(clients, made, strict=True)))
            assert len(await tabs.list()) == len(clients)


async def test_clients_and_heartbeats_go_on_when_workers_are_killed_and_they_come_back(plane: WorkersPlane) -> None:
    async with AsyncExitStack() as stack:
        clients = await connections(plane, stack, 4)
        for api in clients:
            api.wait_for_server = True

        async def reporters() -> set[str]:
            """Return the Leases of the workers that have received heartbeats of the node."""
            leases = await clients[0].leases.list(namespace=NAMESPACE)
            return {lease.metadata.name for lease in leases if "n1" in nodes_in(lease, CONNECTED)}

        await clients[0].nodes.create(Node(metadata={"name": "n1"}))
        heartbeats = asyncio.create_task(HeartbeatStream(clients[0], "n1", RealClock()).run())
        await eventually(reporters)
        first = {lease.metadata.name for lease in await clients[0].leases.list(namespace=NAMESPACE)}
        for turn, killed in enumerate(sorted(plane.workers())):
            os.kill(killed, signal.SIGKILL)
            for number, api in enumerate(clients):
                await api.configmaps.apply(config_map(f"c{turn}-{number}"), field_manager="test")
            await eventually(lambda killed=killed: len(plane.workers() - {killed}) == WORKERS)

        async def is_taken_over() -> bool:
            return bool(await reporters() - first)

        await eventually(is_taken_over)
        assert len(await clients[0].configmaps.list(namespace="default")) == WORKERS * len(clients)
        heartbeats.cancel()
        await asyncio.gather(heartbeats, return_exceptions=True)


async def test_sigterm_ends_all_workers(plane: WorkersPlane) -> None:
    workers = plane.workers()
    plane.apiserver.send_signal(signal.SIGTERM)
    assert await asyncio.to_thread(plane.apiserver.wait, 20) == 0
    assert not any(map(is_running, workers))
    assert not (plane.folder / "api.sock").exists()


async def test_workers_end_with_a_killed_parent(plane: WorkersPlane) -> None:
    workers = plane.workers()
    plane.kill_apiserver()
    await eventually(lambda: not any(map(is_running, workers)))
    async with plane.connect() as api:
        api.wait_for_server = True
        assert await api.namespaces.get("default")


@pytest.mark.parametrize(
    ("flags", "message"),
    [
        (["--workers=-1"], "--workers must be 0 or more"),
        (["--service-account-signing-key-file=/nonexistent"], "/nonexistent"),
        (["--bind-address=192.0.2.1:1"], "cannot listen on 192.0.2.1:1"),
        (["--metrics-address=192.0.2.1:1"], "cannot listen on 192.0.2.1:1"),
    ],
)
def test_a_wrong_configuration_is_reported_once(
    identities: tuple[Path, Authority], flags: list[str], message: str
) -> None:
    folder, _ = identities
    command = [
        *[sys.executable, "-m", "apiserver", "--workers=2", "--etcd-servers=http://127.0.0.1:1"],
        *["--bind-address=127.0.0.1:0", "--metrics-address=", f"--client-ca-file={folder / 'ca.crt'}"],
        *[f"--tls-cert-file={folder / 'apiserver.pem'}", f"--tls-private-key-file={folder / 'apiserver.pem'}"],
    ]
    ended = subprocess.run([*command, *flags], cwd=ROOT, capture_output=True, text=True, timeout=60)
    assert ended.returncode == 1
    assert ended.stderr.count("\n") == 1
    assert ended.stderr.startswith("error: ")
    assert message in ended.stderr
