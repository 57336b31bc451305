"""The addon backup in labs, with the real restic."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.e2e.cluster import World, world
from tests.support.eventually import eventually_sync

pytestmark = [pytest.mark.root, pytest.mark.e2e]

WAIT_S = 180
FILL = "cd /a; head -c 3000000 /dev/urandom >big; ln -s big link; mkdir 'a b'; chown 70:71 . big; chmod 750 ."
LISTING = "cd /a; stat -c '%N %u %g %a' . *; sha256sum big; cat /b/flushed"


def apply(made: World, kind: str, name: str, **spec: Any) -> None:
    manifest = {"apiVersion": "backup.steersman.io/v1", "kind": kind, "metadata": {"name": name}, "spec": spec}
    made.steer("apply", "-f", "-", stdin=json.dumps(manifest))


def finished(made: World, kind: str, name: str) -> Any:
    """Wait for the end of a Backup or Restore; return its status."""
    eventually_sync(lambda: "completionTime" in made.json(kind, name).get("status", {}), WAIT_S, 0.3)
    return made.json(kind, name)["status"]


def run(made: World, kind: str, name: str, **spec: Any) -> tuple[str, str]:
    """Run a Backup or Restore; return its phase and message."""
    apply(made, kind, name, **{"repository": "main", **spec})
    status = finished(made, kind.lower(), name)
    return status["phase"], status.get("message", "")


def start(made: World, directory: Path, nodes: int = 1) -> None:
    made.up("--nodes", str(nodes), "--addons", "backup")
    made.steer("create", "secret", "generic", "restic", "-n", "kube-system", "--from-literal=password=sesame")
    apply(made, "BackupRepository", "main", directory=str(directory), secretName="restic")
    eventually_sync(lambda: made.items("storageclasses"), WAIT_S, 0.3)


def start_pod(made: World, name: str, a: str, b: str, command: str = "") -> None:
    """Start a pod with two claims at /a and /b, and a command for backups."""
    container = {
        "name": "main",
        "image": "steersman.local/busybox:1",
        "command": ["sleep", "1d"],
        "volumeMounts": [{"name": "a", "mountPath": "/a"}, {"name": "b", "mountPath": "/b"}],
    }
    volumes = [{"name": key, "persistentVolumeClaim": {"claimName": claim}} for key, claim in (("a", a), ("b", b))]
    annotations = {"backup.steersman.io/command": json.dumps(["sh", "-c", command])} if command else {}
    pod = {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": name, "annotations": annotations},
        "spec": {"terminationGracePeriodSeconds": 0, "containers": [container], "volumes": volumes},
    }
    made.steer("apply", "-f", "-", stdin=json.dumps(pod))
    made.steer("wait", f"pod/{name}", "--for", "condition=Ready", f"--timeout={WAIT_S}s")


def start_database(made: World) -> None:
    for name in ("data", "log"):
        spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "32Mi"}}}
        claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name}, "spec": spec}
        made.steer("apply", "-f", "-", stdin=json.dumps(claim))
    start_pod(made, "db", "data", "log", "test ! -e /b/refuse && echo by the command >/b/flushed")
    shell(made, "db", FILL)


def shell(made: World, pod: str, script: str) -> str:
    return made.steer("exec", pod, "--", "sh", "-ec", script)


def claims(made: World) -> list[str]:
    return [each["metadata"]["name"] for each in made.items("pvc", "-A")]


def wait_for_cleanup(made: World) -> None:
    """Wait until only the volumes of the claims in `default` are left."""
    temporary = ("pods,pvc,volumesnapshots,volumesnapshotcontents", "-A", "-l", "backup.steersman.io/owner")
    eventually_sync(lambda: not made.items(*temporary), WAIT_S, 0.3)
    eventually_sync(lambda: len(made.items("pv")) == len(made.items("pvc")), WAIT_S, 0.3)


@pytest.mark.timeout(600)
def test_the_data_of_a_destroyed_lab_comes_back_in_a_new_one(tmp_path: Path) -> None:
    with world(nodes=1) as made:
        start(made, tmp_path)
        start_database(made)
        assert run(made, "Backup", "monday") == ("Completed", "")
        saved = shell(made, "db", LISTING)
        assert "by the command" in saved
    with world(nodes=1) as made:
        start(made, tmp_path)
        renamed = [{"name": "data"}, {"name": "log", "target": "journal"}]
        assert run(made, "Restore", "back", backup="monday", namespace="default", claims=renamed) == ("Completed", "")
        start_pod(made, "db", "data", "journal")
        assert shell(made, "db", LISTING) == saved


@pytest.fixture
def database(tmp_path: Path) -> Iterator[World]:
    with world(nodes=2) as made:
        start(made, tmp_path, nodes=2)
        start_database(made)
        yield made


@pytest.mark.long
@pytest.mark.timeout(900)
def test_failures_and_interruptions_change_no_claim(database: World, tmp_path: Path) -> None:
    made = database
    shell(made, "db", "touch /b/refuse")
    phase, message = run(made, "Backup", "refused")
    assert (phase, "the command in pod db ended with code 1" in message) == ("Failed", True)
    shell(made, "db", "rm /b/refuse")
    # The results of movers exceed the 16 KiB at which the runtime splits the lines of a log.
    labels = {f"label-{number}": "x" * 60 for number in range(300)}
    made.steer("label", "pvc", "data", *map("=".join, labels.items()))

    def interrupt(kind: str, name: str) -> None:
        """Kill the controller once the run has a temporary claim."""
        eventually_sync(lambda: any(each.startswith(kind) for each in claims(made)), WAIT_S, 0.1)
        made.steer("delete", "pod", "-n", "kube-system", "-l", "app=backup", "--grace-period=0", "--force")
        assert finished(made, kind, name)["phase"] == "Completed"

    apply(made, "Backup", "monday", repository="main", namespaces=["default"])
    interrupt("backup", "monday")
    made.steer("wait", "backup/monday", "--for", "condition=Complete")
    changed = made.run("patch", "backup", "monday", "--type", "merge", "-p", '{"spec": {"repository": "other"}}')
    assert "the spec cannot change" in changed.err
    two_places = '{"spec": {"sftp": {"host": "127.0.0.1", "user": "a", "path": "/"}}}'
    assert "exactly one of" in made.run("patch", "backuprepository", "main", "--type", "merge", "-p", two_places).err
    saved = shell(made, "db", LISTING)
    source = {"backup": "monday", "namespace": "default"}
    assert "default/data exists and is never overwritten" in run(made, "Restore", "over", **source)[1]
    assert "there is no namespace nowhere" in run(made, "Restore", "astray", **source, targetNamespace="nowhere")[1]

    copies = [{"name": "data", "target": "data-2"}, {"name": "log", "target": "log-2"}]
    apply(made, "Restore", "copy", repository="main", **source, claims=copies)
    interrupt("restore", "copy")
    # The volumes do not belong to the Restore.
    made.steer("delete", "restore", "copy")
    wait_for_cleanup(made)
    start_pod(made, "copy", "data-2", "log-2")
    assert shell(made, "copy", LISTING) == saved
    assert made.json("pvc", "data-2")["metadata"]["labels"] == labels

    pack = max((each for each in (tmp_path / "data").rglob("*") if each.is_file()), key=lambda it: it.stat().st_size)
    pack.write_bytes(bytes(pack.stat().st_size))
    copies = [{"name": "log", "target": "log-3"}, {"name": "data", "target": "data-3"}]
    phase, message = run(made, "Restore", "damaged", **source, claims=copies)
    assert (phase, "restic restore failed" in message) == ("Failed", True)
    wait_for_cleanup(made)
    assert claims(made) == ["data", "data-2", "log", "log-2"]
    assert shell(made, "db", LISTING) == saved

    made.steer("addons", "disable", "backup", "--name", made.name)
    assert "monday" in made.steer("get", "backups")


@pytest.mark.long
@pytest.mark.timeout(900)
def test_a_schedule_replaces_its_old_backup_and_no_other(database: World) -> None:
    made = database
    apply(made, "BackupSchedule", "often", repository="main", schedule="* * * * *", keep=1)
    assert run(made, "Backup", "manual") == ("Completed", "")

    def scheduled() -> list[str]:
        return [each["metadata"]["name"] for each in made.items("backups", "-l", "backup.steersman.io/schedule=often")]

    first = eventually_sync(scheduled, WAIT_S, 1)[0]
    eventually_sync(lambda: first not in scheduled(), WAIT_S, 1)
    message = run(made, "Restore", "old", backup=first, namespace="default")[1]
    assert f"has no backup {first}; its newest are often-" in message
    assert "manual" in message
    assert "lastSuccessfulTime" in made.json("backupschedule", "often")["status"]
