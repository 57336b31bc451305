"""One Debian machine with AppArmor and systemd, from install.sh to recovery. Each test continues the one before."""

import json

import pytest

from lab.virtual.fabric import GATEWAY
from tests.machines import manual, mirror
from tests.machines.virtual_lab import virtual_lab

pytestmark = [
    pytest.mark.root,
    pytest.mark.long,
    pytest.mark.machines,
    pytest.mark.sequential,
    pytest.mark.timeout(7200),
]

DROP_IN = "/etc/steersman/containerd.d/crun.toml"
CRUN = b'[plugins."io.containerd.grpc.v1.cri".containerd]\ndefault_runtime_name = "crun"\n'
SIGNAL = (
    "cat /proc/self/attr/current; sleep 9999 & kill $! 2>&1; echo result $?; until rm /tmp/end; do sleep 2; done 2>&-"
)
PROXY = "http://ann:p%40%24s@127.0.0.1:3128"


@pytest.fixture(scope="module")
def lab():
    with virtual_lab() as made:
        packages = mirror.download()
        made.up(cluster=False, cpus=1)
        # A lab has at least one node.
        made.lab("cut", "n1")
        with mirror.served(packages, made.world.lab):
            yield made


def sh(lab, script, **options):
    return lab.shell("control", script, **options)


def until(lab, command):
    return sh(lab, f"for _ in $(seq 60); do {command} && exit; sleep 5; done; exit 1")


def apply(lab, kind, name, spec):
    manifest = {"apiVersion": "v1", "kind": kind, "metadata": {"name": name}, "spec": spec}
    sh(lab, "steer apply -f -", stdin=json.dumps(manifest).encode())


def start_hardened(lab, name, *claims):
    container = {
        "name": "main",
        "image": "steersman.local/busybox:1",
        "command": ["sh", "-c", SIGNAL],
        "securityContext": {"allowPrivilegeEscalation": False},
        "volumeMounts": [{"name": each, "mountPath": f"/{each}"} for each in claims],
    }
    volumes = [{"name": each, "persistentVolumeClaim": {"claimName": each}} for each in claims]
    apply(lab, "Pod", name, {"containers": [container], "volumes": volumes, "terminationGracePeriodSeconds": 1})
    return sh(lab, f"steer wait pod/{name} --for condition=Ready --timeout 10m; steer logs {name}")


def test_the_processes_of_a_hardened_container_signal_each_other(lab):
    manual.install(lab, "control")
    sh(lab, f"https_proxy={PROXY} steer init --patient")
    said = start_hardened(lab, "hardened")
    assert "cri-containerd.apparmor.d (enforce)" in said
    assert "result 0" in said


def test_systemd_gives_the_proxy_to_containerd_and_shows_it_to_no_user(lab):
    pid = "$(systemctl show --property=MainPID --value steersman-containerd)"
    assert f"HTTPS_PROXY={PROXY}\0" in sh(lab, f"cat /proc/{pid}/environ")
    assert "ann:" not in sh(lab, "systemctl show 'steersman-*'; systemctl cat 'steersman-*'")


def test_doctor_finds_the_fault_of_crun_and_its_containers_survive_the_change_to_runc(lab):
    sh(lab, f"install -D /dev/stdin {DROP_IN}; steer start", stdin=CRUN)
    assert "result 1" in start_hardened(lab, "old")
    assert "cannot signal each other" in sh(lab, "steer doctor --machine-only", code=1)

    sh(lab, f"rm {DROP_IN}; steer start")
    restarts = "steer get pod old -o 'jsonpath={.status.containerStatuses[0].restartCount}'"
    assert sh(lab, restarts).strip() in ("", "0")
    sh(lab, "steer exec old -- touch /tmp/end", code=None)
    until(lab, f"{restarts} | grep 1 && steer exec old -- true")
    sh(lab, "steer delete pod old")
    assert "result 0" in start_hardened(lab, "new")


def check_that_the_claim_has_its_data(lab):
    until(lab, "steer exec keeper -- cat /data/word | grep precious")


def test_a_backup_is_restored_over_the_running_cluster_and_a_claim_keeps_its_data(lab):
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "20Mi"}}}
    apply(lab, "PersistentVolumeClaim", "data", spec)
    start_hardened(lab, "keeper", "data")
    sh(
        lab,
        """
        steer backup /srv/monday.backup
        steer exec keeper -- sh -c 'echo precious >/data/word'
        steer delete pod keeper
        steer recover --yes --from-backup /srv/monday.backup
        """,
    )
    check_that_the_claim_has_its_data(lab)


def test_the_machine_moves_to_another_address_and_the_claim_keeps_its_data(lab):
    # The old address stays, for ssh.
    address = GATEWAY - 1
    device = f"$(ip -o route get {GATEWAY} | sed 's/.* dev //; s/ .*//')"
    sh(lab, f"ip address add {address}/32 dev {device}; steer recover --address {address}")
    until(lab, f"steer get nodes -o wide | grep -F {address}")
    check_that_the_claim_has_its_data(lab)
