"""Definitions that are invalid, hostile or in conflict get clear errors, and stored objects stay readable."""

from __future__ import annotations

from typing import Any

import pytest
from steersman import errors
from steersman.apiextensions.v1 import CustomResourceDefinition
from steersman.client import Api
from steersman.custom_resources.kind import readable_kind
from steersman.messages import codec
from steersman.rules.crd_schema.schema import DEPTH_MAX, FIELDS_MAX, VIOLATIONS_MAX

from tests.apiserver.custom_resources.definitions import client_of, create, custom, definition, version
from tests.support.apiserver.server import Served

STRING, INTEGER = {"type": "string"}, {"type": "integer"}


def spec(**properties: Any) -> dict[str, Any]:
    return {"type": "object", "properties": properties}


def nested(levels: int) -> dict[str, Any]:
    schema: dict[str, Any] = STRING
    for _ in range(levels):
        schema = spec(a=schema)
    return schema


@pytest.mark.parametrize(
    ("schema", "field", "text"),
    [
        (spec(a={"$ref": "#/properties/spec"}), "properties[a].$ref", "references are not supported"),
        (nested(DEPTH_MAX + 10), "properties[a]", f"nested deeper than {DEPTH_MAX} levels"),
        (spec(**{f"f{number}": STRING for number in range(FIELDS_MAX + 1)}), "", f"more than {FIELDS_MAX} fields"),
        (spec(a={**STRING, "pattern": "(a"}), "", "regex"),
        (spec(a={**STRING, "pattern": "((a{200}){200}){200}"}), "", "regex"),
        (spec(a={**STRING, "pattern": "(?=a)"}), "", "regex"),
        (spec(a={**INTEGER, "default": "x"}), "properties[a].default", "does not match its schema"),
        (spec(a={"type": "list"}), "properties[a].type", "is not one of object"),
        (spec(a={"type": "array"}), "properties[a].items", "required for an array"),
        (spec(a={"typ": "string"}), "properties[a].type", "required"),
        (spec(a={**STRING, "minLength": "x"}), "properties[a].minLength", "must be a number"),
        (spec(**{"a\nb": STRING}), "properties", "printable characters"),
        (spec(a=None), "properties[a]", "must be a schema"),
    ],
    ids=lambda each: str(each)[:40],
)
async def test_hostile_schemas_get_clear_errors(api: Api, schema: Any, field: str, text: str) -> None:
    with pytest.raises(errors.Invalid) as caught:
        await create(api, definition(version(spec=schema)))
    found = [each for each in caught.value.violations if text in each.description]
    assert found, caught.value.message
    assert field in found[0].field


async def test_the_errors_of_a_schema_are_limited(api: Api) -> None:
    with pytest.raises(errors.Invalid) as caught:
        await create(api, definition(version(spec=spec(**{f"f{number}": {"unknown": 1} for number in range(20_000)}))))
    assert len(caught.value.violations) <= VIOLATIONS_MAX


@pytest.mark.parametrize(
    ("changes", "text"),
    [
        ({"group": "steersman.core.v1"}, "must not begin with google or grpc or steersman"),
        ({"group": "example"}, "must have a dot"),
        ({"scope": "World"}, "must be Namespaced or Cluster"),
        ({"conversion": {"strategy": "Webhook"}}, "either url or service is required"),
        ({"versions": [version(), version("v2")]}, "exactly one version must have storage: true"),
        ({"versions": [version(), version(storage=False)]}, "v1 is a duplicate"),
        ({"versions": [version(selectableFields=[{"jsonPath": ".spec.none"}])]}, "'.spec.none' is not the path of"),
    ],
    ids=str,
)
async def test_invalid_definitions_are_rejected(api: Api, changes: dict[str, Any], text: str) -> None:
    with pytest.raises(errors.Invalid) as caught:
        await create(api, definition(**changes))
    assert text in caught.value.message


async def test_versions_show_the_same_objects(api: Api) -> None:
    first = version(spec=spec(a=STRING, b=INTEGER), storage=False)
    second = version("v2", spec=spec(c=STRING, a=STRING))
    made = await api.resource(CustomResourceDefinition).create(definition(first, second))
    v1, v2 = client_of(api, made, "v1"), client_of(api, made, "v2")
    assert client_of(api, made).kind.version == "v2", "the newest stable version is preferred"
    await v1.create(custom(v1, "x", spec={"a": "1", "b": 2}))
    assert codec.encode(await v2.get("x"))["spec"] == {"a": "1"}
    assert codec.encode(await v1.get("x"))["spec"] == {"a": "1", "b": 2}
    await v2.patch("x", b'{"spec": {"c": "3"}}')
    assert codec.encode(await v2.get("x"))["spec"] == {"a": "1", "c": "3"}
    assert [obj.metadata.name for obj in await v2.list()] == ["x"]
    assert made.status.stored_versions == ["v2"]


async def test_a_stored_version_cannot_be_removed(api: Api) -> None:
    definitions = api.resource(CustomResourceDefinition)
    await definitions.create(definition(version(), version("v2", storage=False)))
    with pytest.raises(errors.Invalid, match="objects are stored as v1"):
        await definitions.patch("crontabs.stable.example.com", b'{"spec": {"versions": [%s]}}' % _json(version("v2")))


def _json(data: Any) -> bytes:
    import json

    return json.dumps(data).encode()


async def test_an_unknown_keyword_is_a_warning(served: Served, api: Api) -> None:
    await create(api, definition(version(spec={**STRING, "patern": "a"})))
    assert served.warnings == ["v1.properties[spec].patern: unknown; did you mean 'pattern'?"]


async def test_a_deprecated_version_warns(served: Served, api: Api) -> None:
    tabs = await create(api, definition(version(deprecated=True, deprecationWarning="use v2")))
    await tabs.create(custom(tabs, "a"))
    assert served.warnings == ["use v2"]


async def test_deleting_a_definition_says_how_many_objects_it_takes_along(served: Served, api: Api) -> None:
    tabs = await create(api, definition())
    for name in ("a", "b"):
        await tabs.create(custom(tabs, name))
    definitions = api.resource(CustomResourceDefinition)
    await definitions.delete("crontabs.stable.example.com", dry_run=True)
    await definitions.delete("crontabs.stable.example.com")
    assert served.warnings == ["2 crontabs are deleted with their definition"] * 2
    with pytest.raises(errors.Invalid, match="is being deleted"):
        await tabs.create(custom(tabs, "c"))


@pytest.mark.parametrize(("kind", "is_accepted"), [("VolumeSnapshot", True), ("Volumesnapshot", False)])
async def test_a_definition_of_snapshots_has_no_objects_of_its_own(
    served: Served, api: Api, kind: str, is_accepted: bool
) -> None:
    wanted = definition(kind=kind, group="snapshot.storage.k8s.io")
    wanted.metadata.name = "volumesnapshots.snapshot.storage.k8s.io"
    made = await api.customresourcedefinitions.create(wanted)
    assert [each.status for each in made.status.conditions] == [str(is_accepted)] * 2
    assert readable_kind(made) is None
    await api.customresourcedefinitions.delete(made.metadata.name)
    assert served.warnings == ["volumesnapshots are built in, and stay without their definition"]


@pytest.mark.parametrize("verb", ["create", "update", "update_status", "apply"])
async def test_no_write_changes_the_history_of_fields(api: Api, verb: str) -> None:
    definitions = api.customresourcedefinitions
    wanted = await definitions.create(definition()) if verb.startswith("update") else definition()
    wanted.status.field_history = b"unreadable"
    options = {"field_manager": "test"} if verb == "apply" else {}
    await getattr(definitions, verb)(wanted, **options)
    assert (await definitions.get(wanted.metadata.name)).status.field_history == b""
