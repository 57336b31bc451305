"""Volumes are reserved for one pod, and storage events retry the pods that wait for them."""

from __future__ import annotations

import random
from typing import Any

import pytest
from steersman.core.v1 import PersistentVolume, PersistentVolumeClaim, Pod
from steersman.storage.v1 import StorageClass

from scheduler.core.queue import UNSCHEDULABLE
from scheduler.core.results import Assignment, SchedulingFailure
from scheduler.core.scheduler import Scheduler
from scheduler.model.reasons import Reasons
from scheduler.profiles import make_scheduler
from tests.scheduler.objects import node, pod
from tests.scheduler.storage_objects import (
    attachment,
    capacity,
    claim,
    drivers,
    storage_class,
    tracked_driver,
    using,
    volume,
)


@pytest.fixture
def scheduler() -> Scheduler:
    made = make_scheduler(("default-scheduler",), Reasons(), random.Random(1))
    for number in (1, 2):
        made.events.node_changed(None, node(f"n{number}"), 0)
    made.events.class_changed(None, storage_class("wait"), 0)
    made.events.class_changed(None, storage_class("make", provisioner="make.example.com"), 0)
    return made


def there(scheduler: Scheduler, *things: PersistentVolume | PersistentVolumeClaim | StorageClass) -> None:
    for thing in things:
        if isinstance(thing, PersistentVolume):
            scheduler.events.volume_changed(None, thing, 0)
        elif isinstance(thing, StorageClass):
            scheduler.events.class_changed(None, thing, 0)
        else:
            scheduler.events.claim_changed(None, thing, 0)


def tried(scheduler: Scheduler, made: Pod, now: float = 0) -> Any:
    scheduler.events.pod_changed(None, made, now)
    return scheduler.schedule_one(now)


def placed(scheduler: Scheduler, made: Pod) -> Assignment:
    attempt = tried(scheduler, made)
    assert isinstance(attempt, Assignment), attempt
    return attempt


def refused(scheduler: Scheduler, made: Pod) -> str:
    attempt = tried(scheduler, made)
    assert isinstance(attempt, SchedulingFailure), attempt
    assert attempt.diagnosis is not None
    assert sum(attempt.diagnosis.counts.values()) == attempt.diagnosis.nodes
    return attempt.message


def given(placement: Assignment) -> dict[str, str]:
    """Claim and volume."""
    assert placement.volumes is not None
    return {one.key[1]: other.name for one, other in placement.volumes.bindings}


def test_the_smallest_volume_that_suffices_is_reserved(scheduler: Scheduler) -> None:
    there(scheduler, volume("large", size="9Gi"), volume("small", size="1Gi"), volume("right", size="2Gi"))
    there(scheduler, claim("data", size="2Gi"))
    assert given(placed(scheduler, pod(volumes=using("data")))) == {"data": "right"}


def test_no_volume_is_reserved_twice(scheduler: Scheduler) -> None:
    there(scheduler, volume("only"), claim("a"), claim("b"))
    assert given(placed(scheduler, pod(volumes=using("a")))) == {"a": "only"}
    assert "2 node(s) didn't find available persistent volumes to bind" in refused(scheduler, pod(volumes=using("b")))


def test_claims_of_one_pod_get_different_volumes_by_size(scheduler: Scheduler) -> None:
    there(scheduler, volume("p", size="5Gi"), volume("q", size="2Gi"), volume("r", size="1Gi"))
    there(scheduler, claim("big", size="4Gi"), claim("middle", size="1Gi"), claim("little", size="1Gi"))
    got = given(placed(scheduler, pod(volumes=using("big", "middle", "little"))))
    assert got["big"] == "p"
    assert {got["middle"], got["little"]} == {"q", "r"}


def test_a_pod_is_bound_to_a_node_that_can_access_its_volumes(scheduler: Scheduler) -> None:
    there(scheduler, volume("local", on=["n2"], of="data"), claim("data", volume="local"))
    assert placed(scheduler, pod(volumes=using("data"))).node == "n2"
    there(scheduler, volume("free", on=["n1"]), claim("other"))
    placement = placed(scheduler, pod(volumes=using("other")))
    assert (placement.node, given(placement)) == ("n1", {"other": "free"})
    message = refused(scheduler, pod(volumes=using("data"), nodeSelector={"kubernetes.io/hostname": "n1"}))
    assert "1 node(s) didn't match PersistentVolume's node affinity" in message


def test_a_reserved_volume_is_released_when_the_binding_fails(scheduler: Scheduler) -> None:
    there(scheduler, volume("only"), claim("a"), claim("b"))
    first = placed(scheduler, pod("first", volumes=using("a")))
    other = pod("other", volumes=using("b"))
    refused(scheduler, other)
    scheduler.state.binding_failed(first.pod.uid, 1.0, gone=True)
    attempt = scheduler.schedule_one(2.0)
    assert isinstance(attempt, Assignment), "the failure woke the pod that was refused"
    assert (attempt.pod.name, given(attempt)) == ("other", {"b": "only"})


def test_pods_that_share_a_claim_wait_for_its_volume_at_one_node(scheduler: Scheduler) -> None:
    there(scheduler, claim("shared", storage="make", modes=["ReadWriteMany"]))
    first = placed(scheduler, pod(volumes=using("shared")))
    assert first.volumes is not None
    assert [one.key for one in first.volumes.provisions] == [("default", "shared")]
    for _ in range(5):
        assert placed(scheduler, pod(volumes=using("shared"))).node == first.node


@pytest.mark.parametrize(
    ("made", "message"),
    [
        (None, 'persistentvolumeclaim "data" not found'),
        (claim("data", storage=""), "pod has unbound immediate PersistentVolumeClaims"),
        (claim("data", storage="nowhere"), 'storageclass.storage.k8s.io "nowhere" not found'),
        (
            claim("data", volume="gone", phase="Lost"),
            'persistentvolumeclaim "data" bound to non-existent persistentvolume "gone"',
        ),
        (
            claim("data", volume="gone"),
            "node(s) unavailable due to one or more pvc(s) bound to non-existent pv(s)",
        ),
        (claim("data", size="1000Ti"), "node(s) didn't find available persistent volumes to bind"),
        (claim("data", size="a lot"), "node(s) didn't find available persistent volumes to bind"),
    ],
)
def test_an_unsatisfiable_claim_has_a_reason(
    scheduler: Scheduler, made: PersistentVolumeClaim | None, message: str
) -> None:
    there(scheduler, volume("free"))
    if made is not None:
        there(scheduler, made)
    assert refused(scheduler, pod(volumes=using("data"))).startswith(f"0/2 nodes are available: 2 {message}.")


def test_an_ephemeral_volumes_claim_must_be_the_pods_own(scheduler: Scheduler) -> None:
    template = {"spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}
    made = pod("job", volumes=[{"name": "scratch", "ephemeral": {"volumeClaimTemplate": template}}])
    assert "waiting for ephemeral volume controller" in refused(scheduler, made)
    there(scheduler, volume("free"), claim("job-scratch"))
    assert "was not created for the pod" in str(scheduler.schedule_one(100.0))
    scheduler.events.claim_changed(None, claim("job-scratch", owner=made.metadata.uid), 200.0)
    assert isinstance(scheduler.schedule_one(200.0), Assignment)


def waiting(scheduler: Scheduler, made: Pod) -> bool:
    return scheduler.state.queue.entries[made.metadata.uid].state == UNSCHEDULABLE


def test_a_pod_is_requeued_by_events_about_its_volumes_only(scheduler: Scheduler) -> None:
    made = pod(volumes=using("data"))
    refused(scheduler, made)
    there(scheduler, claim("another"), volume("free"))
    scheduler.events.pod_changed(None, pod(on="n1"), 100.0)
    other = pod(on="n2")
    scheduler.events.pod_changed(None, other, 100.0)
    scheduler.events.pod_changed(other, None, 100.0)
    assert waiting(scheduler, made)
    scheduler.events.claim_changed(None, claim("data", size="5Gi"), 100.0)
    assert not waiting(scheduler, made)
    assert isinstance(scheduler.schedule_one(100.0), SchedulingFailure)
    scheduler.events.volume_changed(None, volume("else", storage="make", size="9Gi"), 200.0)
    assert waiting(scheduler, made)
    scheduler.events.volume_changed(None, volume("right", size="9Gi"), 200.0)
    assert isinstance(scheduler.schedule_one(200.0), Assignment)


def test_a_pod_above_the_volume_limit_waits_for_a_detachment(scheduler: Scheduler) -> None:
    for name in ("n1", "n2"):
        scheduler.events.drivers_changed(None, drivers(name, {"disk.example.com": 1}), 0)
    first = []
    for number in (1, 2):
        there(scheduler, volume(f"v{number}", of=f"c{number}", driver="disk.example.com"))
        there(scheduler, claim(f"c{number}", volume=f"v{number}"))
        first.append(placed(scheduler, pod(volumes=using(f"c{number}"))))
    assert {one.node for one in first} == {"n1", "n2"}
    # The same volume does not count twice.
    assert placed(scheduler, pod(volumes=using("c1"))).node == first[0].node
    there(scheduler, volume("v3", of="c3", driver="disk.example.com"), claim("c3", volume="v3"))
    third = pod(volumes=using("c3"))
    assert "2 node(s) exceed max volume count" in refused(scheduler, third)
    scheduler.events.pod_changed(first[1].pod.message, None, 100.0)
    attempt = scheduler.schedule_one(100.0)
    assert isinstance(attempt, Assignment)
    assert attempt.node == first[1].node


def test_a_volume_that_is_still_attached_counts(scheduler: Scheduler) -> None:
    scheduler.events.drivers_changed(None, drivers("n1", {"disk.example.com": 1}), 0)
    scheduler.events.drivers_changed(None, drivers("n2", {"disk.example.com": 0}), 0)
    there(scheduler, volume("old", driver="disk.example.com"), claim("c", volume="new"))
    there(scheduler, volume("new", of="c", driver="disk.example.com"))
    scheduler.events.attachment_changed(None, attachment("a", "n1", "old"), 0)
    made = pod(volumes=using("c"))
    assert "2 node(s) exceed max volume count" in refused(scheduler, made)
    scheduler.events.attachment_changed(attachment("a", "n1", "old"), None, 100.0)
    attempt = scheduler.schedule_one(100.0)
    assert isinstance(attempt, Assignment)
    assert attempt.node == "n1"


def test_a_pod_preempts_another_user_of_a_read_write_once_pod_claim(scheduler: Scheduler) -> None:
    there(scheduler, volume("v", of="mine", modes=["ReadWriteOncePod"]))
    there(scheduler, claim("mine", volume="v", modes=["ReadWriteOncePod"]))
    placed(scheduler, pod("first", volumes=using("mine"), priority=1))
    scheduler.state.binding_succeeded(scheduler.state.cluster.pods.placed[next(iter(scheduler.state.assumed))].info.uid)
    attempt = tried(scheduler, pod("second", volumes=using("mine"), priority=1))
    assert "2 node has pod using PersistentVolumeClaim" in attempt.message
    attempt = tried(scheduler, pod("third", volumes=using("mine"), priority=9), 500.0)
    assert isinstance(attempt, SchedulingFailure)
    assert attempt.preemption is not None
    assert [victim.name for victim in attempt.preemption.victims] == ["first"]


def test_deleted_pods_and_volumes_leave_no_state(scheduler: Scheduler) -> None:
    scheduler.events.drivers_changed(None, drivers("n1", {"disk.example.com": 5}), 0)
    there(scheduler, volume("v", driver="disk.example.com"), claim("c"))
    made = pod(volumes=[*using("c"), {"name": "d", "gcePersistentDisk": {"pdName": "x"}}])
    placement = placed(scheduler, made)
    scheduler.events.volume_changed(None, volume("v", driver="disk.example.com", of="c"), 1)
    scheduler.events.claim_changed(None, claim("c", volume="v"), 1)
    made.spec.node_name = placement.node
    scheduler.events.pod_changed(None, made, 1)
    scheduler.events.pod_changed(made, None, 2)
    storage = scheduler.state.cluster.storage
    attached = storage.drivers.attached(("disk.example.com", ""))
    assert attached is not None
    assert not attached.users
    assert not attached.number.any()
    assert storage.users(("default", "c")) == 0
    assert not storage.disks.conflicts(
        scheduler.state.reader.read(made).template.volumes.disks  # type: ignore[union-attr]
    )


def test_a_volume_is_provisioned_where_storage_is_left(scheduler: Scheduler) -> None:
    events = scheduler.events
    there(scheduler, claim("data", size="5Gi", storage="make"))
    user = pod(volumes=using("data"))
    events.driver_changed(None, tracked_driver("make.example.com"), 0)
    events.capacity_changed(None, capacity("n1", "4Gi"), 0)
    assert "2 node(s) did not have enough free storage" in refused(scheduler, user)
    events.capacity_changed(None, capacity("n2", "50Gi", volume_max="1Gi"), 1)
    assert isinstance(scheduler.schedule_one(100), SchedulingFailure)
    events.capacity_changed(capacity("n2", "50Gi", volume_max="1Gi"), capacity("n2", "50Gi"), 200)
    attempt = scheduler.schedule_one(300)
    assert isinstance(attempt, Assignment), attempt
    assert attempt.node == "n2"


def test_an_existing_volume_needs_no_storage_left(scheduler: Scheduler) -> None:
    there(scheduler, claim("data", storage="make"), volume("disk", storage="make", on=["n1"]))
    scheduler.events.driver_changed(None, tracked_driver("make.example.com"), 0)
    assert placed(scheduler, pod(volumes=using("data"))).node == "n1"


def test_a_pod_follows_its_volume_to_a_node_that_became_schedulable_before(scheduler: Scheduler) -> None:
    before, after = (volume("disk", on=[name], of="data") for name in ("n1", "n2"))
    there(scheduler, before, claim("data", volume="disk"))
    for name in ("n1", "n2"):
        scheduler.events.node_changed(node(name), node(name, unschedulable=True), 0)
    assert "unschedulable" in refused(scheduler, pod(volumes=using("data")))
    scheduler.events.node_changed(node("n2", unschedulable=True), node("n2"), 20)
    assert not isinstance(scheduler.schedule_one(20), Assignment)
    scheduler.events.volume_changed(before, after, 40)
    assert isinstance(scheduler.schedule_one(40), Assignment)
