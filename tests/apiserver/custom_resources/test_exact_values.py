"""Custom resources keep `[]`, `{}`, `null` and whole numbers."""

from __future__ import annotations

import json
from typing import Any

import pytest
from google.protobuf import descriptor_pool, message_factory
from steersman import errors
from steersman.client import Api
from steersman.messages import codec, exact_values
from steersman.rules.cel.environment import Environment
from steersman.rules.cel.field_names import FieldNames

from tests.apiserver.custom_resources.definitions import client_of, create, custom, definition, version
from tests.apiserver.custom_resources.exact_values import (
    CASES,
    LARGE,
    NUMBER,
    REFUSED,
    SAME,
    STRING,
    list_of,
    map_of,
    nullable,
    of,
    ruled,
)

SPEC = of(hosts=list_of(STRING, default=["*"]), limits=map_of(NUMBER), owner=nullable(STRING), ratio=NUMBER)
EXACT = {"hosts": [], "limits": {}, "owner": None, "ratio": LARGE}


def text(data: Any) -> str:
    """Return data in a form in which 1, 1.0 and true differ."""
    return json.dumps(data, sort_keys=True)


def spec_of(obj: Any) -> str:
    return text(codec.encode(obj)["spec"])


@pytest.mark.parametrize("name", CASES)
async def test_values_are_stored_as_in_kubernetes(api: Api, name: str) -> None:
    schema, outcomes = CASES[name]
    tabs = await create(api, definition(version(spec=schema)))
    for index, (given, outcome) in enumerate(outcomes):
        wanted = custom(tabs, f"o{index}", spec=given)
        assert codec.encode(wanted)["spec"] == given
        if outcome == REFUSED:
            with pytest.raises(errors.Invalid):
                await tabs.create(wanted)
            continue
        await tabs.create(wanted)
        stored = await tabs.get(f"o{index}")
        assert spec_of(stored) == text(given if outcome == SAME else outcome)
        assert await tabs.update(stored) == stored, "writing it back changes nothing"


async def test_values_survive_updates_patches_and_other_versions(api: Api) -> None:
    both = definition(version(spec=SPEC), version("v2", spec=SPEC, storage=False))
    tabs = await create(api, both)
    made = await tabs.create(custom(tabs, "a", spec=EXACT))
    made.metadata.labels["a"] = "b"
    await tabs.update(made)
    patched = await tabs.patch("a", b'{"metadata": {"labels": {"c": "d"}}}')
    assert (spec_of(patched), patched.metadata.generation) == (text(EXACT), 1)
    assert spec_of(await client_of(api, tabs.kind.definition, "v1").get("a")) == text(EXACT)
    changed = await tabs.patch("a", b'{"spec": {"limits": null}}')
    assert ("limits" in codec.encode(changed)["spec"], changed.metadata.generation) == (False, 2)


async def test_a_status_is_pruned_and_defaulted_too(api: Api) -> None:
    served = version()
    served["schema"]["openAPIV3Schema"]["properties"]["status"] = SPEC
    tabs = await create(api, definition(served))
    await tabs.create(custom(tabs, "a"))
    written = await tabs.update_status(custom(tabs, "a", status={"limits": {"a": None}, "ratio": None}))
    assert codec.encode(written)["status"] == {"hosts": ["*"], "limits": {}}


async def test_typed_access_reads_and_writes_the_values(api: Api) -> None:
    tabs = await create(api, definition(version(spec=SPEC)))
    made = await tabs.create(tabs.kind.message(metadata={"name": "a"}, spec={"hosts": [], "ratio": LARGE}))
    assert spec_of(made) == text({"hosts": [], "ratio": LARGE})
    assert (list(made.spec.hosts), made.spec.ratio) == ([], float(LARGE))
    made.spec.hosts += []
    made.spec.ratio, made.spec.limits = 2, {}
    made = await tabs.update(made)
    assert spec_of(made) == text({"hosts": [], "limits": {}, "ratio": 2})
    made.spec.ClearField("hosts")
    assert list((await tabs.update(made)).spec.hosts) == ["*"]
    assert codec.field_named(made.DESCRIPTOR, f"{exact_values.NAME}*") is None


async def test_clients_with_the_published_messages_keep_the_values_that_they_do_not_change(api: Api) -> None:
    """Releases and generated clients have the messages of `status.protos`, which lack the hidden field."""
    tabs = await create(api, definition(version(spec={**SPEC, "required": ["limits"]}), kind="Published"))
    file = descriptor_pool.Default().AddSerializedFile(tabs.kind.file)
    published: Any = message_factory.GetMessageClass(file.message_types_by_name["Published"])
    seen = published.FromString((await tabs.create(custom(tabs, "a", spec=EXACT))).SerializeToString())
    seen.spec.owner = "ann"
    written = await tabs.update(tabs.kind.message.FromString(seen.SerializeToString()))
    assert spec_of(written) == text({**EXACT, "owner": "ann"})
    bare = published(metadata={"name": "b"}, spec={})
    made = await tabs.create(tabs.kind.message.FromString(bare.SerializeToString()))
    assert spec_of(made) == text({"hosts": ["*"], "limits": {}}), "they cannot say that a required map is empty"


@pytest.mark.parametrize("note", ["{", "[" * 5000, '"text"', '{"0": "x", "a": []}', "1e999", "true"])
async def test_invalid_notes_are_dropped(api: Api, note: str) -> None:
    tabs = await create(api, definition(version(spec=SPEC)))
    spec = {"hosts": ["a"], "limits": {"a": 1}, "ratio": 1}
    wanted = custom(tabs, "a", spec=spec)
    exact_values.notes_of(wanted.spec).update(dict.fromkeys([*range(1, 5), exact_values.NUMBER], note))
    made = await tabs.create(wanted)
    assert (spec_of(made), dict(exact_values.notes_of(made.spec))) == (text(spec), {})


async def test_elements_with_keys_have_old_values(api: Api) -> None:
    item = {**of(name=STRING, size=ruled({"type": "integer"}, "self >= oldSelf")), "required": ["name"]}
    disks = list_of(item, **{"x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["name"]})
    tabs = await create(api, definition(version(spec=of(disks=disks))))
    await tabs.create(custom(tabs, "a", spec={"disks": [{"name": "a", "size": 5}]}))
    await tabs.update(custom(tabs, "a", spec={"disks": [{"name": "b", "size": 1}, {"name": "a", "size": 5}]}))
    with pytest.raises(errors.Invalid, match=r"spec\.disks\[0\]\.size"):
        await tabs.update(custom(tabs, "a", spec={"disks": [{"name": "a", "size": 4}]}))


@pytest.mark.parametrize(
    "rule",
    [
        "has(object.spec.hosts) && has(object.spec.limits)",
        "object.spec.?hosts.hasValue() && object.?spec.?limits.hasValue()",
        "object.?spec.hosts.orValue(['a', 'b']).size() < 2",
    ],
)
async def test_policies_see_empty_lists_and_maps(api: Api, rule: str) -> None:
    tabs = await create(api, definition(version(spec=SPEC)))
    names = FieldNames()
    expression = Environment(names, {"object": tabs.kind.message.DESCRIPTOR}).compile(rule)
    specs = [EXACT, {"hosts": ["a"], "limits": {"a": 1}}, {}]
    found = [expression.evaluate({"object": names.convert(custom(tabs, "a", spec=spec))}) for spec in specs]
    assert found == [True, True, False]
