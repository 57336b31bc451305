"""Objects that no node carries out: ConfigMaps, Secrets, Leases, Events, Nodes, LimitRanges and PriorityClasses."""

from __future__ import annotations

from typing import Any

import pytest
from steersman import errors
from steersman.coordination.v1 import Lease
from steersman.core.v1 import ConfigMap, Event, LimitRange, Node, Secret
from steersman.events.v1 import Event as NewEvent
from steersman.messages.codec import decode
from steersman.resource import ResourceClient
from steersman.scheduling.v1 import PriorityClass
from steersman.testing import ControlPlane

from tests.conformance.behaviour import behaviour
from tests.conformance.workloads import check_life, expect_missing

NAMESPACED = {"name": "life", "namespace": "default", "labels": {"life": "yes"}}
MOMENT = "2026-01-02T03:04:05.000006Z"


@behaviour("run through a ConfigMap lifecycle", "update ConfigMap successfully")
async def test_the_life_of_a_config_map(plane: ControlPlane) -> None:
    obj = ConfigMap(metadata=NAMESPACED, data={"a": "1"})
    assert (await check_life(plane.api.configmaps, obj, {"data": {"b": "2"}})).data == {"a": "1", "b": "2"}
    await plane.api.configmaps.modify("unlisted", lambda found: found.data.update(a="3"))
    assert (await plane.api.configmaps.get("unlisted")).data == {"a": "3"}


@behaviour("should patch a secret")
async def test_the_life_of_a_secret(plane: ControlPlane) -> None:
    obj = Secret(metadata=NAMESPACED, data={"a": b"1"})
    assert (await check_life(plane.api.secrets, obj, {"data": {"a": "Mg=="}})).data == {"a": b"2"}


@behaviour("lease API should be available")
async def test_the_life_of_a_lease(plane: ControlPlane) -> None:
    spec = {"holderIdentity": "holder", "leaseDurationSeconds": 30, "acquireTime": MOMENT, "leaseTransitions": 0}
    obj = decode(Lease, {"metadata": NAMESPACED, "spec": spec})
    found = await check_life(plane.api.leases, obj, {"spec": {"holderIdentity": "other", "renewTime": MOMENT}})
    assert (found.spec.holder_identity, found.spec.lease_duration_seconds) == ("other", 30)
    assert found.spec.acquire_time == found.spec.renew_time == obj.spec.acquire_time


@behaviour("run through the lifecycle of a node")
async def test_the_life_of_a_node(plane: ControlPlane) -> None:
    obj = Node(metadata={"name": "life", "labels": {"life": "yes"}})
    assert (await check_life(plane.api.nodes, obj, {"spec": {"unschedulable": True}})).spec.unschedulable


@behaviour("list, patch and delete a LimitRange by collection")
async def test_the_life_of_a_limit_range(plane: ControlPlane) -> None:
    obj = decode(LimitRange, {"metadata": NAMESPACED, "spec": {"limits": [{"type": "Container", "max": {"cpu": "1"}}]}})
    patch = {"spec": {"limits": [{"type": "Container", "max": {"cpu": "2"}}]}}
    found = await check_life(plane.api.limitranges, obj, patch)
    assert [each.max["cpu"].value for each in found.spec.limits] == ["2"]
    await plane.api.limitranges.delete("unlisted")
    for namespace in ("default", "kube-system"):
        obj.metadata.namespace = namespace
        await plane.api.limitranges.create(obj)
    assert len(await plane.api.limitranges.list(label_selector="life=yes")) == 2
    await plane.api.limitranges.delete_collection(namespace="default", label_selector="life=yes")
    assert [each.metadata.namespace for each in await plane.api.limitranges.list()] == ["kube-system"]


@behaviour("Events should manage the lifecycle of an event", "Events should delete a collection of events")
async def test_the_life_of_an_event(plane: ControlPlane) -> None:
    obj = Event(metadata=NAMESPACED, involved_object={"namespace": "default"}, reason="Test", message="first")
    assert (await check_life(plane.api.events, obj, {"message": "second"})).message == "second"
    await plane.api.events.modify("unlisted", lambda found: setattr(found.series, "count", 100))
    assert (await plane.api.events.get("unlisted")).series.count == 100


@behaviour("Events API ... fetched, patched, deleted, and listed", "Events API should delete a collection of events")
async def test_the_life_of_an_event_of_the_newer_api(plane: ControlPlane) -> None:
    fields = {"eventTime": MOMENT, "reportingController": "test", "reportingInstance": "test-1", "action": "Do"}
    more = {"type": "Normal", "reason": "Test", "regarding": {"namespace": "default"}, "note": "first"}
    obj = decode(NewEvent, {"metadata": NAMESPACED, **fields, **more})
    series = {"series": {"count": 2, "lastObservedTime": MOMENT}}
    found = await check_life(plane.api.resource(NewEvent), obj, series)
    assert (found.note, found.series.count) == ("first", 2)
    newer = plane.api.resource(NewEvent)
    assert [each.note for each in await newer.list(field_selector="reportingController=test")] == ["first"]
    assert [each.message for each in await plane.api.events.list(field_selector="source=test")] == ["first"]


@behaviour("fail to create ConfigMap with empty key", "fail to create secret due to empty secret key")
async def test_keys_must_not_be_empty(plane: ControlPlane) -> None:
    with pytest.raises(errors.Invalid, match="data"):
        await plane.api.configmaps.create(ConfigMap(metadata=NAMESPACED, data={"": "value"}))
    with pytest.raises(errors.Invalid, match="data"):
        await plane.api.secrets.create(Secret(metadata=NAMESPACED, data={"": b"value"}))


@behaviour("be immutable if immutable field is set (CM)", "be immutable if immutable field is set (Secret)")
async def test_immutable_objects_only_change_their_metadata(plane: ControlPlane) -> None:
    cases: list[tuple[ResourceClient[Any], Any]] = [
        (plane.api.configmaps, ConfigMap(metadata=NAMESPACED, data={"a": "1"})),
        (plane.api.secrets, Secret(metadata=NAMESPACED, data={"a": b"1"})),
    ]
    for client, obj in cases:
        await client.create(obj)
        await client.patch("life", b'{"data":{"a":"Mg=="}}')
        await client.patch("life", b'{"immutable":true}')
        for change in (
            b'{"data":{"a":"Mw=="}}',
            b'{"data":{"b":"Mw=="}}',
            b'{"immutable":false}',
            b'{"immutable":null}',
        ):
            with pytest.raises(errors.Invalid, match="immutable"):
                await client.patch("life", change)
        assert (await client.patch("life", b'{"metadata":{"labels":{"a":"b"}}}')).immutable
        await client.delete("life")
        await expect_missing(client, "life")


@behaviour("PriorityClass endpoints")
async def test_the_value_of_a_priority_class_never_changes(plane: ControlPlane) -> None:
    client = plane.api.priorityclasses
    for name, value in (("p1", 1), ("p2", 2)):
        await client.create(PriorityClass(metadata={"name": name, "labels": {"of": "test"}}, value=value))
    assert {each.metadata.name: each.value for each in await client.list(label_selector="of=test")} == {
        "p1": 1,
        "p2": 2,
    }
    assert (await client.patch("p1", b'{"description":"first"}')).description == "first"
    assert (await client.modify("p2", lambda found: setattr(found, "description", "second"))).description == "second"
    with pytest.raises(errors.Invalid, match="value"):
        await client.modify("p2", lambda found: setattr(found, "value", 20))
    with pytest.raises(errors.Invalid, match="value"):
        await client.patch("p1", b'{"value":10}')
    with pytest.raises(errors.Invalid, match="preemptionPolicy"):
        await client.patch("p1", b'{"preemptionPolicy":"Never"}')
