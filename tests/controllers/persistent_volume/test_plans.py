"""The decisions about claims and volumes, without an apiserver."""

from __future__ import annotations

from typing import Any

import pytest
from steersman.rules.volumes.persistent_volumes import BIND_COMPLETED, PROVISIONED_BY, SELECTED_NODE, claim_of, class_of
from steersman.rules.volumes.persistent_volumes import volume_of as value_of

from controllers.persistent_volume import claim_plan, volume_plan
from controllers.persistent_volume.claim_plan import Bind, Lose, Provision, Step, Wait
from tests.controllers.persistent_volume.objects import DRIVER, claim, storage_class, volume

UID = "c1"


def available(name: str, **spec: Any) -> Any:
    made = volume(name, **spec)
    made.status.phase = "Available"
    return made


def step_of(wanted: Any, *volumes: Any, kind: Any = None, node: str = "", named: Any = None) -> Step:
    wanted.metadata.uid = UID
    if node:
        wanted.metadata.annotations[SELECTED_NODE] = node
    return claim_plan.plan(
        claim_of(wanted),
        value_of(named) if named is not None else None,
        map(value_of, volumes),
        class_of(kind) if kind is not None else None,
    )


def test_the_smallest_sufficient_volume_is_bound() -> None:
    volumes = available("large", size="10Gi"), available("small", size="512Mi"), available("right", size="2Gi")
    assert step_of(claim("data"), *volumes) == Bind("right")


@pytest.mark.parametrize(
    ("spec", "offered"),
    [
        ({"accessModes": ["ReadWriteMany"]}, {}),
        ({"volumeMode": "Block"}, {}),
        ({"storageClassName": "fast"}, {}),
        ({"selector": {"matchLabels": {"disk": "ssd"}}}, {"labels": {"disk": "hdd"}}),
        ({}, {"storageClassName": "fast"}),
        ({}, {"claimRef": {"namespace": "default", "name": "other"}}),
    ],
    ids=["access mode", "volume mode", "class", "selector", "class of the volume", "claim of the volume"],
)
def test_a_volume_that_differs_is_not_bound(spec: dict[str, Any], offered: dict[str, Any]) -> None:
    assert isinstance(step_of(claim("data", **spec), available("disk", **offered)), Wait)


def test_a_volume_that_names_the_claim_is_preferred_to_smaller_ones() -> None:
    reserved = available("mine", size="100Gi", claimRef={"namespace": "default", "name": "data"})
    assert step_of(claim("data"), available("small"), reserved) == Bind("mine")


def test_a_delayed_claim_waits_for_the_scheduler() -> None:
    delayed = storage_class("wait", delayed=True)
    disk = available("disk", storageClassName="wait")
    step = step_of(claim("data", storage_class="wait"), disk, kind=delayed)
    assert isinstance(step, Wait)
    assert step.reason == "WaitForFirstConsumer"
    assert step_of(claim("data", storage_class="wait"), kind=delayed, node="n1") == Provision(DRIVER)


def test_a_class_provisions_when_no_volume_matches() -> None:
    assert step_of(claim("data", storage_class="fast"), kind=storage_class("fast")) == Provision(DRIVER)


@pytest.mark.parametrize(
    ("wanted", "kind", "message"),
    [
        (claim("data", storage_class=""), None, "no storage class is set"),
        (claim("data", storage_class="none"), None, '"none" not found'),
        (
            claim("data", storage_class="manual"),
            storage_class("manual", provisioner="kubernetes.io/no-provisioner"),
            "provisions none",
        ),
        (
            claim("data", storage_class="fast", selector={"matchLabels": {"a": "b"}}),
            storage_class("fast"),
            "selector is not supported",
        ),
        (claim("data", volumeName="absent"), None, '"absent" not found'),
    ],
    ids=["no class", "missing class", "no provisioner", "selector", "missing volume"],
)
def test_a_claim_that_cannot_be_bound_says_why(wanted: Any, kind: Any, message: str) -> None:
    step = step_of(wanted, kind=kind)
    assert isinstance(step, Wait)
    assert message in step.message
    # A claim without a class waits for a volume that an administrator may still create.
    assert step.is_problem == ("no storage class" not in message)


@pytest.mark.parametrize(
    ("named", "message"),
    [
        (available("disk", size="1Mi"), "too small"),
        (available("disk", storageClassName="fast"), "storageClassName does not match"),
        (available("disk", claimRef={"namespace": "default", "name": "other", "uid": "c2"}), "default/other"),
    ],
    ids=["size", "class", "owner"],
)
def test_a_requested_volume_must_suit_the_claim(named: Any, message: str) -> None:
    step = step_of(claim("data", volumeName="disk"), named=named)
    assert isinstance(step, Wait)
    assert message in step.message


def test_a_bound_claim_without_its_volume_is_lost() -> None:
    bound = claim("data", volumeName="disk")
    bound.metadata.annotations[BIND_COMPLETED] = "yes"
    assert isinstance(step_of(bound), Lose)
    taken = available("disk", claimRef={"namespace": "default", "name": "other", "uid": "c2"})
    assert isinstance(step_of(bound, named=taken), Lose)
    assert step_of(bound, named=available("disk")) == Bind("disk")


def owned(policy: str, provisioner: str = "") -> Any:
    made = available(
        "disk",
        persistentVolumeReclaimPolicy=policy,
        claimRef={"namespace": "default", "name": "data", "uid": UID},
    )
    if provisioner:
        made.metadata.annotations[PROVISIONED_BY] = provisioner
    return made


@pytest.mark.parametrize(
    ("policy", "provisioner", "phase", "reason"),
    [
        ("Retain", "", "Released", ""),
        ("Delete", DRIVER, "Released", ""),
        ("Delete", "", "Failed", "VolumeFailedDelete"),
        ("Recycle", "", "Failed", "VolumeFailedRecycle"),
    ],
)
def test_the_policy_decides_about_a_volume_without_its_claim(
    policy: str, provisioner: str, phase: str, reason: str
) -> None:
    decided = volume_plan.plan(owned(policy, provisioner), None)
    assert (decided.phase, decided.reason) == (phase, reason)
    replaced = claim("data")
    replaced.metadata.uid = "another"
    assert volume_plan.plan(owned(policy, provisioner), replaced).phase == phase


def test_a_volume_follows_its_claim() -> None:
    its_claim = claim("data")
    its_claim.metadata.uid = UID
    disk = owned("Retain")
    assert not volume_plan.plan(disk, its_claim).phase
    its_claim.spec.volume_name = "disk"
    assert volume_plan.plan(disk, its_claim).phase == "Bound"
    its_claim.spec.volume_name = "another"
    assert volume_plan.plan(disk, its_claim).unbind
