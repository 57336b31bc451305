"""The decisions of backups, restores and retention."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest
from steersman.core.v1 import PersistentVolume, PersistentVolumeClaim, Pod
from steersman.messages import codec
from steersman.meta.v1 import ObjectMeta

from addons.backup.model import (
    COMMAND_ANNOTATION,
    EXCLUDE_LABEL,
    OWNER_LABEL,
    Claim,
    CustomObject,
    ItemPhase,
    Objects,
    Phase,
    RestoreSpec,
    RunStatus,
    StepFailed,
)
from addons.backup.plain_data import decode
from addons.backup.plan import backup, retention, sources
from addons.backup.plan import claims as plan


def claim(name: str, phase: str = "Bound", mode: str = "Filesystem", **metadata: Any) -> PersistentVolumeClaim:
    data = {
        "metadata": {"name": name, "namespace": "shop", **metadata},
        "spec": {"volumeMode": mode},
        "status": {"phase": phase, "capacity": {"storage": "1Gi"}},
    }
    return codec.decode(PersistentVolumeClaim, data)


def pod(*claims: str, namespace: str = "shop") -> Pod:
    volumes = [{"name": name, "persistentVolumeClaim": {"claimName": name}} for name in claims]
    return codec.decode(Pod, {"metadata": {"namespace": namespace}, "spec": {"volumes": volumes}})


def entry(name: str, phase: str = "Completed") -> Any:
    return Claim("shop", name, 1, ItemPhase(phase), "why", size="1Gi")


@pytest.mark.parametrize(
    ("pods", "groups"),
    [
        ([], [1, 2, 3, 4]),
        ([pod("a", "c", "missing")], [1, 2, 1, 4]),
        ([pod("c", "d"), pod("a", "b"), pod("b", "d")], [1, 1, 1, 1]),
        ([pod("a", "b", namespace="other")], [1, 2, 3, 4]),
    ],
)
def test_claims_that_pods_connect_form_one_group(pods: list[Pod], groups: list[int]) -> None:
    assert [each.group for each in plan.claims_to_back_up(map(claim, "abcd"), pods)] == groups


@pytest.mark.parametrize(
    ("given", "phases"),
    [
        (claim("a"), ["Pending"]),
        (claim("a", "Pending"), ["Skipped"]),
        (claim("web-a", ownerReferences=[{"kind": "Pod", "name": "web"}]), ["Skipped"]),
        (claim("a", ownerReferences=[{"kind": "Pod", "name": "web"}]), ["Pending"]),
        (claim("a", deletionTimestamp="2026-05-01T00:00:00Z"), ["Pending"]),
        (claim("a", "Pending", annotations={"steersman.io/undo-of": "1"}), ["Failed"]),
        (claim("a", "Lost"), ["Failed"]),
        (claim("a", mode="Block"), ["Pending"]),
        (claim("a", labels={EXCLUDE_LABEL: "true"}), ["Skipped"]),
        (claim("a", namespace="kube-system", labels={OWNER_LABEL: "1"}), []),
        (claim("a", labels={OWNER_LABEL: "1"}), ["Pending"]),
    ],
)
def test_data_that_cannot_be_saved_is_a_failure(given: PersistentVolumeClaim, phases: list[str]) -> None:
    assert [each.phase for each in plan.claims_to_back_up([given], [])] == phases


@pytest.mark.parametrize(
    ("phases", "objects", "result"),
    [
        ("Completed Skipped", {"saved": 1}, ("Completed", "")),
        ("Failed Failed", {"saved": 1}, ("PartiallyFailed", "shop/a: why (and 1 more in the status)")),
        ("", {"skipped": 2}, ("Completed", "existing objects skipped: 2")),
        (
            "Completed",
            {"failed": 1, "notRestored": [{"object": "Pod a", "phase": "Failed", "message": "why"}]},
            ("PartiallyFailed", "Pod a: why"),
        ),
    ],
)
def test_a_run_is_completed_only_without_failures(phases: str, objects: Any, result: tuple[str, str]) -> None:
    assert (
        plan.outcome(
            RunStatus(claims=tuple(entry("a", phase) for phase in phases.split()), objects=decode(Objects, objects))
        )
        == result
    )


@pytest.mark.parametrize(
    ("spec", "result"),
    [
        ({"csi": {"driver": "local.steersman"}}, "Snapshot"),
        ({"csi": {"driver": "nfs.steersman"}}, "Live"),
        ({"csi": {"driver": "other"}, "accessModes": ["ReadWriteMany"]}, "Live"),
        ({"csi": {"driver": "other"}, "accessModes": ["ReadWriteOnce"]}, "has no VolumeSnapshotClass"),
        ({"nfs": {"path": "/"}}, "Live"),
        ({"hostPath": {"path": "/"}}, "its node is unknown"),
    ],
)
def test_live_files_are_read_only_where_a_second_mount_is_safe(spec: Any, result: str) -> None:
    try:
        found = sources.method_for(entry("a"), codec.decode(PersistentVolume, {"spec": spec}), {"local.steersman"})
    except StepFailed as error:
        found = str(error)
    assert result in found


@pytest.mark.parametrize("text", ["sync", "[]", '"sync"', "[1]", "[" * 100_000], ids=range(5))
def test_an_invalid_command_is_refused_with_an_example(text: str) -> None:
    with pytest.raises(StepFailed, match=r"expected e\.g\."):
        backup.command_of(Pod(metadata={"annotations": {COMMAND_ANNOTATION: text}}))


@pytest.mark.parametrize(
    ("spec", "message"),
    [
        ({"namespace": "shoq"}, "nothing to restore in the namespace shoq; it has shop"),
        ({"sizes": {"x": "2Gi"}}, "has no claim x"),
        ({"sizes": {"shop/a": "1Mi"}}, "volumes do not shrink"),
        ({"claims": [{"name": "c"}]}, "the backup of shop/c failed"),
        ({"claims": [{"name": "x"}]}, "no claim shop/x; it has a, b, c"),
        ({"claims": [{"name": "a", "target": "b"}, {"name": "b"}]}, "2 claims have the target b"),
    ],
)
def test_a_restore_that_would_be_incomplete_is_refused(spec: Any, message: str) -> None:
    wanted: Any = {"namespace": "shop", **spec}
    with pytest.raises(StepFailed, match=message):
        plan.claims_to_restore(decode(RestoreSpec, wanted), [entry("a"), entry("b"), entry("c", "Failed")])


def test_a_claim_whose_backup_failed_does_not_stop_the_restore_of_the_others() -> None:
    spec: Any = {}
    found = plan.claims_to_restore(decode(RestoreSpec, spec), [entry("a"), entry("b", "Failed"), entry("c", "Skipped")])
    assert [(each.name, each.phase) for each in found] == [("a", "Pending"), ("b", "Failed")]


@pytest.mark.parametrize(
    ("sizes", "required", "size"), [({}, 1, "1Gi"), ({}, 2**30 + 1, "1025Mi"), ({"a": "3Gi"}, 2**31, "3Gi")]
)
def test_a_volume_gets_the_room_that_its_data_or_the_user_asks_for(sizes, required, size):
    assert (
        plan.claims_to_restore(RestoreSpec(sizes=sizes), [replace(entry("a"), required_bytes=required)])[0].size == size
    )


def test_a_shared_claim_does_not_join_the_claims_of_different_nodes():
    claims = list(map(claim, "abc"))
    claims[2].spec.access_modes.append("ReadWriteMany")
    assert [each.group for each in plan.claims_to_back_up(claims, [pod("a", "c"), pod("b", "c")])] == [1, 2, 3]


def expired(statuses, keep):
    backups = [
        CustomObject("Backup", ObjectMeta(name=name), None, it) for name, it in zip("abcd", statuses, strict=False)
    ]
    return "".join(each.metadata.name for each in retention.expired(backups, keep))


def test_a_restore_gives_claims_another_name_and_class() -> None:
    spec: Any = {"namespace": "shop", "claims": [{"name": "a", "target": "z"}], "storageClassName": "fast"}
    [found] = plan.claims_to_restore(decode(RestoreSpec, spec), [entry("a"), entry("b")])
    assert (found.name, found.target, found.storage_class_name) == ("a", "z", "fast")


@pytest.mark.parametrize(
    ("phases", "keep", "names"),
    [
        ("Completed Completed Completed", None, ""),
        ("Completed Completed Completed", 2, "a"),
        ("Completed Running Pending", 1, ""),
        ("Completed Failed Failed PartiallyFailed", 1, "b"),
    ],
)
def test_only_a_newer_backup_of_the_same_outcome_expires_one(phases: str, keep: int | None, names: str) -> None:
    assert expired([RunStatus(Phase(each)) for each in phases.split()], keep) == names


@pytest.mark.parametrize(
    ("phases", "names"),
    [("Completed Completed Failed Failed", "b"), ("Completed Failed Completed", ""), ("Failed", "")],
)
def test_the_last_copy_of_a_claim_that_fails_is_kept(phases: str, names: str) -> None:
    statuses = [RunStatus(Phase.PARTIALLY_FAILED, claims=(entry("data", phase),)) for phase in phases.split()]
    assert set("abcd"[: len(statuses) - 1]) - set(expired(statuses, 1)) == set(names)
