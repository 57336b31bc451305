"""Volumes of a cluster, from the claim to the file system on a node."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest
from steersman.rules.volumes.volume_moves import REQUEST

from tests.e2e.cluster import STEER, World, cut_power, world
from tests.support.eventually import eventually_sync

pytestmark = [pytest.mark.root, pytest.mark.e2e]

DATABASE = """
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: main
        image: steersman.local/busybox:1
        command: [sh, -c, "hostname >>/data/starts; sync; exec httpd -f -p 80 -h /data"]
        volumeMounts: [{name: data, mountPath: /data}]
        volumeDevices: [{name: raw, devicePath: /dev/xvda}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 400Mi}}}
  - metadata: {name: raw}
    spec: {accessModes: [ReadWriteOnce], volumeMode: Block, resources: {requests: {storage: 16Mi}}}
"""


def megabytes(made: World) -> int:
    """Return the size of the volume of db-0, as its pod sees it."""
    return int(made.steer("exec", "db-0", "--", "df", "-m", "/data").split()[-5])


def has_rows(made: World) -> bool:
    """Return whether db-0 runs and has what was written to its volumes."""
    done = made.run("exec", "db-0", "--", "sh", "-c", "cat /data/row; head -c 3 /dev/xvda")
    return done.code == 0 and done.out == "committed\nraw"


def attached(made: World) -> list[str]:
    """Return the files of the cluster that are loop devices."""
    found = [path.read_text() for path in Path("/sys/block").glob("loop*/loop/backing_file")]
    return [each for each in found if str(made.folder) in each or ("/volumes/" in each and each.startswith("/volumes"))]


def both_ready(made: World) -> bool:
    return [pod["metadata"]["name"] for pod in made.pods()] == ["db-0", "db-1"]


def move_database(made: World) -> None:
    """Drain the node of db-0, first against a disruption budget."""
    eventually_sync(lambda: both_ready(made), 90)
    before = made.json("pod", "db-0")
    node = before["spec"]["nodeName"]
    drain = ("drain", node, "--pod-selector", "statefulset.kubernetes.io/pod-name=db-0")
    assert "use --move-volumes" in made.run(*drain, "--dry-run").err
    made.steer("create", "pdb", "db", "--selector", "app=web", "--min-available", "2")
    eventually_sync(
        lambda: "(default/raw-db-0, 16Mi) moved to" in made.run(*drain, "--move-volumes", "--dry-run").out, 90
    )
    assert not [each for each in made.items("pv") if REQUEST in each["metadata"]["annotations"]]
    with subprocess.Popen([STEER, *drain, "--move-volumes"], env=made.environment, stderr=subprocess.PIPE) as command:
        assert command.stderr is not None and any(b"eviction delayed" in line for line in command.stderr)
        command.kill()
    assert made.json("pod", "db-0")["metadata"]["uid"] == before["metadata"]["uid"]
    made.steer("exec", "db-0", "--", "sh", "-c", "echo last >/data/words")
    made.steer("delete", "pdb", "db")
    assert made.steer(*drain, "--move-volumes").count("moved to") == 2
    eventually_sync(lambda: has_rows(made), 90)
    assert made.json("pod", "db-0")["spec"]["nodeName"] != node
    assert made.steer("exec", "db-0", "--", "cat", "/data/words") == "last\n"


def test_a_database_keeps_its_volumes_through_power_cuts_growth_and_a_move() -> None:
    with world(nodes=2) as made:
        made.up("--nodes", "2")
        eventually_sync(lambda: made.items("storageclasses"), 30)
        made.steer("apply", "-f", "-", stdin=DATABASE)
        eventually_sync(lambda: both_ready(made), 60)
        made.steer("exec", "db-0", "--", "sh", "-c", "printf raw >/dev/xvda; echo committed >/data/row; sync")
        small = megabytes(made)
        patch = '{"spec": {"resources": {"requests": {"storage": "700Mi"}}}}'
        made.steer("patch", "pvc", "data-db-0", "--type", "merge", "-p", patch)
        eventually_sync(lambda: megabytes(made) > small + 250, 30)

        node = made.json("pod", "db-0")["spec"]["nodeName"]
        machine = next(each for each in made.lab.nodes if each.name == node)
        cut_power(made, machine)
        made.restore_power(machine)

        eventually_sync(lambda: has_rows(made), 90)
        assert megabytes(made) > small + 250

        # A snapshot of the lab has the volumes as they were.
        made.steer("lab", "stop", made.name)
        made.steer("lab", "snapshot", made.name, "before")
        made.steer("lab", "start", made.name)
        eventually_sync(lambda: has_rows(made), 90)
        made.steer("exec", "db-0", "--", "sh", "-c", "rm /data/row; printf xxx >/dev/xvda; sync")
        made.steer("lab", "stop", made.name)
        made.steer("lab", "snapshot", made.name, "before", "--restore")
        made.steer("lab", "start", made.name)
        eventually_sync(lambda: has_rows(made), 90)
        move_database(made)
        assert attached(made)
    # They are released when the last process of a machine has ended.
    eventually_sync(lambda: not attached(made))
    assert not [each for each in Path("/proc/self/mountinfo").read_text().splitlines() if str(made.folder) in each]


@pytest.mark.long
@pytest.mark.parametrize("store", ["steersman", "etcd"])
def test_a_deleted_namespace_comes_back_with_its_data_after_a_restart(store: str) -> None:
    with world(nodes=2) as made:
        made.up("--nodes", "2", "--store", store)
        eventually_sync(lambda: made.items("storageclasses"), 30)
        made.steer("create", "namespace", "shop")
        made.steer("apply", "-n", "shop", "-f", "-", stdin=DATABASE)
        made.steer("create", "secret", "generic", "login", "-n", "shop", "--from-literal=password=swordfish")
        made.steer("rollout", "status", "sts/db", "-n", "shop", "--timeout=90s")
        for pod in ("db-0", "db-1"):
            made.steer("exec", "-n", "shop", pod, "--", "sh", "-c", f"printf {pod} | tee /dev/xvda >/data/row; sync")
        made.steer("delete", "namespace", "shop")
        made.steer("lab", "stop", made.name)
        made.steer("lab", "start", made.name)

        output = made.steer("undo", "namespace/shop", "--yes")

        assert output.count("has its data") == 4
        made.steer("rollout", "status", "sts/db", "-n", "shop", "--timeout=90s")
        for pod in ("db-0", "db-1"):
            assert (
                made.steer("exec", "-n", "shop", pod, "--", "sh", "-c", "cat /data/row; head -c 4 /dev/xvda") == pod * 2
            )
        assert (
            made.steer("get", "secret/login", "-n", "shop", "-o", "jsonpath={.data.password}").strip() == "c3dvcmRmaXNo"
        )
