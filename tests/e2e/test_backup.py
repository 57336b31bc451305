"""`steer backup` and `steer restore`: a destroyed cluster runs again."""

from __future__ import annotations

import tarfile

import pytest

from tests.e2e.cluster import EXAMPLE, world
from tests.support.eventually import eventually_sync

pytestmark = [pytest.mark.root, pytest.mark.e2e]

KEEPER = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 16Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: keeper}
spec:
  terminationGracePeriodSeconds: 0
  containers:
  - name: main
    image: steersman.local/busybox:1
    command: [sleep, "3600"]
    volumeMounts: [{name: data, mountPath: /data}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
"""


def test_a_destroyed_cluster_runs_again() -> None:
    with world(nodes=1) as cluster:
        name = ("--name", cluster.name)
        cluster.up("--nodes", "1")
        cluster.steer("apply", "-f", str(EXAMPLE))
        cluster.steer("create", "secret", "generic", "password", "--from-literal", "a=hidden")
        eventually_sync(lambda: len(cluster.pods()) == 3, 60)
        cluster.steer("apply", "-f", "-", stdin=KEEPER)
        cluster.steer("wait", "pod/keeper", "--for", "condition=Ready", "--timeout", "60s")
        address = cluster.service_url()
        file = cluster.folder / "backup"
        assert "no data of volumes" in cluster.run("backup", str(file)).err
        assert file.stat().st_mode & 0o77 == 0, "it contains keys"
        assert "already exists" in cluster.run("backup", str(file), *name).err
        assert "exists" in cluster.run("restore", str(file), *name).err

        # Without a name it could have meant the lab `lab`.
        assert f"--name {cluster.name}" in cluster.run("down").err
        cluster.steer("down", *name)
        damaged = cluster.folder / "damaged"
        content = bytearray(file.read_bytes())
        content[len(content) // 2] ^= 1
        damaged.write_bytes(content)
        refused = cluster.run("restore", str(damaged), *name)
        assert refused.code == 1 and "damaged" in refused.err, refused
        with tarfile.open(damaged, "w:gz") as archive:
            archive.add(EXAMPLE, "../../etc/passwd")
        assert "no lab.json" in cluster.run("restore", str(damaged), *name).err
        assert not cluster.lab.home.exists()

        cluster.steer("restore", str(file))
        eventually_sync(lambda: len(cluster.pods()) == 3, 60)
        assert cluster.service_url() == address
        assert cluster.json("secret", "password")["data"] == {"a": "aGlkZGVu"}
        assert "Hello from" in eventually_sync(
            lambda: cluster.inside(cluster.lab.nodes[0], "busybox", "wget", "-qO-", address).out, 60
        )

        eventually_sync(lambda: cluster.json("pvc", "data")["status"]["phase"] == "Lost", 90)
        explained = cluster.run("why", "pvc/data").out
        assert "node n1 does not have the data" in explained and "steer delete pvc/data pod/keeper" in explained
        cluster.steer("delete", "pvc/data", "pod/keeper")
        cluster.steer("apply", "-f", "-", stdin=KEEPER)
        cluster.steer("wait", "pod/keeper", "--for", "condition=Ready", "--timeout", "60s")


@pytest.mark.long
def test_a_cluster_on_etcd_is_restored_on_etcd() -> None:
    with world(nodes=1) as cluster:
        cluster.up("--nodes", "1", "--control-planes", "3", "--store", "etcd")
        cluster.steer("create", "secret", "generic", "password", "--from-literal", "a=hidden")
        file = cluster.folder / "backup"
        cluster.steer("backup", str(file))
        cluster.steer("down", "--name", cluster.name)
        cluster.steer("restore", str(file))
        assert cluster.json("secret", "password")["data"] == {"a": "aGlkZGVu"}
        assert "etcd" in cluster.inside(cluster.lab.control, "ss", "-ltnp", "sport = 2379").out
        cluster.steer("create", "configmap", "later")
