"""A definition can change in any way. Stored objects keep their values, and stay writable."""

from itertools import product

import pytest
from steer.undo import history_client
from steersman import errors
from steersman.coordination.v1 import Lease
from steersman.history.v1.history_pb2 import GetVersionsRequest, GetVersionsResponse, ListChangesRequest
from steersman.messages import codec, exact_values
from steersman.meta.v1.requests_pb2 import MERGE_PATCH
from steersman.rules.nodes import heartbeats

from tests.apiserver.custom_resources.definitions import client_of, create, custom, definition, version

STRING = {"type": "string"}
INTEGER = {"type": "integer"}
FREE = {"x-kubernetes-preserve-unknown-fields": True}


def of(**properties):
    return {"type": "object", "properties": properties}


KEYED = {"x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["a"]}
SAMPLES = [
    (INTEGER, 2**40),
    ({**INTEGER, "format": "int32"}, 0),
    ({**STRING, "default": "d"}, "x"),
    ({"type": "number"}, 1.5),
    ({"type": "boolean"}, False),
    ({"x-kubernetes-int-or-string": True}, 60),
    (FREE, {"a": [1, None]}),
    (of(a=STRING), {"a": "x"}),
    ({**of(b=STRING), **FREE}, {"a": 1}),
    ({"type": "object", "additionalProperties": of(a=INTEGER)}, {"a": {"a": 1}}),
    ({"type": "array", "items": STRING, "x-kubernetes-list-type": "set"}, ["x"]),
    ({"type": "array", "items": INTEGER}, []),
    ({"type": "array", "items": of(a=INTEGER), **KEYED}, [{"a": 1}]),
]


async def redefine(api, spec):
    return client_of(api, await api.customresourcedefinitions.update(definition(version(spec=spec))))


def spec_of(obj):
    return codec.encode(obj)["spec"]


def manifest(**spec):
    return {"metadata": {"name": "a"}, "spec": spec}


async def test_every_type_can_become_every_other_and_back(api):
    pairs = {f"p{index}": pair for index, pair in enumerate(product(SAMPLES, SAMPLES))}
    before, after = (of(**{name: pair[side][0] for name, pair in pairs.items()}, note=STRING) for side in (0, 1))
    values, fitting = ({name: pair[side][1] for name, pair in pairs.items()} for side in (0, 1))
    old = await create(api, definition(version(spec=before)))
    await old.apply(manifest(**values), field_manager="owner")
    new = await redefine(api, after)
    assert [spec_of(each) for each in (await new.get("a"), *await new.list())] == [values] * 2
    await new.update(await new.get("a"))
    await new.patch("a", {"metadata": {"finalizers": ["plain"]}}, type=MERGE_PATCH)
    assert spec_of(await new.apply(manifest(note="n"), field_manager="other")) == {**values, "note": "n"}
    with pytest.raises(errors.Invalid, match=r"spec\.p2:"):
        await new.patch("a", {"spec": {"p2": 7}}, type=MERGE_PATCH)
    assert spec_of(await (await redefine(api, before)).get("a")) == {**values, "note": "n"}
    new = await redefine(api, after)
    assert spec_of(await new.apply(manifest(**fitting), field_manager="owner")) == {**fitting, "note": "n"}


async def test_a_client_of_the_earlier_schema_reads_unchanged_fields_and_loses_none(api):
    old = await create(api, definition(version(spec=of(size=INTEGER, port=INTEGER))))
    await old.create(custom(old, "a", spec={"size": 3, "port": 80}))
    new = await redefine(api, of(size={"type": "number"}, port={**INTEGER, "format": "int32"}))
    obj = await old.get("a")
    obj.spec.port += 1
    obj = await old.update(obj)
    assert spec_of(await new.get("a")) == {"size": 3, "port": 81}
    obj.spec.size = 4
    await old.update(obj)
    assert (await new.get("a")).spec.size == 4


async def test_a_client_of_the_earlier_schema_cannot_replace_a_list_that_it_does_not_see(api):
    old = await create(api, definition(version(spec=of(sizes={"type": "array", "items": INTEGER}))))
    await old.create(custom(old, "a", spec={"sizes": [1, 2]}))
    await redefine(api, of(sizes={"type": "array", "items": {"type": "number"}}))
    obj = await old.get("a")
    obj.spec.sizes.append(3)
    with pytest.raises(errors.Invalid, match="generate the client again"):
        await old.update(obj)


async def test_no_type_changes_while_an_apiserver_of_an_earlier_release_runs(api):
    labels = {heartbeats.IDENTITY_LABEL: heartbeats.IDENTITY}
    metadata = {"name": "apiserver-old", "namespace": heartbeats.NAMESPACE, "labels": labels}
    await api.leases.create(Lease(metadata=metadata, spec={"holder_identity": "192.0.2.9"}))
    await api.leases.list()
    made = await api.customresourcedefinitions.create(definition(version(spec=of(size=INTEGER))))
    assert made.metadata.finalizers
    await redefine(api, of(size=INTEGER, added=STRING))
    for changed in (STRING, {**INTEGER, "format": "int32"}):
        with pytest.raises(errors.FailedPrecondition, match=r"v1\.spec\.size .* 192\.0\.2\.9"):
            await redefine(api, of(size=changed))


async def test_values_survive_a_free_spec_and_the_removal_of_their_field(api):
    old = await create(api, definition(version(spec={"type": "object", **FREE})))
    await old.create(custom(old, "a", spec={"a": "1", "b": "2"}))
    assert spec_of(await (await redefine(api, of(a=STRING))).get("a")) == {"a": "1"}
    assert (await (await redefine(api, of(a=STRING, b=STRING))).get("a")).spec.b == "2"


async def test_versions_with_different_types_show_the_same_value(api):
    first = version(spec=of(a=INTEGER, b={**INTEGER, "format": "int32"}), storage=False)
    made = await api.customresourcedefinitions.create(definition(first, version("v2", spec=of(a=FREE, b=INTEGER))))
    second = client_of(api, made, "v2")
    await second.create(custom(second, "a", spec={"a": 1, "b": 2**40}))
    assert spec_of(await client_of(api, made, "v1").get("a")) == {"a": 1, "b": 2**40}


async def test_a_deleted_object_is_whole_in_the_history_after_an_upgrade(api):
    old = await create(api, definition(version(spec=of(size=INTEGER))))
    await old.create(custom(old, "a", spec={"size": 3}))
    await old.delete("a")
    new = await redefine(api, of(size=FREE))
    [change] = (await history_client.list_changes(api, ListChangesRequest(name="a"))).changes
    method = api.channel.unary_unary(
        "/steersman.history.v1.History/GetVersions",
        GetVersionsRequest.SerializeToString,
        GetVersionsResponse.FromString,
    )
    [versions] = (await api.unary(method, GetVersionsRequest(numbers=[change.number]))).versions
    assert spec_of(new.kind.message.FromString(versions.before)) == {"size": 3}


async def test_managers_apply_their_own_finalizers_across_an_upgrade(api):
    old = await create(api, definition(version(spec=of(size=INTEGER))))
    await old.apply({"metadata": {"name": "a", "finalizers": ["one"]}, "spec": {"size": 1}}, field_manager="one")
    new = await redefine(api, of(size={"x-kubernetes-int-or-string": True}))
    obj = await new.apply({"metadata": {"name": "a", "finalizers": ["two"]}}, field_manager="two")
    assert obj.metadata.finalizers == ["one", "two"]


async def test_a_replaced_definition_waits_for_its_objects_until_its_finalizer_is_removed(api):
    await create(api, definition())
    await redefine(api, of(a=STRING))
    name = (await api.customresourcedefinitions.delete(definition().metadata.name)).metadata.name
    await api.customresourcedefinitions.patch(name, {"metadata": {"finalizers": []}}, type=MERGE_PATCH)
    assert await api.customresourcedefinitions.list() == []


async def test_a_note_cannot_hide_a_value_from_typed_readers(api):
    tabs = await create(api, definition(version(spec=of(a=STRING))))
    obj = custom(tabs, "a", spec={})
    exact_values.notes_of(obj.spec)[1] = '="x"'
    assert (await tabs.create(obj)).spec.a == "x"


async def test_a_stock_definition_of_the_gateway_api_replaces_ours_once(api):
    def grants(name, **annotations):
        made = definition(version(name), kind="ReferenceGrant", group="gateway.networking.k8s.io")
        made.metadata.name = "referencegrants.gateway.networking.k8s.io"
        made.metadata.annotations.update(annotations)
        return made

    ours = await create(api, grants("v1"))
    await ours.create(custom(ours, "a", spec={"image": "x"}))
    stock = codec.encode(grants("v1beta1", **{"api-approved.kubernetes.io": "unapproved"}))
    theirs = client_of(api, await api.customresourcedefinitions.apply(stock, field_manager="kubectl"))
    assert (await theirs.get("a")).spec.image == "x"
    with pytest.raises(errors.Conflict):
        await api.customresourcedefinitions.apply(codec.encode(grants("v2")), field_manager="other")
