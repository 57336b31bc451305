"""All commands of `steer lab` with the driver qemu, for a user other than root. Each test continues the one before."""

import os
import subprocess
import time
from pathlib import Path

import pytest

from host.subprocesses import run
from lab.layout import ROOT_VARIABLE
from tests.e2e.cluster import EXAMPLE, world
from tests.machines.virtual_lab import VirtualLab
from tests.support.eventually import eventually_sync

pytestmark = [
    pytest.mark.root,
    pytest.mark.long,
    pytest.mark.machines,
    pytest.mark.sequential,
    pytest.mark.timeout(7200),
]

UID = 54321
# As on a desktop with Debian: a user with subordinate ids, and udev's permissions for /dev/net/tun.
DESKTOP = f"""
set -e
cd "$1"
mkdir upper work
mount -t overlay overlay -o lowerdir=/etc,upperdir=upper,workdir=work /etc
useradd --uid {UID} --no-create-home --home-dir "$1" alice
mount -t tmpfs tmpfs /dev/net
mknod -m 666 /dev/net/tun c 10 200
echo ready
exec sleep infinity
"""


def processes_of_user():
    return [each.name for each in Path("/proc").glob("[0-9]*") if owner_of(each) == UID]


def owner_of(process):
    try:
        return None if ") Z " in (process / "stat").read_text() else process.stat().st_uid
    except OSError:
        return None


@pytest.fixture(scope="module")
def lab():
    with world(nodes=1) as made:
        command = ["unshare", "--mount", "sh", "-c", DESKTOP, "desktop", made.folder]
        with subprocess.Popen(command, stdout=subprocess.PIPE) as desktop:
            assert desktop.stdout.readline() == b"ready\n"
            os.chown(made.folder, UID, UID)
            found = VirtualLab(made)
            found.prefix = [
                *("nsenter", f"--target={desktop.pid}", "--mount", f"--wdns={made.folder}"),
                *("setpriv", "--reuid=alice", "--regid=alice", "--init-groups"),
                *("env", f"--unset={ROOT_VARIABLE}", f"HOME={made.folder}", "PATH=/usr/local/bin:/usr/bin:/bin"),
            ]
            try:
                yield found
            finally:
                found.lab("down", "--yes", code=None)
                desktop.kill()


def reaches_control(lab, machine="n1"):
    return "yes" in lab.shell(machine, "! timeout 10 bash -c ': </dev/tcp/control/22' || echo yes")


def test_a_user_gets_bare_machines_of_the_size_in_the_file(lab):
    said = lab.up(cluster=False, cpus=1, memory="1500Mi", disk="6Gi")
    assert "The machines control, n1 run" in said
    assert "The machines are emulated" in said or "The machines use KVM" in said
    cpus, memory_kib, disk_gib = lab.shell(
        "n1", "nproc; awk '/MemTotal/ {print $2}' /proc/meminfo; df --output=size -BG / | tail -n 1 | tr -dc 0-9"
    ).split()
    assert (cpus, disk_gib) == ("1", "6") and 1300 < int(memory_kib) / 1024 <= 1500
    assert "starting" not in lab.lab("up")
    assert "memory: 1500Mi" in lab.lab("show")
    assert "n1: running" in lab.lab("status")
    assert "control: control" in lab.lab("run", "--", "hostname")


def test_a_partition_separates_machines_until_it_is_healed(lab):
    lab.lab("partition", "n1")
    assert not reaches_control(lab)
    lab.lab("heal")
    eventually_sync(lambda: reaches_control(lab), 120)


def test_a_paused_machine_keeps_its_memory_and_gets_the_time(lab):
    lab.shell("n1", "echo kept >/run/note")
    lab.lab("pause", "n1")
    assert "n1: paused" in lab.lab("status", code=1)
    assert "SSH" not in lab.shell("control", "timeout 30 bash -c 'head -1 </dev/tcp/n1/22' || sleep 30")
    lab.lab("resume", "n1")
    before = time.time()
    note, now = lab.shell("n1", "cat /run/note; date +%s").split()
    assert note == "kept" and int(now) > before - 20


def test_a_snapshot_brings_back_the_disks_of_a_power_cut(lab):
    lab.shell("n1", "echo first >/srv/note; sync")
    lab.lab("cut")
    lab.lab("snapshot", "off")
    lab.lab("start", "n1")
    lab.shell("n1", "echo second >/srv/note")
    assert "n1: still running" in lab.lab("snapshot", "off", "--restore", code=1)
    lab.lab("stop")
    lab.lab("snapshot", "off", "--restore")
    lab.lab("start", "n1")
    assert lab.shell("n1", "cat /srv/note") == "first\n"


def test_a_machine_is_added_and_removed(lab):
    lab.lab("add-node")
    assert reaches_control(lab, "n2")
    lab.lab("remove-node", "n2")
    assert "n2" not in lab.lab("status")


def test_down_leaves_nothing_but_the_image(lab):
    lab.lab("down", "--yes")
    eventually_sync(lambda: not processes_of_user(), 90)
    assert run("ls", "-A", lab.world.folder / ".steer" / "lab").split() == [".images"]


def test_a_user_gets_a_cluster_that_grows_and_shrinks(lab):
    assert "started control, n1" in lab.up(cpus=1)
    lab.steer("apply", "-f", str(EXAMPLE))
    lab.steer("rollout", "status", "deploy/web", "--timeout", "15m")
    address = lab.steer("get", "service", "web", "-o", "jsonpath={.spec.clusterIP}").strip()
    eventually_sync(lambda: "Hello from" in lab.shell("n1", f"busybox wget -qO- http://{address}/", code=None), 300)
    assert " n1 python" in lab.lab("logs", "n1", "nodeagent")
    assert "ingress" in lab.steer("addons", "list", "--name", lab.name)
    assert "The node n2 is ready" in lab.lab("add-node")
    lab.lab("remove-node", "n2")
    assert lab.steer("get", "nodes", "-o", "name").split() == ["node/control", "node/n1"]
