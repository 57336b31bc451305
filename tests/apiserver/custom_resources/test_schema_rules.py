"""Defaults, pruning, validation, selectable fields and scales of custom resources."""

from __future__ import annotations

from typing import Any

import pytest
from steersman import errors
from steersman.apiextensions.v1 import CustomResourceDefinition
from steersman.client import Api
from steersman.messages import codec
from steersman.meta.v1 import JSON_PATCH

from tests.apiserver.custom_resources.definitions import client_of, create, custom, definition, version

STRING, INTEGER = {"type": "string"}, {"type": "integer"}
FREE = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}


def spec(**properties: Any) -> dict[str, Any]:
    return {"type": "object", "properties": properties}


async def refused(tabs: Any, **fields: Any) -> dict[str, str]:
    """Return the violations for which an object is rejected, by field."""
    with pytest.raises(errors.Invalid) as caught:
        await tabs.create(custom(tabs, "a", **fields))
    return {each.field: each.description for each in caught.value.violations}


async def test_defaults_are_set_on_create_and_in_objects_that_are_older_than_them(api: Api) -> None:
    definitions = api.resource(CustomResourceDefinition)
    items = {"type": "array", "items": spec(x=STRING)}
    tabs = await create(api, definition(version(spec=spec(a=STRING, list=items))))
    await tabs.create(custom(tabs, "old", spec={"list": [{}]}))
    item = spec(x={**STRING, "default": "y"})
    wanted = spec(a={**STRING, "default": "b"}, list={"type": "array", "items": item}, free={"type": "object"})
    changed = await definitions.apply(definition(version(spec=wanted)), field_manager="t", force=True)
    tabs = client_of(api, changed)
    expected = {"a": "b", "list": [{"x": "y"}]}
    assert codec.encode(await tabs.get("old"))["spec"] == expected
    assert [codec.encode(obj)["spec"] for obj in await tabs.list()] == [expected]
    made = await tabs.create(custom(tabs, "new", spec={"a": "", "list": []}))
    assert codec.encode(made)["spec"] == {"a": "", "list": []}, "a value that is set stays"
    assert not (await tabs.create(custom(tabs, "empty"))).HasField("spec"), "fields of a missing object get no defaults"


async def test_defaults_reach_into_maps_and_free_values(api: Api) -> None:
    item = spec(x={**STRING, "default": "y"})
    map_of_lists = {"type": "object", "additionalProperties": {"type": "array", "items": item}}
    whole = {**spec(map={"type": "object", "additionalProperties": item}, free=map_of_lists), "default": {}}
    tabs = await create(api, definition(version(spec=whole)))
    made = await tabs.create(custom(tabs, "a", spec={"map": {"k": {}}, "free": {"k": [{}]}}))
    assert codec.encode(made)["spec"] == {"map": {"k": {"x": "y"}}, "free": {"k": [{"x": "y"}]}}
    assert (await tabs.create(custom(tabs, "b"))).HasField("spec")


async def test_a_field_named_kind_has_a_default_like_others(api: Api) -> None:
    tabs = await create(api, definition(version(spec=spec(kind={**STRING, "default": "Service"}))))
    assert codec.encode(await tabs.create(custom(tabs, "a", spec={})))["spec"] == {"kind": "Service"}


async def test_fields_that_the_schema_lacks_are_pruned(api: Api) -> None:
    definitions = api.resource(CustomResourceDefinition)
    old = await create(api, definition(version(spec=spec(a=STRING, b=STRING))))
    tabs = client_of(
        api, await definitions.apply(definition(version(spec=spec(a=STRING))), field_manager="t", force=True)
    )
    await old.create(custom(old, "x", spec={"a": "1", "b": "2"}))
    assert codec.encode(await old.get("x"))["spec"] == {"a": "1"}
    assert codec.encode(await tabs.get("x"))["spec"] == {"a": "1"}


@pytest.mark.parametrize(
    ("schema", "value", "field", "text"),
    [
        ({**STRING, "pattern": "^a+$"}, "b", "spec.v", 'does not match "^a+$"'),
        ({**STRING, "pattern": "^(?i)(abort|warn)?$"}, "ABORTED", "spec.v", "does not match"),
        ({**STRING, "enum": ["a", "b"]}, "c", "spec.v", "is not one of"),
        ({**STRING, "maxLength": 2}, "abc", "spec.v", "longer than 2"),
        ({**STRING, "format": "ipv4"}, "1.2.3", "spec.v", "ipv4"),
        ({"type": "integer", "minimum": 3}, 2, "spec.v", "less than the minimum of 3"),
        ({"type": "array", "items": STRING, "minItems": 1}, [], "spec.v", "less than 1 item"),
        ({**spec(a=STRING), "required": ["a"]}, {}, "spec.v.a", "required"),
        ({"type": "array", "items": STRING, "x-kubernetes-list-type": "set"}, ["a", "a"], "spec.v[1]", "duplicate"),
        ({**spec(a=STRING, b=STRING), "oneOf": [{"required": ["a"]}, {"required": ["b"]}]}, {}, "spec.v", "oneOf"),
    ],
    ids=lambda each: str(each)[:40],
)
async def test_objects_that_the_schema_forbids_are_rejected(
    api: Api, schema: Any, value: Any, field: str, text: str
) -> None:
    tabs = await create(api, definition(version(spec={**spec(v=schema), "required": ["v"]})))
    assert text in (await refused(tabs, spec={"v": value}))[field]


async def test_a_stricter_schema_does_not_block_other_changes(api: Api) -> None:
    definitions = api.resource(CustomResourceDefinition)
    tabs = await create(api, definition(version(spec=spec(a=STRING, b=STRING))))
    obj = custom(tabs, "old", spec={"a": "x"})
    obj.metadata.finalizers.append("example.org/hold")
    await tabs.create(obj)
    strict = definition(version(spec=spec(a={**STRING, "pattern": "^y$"}, b=STRING)))
    await definitions.apply(strict, field_manager="t", force=True)
    await tabs.modify("old", lambda found: found.metadata.ClearField("finalizers"))
    await tabs.patch("old", b'{"spec": {"b": "new"}}')
    with pytest.raises(errors.Invalid, match='does not match "\\^y\\$"'):
        await tabs.patch("old", b'{"spec": {"a": "z"}}')


async def test_each_of_many_errors_of_old_objects_can_be_repaired(api: Api) -> None:
    definitions = api.resource(CustomResourceDefinition)
    names = {"type": "array", "items": STRING}
    tabs = await create(api, definition(version(spec=spec(names=names))))
    await tabs.create(custom(tabs, "old", spec={"names": [f"x{index}" for index in range(30)]}))
    strict = {"type": "array", "items": {**STRING, "pattern": "^y"}}
    await definitions.apply(definition(version(spec=spec(names=strict))), field_manager="t", force=True)
    patch = '[{"op": "replace", "path": "/spec/names/%d", "value": "%s"}]'
    await tabs.patch("old", (patch % (0, "y")).encode(), type=JSON_PATCH)
    with pytest.raises(errors.Invalid, match=r"spec\.names\[29\]"):
        await tabs.patch("old", (patch % (29, "z")).encode(), type=JSON_PATCH)


async def test_a_large_object_with_errors_everywhere_is_rejected_for_the_first(api: Api) -> None:
    item = {**spec(a=STRING, b=STRING), "oneOf": [{"required": ["a"]}, {"required": ["b"]}]}
    tabs = await create(api, definition(version(spec=spec(items={"type": "array", "items": item}))))
    found = await refused(tabs, spec={"items": [{}] * 200_000})
    assert list(found) == ["spec.items[0]"]
    either = {**spec(items={"type": "array", "items": spec(a=STRING)}), "oneOf": [item, {"required": ["c"]}]}
    tabs = await create(api, definition(version(spec=either), kind="Either"))
    assert "does not match anyOf or oneOf" in (await refused(tabs, spec={"items": [{}] * 200_000}))[""]


async def test_objects_are_selected_by_fields_of_the_definition(api: Api) -> None:
    fields = [{"jsonPath": ".spec.color"}, {"jsonPath": ".spec.size"}]
    schema = spec(color=STRING, size={"type": "integer"}, other=STRING)
    tabs = await create(api, definition(version(spec=schema, selectableFields=fields)))
    for name, color in (("a", "red"), ("b", "blue"), ("c", "red")):
        await tabs.create(custom(tabs, name, spec={"color": color, "size": 1}))
    assert [obj.metadata.name for obj in await tabs.list(field_selector="spec.color=red,spec.size=1")] == ["a", "c"]
    with pytest.raises(errors.Invalid, match=r"spec\.other"):
        await tabs.list(field_selector="spec.other=x")


async def test_objects_are_scaled_through_the_paths_of_the_definition(api: Api) -> None:
    scale = {
        "specReplicasPath": ".spec.workers.count",
        "statusReplicasPath": ".status.replicas",
        "labelSelectorPath": ".status.labelSelector",
    }
    schema = spec(workers=spec(count={"type": "integer"}), replicas={"type": "integer"})
    tabs = await create(api, definition(version(spec=schema, subresources={"status": {}, "scale": scale})))
    made = await tabs.create(custom(tabs, "a", spec={"workers": {"count": 2}}))
    made.status.replicas, made.status.label_selector = 1, "app=web"
    await tabs.update_status(made)
    found = await tabs.get_scale("a")
    assert (found.spec.replicas, found.status.replicas, found.status.selector) == (2, 1, "app=web")
    assert (await tabs.scale("a", 5)).spec.workers.count == 5
    without = await create(api, definition(version(spec=schema), kind="Fixed"))
    await without.create(custom(without, "a"))
    with pytest.raises(errors.Unsupported):
        await without.scale("a", 5)


def rules(schema: dict[str, Any], *texts: str, **more: str) -> dict[str, Any]:
    return {**schema, "x-kubernetes-validations": [{"rule": text, **more} for text in texts]}


async def test_rules_in_cel_are_applied(api: Api) -> None:
    size = rules({"type": "integer"}, "self >= oldSelf", message="cannot shrink")
    item = rules(spec(name=STRING), "self.name != 'root'", messageExpression="self.name + ' is not allowed'")
    whole = spec(min={"type": "integer"}, max={"type": "integer"}, size=size, users={"type": "array", "items": item})
    tabs = await create(api, definition(version(spec=rules(whole, "!has(self.min) || self.min <= self.max"))))
    assert "failed rule" in (await refused(tabs, spec={"min": 3, "max": 2}))["spec"]
    found = await refused(tabs, spec={"users": [{"name": "ann"}, {"name": "root"}]})
    assert found == {"spec.users[1]": "root is not allowed"}
    await tabs.create(custom(tabs, "a", spec={"min": 1, "max": 2, "size": 5}))
    with pytest.raises(errors.Invalid, match=r"spec\.size: cannot shrink"):
        await tabs.patch("a", b'{"spec": {"size": 4}}')
    assert (await tabs.patch("a", b'{"spec": {"size": 6}}')).spec.size == 6


@pytest.mark.parametrize(
    ("names", "rule"),
    [
        (["max-size", "a.b/c", "a__b"], "self.max__dash__size + self.a__dot__b__slash__c + self.a__underscores__b"),
        (["foo_bar", "fooBar", "Foo"], "self.foo_bar + self.fooBar + self.Foo"),
        (["namespace", "in", "$ref"], "self.__namespace__ + self.__in__ + 'x'"),
    ],
    ids=["characters", "similar", "reserved"],
)
async def test_rules_name_fields_as_in_kubernetes(api: Api, names: list[str], rule: str) -> None:
    maps = {f"{name}s": {"type": "object", "additionalProperties": STRING} for name in names}
    schema = rules(spec(**maps, **dict.fromkeys(names, STRING)), f"{rule} == 'xxx'")
    tabs = await create(api, definition(version(spec={**schema, "x-kubernetes-preserve-unknown-fields": True})))
    await tabs.create(custom(tabs, "a", spec={**dict.fromkeys(names, "x"), "unknown": 1}))
    assert "failed rule" in (await refused(tabs, spec=dict.fromkeys(names, "y")))["spec"]


async def test_fields_can_be_called_like_messages(api: Api) -> None:
    """External Secrets has a field `SecretRef`."""
    inner = spec(name=STRING)
    fields = {"SecretRef": inner, "fooEntry": inner, "fooEntryValue": inner}
    tabs = await create(api, definition(version(spec=rules(spec(**fields), "self.SecretRef.name == 'x'"))))
    await tabs.create(custom(tabs, "a", spec={"SecretRef": {"name": "x"}, "fooEntry": {"name": "y"}}))
    assert "failed rule" in (await refused(tabs, spec={"SecretRef": {"name": "y"}}))["spec"]


async def test_rules_are_limited_for_all_values_together(api: Api) -> None:
    slow = rules(STRING, "lists.range(90).all(a, lists.range(100).all(b, a + b >= 0))")
    tabs = await create(api, definition(version(spec=spec(names={"type": "array", "items": slow}))))
    await tabs.create(custom(tabs, "a", spec={"names": ["x"] * 10}))
    assert "take too long" in (await refused(tabs, spec={"names": ["x"] * 100_000}))[""]


async def test_rules_with_errors_are_refused_when_they_are_written(api: Api) -> None:
    with pytest.raises(errors.Invalid, match=r"x-kubernetes-validations\[0\]\.rule: line 1, column 5: undefined field"):
        await create(api, definition(version(spec=rules(spec(a=STRING), "self.b == 'x'"))))


@pytest.mark.parametrize("default", [{}, {"default": {}}], ids=["plain", "with defaults"])
@pytest.mark.parametrize("raw", [b"{", b"[" * 100_000], ids=["garbage", "deep"])
async def test_values_that_are_not_json_are_rejected(api: Api, raw: bytes, default: dict[str, Any]) -> None:
    inner = {"type": "object", "properties": {"a": {**STRING, **({"default": "b"} if default else {})}}}
    free = {"type": "object", "additionalProperties": {"type": "array", "items": inner}}
    tabs = await create(api, definition(version(spec=spec(free=free))))
    wanted = custom(tabs, "a", spec={"free": {"k": []}})
    wanted.spec.free["k"].raw = raw
    with pytest.raises(errors.Invalid, match="contains no JSON"):
        await tabs.create(wanted)


async def test_a_schema_that_is_not_json_is_rejected(api: Api) -> None:
    wanted = definition()
    wanted.spec.versions[0].schema.open_api_v3_schema.raw = b"[" * 100_000
    with pytest.raises(errors.Invalid, match="required: a schema of type object"):
        await create(api, wanted)


@pytest.mark.parametrize(
    "schema",
    [FREE, {**spec(a=STRING), **FREE}, spec(pool=FREE), spec(pool={"type": "object", "additionalProperties": INTEGER})],
    ids=["JSON", "preserved", "JSON below", "map"],
)
async def test_replicas_can_be_in_fields_that_the_schema_does_not_name(api: Api, schema: Any) -> None:
    scale = {"specReplicasPath": ".spec.pool.size", "statusReplicasPath": ".status.absent"}
    tabs = await create(api, definition(version(spec=schema, subresources={"scale": scale})))
    await tabs.create(custom(tabs, "a", spec={"pool": {"size": 2, "other": 1}}))
    assert (await tabs.get_scale("a")).spec.replicas == 2
    assert codec.encode(await tabs.scale("a", 5))["spec"] == {"pool": {"size": 5, "other": 1}}


async def test_a_definition_as_large_as_that_of_argo_workflows_is_served_and_keeps_its_numbers(api: Api) -> None:
    part = spec(**{f"aFieldWithALongName{number}": {**STRING, "description": "x" * 70} for number in range(100)})
    parts = {f"part{number}": part for number in range(90)}
    tabs = await create(api, definition(version(spec=spec(**parts))))
    assert tabs.kind.definition.status.compressed_protos
    await tabs.create(custom(tabs, "a", spec={"part7": {"aFieldWithALongName3": "kept"}}))
    changed = await api.resource(CustomResourceDefinition).update(definition(version(spec=spec(part7=part))))
    assert codec.encode(await client_of(api, changed).get("a"))["spec"] == {"part7": {"aFieldWithALongName3": "kept"}}
