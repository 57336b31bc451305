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
from steersman.client import ADDED, BOOKMARK, DELETED, MODIFIED, Api, ResourceClient
from steersman.controller.informer import Informer, Key
from steersman.manifests import codec
from steersman.meta.v1 import STRICT
from steersman.rules.conditions import condition
from steersman.testing import ControlPlane

from tests.apiserver.custom_resources.definitions import client_of, create, custom, definition, version
from tests.conformance.behaviour import behaviour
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
    await definitions(plane.api).delete(NAME)
    await definitions(plane.api).wait(NAME, until.deleted(), timeout_s=60)


@behaviour("CRD Watch watch on custom resource definition objects")
async def test_watches_see_definitions_come_change_and_go(plane: ControlPlane) -> None:
    seen = []
    watch = definitions(plane.api).watch()
    assert (await anext(watch)).initial_state_end
    await definitions(plane.api).create(definition())
    await definitions(plane.api).patch(NAME, b'{"metadata": {"labels": {"a": "b"}}}')
    await definitions(plane.api).delete(NAME)
    async for event in watch:
        seen.append(event.type)
        if event.type == DELETED:
            break
    assert (seen[0], {*seen} - {BOOKMARK}) == (ADDED, {ADDED, MODIFIED, DELETED})
    await watch.aclose()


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
    schema = spec(host=STRING, port=STRING)
    first = version(spec=schema, selectableFields=[{"jsonPath": ".spec.host"}], storage=False)
    second = version("v2", spec=schema, selectableFields=[{"jsonPath": ".spec.host"}, {"jsonPath": ".spec.port"}])
    made = await definitions(plane.api).create(definition(first, second))
    v1, v2 = client_of(plane.api, made, "v1"), client_of(plane.api, made, "v2")
    watch = v1.watch(field_selector="spec.host=host1")
    assert (await anext(watch)).initial_state_end
    for name, host, port in (("a", "host1", "80"), ("b", "host1", "81"), ("c", "host2", "80")):
        await v1.create(custom(v1, name, spec={"host": host, "port": port}))
    assert [found.metadata.name for found in await v1.list(field_selector="spec.host=host1")] == ["a", "b"]
    both = "spec.host=host1,spec.port=80"
    assert [found.metadata.name for found in await v2.list(field_selector=both)] == ["a"]
    assert [(await anext(watch)).object.metadata.name for _ in range(2)] == ["a", "b"]
    await v1.patch("a", b'{"spec": {"host": "host2"}}')
    assert (await anext(watch)).type == DELETED
    await watch.aclose()
    informer: Informer[Any] = Informer(v2, field_selector="spec.port=80", clock=plane.clock)
    task = asyncio.create_task(informer.run())
    await informer.synced()
    assert informer.get(Key("default", "c")) is not None
    assert len(informer) == 2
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
    await tabs.patch("a", b'{"spec": {"replicas": 2}}', field_validation=STRICT)
    await check_refused(tabs, b'{"spec": {"unknownField": 1}}', r"spec\.unknownField")


@behaviour("duplicates in a CR when preserving unknown fields")
async def test_duplicate_keys_are_refused_also_in_free_values(plane: ControlPlane) -> None:
    tabs = await create(plane.api, definition(version(spec={**FREE, "properties": {"a": STRING}})))
    await tabs.create(custom(tabs, "a", spec={"free": 1}))
    await check_refused(tabs, b'{"spec": {"x": 1, "x": 2}}', "x")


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
