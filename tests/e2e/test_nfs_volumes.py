"""Shared volumes in an installed cluster, with the kernel's NFS server and client in a virtual machine."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.host.computers import STEER
from tests.support.uml import nfs_server
from tests.support.uml.debian import ADDRESS, DebianMachine
from tests.support.uml.nfs_server import EXPORTED

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(900)]

CLASS = """---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {{name: {name}}}
provisioner: nfs.steersman
reclaimPolicy: Retain
mountOptions: [{options}]
parameters: {{server: {server}, share: {share}}}
"""
CLAIM = """---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {{name: {name}}}
spec: {{storageClassName: {name}, accessModes: [ReadWriteMany], resources: {{requests: {{storage: 1Gi}}}}}}
"""
POD = """---
apiVersion: v1
kind: Pod
metadata: {{name: {name}}}
spec:
  restartPolicy: Never
  securityContext: {{runAsUser: {user}}}
  containers:
  - name: main
    image: steersman.local/busybox:1
    command: [sh, -c, "echo from {name} >{name}; until [ -s {other} ]; do sleep 0.5; done; cat {other}"]
    workingDir: /data
    volumeMounts: [{{name: data, mountPath: /data}}]
  volumes: [{{name: data, persistentVolumeClaim: {{claimName: nfs}}}}]
"""
CLASSES = {"kept": ("/", "nfsvers=4.1"), "unexported": ("/missing", ""), "unreachable": ("/", "port=2050")}
MANIFEST = "".join(
    (
        *(CLASS.format(name=name, server=ADDRESS, share=each[0], options=each[1]) for name, each in CLASSES.items()),
        *(CLAIM.format(name=name) for name in ("nfs", *CLASSES)),
        POD.format(name="a", other="b", user=1000),
        POD.format(name="b", other="a", user=2000),
    )
)


def test_pods_share_a_directory_that_is_deleted_or_retained_with_its_claim(tmp_path: Path) -> None:
    (tmp_path / "manifest.yaml").write_text(MANIFEST)
    output = DebianMachine(tmp_path / "machine").run(
        f"""
        set -e
        {nfs_server.START}
        {STEER} init --patient --nfs {ADDRESS}:/
        trap '{STEER} get events' EXIT
        {STEER} apply -f {tmp_path}/manifest.yaml
        {STEER} wait pod/a pod/b --for 'jsonpath={{.status.phase}}=Succeeded' --timeout 180s
        echo "a read: $({STEER} logs a)"
        echo "b read: $({STEER} logs b)"
        shared=$({STEER} get pvc nfs -o 'jsonpath={{.spec.volumeName}}')
        kept=$({STEER} get pvc kept -o 'jsonpath={{.spec.volumeName}}')
        echo "on the server:" $(ls {EXPORTED}/$shared)
        echo retained >{EXPORTED}/$kept/file
        {STEER} delete pod/a pod/b pvc/kept pvc/nfs
        timeout 120 sh -c "while [ -e {EXPORTED}/$shared ]; do sleep 0.5; done"
        {STEER} wait pv/$kept --for 'jsonpath={{.status.phase}}=Released' --timeout 60s
        {STEER} delete pv $kept
        echo "left: $(cat {EXPORTED}/*/file)"
        echo "mounts: $(grep -c ' nfs4 ' /proc/mounts)"
        """,
        800,
    )
    assert "a read: from b" in output and "b read: from a" in output
    assert "on the server: a b" in output
    assert "left: retained" in output and "mounts: 0" in output
    assert f"cannot mount {ADDRESS}:/missing" in output and "that the server exports this path" in output
    assert f"cannot reach NFS server {ADDRESS} at port 2050" in output


REPOSITORY = """---
apiVersion: backup.steersman.io/v1
kind: BackupRepository
metadata: {name: main}
spec: {directory: /var/lib/backups, secretName: restic}
"""


@pytest.mark.timeout(1500)
def test_a_shared_volume_is_backed_up_from_its_live_files(tmp_path: Path) -> None:
    (tmp_path / "manifest.yaml").write_text(CLAIM.format(name="nfs") + REPOSITORY)
    output = DebianMachine(tmp_path / "machine").run(
        f"""
        set -e
        {nfs_server.START}
        {STEER} init --patient --nfs {ADDRESS}:/
        {STEER} addons enable backup
        mkdir /var/lib/backups
        {STEER} create secret generic restic -n kube-system --from-literal=password=sesame
        {STEER} apply -f {tmp_path}/manifest.yaml
        {STEER} wait pvc/nfs --for 'jsonpath={{.status.phase}}=Bound' --timeout 180s
        directory() {{ echo {EXPORTED}/$({STEER} get pvc $1 -o 'jsonpath={{.spec.volumeName}}'); }}
        echo kept >$(directory nfs)/note
        {STEER} create backup monday 2>&1
        """,
        1400,
    )
    assert "live: claim default/nfs" in output and "claims: 1, data: 5B" in output
