"""Heartbeat streams of nodes, and the apiserver's lease that reports them."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from pathlib import Path

import pytest
from steersman import config, errors, testing
from steersman.client import connect
from steersman.clock import RealClock
from steersman.controller.informer import Informer
from steersman.coordination.v1 import Lease
from steersman.core.v1 import Node
from steersman.rules.nodes.heartbeats import CONNECTED, FENCE_S, LOST, NAMESPACE, nodes_in
from steersman.streams.heartbeats import HeartbeatStream
from steersman.testing import run_virtual

from apiserver.apiserver_lease import PAUSE_S, ApiserverLease
from tests.apiserver import access
from tests.support.apiserver.credentials import becomes_allowed
from tests.support.apiserver.server import Served
from tests.support.eventually import eventually
from tests.support.relay import Relay


async def test_a_node_sends_heartbeats_only_for_itself(served: Served) -> None:
    admin, n1 = served.as_user("admin", "system:masters"), served.as_user("system:node:n1", "system:nodes")
    for name in ("n1", "n2"):
        await admin.nodes.create(Node(metadata={"name": name}))
    for name, is_allowed in (("n1", True), ("n2", False)):
        stream = HeartbeatStream(n1, name, RealClock()).open()
        await stream.open()
        try:
            if is_allowed:
                assert await stream.read() is not None
            else:
                with pytest.raises(errors.Forbidden):
                    await stream.read()
        finally:
            stream.close()


async def test_the_right_to_write_leases_does_not_extend_to_those_of_apiservers(served: Served) -> None:
    admin, elected = served.as_user("admin", "system:masters"), served.as_user("elected")
    verbs, group = "get create update delete", "coordination.k8s.io"
    await admin.roles.create(access.role("elector", verbs, "leases", namespace=NAMESPACE, group=group))
    await admin.rolebindings.create(access.binding("elected", "elector", "elected", namespace=NAMESPACE))
    await becomes_allowed(elected, "create", "leases.coordination.k8s.io", namespace=NAMESPACE)
    [real] = await eventually(lambda: admin.leases.list(namespace=NAMESPACE))
    forged = Lease(metadata={"name": "forged", "namespace": NAMESPACE, "labels": real.metadata.labels})
    with pytest.raises(errors.Forbidden, match="nodes/status"):
        await elected.leases.create(forged)
    forged.metadata.labels.clear()
    written = await elected.leases.create(forged)
    written.metadata.labels.update(real.metadata.labels)
    real.metadata.labels.clear()
    for changed in (written, real):
        changed.metadata.resource_version = ""
        with pytest.raises(errors.Forbidden, match="nodes/status"):
            await elected.leases.update(changed)
    with pytest.raises(errors.Forbidden, match="nodes/status"):
        await elected.leases.delete(real.metadata.name, namespace=NAMESPACE)


async def test_the_lease_is_renewed_with_any_number_of_nodes(served: Served) -> None:
    registries = served.apiserver.registries
    leases, slices = registries["steersman.coordination.v1.Leases"], registries["steersman.discovery.v1.EndpointSlices"]
    lease = ApiserverLease(leases, slices, RealClock(), identity="busy", address="")
    for number in range(10_000):
        name = f"ip-10-0-{number // 256}-{number % 256}.eu-central-1.compute.internal"
        lease.connected(name)
        if number % 2:
            lease.disconnected(name, is_silent=True)
    running = asyncio.create_task(lease.run())
    try:
        await eventually(lease.is_current)
    finally:
        running.cancel()
    written = await served.as_user("admin", "system:masters").leases.get("apiserver-busy", namespace=NAMESPACE)
    listed = nodes_in(written, CONNECTED), nodes_in(written, LOST)
    assert all(len(names) > 2_000 for names in listed)
    assert all(name.endswith(".internal") for names in listed for name in names)


def test_a_node_that_reconnects_all_the_time_does_not_keep_the_store_busy() -> None:
    async def main() -> None:
        async with testing.control_plane("apiserver", seed=1) as plane:
            await plane.api.nodes.create(Node(metadata={"name": "n1"}))
            informer = Informer(plane.api.leases, namespace=NAMESPACE, clock=plane.clock)
            writes = 0

            def count(_old: object, _new: object) -> None:
                nonlocal writes
                writes += 1

            informer.on_change(count)
            watch = asyncio.create_task(informer.run())
            began = plane.clock.monotonic()
            for _ in range(300):
                stream = HeartbeatStream(plane.api, "n1", plane.clock).open()
                await stream.open()
                assert await stream.read() is not None
                stream.close()
                await asyncio.sleep(0.03)
            assert 2 <= writes <= 2 + (plane.clock.monotonic() - began) / PAUSE_S
            watch.cancel()

    run_virtual(main())


def test_an_address_leaves_the_service_when_its_last_worker_has_failed() -> None:
    async def main() -> None:
        async with testing.control_plane("apiserver", seed=1) as plane:

            async def addresses() -> set[str]:
                endpoints = await plane.api.endpointslices.get("kubernetes", namespace="default")
                return {address for endpoint in endpoints.endpoints for address in endpoint.addresses}

            [living] = await eventually(lambda: plane.api.leases.list(namespace=NAMESPACE))
            own = living.spec.holder_identity
            other = await plane.api.endpointslices.get("kubernetes", namespace="default")
            other.endpoints.add(addresses=["192.0.2.9"])
            await plane.api.endpointslices.update(other)
            for name, address in (("worker", own), ("elsewhere", "192.0.2.9")):
                failed = Lease(metadata={"name": name, "namespace": NAMESPACE, "labels": living.metadata.labels})
                failed.spec.holder_identity = address
                await plane.api.leases.create(failed)

            async def is_alone() -> bool:
                return len(await plane.api.leases.list(namespace=NAMESPACE)) == 1

            await eventually(is_alone, 60)
            assert await addresses() == {own}

    run_virtual(main())


def test_an_address_that_never_had_a_lease_leaves_the_service() -> None:
    async def main() -> None:
        async with testing.control_plane("apiserver", seed=1) as plane:
            endpoints = await plane.api.endpointslices.get("kubernetes", namespace="default")
            [own] = endpoints.endpoints
            endpoints.endpoints.add(addresses=["192.0.2.9"])
            await plane.api.endpointslices.update(endpoints)

            async def is_alone() -> bool:
                found = await plane.api.endpointslices.get("kubernetes", namespace="default")
                return [each.addresses for each in found.endpoints] == [own.addresses]

            await eventually(is_alone, 60)

    run_virtual(main())


async def test_an_apiserver_that_stops_leaves_the_service(served: Served) -> None:
    registries = served.apiserver.registries
    leases, slices = registries["steersman.coordination.v1.Leases"], registries["steersman.discovery.v1.EndpointSlices"]
    api = served.as_user("admin", "system:masters")

    async def addresses() -> list[str]:
        endpoints = await api.endpointslices.get("kubernetes", namespace="default")
        return [address for endpoint in endpoints.endpoints for address in endpoint.addresses]

    existing = await addresses()
    lease = ApiserverLease(leases, slices, RealClock(), identity="stops", address="192.0.2.9")
    running = asyncio.create_task(lease.run())

    async def is_listed() -> bool:
        return "192.0.2.9" in await addresses()

    await eventually(is_listed)
    running.cancel()
    await lease.release()
    assert await addresses() == existing


def test_an_apiserver_that_was_taken_for_failed_returns_to_the_service() -> None:
    async def main() -> None:
        async with testing.control_plane("apiserver", seed=1) as plane:
            endpoints = await plane.api.endpointslices.get("kubernetes", namespace="default")
            [own] = endpoints.endpoints
            endpoints.endpoints.clear()
            await plane.api.endpointslices.update(endpoints)

            async def is_back() -> bool:
                found = await plane.api.endpointslices.get("kubernetes", namespace="default")
                return [each.addresses for each in found.endpoints] == [own.addresses]

            await eventually(is_back, 60)

    run_virtual(main())


def test_a_node_leaves_a_silent_apiserver_before_its_fenced_pods_stop(tmp_path: Path) -> None:
    async def main() -> None:
        async with testing.control_plane("apiserver", seed=1) as plane:
            await plane.api.nodes.create(Node(metadata={"name": "n1"}))
            context = config.load(plane.configuration("system:node:n1", "system:nodes"))
            relay = Relay(tmp_path / "relay.sock", context.server)
            both = replace(context, server=f"{relay.address},{context.server}")
            async with relay.run(), connect(both) as api:
                heartbeats = asyncio.create_task(HeartbeatStream(api, "n1", plane.clock).run())

                async def is_listed(annotation: str) -> bool:
                    leases = await plane.api.leases.list(namespace=NAMESPACE)
                    return any("n1" in nodes_in(lease, annotation) for lease in leases)

                await eventually(lambda: is_listed(CONNECTED))
                relay.is_silent = True
                silent_since_s = plane.clock.monotonic()
                await eventually(lambda: is_listed(LOST))
                await eventually(lambda: is_listed(CONNECTED))
                assert plane.clock.monotonic() - silent_since_s < FENCE_S
                heartbeats.cancel()

    run_virtual(main())
