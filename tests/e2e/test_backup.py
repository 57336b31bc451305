"""`steer backup` and `steer restore`: a destroyed cluster runs again."""

from __future__ import annotations

import tarfile

import pytest

from tests.e2e.cluster import EXAMPLE, world
from tests.support.eventually import eventually_sync

pytestmark = [pytest.mark.root, pytest.mark.e2e]


def test_a_destroyed_cluster_runs_again() -> None:
    with world(nodes=1) as cluster:
        name = ("--name", cluster.name)
        cluster.up("--nodes", "1")
        cluster.steer("apply", "-f", str(EXAMPLE))
        cluster.steer("create", "secret", "generic", "password", "--from-literal", "a=hidden")
        eventually_sync(lambda: len(cluster.pods()) == 3, 60)
        address = cluster.service_url()
        file = cluster.folder / "backup"
        cluster.steer("backup", str(file))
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
