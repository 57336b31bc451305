"""Custom kinds are served as soon as their definition exists, and as built-in kinds are."""

from __future__ import annotations

from typing import Any

import grpc
import pytest
from google.protobuf.descriptor_pb2 import FileDescriptorProto
from grpc_health.v1 import health_pb2
from grpc_reflection.v1alpha import reflection_pb2
from steersman import errors
from steersman.apiextensions.v1 import CustomResourceDefinition
from steersman.client import Api
from steersman.messages import codec

from apiserver.storage.interface import KEY_ROOT
from tests.apiserver.custom_resources.definitions import SPEC, client_of, create, custom, definition, version
from tests.support.apiserver.server import Served
from tests.support.eventually import eventually

SERVICE = "stable.example.com.v1.CronTabs"


async def test_objects_are_created_read_changed_and_deleted(api: Api) -> None:
    tabs = await create(api, definition())
    made = await tabs.create(custom(tabs, "a", spec={"cronSpec": "* * * * *", "replicas": 0}))
    assert codec.encode(made)["spec"] == {"cronSpec": "* * * * *", "replicas": 0}
    assert made.metadata.generation == 1
    assert await tabs.get("a") == made
    assert await tabs.list() == [made]
    patched = await tabs.patch("a", b'{"spec": {"image": "web"}}')
    assert (patched.spec.image, patched.metadata.generation) == ("web", 2)
    applied = await tabs.apply(custom(tabs, "a", spec={"image": "shop"}), field_manager="test", force=True)
    assert (applied.spec.image, applied.spec.cron_spec) == ("shop", "* * * * *")
    await tabs.delete("a")
    with pytest.raises(errors.NotFound):
        await tabs.get("a")


async def test_the_status_is_written_apart(api: Api) -> None:
    tabs = await create(api, definition())
    made = await tabs.create(custom(tabs, "a", spec={"replicas": 1}, status={"replicas": 9}))
    assert not made.HasField("status")
    made.status.replicas = 1
    made.spec.replicas = 5
    written = await tabs.update_status(made)
    assert (written.status.replicas, written.spec.replicas, written.metadata.generation) == (1, 1, 1)


async def test_watches_see_changes(api: Api) -> None:
    tabs = await create(api, definition())
    watch = tabs.watch()
    assert (await anext(watch)).initial_state_end
    await tabs.create(custom(tabs, "a"))
    assert (await anext(watch)).object.metadata.name == "a"
    await watch.aclose()


async def test_health_and_reflection_name_the_service(api: Api) -> None:
    async def is_serving() -> bool:
        method = api.channel.unary_unary(
            "/grpc.health.v1.Health/Check",
            request_serializer=health_pb2.HealthCheckRequest.SerializeToString,
            response_deserializer=health_pb2.HealthCheckResponse.FromString,
        )
        answer: Any = await method(health_pb2.HealthCheckRequest(service=SERVICE))
        return bool(answer.status == health_pb2.HealthCheckResponse.SERVING)

    await create(api, definition())
    await eventually(is_serving)
    assert SERVICE in {each.name for each in (await _reflect(api, list_services="")).list_services_response.service}
    answer = await _reflect(api, file_containing_symbol=SERVICE)
    files = [FileDescriptorProto.FromString(each) for each in answer.file_descriptor_response.file_descriptor_proto]
    assert files[0].package == "stable.example.com.v1"
    [spec] = [field for field in files[0].message_type[0].field if field.name == "spec"]
    assert spec.type_name == ".stable.example.com.v1.CronTab.Spec"
    assert set(files[0].dependency) <= {file.name for file in files}


async def _reflect(api: Api, **request: str) -> Any:
    method: Any = api.channel.stream_stream(
        "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo",
        request_serializer=reflection_pb2.ServerReflectionRequest.SerializeToString,
        response_deserializer=reflection_pb2.ServerReflectionResponse.FromString,
    )
    call = method()
    await call.write(reflection_pb2.ServerReflectionRequest(**request))
    await call.done_writing()
    return await call.read()


async def test_callers_need_permission(served: Served, api: Api) -> None:
    tabs = await create(api, definition())
    eve = served.as_user("eve")
    with pytest.raises(errors.Forbidden, match=r"may not list crontabs.stable.example.com"):
        await eve.resource(tabs.kind).list(namespace="default")
    assert await eve.resource(CustomResourceDefinition).list(), "clients need the definitions to read objects"


async def test_kinds_that_no_definition_has_are_unknown(api: Api) -> None:
    tabs = await create(api, definition())
    method = api.channel.unary_unary("/stable.example.com.v1.Nothings/List")
    with pytest.raises(grpc.aio.AioRpcError) as caught:
        await method(b"")
    assert caught.value.code() is grpc.StatusCode.UNIMPLEMENTED
    assert caught.value.details() == "unknown method /stable.example.com.v1.Nothings/List"
    assert await tabs.list() == []


async def test_a_new_field_is_served_and_old_objects_stay_readable(api: Api) -> None:
    tabs = await create(api, definition())
    await tabs.create(custom(tabs, "old", spec={"cronSpec": "* * * * *", "image": "web"}))
    properties = {"color": {"type": "string"}, **SPEC["properties"]}  # type: ignore[dict-item]
    del properties["image"]
    wider = definition(version(spec={"type": "object", "properties": properties}))
    changed = client_of(
        api, await api.resource(CustomResourceDefinition).apply(wider, field_manager="test", force=True)
    )
    assert codec.encode(await changed.get("old"))["spec"] == {"cronSpec": "* * * * *"}
    await changed.create(custom(changed, "new", spec={"color": "red", "cronSpec": "1 * * * *"}))
    seen = {obj.metadata.name: obj.spec for obj in await tabs.list()}
    assert (seen["new"].cron_spec, seen["new"].image) == ("1 * * * *", ""), "a client of the old schema reads it, too"


async def test_stored_values_are_named_like_those_of_other_kinds(served: Served, api: Api) -> None:
    tabs = await create(api, definition())
    await tabs.create(custom(tabs, "a"))
    assert await served.storage.get(f"{KEY_ROOT}crontabs.stable.example.com/default/a") is not None


OPEN = {"x-kubernetes-preserve-unknown-fields": True}


@pytest.mark.parametrize(
    ("schema", "is_kept"),
    [
        pytest.param(OPEN, True, id="among the preserved fields"),
        pytest.param({"properties": {"spec": SPEC, "status": {"type": "object", **OPEN}}}, True, id="any object"),
        pytest.param(
            {"properties": {"spec": SPEC, "status": {"type": "object", "additionalProperties": {"type": "string"}}}},
            True,
            id="a map",
        ),
        pytest.param({"properties": {"spec": SPEC}}, False, id="missing"),
    ],
)
async def test_a_status_of_any_form_is_written_apart(api: Api, schema: dict, is_kept: bool) -> None:
    tabs = await create(api, definition(version(schema={"openAPIV3Schema": {"type": "object", **schema}})))

    def written(replicas: int, phase: str) -> Any:
        return custom(tabs, "a", spec={"replicas": replicas}, **({"status": {"phase": phase}} if is_kept else {}))

    def seen(obj: Any) -> tuple:
        data = codec.encode(obj)
        return data["spec"]["replicas"], data.get("status", {}).get("phase"), obj.metadata.generation

    assert seen(await tabs.create(written(1, "sent"))) == (1, None, 1)
    assert seen(await tabs.update_status(written(2, "new"))) == (1, "new" if is_kept else None, 1)
    assert seen(await tabs.update(written(3, "ignored"))) == (3, "new" if is_kept else None, 2)


@pytest.mark.parametrize("kind", ["CronJob", "Namespace", "Pod", "PodTemplate", "Report"])
async def test_admission_does_not_take_a_custom_kind_for_a_built_in_one(api: Api, kind: str) -> None:
    spec = {"type": "object", "properties": {"template": {"type": "string"}}}
    client = await create(api, definition(version(spec=spec), kind=kind))
    await client.create(custom(client, "default", spec={"template": "weekly"}))
    await client.delete("default")
    assert await client.list() == []
