"""CustomResourceDefinitions and their objects."""

from __future__ import annotations

import asyncio
import json
import tempfile
from pathlib import Path
from typing import Any

import pytest
from steersman import errors, until
from steersman.apiextensions.v1 import CustomResourceDefinition
from steersman.client import ADDED, DELETED, MODIFIED, Api, ResourceClient
from steersman.controller.informer import Informer, Key
from steersman.messages import codec
from steersman.meta.v1 import JSON_PATCH, STRICT
from steersman.rules.conditions import condition
from steersman.testing import ControlPlane

from tests.apiserver.custom_resources.definitions import client_of, create, custom, definition, version
from tests.conformance.behaviour import behaviour
from tests.conformance.history import recorded
from tests.support.apiserver.conversion import converted, two_versions
from tests.support.webhook_server import webhook_server

NAME = "crontabs.stable.example.com"
STRING = {"type": "string"}
FREE = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}


def spec(**properties: Any) -> dict[str, Any]:
    return {"type": "object", "properties": properties}


def definitions(api: Api) -> ResourceClient[CustomResourceDefinition]:
    return api.resource(CustomResourceDefinition)


@behaviour("creating/deleting custom resource definition objects works")
async def test_definitions_are_created_and_deleted(plane: ControlPlane) -> None:
    made = await definitions(plane.api).create(definition())
    established = condition(made, "Established")
    assert established is not None
    assert established.status == "True"
    tabs = client_of(plane.api, made)
    await tabs.create(custom(tabs, "a", spec={}))
    await definitions(plane.api).delete(NAME)
    await definitions(plane.api).wait(NAME, until.deleted(), timeout_s=60)
    assert await (await create(plane.api, definition())).list() == []


@behaviour("CRD Watch watch on custom resource definition objects")
async def test_watches_see_their_custom_objects_come_change_and_go(plane: ControlPlane) -> None:
    tabs = await create(plane.api, definition(scope="Cluster"))
    async with (
        recorded(tabs, field_selector="metadata.name=a") as a,
        recorded(tabs, field_selector="metadata.name=b") as b,
    ):
        for name in "ab":
            await tabs.create(custom(tabs, name, spec={}))
        for name in "ab":
            await tabs.patch(name, [{"op": "add", "path": "/spec", "value": {"image": name}}], type=JSON_PATCH)
        for name in "ab":
            await tabs.delete(name)
    for name, history in (("a", a), ("b", b)):
        assert [(kind, obj.metadata.name, obj.spec.image) for kind, obj in history] == [
            (ADDED, name, ""),
            (MODIFIED, name, name),
            (DELETED, name, name),
        ]


@behaviour("getting/updating/patching ... status sub-resource works")
async def test_the_status_of_a_definition_is_written_apart(plane: ControlPlane) -> None:
    made = await definitions(plane.api).create(definition())
    made.status.conditions.add(type="StatusUpdate", status="True", reason="E2E")
    updated = await definitions(plane.api).update_status(made)
    assert condition(updated, "StatusUpdate") is not None
    conditions = [*codec.encode(updated)["status"]["conditions"], {"type": "StatusPatched", "status": "True"}]
    patch = json.dumps({"status": {"conditions": conditions}}).encode()
    patched = await definitions(plane.api).patch(NAME, patch, subresource="status")
    assert condition(patched, "StatusPatched") is not None
    assert condition(await definitions(plane.api).get(NAME), "StatusUpdate") is not None


@behaviour("listing custom resource definition objects works")
async def test_definitions_are_selected_by_labels(plane: ControlPlane) -> None:
    for number in range(10):
        wanted = definition(kind=f"Tab{number}")
        wanted.metadata.labels["test"] = "list"
        await definitions(plane.api).create(wanted)
    await definitions(plane.api).create(definition())
    assert len(await definitions(plane.api).list(label_selector="test=list")) == 10
    assert len(await definitions(plane.api).delete_collection(label_selector="test=list")) == 10
    for number in range(10):
        await definitions(plane.api).wait(f"tab{number}s.stable.example.com", until.deleted(), timeout_s=60)
    assert [found.metadata.name for found in await definitions(plane.api).list()] == [NAME]


@behaviour("custom resource defaulting for requests and from storage works")
async def test_defaults_apply_to_requests_and_to_stored_objects(plane: ControlPlane) -> None:
    async def change(**properties: Any) -> ResourceClient[Any]:
        wanted = definition(version(spec=spec(**properties)))
        return client_of(plane.api, await definitions(plane.api).apply(wanted, field_manager="test", force=True))

    tabs = await change(a=STRING, b=STRING)
    await tabs.create(custom(tabs, "old", spec={}))
    tabs = await change(a={**STRING, "default": "A"}, b=STRING)
    assert codec.encode(await tabs.get("old"))["spec"] == {"a": "A"}
    assert codec.encode(await tabs.create(custom(tabs, "new", spec={})))["spec"] == {"a": "A"}
    tabs = await change(a=STRING, b={**STRING, "default": "B"})
    assert codec.encode(await tabs.get("new"))["spec"] == {"a": "A", "b": "B"}, "a default that was stored stays"
    assert codec.encode(await tabs.get("old"))["spec"] == {"b": "B"}


@behaviour("CustomResourceFieldSelectors MUST list and watch")
async def test_custom_objects_are_listed_and_watched_by_fields(plane: ControlPlane) -> None:
    with tempfile.TemporaryDirectory() as folder:
        async with webhook_server(Path(folder), converted) as server:
            wanted = two_versions(server.client_config())
            for each, paths in zip(
                wanted.spec.versions, ([".spec.hostPort"], [".spec.host", ".spec.port"]), strict=True
            ):
                for path in paths:
                    each.selectable_fields.add(json_path=path)
            made = await definitions(plane.api).create(wanted)
            await check_selection(plane, client_of(plane.api, made, "v1"), client_of(plane.api, made, "v2"))


async def check_selection(plane: ControlPlane, v1: ResourceClient[Any], v2: ResourceClient[Any]) -> None:
    async def selected(client: ResourceClient[Any], selector: str) -> list[str]:
        return [found.metadata.name for found in await client.list(field_selector=selector)]

    informer: Informer[Any] = Informer(v2, field_selector="spec.port=80", clock=plane.clock)
    task = asyncio.create_task(informer.run())
    async with (
        recorded(v2, field_selector="spec.host=host1") as by_host,
        recorded(v1, field_selector="spec.hostPort=host1:80") as by_both,
    ):
        for name, host, port in (("a", "host1", "80"), ("b", "host1", "81"), ("c", "host2", "80")):
            await v2.create(custom(v2, name, spec={"host": host, "port": port}))
        assert await selected(v2, "spec.host=host1") == ["a", "b"]
        assert (
            await selected(v2, "spec.host=host1,spec.port=80") == await selected(v1, "spec.hostPort=host1:80") == ["a"]
        )
        await v2.delete_collection(namespace="default", field_selector="spec.host=host1,spec.port=80")
        await v2.patch("b", b'{"spec": {"host": "host2"}}')
        assert await selected(v2, "spec.host=host2") == ["b", "c"]
    assert (by_host.names(ADDED), by_host.names(DELETED)) == (["a", "b"], ["a", "b"])
    assert (by_both.names(ADDED), by_both.names(DELETED)) == (["a"], ["a"])
    assert (len(informer), informer.get(Key("default", "c")) is not None) == (1, True)
    task.cancel()


async def check_refused(tabs: ResourceClient[Any], patch: bytes, field: str) -> None:
    with pytest.raises(errors.Invalid, match=field):
        await tabs.patch("a", patch, field_validation=STRICT)


@behaviour("CR with unknown fields for CRD with no validation schema")
async def test_without_a_schema_all_fields_are_accepted(plane: ControlPlane) -> None:
    free = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": FREE}}
    tabs = await create(plane.api, definition(free))
    await tabs.create(custom(tabs, "a", spec={"any": [1, {"b": None}]}, other="x"))
    changed = await tabs.patch("a", b'{"spec": {"more": true}}', field_validation=STRICT)
    assert codec.encode(changed)["spec"] == {"any": [1, {"b": None}], "more": True}


@behaviour("valid CR for CRD with validation schema", "invalid CR with extra properties")
async def test_a_schema_decides_which_fields_there_are(plane: ControlPlane) -> None:
    tabs = await create(plane.api, definition())
    await tabs.create(custom(tabs, "a", spec={"cronSpec": "* * * * *", "image": "web"}))
    assert (await tabs.patch("a", b'{"spec": {"replicas": 2}}', field_validation=STRICT)).spec.replicas == 2
    await check_refused(tabs, b'{"spec": {"unknownField": 1}}', r"spec\.unknownField")


@behaviour("duplicates in a CR when preserving unknown fields")
async def test_duplicate_keys_are_refused_also_in_free_values(plane: ControlPlane) -> None:
    tabs = await create(plane.api, definition(version(spec={**FREE, "properties": {"a": STRING}})))
    await tabs.create(custom(tabs, "a", spec={"free": 1}))
    await check_refused(tabs, b'{"spec": {"x": 1, "x": 2}}', "(?i)duplicate|twice")


@behaviour("unknown metadata fields in root and embedded object of a CR")
async def test_unknown_fields_in_metadata_are_refused(plane: ControlPlane) -> None:
    embedded = {**FREE, "x-kubernetes-embedded-resource": True}
    tabs = await create(plane.api, definition(version(spec=spec(template=embedded))))
    inner = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "x"}, "spec": {"any": 1}}
    await tabs.create(custom(tabs, "a", spec={"template": inner}))
    await check_refused(tabs, b'{"metadata": {"unknownMeta": 1}}', r"metadata\.unknownMeta")
    unknown = b'{"spec": {"template": {"metadata": {"unknownSubMeta": 1}}}}'
    await check_refused(tabs, unknown, r"spec\.template\.metadata\.unknownSubMeta")


@behaviour("convert from CR v1 to CR v2", "convert a non homogeneous list of CRs")
async def test_a_webhook_converts_objects_of_all_stored_versions(plane: ControlPlane) -> None:
    with tempfile.TemporaryDirectory() as folder:
        async with webhook_server(Path(folder), converted) as server:
            made = await definitions(plane.api).create(two_versions(server.client_config()))
            v1, v2 = client_of(plane.api, made, "v1"), client_of(plane.api, made, "v2")
            await v1.create(custom(v1, "a", spec={"hostPort": "one:1"}))
            assert (await v2.get("a")).spec.host == "one"
            moved = two_versions(server.client_config(), storage="v2")
            await definitions(plane.api).apply(moved, field_manager="test", force=True)
            await v2.create(custom(v2, "b", spec={"host": "two", "port": "2"}))
            assert [(obj.spec.host, obj.spec.port) for obj in await v2.list()] == [("one", "1"), ("two", "2")]
            assert [obj.spec.host_port for obj in await v1.list()] == ["one:1", "two:2"]
