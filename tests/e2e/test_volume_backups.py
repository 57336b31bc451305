"""The addon backup in labs, with the real restic."""

from __future__ import annotations

import shutil
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.e2e.cluster import World, world
from tests.support.backups import (
    LISTING,
    WAIT_S,
    apply,
    claims,
    finished,
    run,
    shell,
    start,
    start_database,
    start_pod,
    wait_for_cleanup,
)
from tests.support.eventually import eventually_sync

pytestmark = [pytest.mark.root, pytest.mark.e2e]


@pytest.mark.timeout(600)
def test_the_pod_and_the_data_of_a_destroyed_lab_come_back_in_a_new_one(tmp_path: Path) -> None:
    with world(nodes=1) as made:
        start(made, tmp_path)
        start_database(made)
        made.steer("create", "backup", "monday")
        saved = shell(made, "db", LISTING)
        assert "by the command" in saved
    with world(nodes=1) as made:
        start(made, tmp_path)
        made.steer("create", "restore", "--from", "monday")
        made.steer("wait", "pod/db", "--for", "condition=Ready", f"--timeout={WAIT_S}s")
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
    assert (phase, "the command in pod db ended with code 1" in message) == ("PartiallyFailed", True)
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
    restore = ("create", "restore", "--from", "monday", "-n", "default")
    over = made.run(*restore)
    assert (over.code, "default/data: the claim default/data exists and is never" in over.err) == (1, True), over
    assert "default/data exists and is never overwritten" in made.run(*restore, "--claim", "data").err
    assert "there is no namespace nowhere" in made.run(*restore, "--claim", "data", "--to-namespace", "nowhere").err
    # Without the data of its claims, the pod stays away.
    assert made.run("create", "restore", "--from", "refused", "-n", "default", "--to-namespace", "hollow").code == 1
    assert not made.items("pods,pvc", "-n", "hollow")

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
    phase, message = run(made, "Restore", "damaged", **source, targetNamespace="damaged")
    assert (phase, message.startswith("default/data: ")) == ("PartiallyFailed", True), message
    assert made.steer("get", "pods,pvc", "-n", "damaged", "-o", "name").split() == ["persistentvolumeclaim/log"]
    made.steer("delete", "namespace", "damaged")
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


OTHER_VOLUMES = """
apiVersion: v1
kind: PersistentVolume
metadata: {name: files}
spec: {capacity: {storage: 32Mi}, accessModes: [ReadWriteOnce], hostPath: {path: DIRECTORY}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: files}
spec: {storageClassName: "", accessModes: [ReadWriteOnce], resources: {requests: {storage: 32Mi}}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: disk}
spec: {volumeMode: Block, accessModes: [ReadWriteOnce], resources: {requests: {storage: 32Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: app}
spec:
  terminationGracePeriodSeconds: 0
  containers:
  - name: main
    image: steersman.local/busybox:1
    command: [sleep, 1d]
    volumeMounts: [{name: files, mountPath: /files}]
    volumeDevices: [{name: disk, devicePath: /disk}]
  volumes:
  - {name: files, persistentVolumeClaim: {claimName: files}}
  - {name: disk, persistentVolumeClaim: {claimName: disk}}
"""


@pytest.mark.long
@pytest.mark.timeout(900)
def test_a_block_volume_and_the_live_files_of_a_volume_without_snapshots_come_back(tmp_path: Path) -> None:
    repository, files = tmp_path / "repository", tmp_path / "files"
    repository.mkdir()
    files.mkdir()
    with world(nodes=2) as made:
        start(made, repository, nodes=2)
        made.steer("apply", "-f", "-", stdin=OTHER_VOLUMES.replace("DIRECTORY", str(files)))
        made.steer("wait", "pod/app", "--for", "condition=Ready", f"--timeout={WAIT_S}s")
        shell(made, "app", "echo kept >/files/note; dd if=/dev/urandom of=/disk bs=1M count=5 conv=fsync")
        listing = ("sha256sum", "/disk", "/files/note")
        saved = made.steer("exec", "app", "--", *listing)
        done = made.run("create", "backup", "monday")
        assert (done.code, "live: claim default/files" in done.err) == (0, True), done
        restore = ("create", "restore", "--from", "monday", "-n", "default", "--to-namespace", "copy")
        assert "choose one with --storage-class" in made.run(*restore).err
        made.steer(*restore, "--storage-class", "local")
        made.steer("wait", "pod/app", "-n", "copy", "--for", "condition=Ready", f"--timeout={WAIT_S}s")
        assert made.steer("exec", "app", "-n", "copy", "--", *listing) == saved
        wait_for_cleanup(made)
        assert (files / "note").read_text() == "kept\n"


def serve_sftp(made: World, directory: Path) -> tuple[dict[str, Any], list[str]]:
    """Start OpenSSH on the control plane; return the place of a repository, and the entries of its Secret."""
    address, client, server = str(made.lab.control.address), directory / "client", directory / "server"
    for key in (client, server):
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    options = [f"ListenAddress={address}:2222", f"AuthorizedKeysFile={client}.pub", "StrictModes=no", "PidFile=none"]
    Path("/run/sshd").mkdir(exist_ok=True)
    command = ["/usr/sbin/sshd", "-D", "-f", "/dev/null", "-h", str(server), "-oSubsystem=sftp internal-sftp"]
    made.start_inside(made.lab.control, *command, *(f"-o{each}" for each in options))
    known = f"[{address}]:2222 {Path(f'{server}.pub').read_text()}"
    place = {"sftp": {"host": address, "port": 2222, "user": "root", "path": str(directory / "repository")}}
    return place, [f"--from-file=ssh-privatekey={client}", f"--from-literal=known_hosts={known}"]


def serve_s3(made: World, directory: Path) -> tuple[dict[str, Any], list[str]]:
    """Start MinIO on the control plane."""
    address = f"{made.lab.control.address}:2222"
    settings = ["MINIO_ROOT_USER=backup", "MINIO_ROOT_PASSWORD=top-secret", "MINIO_UPDATE=off", "MINIO_BROWSER=off"]
    server = ["minio", "server", "--quiet", "--address", address, str(directory / "buckets")]
    made.start_inside(made.lab.control, "env", f"HOME={directory}", *settings, *server)
    keys = ["--from-literal=access-key-id=backup", "--from-literal=secret-access-key=top-secret"]
    return {"s3": {"url": f"http://{address}/backups/lab"}}, keys


@pytest.mark.long
@pytest.mark.timeout(900)
@pytest.mark.parametrize("serve", [serve_sftp, serve_s3])
def test_movers_reach_a_repository_on_a_server(
    serve: Callable[[World, Path], tuple[dict[str, Any], list[str]]], tmp_path: Path
) -> None:
    if serve is serve_s3 and not shutil.which("minio"):
        pytest.skip("needs minio, such as conda-forge's minio-server")
    with world(nodes=1) as made:
        made.up("--nodes", "1", "--addons", "backup")
        place, entries = serve(made, tmp_path)
        made.steer("create", "secret", "generic", "restic", "-n", "kube-system", "--from-literal=password=a", *entries)
        apply(made, "BackupRepository", "main", secretName="restic", **place)
        start_database(made)
        eventually_sync(lambda: ":2222" in made.inside(made.lab.control, "ss", "-ltn").out, WAIT_S)
        made.steer("create", "backup", "monday")
        made.steer("create", "restore", "--from", "monday", "-n", "default", "--claim", "data=a,log=b")
        start_pod(made, "copy", "a", "b")
        assert shell(made, "copy", LISTING) == shell(made, "db", LISTING)
