"""Single steps of Backups and Restores on a bad day."""

from __future__ import annotations

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
from steersman.core.v1 import Namespace, Node, PersistentVolume, PersistentVolumeClaim, Pod, ResourceQuota
from steersman.meta.v1 import ObjectMeta
from steersman.rules.recreation.fields import RESTORED_BY
from steersman.rules.volumes.local_volumes import DRIVER, KEEP_HOURS
from steersman.storage.v1 import StorageClass

from addons.backup import protocol
from addons.backup.model import (
    STEP_LABEL,
    BackupSpec,
    Claim,
    ClaimSelection,
    CustomObject,
    ItemPhase,
    Objects,
    Phase,
    RepositoryStatus,
    RestoreSpec,
    RunStatus,
    Step,
    Verification,
    VerifySpec,
)
from addons.backup.plan import backup, handover, restore
from addons.backup.plan.values import Delete, MoverOutput, MoverSettings, Observed, Update
from addons.backup.plan.workspace import Workspace
from addons.backup.protocol import Manifests, MoverResult

NOW = datetime(2026, 5, 1, tzinfo=UTC)
DATA = Claim("shop", "data", 1, ItemPhase.PENDING, size="10Mi", storage_class_name="local", target="data")
LOG = replace(DATA, name="log", target="log", group=2)
SPEC = RestoreSpec("main", "monday", "shop")
IN_PLACE = replace(SPEC, claims=(ClaimSelection("data"),), in_place=True)
CLUSTER = Observed(
    NOW,
    MoverSettings("busybox", "python", ()),
    CustomObject("BackupRepository", ObjectMeta(), {"secretName": "restic"}, RepositoryStatus("id")),
    nodes={"up": Node(), "lost": Node(status={"conditions": [{"type": "Ready", "status": "Unknown"}]})},
    namespaces={"shop": Namespace()},
    storage_classes={"local": StorageClass()},
)


def run(spec, uid="1", **status):
    kind = "Restore" if isinstance(spec, RestoreSpec) else "Backup"
    state = RunStatus(**{"phase": Phase.RUNNING, "step_start_time": NOW, **status})
    return CustomObject(kind, ObjectMeta(name=uid, uid=uid), spec, state)


def with_mover(of, step, node="up", **result):
    """Return the cluster with the mover of a step, and the temporary claim for the first claim."""
    prefix = f"{of.kind.lower()}-1"
    common = {"namespace": "kube-system", "labels": {STEP_LABEL: step}}
    pod = Pod(metadata={"name": f"{prefix}-{step}", "uid": "mover", **common}, spec={"node_name": node})
    pod.status.phase = "Running"
    claim = PersistentVolumeClaim(metadata={"name": f"{prefix}-0", **common}, status={"phase": "Bound"})
    claim.spec.volume_name = "filled"
    output = MoverOutput(result=MoverResult(**{"version": protocol.VERSION, **result}) if result else None)
    return replace(CLUSTER, temporary=[pod, claim], outputs={"mover": output})


def actions(plan):
    return [action for action, _ in plan.actions]


def phases(plan):
    return " ".join((plan.status.phase, *(claim.phase for claim in plan.status.claims)))


def test_a_lost_node_fails_the_claims_of_its_mover_and_no_others():
    given = run(BackupSpec("main"), objects=Objects(), claims=(replace(DATA, phase=ItemPhase.COPYING), LOG))
    assert phases(backup.plan(given, with_mover(given, "group-1", "lost"))) == "Running Failed Pending"


def test_a_mover_does_not_wait_for_a_copy_on_a_lost_node():
    given = run(BackupSpec("main"), objects=Objects(), claims=(replace(DATA, phase=ItemPhase.COPYING),))
    claim = with_mover(given, "group-1").temporary[1]
    claim.spec.volume_name = "copy"
    volume = PersistentVolume()
    volume.spec.node_affinity.required.node_selector_terms.add().match_expressions.add(key="gone", operator="Exists")
    assert phases(backup.plan(given, replace(CLUSTER, temporary=[claim], volumes={"copy": volume}))) == "Running Failed"


def test_a_mover_without_volumes_starts_again_when_its_node_is_lost():
    given = run(BackupSpec("main"), objects=Objects())
    observed = with_mover(given, "index", "lost")
    plan = backup.plan(given, observed)
    assert (phases(plan), actions(plan)) == ("Running", [Delete(observed.temporary[0], is_forced=True)])


def test_the_result_of_a_mover_of_another_release_is_not_trusted():
    given = run(BackupSpec("main"))
    status = backup.plan(given, with_mover(given, "objects", version=1, objects=Objects(saved=1))).status
    assert (status.phase, "finish the upgrade" in status.message) == (Phase.FAILED, True)


@pytest.mark.parametrize(
    ("other", "own"), [("Running", "Pending"), ("Deleting", "Pending"), ("Pending", "Pending"), ("Failed", "Running")]
)
def test_one_backup_writes_to_a_repository_at_a_time(other, own):
    observed = replace(CLUSTER, backups=[run(BackupSpec("main"), "2", phase=Phase(other))])
    assert phases(backup.plan(run(BackupSpec("main"), phase=Phase.NEW), observed)) == own


def test_retention_waits_for_restores_and_after_a_failure():
    expired = run(BackupSpec("main"), phase=Phase.EXPIRED)
    assert phases(backup.plan(expired, replace(CLUSTER, restores=[run(SPEC)]))) == "Expired"
    deleting = replace(expired, status=backup.plan(expired, CLUSTER).status)
    failed = replace(expired, status=backup.plan(deleting, with_mover(deleting, "forget", error="locked")).status)
    assert (phases(backup.plan(failed, CLUSTER)), backup.plan(failed, CLUSTER).requeue_after_s) == ("Expired", 600)
    assert phases(backup.plan(failed, replace(CLUSTER, now=NOW + timedelta(seconds=600)))) == "Deleting"


def test_a_backup_whose_check_fails_is_not_completed():
    given = run(
        BackupSpec("main", verify=VerifySpec("a", ("b",))), objects=Objects(), verification=Verification(Phase.RUNNING)
    )
    observed = replace(CLUSTER, restores=[run(SPEC, "backup-1-verify", phase=Phase.FAILED, message="exit code 3")])
    status = backup.plan(replace(given, status=backup.plan(given, observed).status), observed).status
    assert (status.phase, status.message) == (Phase.PARTIALLY_FAILED, "the verification failed: exit code 3")


@pytest.mark.parametrize(("mover", "size"), [({"full": ("data",)}, "20Mi"), ({"node": "lost"}, "10Mi")])
def test_a_volume_that_is_too_small_or_whose_node_is_lost_is_made_again(mover, size):
    given = run(SPEC, step=Step.VOLUMES, claims=(DATA,))
    plan = restore.plan(given, with_mover(given, "group-1", **mover))
    assert plan.status.claims == (replace(DATA, attempt=1, size=size),)


@pytest.mark.parametrize(("spec", "result"), [(SPEC, "Running Failed Pending"), (IN_PLACE, "Failed Failed Pending")])
def test_damaged_data_stops_the_other_claims_only_in_place(spec, result):
    given = run(spec, step=Step.VOLUMES, claims=(DATA, LOG))
    status = restore.plan(given, with_mover(given, "group-1", error="damaged")).status
    assert phases(restore.plan(replace(given, status=status), CLUSTER)) == result


def after_index(**cluster):
    given = run(SPEC, step=Step.INDEX)
    observed = with_mover(given, "index", claims=(replace(DATA, phase=ItemPhase.COMPLETED),), objects=Objects("s"))
    return restore.plan(given, replace(observed, **cluster)).status.claims[0]


@pytest.mark.parametrize(
    ("earlier", "phase"), [("Failed", "Skipped"), ("Completed", "Failed"), ("Failed Completed", "Failed")]
)
def test_an_existing_claim_counts_as_restored_only_if_its_restore_never_completed(earlier, phase):
    restores = [run(SPEC, f"r{n}", phase=Phase(it), objects=Objects("s")) for n, it in enumerate(earlier.split())]
    live = PersistentVolumeClaim(metadata={"namespace": "shop", "annotations": {RESTORED_BY: "r0"}})
    live.status.phase = "Bound"
    assert after_index(restores=restores, claims={DATA.key: live}).phase == phase


def test_a_namespace_that_is_being_deleted_is_named_before_any_data_is_copied():
    namespace = Namespace(metadata={"deletion_timestamp": {"seconds": 1}})
    assert "shop is being deleted" in after_index(namespaces={"shop": namespace}).message


def stopping(driver=DRIVER, pods=(), annotations=None, **metadata):
    claim = replace(DATA, phase=ItemPhase.STAGED, volume_name="new", replaced_uid="old")
    old = PersistentVolume(metadata={"annotations": annotations}, spec={"claim_ref": {"uid": "old"}})
    old.spec.persistent_volume_source.csi.driver = driver
    volumes = {"old": old, "new": PersistentVolume(spec={"claim_ref": {"namespace": "shop", "name": "data"}})}
    live = PersistentVolumeClaim(metadata={"uid": "old", **metadata}, spec={"volume_name": "old"})
    observed = replace(CLUSTER, volumes=volumes, claims={DATA.key: live}, pods=pods)
    return actions(restore.plan(run(IN_PLACE, step=Step.STOP, claims=(claim,)), observed))


def test_replaced_data_is_kept_even_if_its_volume_would_be_deleted_at_once():
    update, delete = stopping("other.example.com")
    assert (update.obj.spec.persistent_volume_reclaim_policy, type(delete)) == ("Retain", Delete)
    update, _ = stopping(annotations={KEEP_HOURS: "0"})
    assert update.obj.metadata.annotations[KEEP_HOURS] == "24"


def test_pods_are_stopped_after_their_claim_and_by_force_only_on_a_lost_node():
    pods = [Pod(metadata={"namespace": "shop"}, spec={"node_name": node}) for node in ("up", "lost", "")]
    for pod in pods:
        pod.spec.volumes.add().volume_source.persistent_volume_claim.claim_name = "data"
    assert [type(each.obj) for each in stopping(pods=pods)] == [PersistentVolumeClaim]
    assert stopping(pods=pods, deletion_timestamp={"seconds": 1}) == [Delete(pods[0]), Delete(pods[1], is_forced=True)]


@pytest.mark.parametrize(("holder", "cleanup"), [("staged", [Update, Delete]), ("target", [Delete])])
def test_a_temporary_volume_is_discarded_unless_it_was_handed_over(holder, cleanup):
    staged = PersistentVolumeClaim(metadata={"namespace": "kube-system", "uid": "staged"})
    staged.spec.volume_name = "pvc-staged"
    volumes = {"pvc-staged": PersistentVolume(spec={"claim_ref": {"uid": holder}})}
    plan = restore.plan(run(SPEC, phase=Phase.FAILED), replace(CLUSTER, temporary=[staged], volumes=volumes))
    assert list(map(type, plan.cleanup)) == cleanup


def test_a_result_that_is_ahead_of_the_cache_waits_for_the_name_of_its_volume():
    given = run(SPEC, step=Step.VOLUMES, claims=(DATA,))
    observed = with_mover(given, "group-1", claims=(replace(DATA, phase=ItemPhase.STAGED),))
    assert restore.plan(given, observed).status.claims[0].volume_name == "filled"
    observed.temporary[1].spec.volume_name = ""
    assert phases(restore.plan(given, observed)) == "Running Pending"


def replacing(step, *, is_deleted=False, **cluster):
    """Return the plan of a restore in place whose volume is filled and reserved."""
    given = run(
        IN_PLACE, step=step, claims=(replace(DATA, phase=ItemPhase.STAGED, volume_name="new", replaced_uid="old"),)
    )
    work = Workspace(given, CLUSTER)
    handover.keep_manifests(work, handover.SAVED, Manifests())
    live = PersistentVolumeClaim(
        metadata={"namespace": "shop", "name": "data", "uid": "old"}, spec={"volume_name": "a"}
    )
    if is_deleted:
        live.metadata.deletion_timestamp.seconds = 1
    volumes = {"new": PersistentVolume(spec={"claim_ref": {"namespace": "shop", "name": "data"}})}
    records = actions(work.plan())[0].objects
    return restore.plan(given, replace(CLUSTER, temporary=records, volumes=volumes, claims={DATA.key: live}, **cluster))


def test_a_restore_that_has_deleted_a_claim_does_not_give_up():
    assert phases(replacing(Step.STOP, is_deleted=True, now=NOW + timedelta(days=1))) == "Running Staged"


def test_no_claim_is_deleted_for_a_volume_whose_node_is_lost():
    plan = replacing(Step.STOP, nodes={"lost": CLUSTER.nodes["lost"]})
    assert (plan.status.phase, actions(plan)) == (Phase.FAILED, [])


@pytest.mark.parametrize(("used", "phase"), [("1", "Running"), ("2", "Failed")])
def test_a_quota_that_would_refuse_the_new_claim_is_found_beforehand(used, phase):
    quota = ResourceQuota()
    quota.spec.hard["persistentvolumeclaims"] = "1"
    quota.status.used["persistentvolumeclaims"] = used
    assert replacing(Step.PREPARE, quotas=[quota]).status.phase == phase


def test_no_pod_is_stopped_for_data_on_a_cordoned_node():
    assert "steer uncordon" in replacing(Step.PREPARE, nodes={"up": Node(spec={"unschedulable": True})}).status.message


def test_a_running_job_is_not_stopped():
    pod = Pod(metadata={"namespace": "shop"}, spec={"node_name": "up"}, status={"phase": "Running"})
    pod.metadata.owner_references.add(kind="Job", controller=True)
    pod.spec.volumes.add().volume_source.persistent_volume_claim.claim_name = "data"
    assert "suspend its Job" in replacing(Step.PREPARE, pods=[pod]).status.message


def test_an_undo_that_is_deleted_returns_the_recovered_data_to_its_deleted_claim():
    given = run(replace(IN_PLACE, backup=""), step=Step.VOLUMES, claims=(replace(DATA, undo_of="first"),))
    given.metadata.deletion_timestamp.seconds = 1
    staged = PersistentVolumeClaim(metadata={"namespace": "shop", "name": "restore-1-0", "uid": "staged"})
    observed = replace(
        CLUSTER, temporary=[staged], volumes={"a": PersistentVolume(spec={"claim_ref": {"uid": "staged"}})}
    )
    update, delete = restore.plan(replace(given, status=restore.plan(given, observed).status), observed).cleanup
    assert (update.obj.spec.claim_ref.uid, delete) == ("first", Delete(staged))
