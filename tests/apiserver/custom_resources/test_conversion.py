"""Webhooks that convert custom resources between versions. They are servers in the test's process."""

from __future__ import annotations

import asyncio
import base64
from collections.abc import Callable
from pathlib import Path
from typing import Any

import grpc
import pytest
from google.protobuf.any_pb2 import Any as AnyMessage
from steersman import errors
from steersman.apiextensions.v1 import CustomResourceDefinition
from steersman.apiextensions.v1.conversion_webhook_pb2 import ConversionRequest, ConversionResponse
from steersman.client import Api, ResourceClient
from steersman.custom_resources.kind import kinds_of
from steersman.messages import codec
from steersman.server.grpc_server import GrpcServer

from apiserver.apiextensions.conversion import METHOD
from tests.apiserver.custom_resources.definitions import client_of, create, custom, definition, version
from tests.support.apiserver.conversion import TOGETHER, converted, two_versions
from tests.support.apiserver.server import Served
from tests.support.eventually import eventually
from tests.support.identity import create_identity
from tests.support.webhook_server import webhook_server


async def both(api: Api, wanted: CustomResourceDefinition) -> tuple[ResourceClient[Any], ResourceClient[Any]]:
    """Create a definition and return the clients of its versions."""
    await create(api, wanted)
    made = await api.resource(CustomResourceDefinition).get(wanted.metadata.name)
    return client_of(api, made, "v1"), client_of(api, made, "v2")


async def test_each_version_reads_and_writes_all_objects(api: Api, tmp_path: Path) -> None:
    async with webhook_server(tmp_path, converted) as server:
        v1, v2 = await both(api, two_versions(server.client_config()))
        watch = v2.watch()
        assert (await anext(watch)).initial_state_end
        await v1.create(custom(v1, "a", spec={"hostPort": "localhost:80"}))
        await v2.create(custom(v2, "b", spec={"host": "example.com", "port": "443"}))
        seen = [(await anext(watch)).object.spec for _ in range(2)]
        assert [(spec.host, spec.port) for spec in seen] == [("localhost", "80"), ("example.com", "443")]
        assert [obj.spec.host_port for obj in await v1.list()] == ["localhost:80", "example.com:443"]
        changed = await v2.patch("a", b'{"spec": {"port": "81"}}')
        assert (changed.spec.host, changed.spec.port) == ("localhost", "81")
        assert (await v1.get("a")).spec.host_port == "localhost:81"
        await watch.aclose()


async def test_objects_of_several_stored_versions_are_listed_as_one(api: Api, tmp_path: Path) -> None:
    async with webhook_server(tmp_path, converted) as server:
        v1, v2 = await both(api, two_versions(server.client_config()))
        await v1.create(custom(v1, "a", spec={"hostPort": "one:1"}))
        definitions = api.resource(CustomResourceDefinition)
        made = await definitions.apply(
            two_versions(server.client_config(), storage="v2"), field_manager="test", force=True
        )
        assert list(made.status.stored_versions) == ["v1", "v2"]
        await v1.create(custom(v1, "b", spec={"hostPort": "two:2"}))
        assert [(obj.spec.host, obj.spec.port) for obj in await v2.list()] == [("one", "1"), ("two", "2")]
        assert [obj.spec.host_port for obj in await v1.list()] == ["one:1", "two:2"]


async def test_objects_from_before_the_webhook_are_converted(api: Api, tmp_path: Path) -> None:
    tabs = await create(api, definition(version("v1", spec=TOGETHER)))
    await tabs.create(custom(tabs, "a", spec={"hostPort": "old:1"}))
    async with webhook_server(tmp_path, converted) as server:
        wanted = two_versions(server.client_config(), storage="v2")
        made = await api.resource(CustomResourceDefinition).apply(wanted, field_manager="test", force=True)
        v2 = client_of(api, made, "v2")
        found = await v2.get("a")
        assert (found.spec.host, found.spec.port) == ("old", "1")


async def test_metadata_is_not_the_webhooks_to_change(api: Api, tmp_path: Path) -> None:
    def decide(request: dict[str, Any]) -> dict[str, Any]:
        response = converted(request)
        for obj in response["convertedObjects"]:
            obj["metadata"] = {"name": "other", "uid": "other", "labels": {"by": "webhook"}}
        return response

    async with webhook_server(tmp_path, decide) as server:
        v1, v2 = await both(api, two_versions(server.client_config()))
        made = await v1.create(custom(v1, "a", spec={"hostPort": "a:1"}))
        found = await v2.get("a")
        assert (found.metadata.name, found.metadata.uid) == ("a", made.metadata.uid)
        assert dict(found.metadata.labels) == {"by": "webhook"}


@pytest.mark.parametrize(
    ("decide", "reason"),
    [
        (lambda request: {"http": "500 Oops", "body": b"broken"}, "HTTP status 500: broken"),
        (lambda request: {"body": b"<html>"}, "is not JSON"),
        (lambda request: {"body": b"[]"}, "not a ConversionReview"),
        (lambda request: {"uid": "other"}, "not that of the request"),
        (lambda request: {"result": {"status": "Failed", "message": "too old"}}, "cannot convert the objects: too old"),
        (lambda request: {"result": {"status": "Success"}}, "returned 0 objects for 1"),
        (lambda request: converted({**request, "desiredAPIVersion": "a/v2"}), "returned a/v2 CronTab, not"),
        (
            lambda request: {"result": {"status": "Success"}, "convertedObjects": ["x"]},
            "returned None None, not",
        ),
    ],
    ids=["fails", "html", "list", "other uid", "refuses", "nothing", "other version", "text"],
)
async def test_a_webhook_that_lies_changes_nothing(
    api: Api, tmp_path: Path, decide: Callable[[Any], Any], reason: str
) -> None:
    async with webhook_server(tmp_path, decide) as server:
        v1, v2 = await both(api, two_versions(server.client_config()))
        await v1.create(custom(v1, "a", spec={"hostPort": "a:1"}))
        with pytest.raises(errors.FailedPrecondition, match=reason) as caught:
            await v2.get("a")
        assert caught.value.reason == "CONVERSION_FAILED"
        with pytest.raises(errors.FailedPrecondition, match=reason):
            await v2.create(custom(v2, "b"))
        assert [obj.metadata.name for obj in await v1.list()] == ["a"], "the storage version needs no webhook"


@pytest.mark.parametrize(
    "address",
    [f"https://{'a' * 70}.example.com/", "https://localhost:1/a b", "https://localhost:1/"],
    ids=["long label", "space in the path", "nobody there"],
)
async def test_no_address_of_a_webhook_ends_the_apiserver(served: Served, api: Api, address: str) -> None:
    v1, v2 = await both(api, two_versions({"url": address}))
    await v1.create(custom(v1, "a", spec={"hostPort": "a:1"}))
    with pytest.raises(errors.FailedPrecondition):
        await v2.get("a")
    assert [obj.metadata.name for obj in await v1.list()] == ["a"]
    with pytest.raises(TimeoutError):
        async with asyncio.timeout(1):
            await served.apiserver.ended()


async def test_stored_versions_stay_valid(api: Api) -> None:
    definitions = api.resource(CustomResourceDefinition)
    made = await definitions.create(definition(version("v1")))
    del made.status.stored_versions[:]
    with pytest.raises(errors.Invalid, match="v1 must stay"):
        await definitions.update_status(made)


async def test_an_object_that_is_refused_hides_no_other(api: Api, tmp_path: Path) -> None:
    def decide(request: dict[str, Any]) -> dict[str, Any]:
        if any(obj["metadata"]["name"] == "bad" for obj in request["objects"]):
            return {"result": {"status": "Failed", "message": "no"}}
        response = converted(request)
        for obj in response["convertedObjects"]:
            obj["metadata"]["labels"] = {"by": "\ud800" if obj["metadata"]["name"] == "odd" else "webhook"}
        return response

    async with webhook_server(tmp_path, decide) as server:
        v1, v2 = await both(api, two_versions(server.client_config()))
        watch = v2.watch()
        assert (await anext(watch)).initial_state_end
        for name in ("bad", "odd", "good"):
            await v1.create(custom(v1, name, spec={"hostPort": f"{name}:1"}))
        while (event := await anext(watch)).object is None:
            pass
        assert event.object.metadata.name == "good"
        await watch.aclose()
        with pytest.raises(errors.FailedPrecondition, match="default/bad"):
            await v2.list()


async def test_objects_are_protected_while_the_webhook_is_dead(served: Served, api: Api) -> None:
    definitions = api.resource(CustomResourceDefinition)
    dead = {"url": "https://localhost:1/"}
    v1, _ = await both(api, two_versions(dead))
    await v1.create(custom(v1, "a", spec={"hostPort": "a:1"}))
    changed = two_versions(dead)
    changed.spec.versions[0].CopyFrom(
        definition(
            version("v1", spec={"type": "object", "properties": {"hostPort": {"type": "integer"}}})
        ).spec.versions[0]
    )
    v1 = client_of(api, await definitions.apply(changed, field_manager="test", force=True), "v1")
    assert codec.encode(await v1.get("a"))["spec"] == {"hostPort": "a:1"}
    await definitions.delete(changed.metadata.name, dry_run=True)
    assert served.warnings == ["1 crontabs are deleted with their definition"]


async def test_a_repaired_webhook_serves_the_waiting_watches(api: Api, tmp_path: Path) -> None:
    works = False

    def decide(request: dict[str, Any]) -> dict[str, Any]:
        return converted(request) if works else {"http": "500 Oops", "body": b"broken"}

    async with webhook_server(tmp_path, decide) as server:
        v1, v2 = await both(api, two_versions(server.client_config()))
        watch = v2.watch()
        assert (await anext(watch)).initial_state_end
        await v1.create(custom(v1, "a", spec={"hostPort": "a:1"}))
        await eventually(lambda: len(server.requests) > 1)
        works = True
        assert (await anext(watch)).object.spec.host == "a"
        await watch.aclose()


async def test_a_conversion_webhook_can_speak_grpc(api: Api, tmp_path: Path) -> None:
    async def convert(request: ConversionRequest, context: Any) -> ConversionResponse:
        response = ConversionResponse()
        for packed in request.objects:
            assert packed.TypeName() == "stable.example.com.v1.CronTab"
            messages: dict[str, Any] = {kind.version: kind.message for kind in kinds_of(made)}
            host, _, port = messages["v1"].FromString(packed.value).spec.host_port.partition(":")
            obj = codec.decode(messages["v2"], {"metadata": {"name": "a"}, "spec": {"host": host, "port": port}})
            response.converted_objects.append(
                AnyMessage(type_url="type.googleapis.com/stable.example.com.v2.CronTab", value=obj.SerializeToString())
            )
        return response

    handler = grpc.unary_unary_rpc_method_handler(
        convert,
        request_deserializer=ConversionRequest.FromString,
        response_serializer=ConversionResponse.SerializeToString,
    )
    service, _, method = METHOD[1:].partition("/")
    server = GrpcServer([grpc.method_handlers_generic_handler(service, {method: handler})], services=[service])
    identity = create_identity(tmp_path, "localhost")
    port = server.listen("localhost:0", identity, require_client=False)
    await server.start()
    try:
        authority = base64.b64encode(identity.authority.read_bytes()).decode()
        wanted = two_versions({"url": f"https://localhost:{port}{METHOD}", "caBundle": authority})
        made = await api.resource(CustomResourceDefinition).create(wanted)
        v1, v2 = client_of(api, made, "v1"), client_of(api, made, "v2")
        await v1.create(custom(v1, "a", spec={"hostPort": "a:1"}))
        assert (await v2.get("a")).spec.host == "a"
    finally:
        await server.stop(0)


@pytest.mark.parametrize(
    ("conversion", "reason"),
    [
        ({"strategy": "Other"}, "must be None or Webhook"),
        ({"strategy": "None", "webhook": {"conversionReviewVersions": ["v1"]}}, "is only for the strategy Webhook"),
        ({"strategy": "Webhook"}, "either url or service is required"),
        (
            {"strategy": "Webhook", "webhook": {"clientConfig": {"url": "https://a/"}}},
            "conversionReviewVersions: must include v1",
        ),
    ],
)
async def test_wrong_settings_are_refused(api: Api, conversion: dict[str, Any], reason: str) -> None:
    with pytest.raises(errors.Invalid, match=reason):
        await create(api, definition(conversion=conversion))
