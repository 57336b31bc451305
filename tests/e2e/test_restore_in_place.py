"""Restores in place, their undo, and backups that prove themselves, in one lab."""

from __future__ import annotations

import json

import pytest

from tests.e2e.cluster import world
from tests.support.backups import WAIT_S, apply, finished, run, start, wait_for_cleanup
from tests.support.eventually import eventually_sync

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.timeout(900)]

IMAGE = "steersman.local/busybox:1"
CLAIM = "{accessModes: [ReadWriteOnce], resources: {requests: {storage: 30M}}}"
# Each start records what it finds, so a start on an empty volume would show.
POD = f"""terminationGracePeriodSeconds: 1, containers: [{{name: main, image: '{IMAGE}',
  command: [sh, -c, 'cat /data/rows; exec sleep 1d'], volumeMounts: [{{name: data, mountPath: /data}}]}}]"""
MOUNT = "volumes: [{name: data, persistentVolumeClaim: {claimName: data-db-0}}]"


def workload(kind, name, pod="", spec=""):
    return f"""---
{{apiVersion: apps/v1, kind: {kind}, metadata: {{name: {name}}}, spec: {{selector: {{matchLabels: {{app: {name}}}}},
  template: {{metadata: {{labels: {{app: {name}}}}}, spec: {{{POD}, {pod}}}}}, {spec}}}}}
"""


def database(pod="nodeSelector: {kubernetes.io/hostname: n1}", replicas=1):
    templates = f"volumeClaimTemplates: [{{metadata: {{name: data}}, spec: {CLAIM}}}]"
    return workload("StatefulSet", "db", pod, f"replicas: {replicas}, {templates}")


APPLICATION = f"""
{{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {{name: data-db-0, labels: {{a: b}}}}, spec: {CLAIM}}}
{database()}{workload("Deployment", "pinned", f"nodeName: n1, {MOUNT}")}---
{{apiVersion: v1, kind: Pod, metadata: {{name: bare}},
  spec: {{nodeSelector: {{kubernetes.io/hostname: n1}}, {POD}, {MOUNT}}}}}
"""


@pytest.fixture(scope="module")
def made(tmp_path_factory):
    with world(nodes=2) as lab:
        start(lab, tmp_path_factory.mktemp("repository"), nodes=2)
        yield lab


def deploy(made, namespace, manifest):
    made.steer("create", "namespace", namespace)
    made.steer("apply", "-n", namespace, "-f", "-", stdin=manifest)
    made.steer("rollout", "status", "-n", namespace, "sts/db", f"--timeout={WAIT_S}s")
    write(made, namespace, "monday")


def write(made, namespace, text):
    made.steer("exec", "-n", namespace, "db-0", "--", "sh", "-c", f"echo {text} >/data/rows; sync")


def found_at_start(made, namespace):
    made.steer("wait", "pods", "--all", "-n", namespace, "--for=condition=Ready", f"--timeout={WAIT_S}s")
    names = made.steer("get", "pods", "-n", namespace, "-o", "name").split()
    return [eventually_sync(lambda name=name: made.steer("logs", "-n", namespace, name)).strip() for name in names]


def check(script):
    return {"image": IMAGE, "command": ["sh", "-ec", script]}


def test_a_verified_backup_replaces_the_data_under_all_its_pods_and_an_undo_takes_that_back(made):
    deploy(made, "shop", APPLICATION)
    verify = check("grep monday $VOLUMES/rows; rm $VOLUMES/rows")
    assert run(made, "Backup", "monday", namespaces=["shop"], verify=verify) == ("Completed", "")
    assert made.json("backup", "monday")["status"]["verification"] == {"phase": "Completed"}
    write(made, "shop", "tuesday")
    restore = ("create", "restore", "--from", "monday", "-n", "shop", "--in-place", "--size", "data-db-0=64Mi")
    asked = made.run(*restore, stdin="n\n")
    assert (asked.code, "pod/bare" in asked.err, made.items("restores")) == (1, True, [])

    done = made.run(*restore, "--yes", timeout_s=300)

    assert done.code == 0, done
    assert found_at_start(made, "shop") == ["monday"] * 3
    assert made.json("pvc", "data-db-0", "-n", "shop")["status"]["capacity"] == {"storage": "64Mi"}
    assert made.steer("apply", "-n", "shop", "-f", "-", stdin=APPLICATION).count("unchanged") == 4
    made.steer(*done.err.rpartition("back: steer ")[2].split(), "--yes")
    assert found_at_start(made, "shop") == ["tuesday"] * 3
    made.steer("delete", "namespace", "shop")
    assert "with its data" in made.steer("undo", "namespace/shop", "--dry-run")
    wait_for_cleanup(made)


@pytest.mark.long
def test_a_schedule_whose_check_fails_has_no_success(made):
    deploy(made, "checked", database())
    spec = {"repository": "main", "namespaces": ["checked"], "verify": check("echo no such table; exit 3")}
    apply(made, "BackupSchedule", "often", schedule="* * * * *", **spec)
    eventually_sync(lambda: made.json("backupschedule", "often").get("status", {}).get("message"), 2 * WAIT_S, 1)
    status = made.json("backupschedule", "often")["status"]
    made.steer("delete", "backupschedule", "often")
    assert "verification failed: checked/data-db-0: the command failed: exit code 3 no such table" in status["message"]
    assert "lastSuccessfulTime" not in status
    wait_for_cleanup(made)


@pytest.mark.long
def test_a_restore_in_place_stops_nothing_without_its_data_and_ends_once_it_has_stopped_a_pod(made):
    deploy(made, "held", database())
    made.steer("create", "backup", "held", "-n", "held")
    write(made, "held", "tuesday")
    before = made.json("pod", "db-0", "-n", "held")["metadata"]["uid"]
    spec = {"backup": "held", "namespace": "held", "claims": [{"name": "data-db-0"}], "inPlace": True}
    phase, message = run(made, "Restore", "huge", **spec, sizes={"data-db-0": "9Ti"}, timeoutSeconds=15)
    assert (phase, "enough free storage" in message, "no claim or pod was changed" in message) == ("Failed", True, True)
    assert made.json("pod", "db-0", "-n", "held")["metadata"]["uid"] == before

    def hold(finalizers):
        patch = json.dumps({"metadata": {"finalizers": finalizers}})
        made.steer("patch", "pvc", "data-db-0", "-n", "held", "--type=merge", "-p", patch)

    hold(["kubernetes.io/pvc-protection", "example.com/hold"])
    apply(made, "Restore", "deleted", repository="main", **spec)
    eventually_sync(lambda: "example.com/hold" in made.steer("get", "restore", "deleted"), WAIT_S, 0.3)
    made.steer("delete", "restore", "deleted", "--wait=false", "--cascade=foreground")
    # Without the controller, the StatefulSet creates the claim.
    made.steer("scale", "deploy/backup", "-n", "kube-system", "--replicas=0")
    eventually_sync(lambda: not made.items("pods", "-n", "kube-system", "-l", "app=backup"), WAIT_S)
    hold([])
    eventually_sync(lambda: made.items("pods", "-n", "held"), WAIT_S)
    assert found_at_start(made, "held") == ["monday"]
    made.steer("scale", "deploy/backup", "-n", "kube-system", "--replicas=1")
    made.steer("wait", "restore/deleted", "--for=delete", f"--timeout={WAIT_S}s")
    made.steer("undo", "pvc/data-db-0", "-n", "held", "--yes")
    assert found_at_start(made, "held") == ["tuesday"]


@pytest.mark.long
def test_a_volume_goes_to_the_node_that_its_pod_selects_now_and_a_second_restore_does_not_claim_success(made):
    made.steer("label", "node", "n1", "disk=fast")
    deploy(made, "placed", database("nodeSelector: {disk: fast}"))
    made.steer("create", "backup", "placed", "-n", "placed")
    made.steer("delete", "namespace", "placed")
    made.steer("label", "node", "n1", "disk-")
    made.steer("label", "node", "n2", "disk=fast")
    made.steer("create", "restore", "--from", "placed", "-n", "placed")
    assert found_at_start(made, "placed") == ["monday"]
    apply(made, "Restore", "again", repository="main", backup="placed", namespace="placed")
    assert "--in-place" in finished(made, "restore", "again")["message"]


@pytest.mark.long
def test_the_first_of_two_restores_is_undone_by_its_number_while_the_second_waits_for_its_pod(made):
    deploy(made, "twice", database())
    made.steer("create", "backup", "twice", "-n", "twice")
    write(made, "twice", "tuesday")
    restore = ("create", "restore", "--from", "twice", "-n", "twice", "--in-place", "--yes")
    made.steer(*restore)
    [first] = json.loads(made.steer("undo", "--list", "pvc/data-db-0", "-n", "twice", "-o", "json"))
    made.steer(*restore, "stuck", "--node-selector", "kubernetes.io/hostname=n2", "--no-wait")
    eventually_sync(lambda: "a ready pod" in made.steer("get", "restore", "stuck"), WAIT_S, 0.3)
    made.steer("undo", first["number"], "--yes")
    assert found_at_start(made, "twice") == ["tuesday"]
    assert finished(made, "restore", "stuck")["phase"] == "PartiallyFailed"


@pytest.mark.long
def test_a_check_without_its_image_says_so_and_ends(made):
    deploy(made, "imageless", database())
    verify = {"image": "steersman.local/Invalid Name", "command": ["true"]}
    apply(made, "Backup", "imageless", repository="main", namespaces=["imageless"], verify=verify)
    eventually_sync(lambda: "verifying the backup: waiting" in made.steer("get", "backup", "imageless"), WAIT_S, 0.3)
    assert "timed out after 90 s" in finished(made, "backup", "imageless")["message"]
