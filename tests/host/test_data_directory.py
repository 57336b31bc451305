"""The data of a machine on another disk."""

import sys

import pytest

from tests.host.computers import STEER, computers
from tests.support.eventually import eventually_sync
from tests.support.uml.debian import DebianMachine

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.timeout(1800)]

KEEPER = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 64Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: keeper}
spec:
  containers:
    - name: keeper
      image: steersman.local/busybox:1
      command: [sh, -c, "trap 'echo ended >/data/end; exit' TERM; sleep inf & wait"]
      volumeMounts: [{name: data, mountPath: /data}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
"""
# Runs steer, and kills it before the first audit event of a name whose arguments contain a text.
KILLED = """
import os, sys
event, text, *words = sys.argv[1:]
sys.addaudithook(lambda name, arguments: name == event and text in repr(arguments) and os.kill(os.getpid(), 9))
from steer.main import main
main(words)
"""


def new_disk(machine, name):
    disk = machine.folder / name
    disk.mkdir()
    (disk / "foreign").touch()
    return disk


def content(disk):
    return sorted(each.name for each in disk.iterdir())


def write_to_volume(machine):
    (machine.folder / "keeper.yaml").write_text(KEEPER)
    machine.steer("apply", "-f", str(machine.folder / "keeper.yaml"))
    machine.steer("wait", "pod/keeper", "--for", "condition=Ready", "--timeout", "150s")
    machine.steer("exec", "keeper", "--", "sh", "-c", "echo kept >/data/file; sync")


def check_volume(machine):
    read = (str(STEER), "exec", "keeper", "--", "cat", "/data/file", "/data/end")
    eventually_sync(lambda: machine.run(*read).out == "kept\nended\n", 150)


def test_nothing_starts_without_the_disk_and_a_reset_deletes_only_the_data(tmp_path):
    with computers(tmp_path, "data-a") as (machine,):
        disk = new_disk(machine, "my disk")
        machine.steer("init", "--data-dir", str(disk))
        assert (disk / "steersman-machine" / "store").is_dir() and not content(machine.folder / "data" / "machine")
        machine.cut_power()
        machine.switch_on()
        machine.run("mount", "-t", "tmpfs", "tmpfs", str(disk))
        for command in ("start", "init", "status"):
            done = machine.run(str(STEER), command)
            assert done.code == 1 and "mount its disk" in done.err, done
        assert machine.run("ls", str(disk)).out == ""
        machine.run("umount", str(disk))
        machine.steer("reset", "--yes")
        assert content(disk) == ["foreign"] and "not part of a cluster" in machine.steer("reset")


@pytest.mark.long
@pytest.mark.parametrize("mode", ["services", "self-hosted"])
def test_a_move_is_killed_at_each_step_and_keeps_objects_and_volumes(tmp_path, mode):
    with computers(tmp_path, "data-b") as (machine,):
        first, second, small = (new_disk(machine, name) for name in ("first", "second", "small"))
        machine.steer("init", "--run-mode", mode, timeout_s=600)
        write_to_volume(machine)
        machine.run("mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", str(small))
        assert "MiB free" in machine.run(str(STEER), "restart", "--data-dir", str(small)).err
        for event, text, disk in (
            ("subprocess.Popen", "SIGTERM", first),
            ("subprocess.Popen", "'sync'", second),
            ("os.rename", "data-dir.next", first),
        ):
            done = machine.run(sys.executable, "-c", KILLED, event, text, "restart", "--data-dir", str(disk))
            assert done.code == -9, done
            assert f"repeat steer restart --data-dir {disk}" in machine.run(str(STEER), "start").err
        # After the commit, while the original is deleted.
        (machine.folder / "data" / "machine" / "last-file").touch()
        done = machine.run(sys.executable, "-c", KILLED, "os.remove", "last-file", "restart", "--data-dir", str(first))
        assert done.code == -9, done
        machine.steer("restart", "--data-dir", str(first), timeout_s=600)
        check_volume(machine)
        assert content(second) == ["foreign"] and not content(machine.folder / "data" / "machine")
        machine.steer("restart", "--data-dir", str(second), timeout_s=600)
        check_volume(machine)
        machine.cut_power()
        machine.switch_on()
        machine.steer("start")
        check_volume(machine)
        machine.steer("reset", "--yes")
        assert content(first) == content(second) == ["foreign"]


@pytest.mark.long
def test_systemd_starts_the_services_only_when_the_disk_is_mounted(tmp_path):
    machine = DebianMachine(tmp_path / "machine")
    mount = "mkdir -p /var/lib/disk /srv/data; mount --bind /var/lib/disk /srv/data"
    create = f"{STEER} init --patient --data-dir /srv/data; {STEER} create configmap kept"
    machine.run(f"set -e; {mount}; {create}", 800, orderly=True)
    machine.run(
        f"""
        set -ex
        timeout 120 sh -c "until journalctl -u steersman-store | grep 'is missing'; do sleep 1; done"
        {STEER} status 2>&1 | grep 'mount its disk'
        test -z "$(find /srv/data /var/lib/steersman/machine -mindepth 1)"
        {mount}
        timeout 300 sh -c "until {STEER} get configmap kept; do sleep 1; done"
        {STEER} reset --yes
        test -z "$(ls /srv/data; ls /etc/systemd/system | grep steersman-)"
        """,
        900,
    )
