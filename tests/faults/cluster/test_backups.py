"""Backups after the loss of a cluster, with killed programs, and with full disks."""

from __future__ import annotations

import json
import os
import re
import signal
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path

import pytest
from steersman import quantity

from tests.e2e.cluster import World, command_of, cut_power, processes_of_pod, world
from tests.faults.cluster import database
from tests.host.computers import computers
from tests.support.backups import (
    LISTING,
    WAIT_S,
    apply,
    finished,
    run,
    shell,
    start,
    start_database,
    wait_for_cleanup,
)
from tests.support.eventually import eventually_sync
from tests.support.installations import tokens
from tests.support.postgres import Writer

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(1800)]

WIKI = """
apiVersion: v1
kind: Namespace
metadata: {name: wiki}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: pages}
provisioner: local.steersman
volumeBindingMode: WaitForFirstConsumer
---
apiVersion: v1
kind: Secret
metadata: {name: motto, namespace: wiki}
stringData: {text: ahoy}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: pages, namespace: wiki}
spec: {storageClassName: pages, accessModes: [ReadWriteOnce], resources: {requests: {storage: 32Mi}}}
---
apiVersion: v1
kind: Service
metadata: {name: wiki, namespace: wiki}
spec: {selector: {app: wiki}, ports: [{port: 80}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: wiki, namespace: wiki}
spec:
  selector: {matchLabels: {app: wiki}}
  template:
    metadata: {labels: {app: wiki}}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
      - name: main
        image: steersman.local/busybox:1
        command: [httpd, -f, -h, /www]
        volumeMounts: [{name: pages, mountPath: /www}, {name: motto, mountPath: /www/motto}]
      volumes: [{name: pages, persistentVolumeClaim: {claimName: pages}}, {name: motto, secret: {secretName: motto}}]
"""


def test_a_database_under_load_and_a_wiki_move_from_a_destroyed_lab_to_two_machines(tmp_path: Path) -> None:
    directory = tmp_path / "repository"
    directory.mkdir()
    with world(nodes=3) as made:
        start(made, directory, nodes=3)
        database.start_database(made)
        made.steer("apply", "-f", "-", stdin=WIKI)
        made.steer("rollout", "status", "deploy/wiki", "-n", "wiki", f"--timeout={WAIT_S}s")
        made.steer("exec", "deploy/wiki", "-n", "wiki", "--", "sh", "-c", "echo written >/www/index.html; sync")
        writer = Writer(made, partial(made.inside, made.lab.nodes[0]))
        eventually_sync(lambda: writer.ask("create table if not exists rows (number int)") is not None, WAIT_S)
        with writer.busy():
            eventually_sync(lambda: len(writer.committed) > 20, WAIT_S)
            committed = set(writer.committed)
            made.steer("create", "backup", "monday")
        repository = {key: made.json("backuprepository", "main")[key] for key in ("apiVersion", "kind", "spec")}
    (tmp_path / "repository.json").write_text(json.dumps({**repository, "metadata": {"name": "main"}}))
    with computers(tmp_path, "heir-a", "heir-b") as (a, b):
        b.steer("join", a.address, tokens(a.steer("init"))[-1])
        a.steer("addons", "enable", "backup")
        a.steer("apply", "-f", str(tmp_path / "repository.json"))
        secret = ("secret", "generic", "restic", "-n", "kube-system")
        a.steer("create", *secret, "--from-literal=password=barley")
        refused = a.run(a.steer_path, "create", "restore", "--from", "monday")
        assert (refused.code, "wrong password" in refused.err) == (1, True), refused
        assert "wiki" not in a.steer("get", "namespaces")
        a.steer("patch", "secret", "restic", "-n", "kube-system", "-p", '{"stringData": {"password": "sesame"}}')
        done = a.run(a.steer_path, "create", "restore", "--from", "monday", timeout_s=600)
        print(done.err)
        assert done.code == 0
        a.steer("rollout", "status", "statefulset/db", "--timeout", "170s")
        address = partial(a.steer, "get", "service", "-o", "jsonpath={.spec.clusterIP}")
        psql = ("psql", f"host={address('db').strip()} user=app dbname=postgres connect_timeout=2", "-XAtc")
        rows = eventually_sync(lambda: a.run(*psql, "select number from rows").out.split(), WAIT_S)
        assert committed <= set(map(int, rows))
        print(f"{len(committed)} rows were committed before the backup, {len(rows)} are restored")
        url = f"http://{address('wiki', '-n', 'wiki').strip()}/"
        eventually_sync(lambda: b.run("curl", "-sm2", url, f"{url}motto/text").out == "written\nahoy", WAIT_S)

        # Installed machines and their addons have keys, tokens and addresses in kube-system.
        a.steer("addons", "enable", "ingress", "dashboard")
        eventually_sync(lambda: "xds" in a.steer("get", "endpointslices", "-n", "kube-system"), WAIT_S)
        a.steer("create", "backup", "tuesday", "-n", "kube-system")
        snapshot = a.steer("get", "backup", "tuesday", "-o", "jsonpath={.status.objects.snapshot}").strip()
        restic = ("env", "RESTIC_PASSWORD=sesame", "restic", "--no-cache", f"--repo={directory}")
        saved = map(json.loads, a.run(*restic, "dump", snapshot, "/objects.jsonl").out.strip().splitlines())
        assert {each["metadata"]["name"] for each in saved if "namespace" in each["metadata"]} == {"default", "restic"}


@pytest.mark.parametrize("cloud", ["--cloud", "--no-cloud"])
def test_a_database_whose_node_dies_during_a_backup_answers_after_the_command_that_why_names(cloud, tmp_path):
    """With a cloud provider the node is known to be off; without one it is only unreachable."""
    with world(nodes=3) as made:
        made.up("--nodes", "3", cloud)
        start(made, tmp_path, nodes=3)
        # The controller of backups dies with the database.
        node = made.items("pods", "-n", "kube-system", "-l", "app=backup")[0]["spec"]["nodeName"]
        victim, *others = sorted(made.lab.nodes, key=lambda each: each.name != node)
        made.steer("cordon", *(each.name for each in others))
        database.start_database(made)
        made.steer("uncordon", *(each.name for each in others))
        writer = Writer(made, partial(made.inside, others[0]))
        eventually_sync(lambda: writer.ask("create table if not exists rows (number int)") is not None, WAIT_S)
        with writer.busy():
            eventually_sync(lambda: len(writer.committed) > 100, WAIT_S)
            committed = set(writer.committed)
            made.steer("create", "backup", "monday")
            wait_for_cleanup(made)
            apply(made, "Backup", "tuesday", repository="main")
            mover = ("pods", "-A", "-l", "backup.steersman.io/step=group-1", "--field-selector=status.phase=Running")
            eventually_sync(lambda: made.items(*mover), WAIT_S, 0.05)
            cut_power(made, victim)
        advice = eventually_sync(
            lambda: re.search(
                r"newest backup is monday, .*?: steer (create restore [^\n]*)", made.run("why", "pod/db-0").out, re.S
            ),
            WAIT_S,
            1,
        )
        done = made.run(*advice[1].split(), "--yes", timeout_s=600)
        print(advice.string, done.err)
        assert done.code == 0
        rows = eventually_sync(lambda: writer.ask("select number from rows"), WAIT_S).split()
        assert committed <= set(map(int, rows))
        print(f"{len(committed)} rows were committed before the backup, {len(rows)} are restored")
        assert finished(made, "backup", "tuesday")["phase"] == "PartiallyFailed"
        temporary = ("pods,pvc,volumesnapshots", "-A", "-l", "backup.steersman.io/owner")
        eventually_sync(lambda: not made.items(*temporary), WAIT_S, 1)
        made.steer("create", "backup", "wednesday")


def kill_at(made: World, kind: str, name: str, step: str, victim: str) -> bool:
    """Kill the mover of a step while restic moves data, or the controller while that mover runs; False if too late."""
    selector = f"backup.steersman.io/owner={made.json(kind, name)['metadata']['uid']},backup.steersman.io/step={step}"
    words = {"backup", "restore", "dump"} if victim == "mover" else {"addons.backup.mover.program"}

    def outcome() -> str:
        pods = made.items("pods", "-n", "kube-system", "-l", selector)
        pids = [pid for pod in pods for pid in processes_of_pod(pod["metadata"]["uid"])]
        if not any(words & set(command_of(pid)) for pid in pids):
            return "missed" if "completionTime" in made.json(kind, name).get("status", {}) else ""
        if victim == "controller":
            # A deleted pod is replaced without the back-off of a container that crashes again and again.
            made.steer("delete", "pod", "-n", "kube-system", "-l", "app=backup", "--grace-period=0", "--force")
        for pid in pids if victim == "mover" else ():
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        return "killed"

    return eventually_sync(outcome, WAIT_S, 0.05) == "killed"


def interrupted(made: World, kind: str, step: str, victim: str) -> str:
    """Start runs until one is interrupted at a step and has ended as it should; return its name."""
    for attempt in range(5):
        name = f"{victim}-{step}-{attempt}"
        apply(made, kind, name, **(restore_into(name) if kind == "Restore" else {"repository": "main"}))
        is_killed = kill_at(made, kind.lower(), name, step, victim)
        status = finished(made, kind.lower(), name)
        if is_killed and victim == "mover" and "the mover failed" in status["message"]:
            return name
        # A mover may end right before the signal.
        assert status["phase"] == "Completed", status
        if is_killed and victim == "controller":
            return name
    raise AssertionError(f"the step {step} was never caught")


def restore_into(namespace: str) -> dict[str, str]:
    return {"repository": "main", "backup": "good", "namespace": "default", "targetNamespace": namespace}


def check_copy(made: World, namespace: str, listing: str) -> None:
    made.steer("wait", "pod/db", "-n", namespace, "--for", "condition=Ready", f"--timeout={WAIT_S}s")
    assert made.steer("exec", "db", "-n", namespace, "--", "sh", "-ec", LISTING) == listing
    made.steer("delete", "namespace", namespace)


@pytest.mark.parametrize("victim", ["controller", "mover"])
def test_a_killed_controller_goes_on_and_a_run_with_a_killed_mover_can_be_repeated(victim: str, tmp_path: Path) -> None:
    with world(nodes=1) as made:
        start(made, tmp_path)
        start_database(made)
        for step in ("objects", "group-1", "index"):
            interrupted(made, "Backup", step, victim)
        made.steer("create", "backup", "good")
        listing = shell(made, "db", LISTING)
        for step in ("index", "group-1", "namespaces", "objects"):
            namespace = interrupted(made, "Restore", step, victim)
            if victim == "mover":
                made.steer("create", "restore", "--from", "good", "-n", "default", "--to-namespace", namespace)
            check_copy(made, namespace, listing)
        wait_for_cleanup(made)
        assert shell(made, "db", LISTING) == listing


@contextmanager
def small_disk(directory: Path) -> Iterator[None]:
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", directory], check=True)
    try:
        yield
    finally:
        subprocess.run(["umount", directory], check=True)


def test_a_full_repository_and_a_full_node_fail_a_run_that_can_be_repeated(tmp_path: Path) -> None:
    with small_disk(tmp_path), world(nodes=1) as made:
        start(made, tmp_path)
        start_database(made)
        message = run(made, "Backup", "no-room")[1]
        assert "no space left on device" in message, message
        listing = shell(made, "db", LISTING)
        subprocess.run(["mount", "-o", "remount,size=64m", tmp_path], check=True)
        made.steer("create", "backup", "good")
        wait_for_cleanup(made)

        with full_pool(made):
            assert run(made, "Backup", "full-pool", namespaces=["default"]) == ("Completed", "")
            phase, message = run(made, "Restore", "no-volume", **restore_into("copy"), timeoutSeconds=20)
            assert (phase, "not have enough free storage" in message) == ("PartiallyFailed", True)
            assert shell(made, "db", LISTING) == listing
        made.steer("create", "backup")
        made.steer("create", "restore", "--from", "good", "-n", "default", "--to-namespace", "copy")
        check_copy(made, "copy", listing)


@contextmanager
def full_pool(made: World) -> Iterator[None]:
    """Reserve all free space for volumes on the only node."""

    def free_bytes() -> int:
        [found] = made.items("csistoragecapacities", "-A")
        return quantity.whole(found["capacity"])

    def reserve(number: int) -> bool:
        size = free_bytes() - (8 << 20)
        if size > 24 << 20:
            spec = {
                "accessModes": ["ReadWriteOnce"],
                "volumeMode": "Block",
                "resources": {"requests": {"storage": size}},
            }
            annotations = {"volume.kubernetes.io/selected-node": made.lab.nodes[0].name}
            metadata = {"name": f"ballast-{number}", "namespace": "kube-public", "annotations": annotations}
            claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": spec}
            made.steer("create", "-f", "-", stdin=json.dumps(claim))
            eventually_sync(lambda: free_bytes() < size, WAIT_S)
        return size > 24 << 20

    # The published capacity may lag behind the deletion of temporary volumes.
    assert not all(map(reserve, range(5)))
    yield
    made.steer("delete", "pvc", "--all", "-n", "kube-public")
