"""Real gRPC clients and servers, with the ingress addon and an apiserver. Requests stay on this machine."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

import grpc
import pytest
from envoy.discovery_pb2 import DiscoveryRequest, DiscoveryResponse
from google.rpc.status_pb2 import Status
from steersman.custom_resources import discovery
from steersman.messages import codec

from addons.ingress.xds import service, subscriptions
from addons.ingress.xds.cache import LISTENERS
from tests.support.eventually import eventually
from tests.support.ingress.xds import World, only
from tests.support.ingress.xds import world as world

STREAM = f"/{service.NAME}/StreamAggregatedResources"


async def test_each_request_goes_to_the_next_pod(world: World) -> None:
    await world.service("web")
    for name in ("web-1", "web-2", "web-3"):
        await world.pod(name)
    client = await world.client("xds:///web.default")
    await only(client, "web-1", "web-2", "web-3")
    counts = (await client.report())["answers"].values()
    assert max(counts) - min(counts) <= 1


async def test_pods_that_are_not_ready_get_no_requests(world: World) -> None:
    await world.service("web")
    for name in ("web-1", "web-2"):
        await world.pod(name)
    client = await world.client("xds:///web.default:grpc")
    await only(client, "web-1", "web-2")
    await world.set_ready("web-1", ready=False)
    await only(client, "web-2")
    await world.set_ready("web-1", ready=True)
    await only(client, "web-1", "web-2")


async def test_clients_wait_for_the_first_pod(world: World) -> None:
    client = await world.client("xds:///web.default")
    await world.service("web")
    await world.pod("web-1")
    await only(client, "web-1")
    await world.set_ready("web-1", ready=False)

    async def is_unavailable() -> bool:
        report = await client.report()
        return not report["answers"] and all(text.startswith("UNAVAILABLE") for text in report["failures"])

    await eventually(is_unavailable, 20)


async def test_a_service_that_does_not_exist_is_an_error(world: World) -> None:
    client = await world.start("once", "xds:///none.default")
    assert "the cluster has no such Service" in await client.line()


async def test_no_request_is_lost_while_all_pods_are_replaced(world: World) -> None:
    await world.service("web")
    old = {name: await world.pod(name) for name in ("web-1", "web-2", "web-3")}
    client = await world.client("xds:///web.default")
    await only(client, *old)
    serving = [*old]
    for name, pod in old.items():
        await world.pod(f"{name}-new")
        await world.set_ready(name, ready=False)
        # As with a preStop hook: gRPC's server for Python cancels calls that arrive while it stops.
        serving = [*serving[1:], f"{name}-new"]
        await only(client, *serving)
        await pod.stop()
    await only(client, *serving)


ROUTE = {
    "metadata": {"name": "split", "namespace": "default"},
    "spec": {
        "parentRefs": [{"group": "", "kind": "Service", "name": "web"}],
        "rules": [{"backendRefs": [{"name": "web", "port": 80, "weight": 3}, {"name": "next", "port": 80}]}],
    },
}


async def test_a_grpc_route_splits_the_requests_to_a_service(world: World) -> None:
    for name in ("web", "next"):
        await world.service(name)
        await world.pod(f"{name}-1")
    client = await world.client("xds:///web.default")
    await only(client, "web-1")
    api = world.plane.api

    async def is_defined() -> bool:
        return "grpcroutes" in {each.plural for each in await discovery.load(api)}

    await eventually(is_defined, 20)
    routes = api.resource("grpcroutes")
    await routes.create(codec.decode(routes.kind.message, ROUTE))
    await only(client, "web-1", "next-1")

    async def is_accepted() -> bool:
        status = codec.encode(await routes.get("split", namespace="default")).get("status", {})
        return [each["status"] for parent in status.get("parents", []) for each in parent["conditions"]] == ["True"] * 2

    await eventually(is_accepted, 20)
    counts = {"web-1": 0, "next-1": 0}
    while sum(counts.values()) < 400:
        for name, count in (await client.report())["answers"].items():
            counts[name] += count
    # Three of four; with 400 requests, chance stays within these bounds but for one test in a billion.
    assert 0.6 < counts["web-1"] / sum(counts.values()) < 0.9
    await routes.delete("split", namespace="default")
    await only(client, "web-1")


@asynccontextmanager
async def stream(world: World, *, token: str | None = None) -> AsyncIterator[Any]:
    """Open a stream as a client that writes its requests itself."""
    credentials = grpc.ssl_channel_credentials(world.tls.authority.read_bytes())
    token = world.token.read_text() if token is None else token
    async with grpc.aio.secure_channel(f"localhost:{world.port}", credentials) as channel:
        method = channel.stream_stream(
            STREAM,
            request_serializer=DiscoveryRequest.SerializeToString,
            response_deserializer=DiscoveryResponse.FromString,
        )
        yield method(metadata=(("authorization", f"Bearer {token}"),), wait_for_ready=True, timeout=60)


async def test_callers_need_credentials(world: World) -> None:
    for token in ("", "invalid"):
        async with stream(world, token=token) as call:
            with pytest.raises(grpc.aio.AioRpcError) as caught:
                await call.read()
            assert caught.value.code() is grpc.StatusCode.UNAUTHENTICATED


async def test_a_client_that_floods_and_rejects_delays_no_other(world: World) -> None:
    await world.service("web")
    await world.pod("web-1")
    async with stream(world) as call:

        async def flood() -> None:
            nonce = ""
            for number in range(20_000):
                # Other names each time, so that each request has a response, which the next one rejects.
                names = [f"web-{number}-{index}.default" for index in range(subscriptions.NAMES_MAX)]
                error = Status(code=3, message="no") if nonce else None
                await call.write(
                    DiscoveryRequest(type_url=LISTENERS, resource_names=names, response_nonce=nonce, error_detail=error)
                )
                nonce = (await call.read()).nonce

        flooding = asyncio.create_task(flood())
        try:
            client = await world.client("xds:///web.default")
            await only(client, "web-1")
            await world.pod("web-2")
            await only(client, "web-1", "web-2")
            assert not flooding.done(), "the server answers as fast as it is asked"
        finally:
            flooding.cancel()


async def test_a_stream_has_a_limited_number_of_resources(world: World) -> None:
    async with stream(world) as call:
        names = ["web.default"] * (subscriptions.NAMES_MAX + 1)
        await call.write(DiscoveryRequest(type_url=LISTENERS, resource_names=names))
        with pytest.raises(grpc.aio.AioRpcError) as caught:
            await call.read()
        assert caught.value.code() is grpc.StatusCode.RESOURCE_EXHAUSTED
