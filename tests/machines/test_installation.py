"""docs/install.md on two stock Debian machines, until an application runs. Each test continues the one before."""

import time

import pytest

from tests.machines import manual, mirror
from tests.machines.manual import MACHINES, on_both
from tests.machines.virtual_lab import virtual_lab

pytestmark = [
    pytest.mark.root,
    pytest.mark.long,
    pytest.mark.machines,
    pytest.mark.sequential,
    pytest.mark.timeout(7200),
]

DROP_FORWARDED = """nft -f - <<END
table ip fault {
    chain forward { type filter hook forward priority -5; iifname "en*" drop; }
}
END"""
BLOCK_BRIDGE_FILTER = "echo 'install br_netfilter /bin/false' >/etc/modprobe.d/fault.conf; rmmod br_netfilter"


@pytest.fixture(scope="module")
def lab():
    with virtual_lab() as made:
        packages = mirror.download()
        made.up(cluster=False, cpus=1)
        with mirror.served(packages, made.world.lab):
            yield made


def reboot(lab):
    lab.lab("stop")
    lab.lab("start")


def failures(lab):
    """Return the lines of `steer doctor` that name failures."""
    said = lab.shell("control", "steer doctor", code=1)
    return "\n".join(line for line in said.splitlines() if not line.startswith(("✓", "!")))


def check_that_doctor_is_clean(lab):
    said = lab.shell("control", "steer doctor")
    for check in ("pod to pod across nodes", "Service on one node", "DNS", "NetworkPolicy", "claim", "clocks"):
        assert f"✓ {check}" in said


def wait_until_ready(lab):
    lab.shell("control", "steer wait nodes --all --for condition=Ready --timeout 10m")


def test_one_command_installs_steersman_and_keeps_docker(lab):
    def install(machine):
        if machine == "control":
            manual.add_docker_and_ufw(lab, machine)
        manual.install(lab, machine)

    on_both(install)
    lab.shell("control", "systemctl is-active docker; docker version")
    assert lab.shell("n1", "systemctl is-enabled containerd", code=1).strip() == "disabled"
    assert "br_netfilter" not in lab.shell("n1", "cat /proc/modules"), "the machine is not prepared"


def test_an_application_runs_after_init_and_join(lab):
    # As the manual says of slow machines.
    manual.make_cluster(lab, "--patient" if "emulated" in lab.lab("status") else "")
    manual.deploy(lab)
    manual.visit(lab, "write", "apples")
    check_that_doctor_is_clean(lab)


def test_the_application_has_its_data_after_a_reboot_beside_docker_and_ufw(lab):
    manual.add_docker_and_ufw(lab, "n1")
    reboot(lab)
    manual.visit(lab, "read", "apples")
    for machine in MACHINES:
        assert "-P FORWARD DROP" in lab.shell(machine, "systemctl is-active docker ufw; iptables -S FORWARD")


def test_doctor_names_stopped_services_a_wrong_clock_and_dropped_packets(lab):
    lab.shell("n1", f"systemctl stop steersman-dns steersman-volumes; date --set='+90 seconds'\n{DROP_FORWARDED}")
    try:
        said = failures(lab)
    finally:
        lab.shell("n1", f"nft delete table ip fault; date --set=@{time.time():.0f}; steer start")
    assert "does not answer pods on n1: the service dns is stopped" in said
    assert "a claim gets no volume on n1" in said
    assert "the clock of n1 is" in said
    assert "a firewall drops forwarded packets" in said


def test_doctor_names_a_closed_port(lab):
    rule = "deny 10250/tcp"
    # Connections that exist would stay.
    lab.shell("n1", f"ufw prepend {rule}; systemctl restart steersman-nodeagent")
    try:
        wait_until_ready(lab)
        assert "ufw allow 10250/tcp" in failures(lab)
    finally:
        lab.shell("n1", f"ufw delete {rule}")


def test_a_node_without_br_netfilter_is_not_ready_and_says_why(lab):
    lab.shell("n1", BLOCK_BRIDGE_FILTER)
    try:
        lab.shell("control", "steer wait node/n1 --for condition=Ready=False --timeout 10m")
        said = failures(lab)
    finally:
        lab.shell("n1", "rm /etc/modprobe.d/fault.conf")
    assert "n1 not ready" in said and "br_netfilter" in said
    wait_until_ready(lab)


def test_the_application_runs_with_ipvs_and_again_after_a_reboot(lab):
    for machine in reversed(MACHINES):
        lab.shell(machine, "steer reset --yes")
    manual.make_cluster(lab, "--proxy-mode ipvs --patient")
    manual.deploy(lab)
    manual.visit(lab, "write", "pears")
    reboot(lab)
    manual.visit(lab, "read", "pears")
    assert ":2379" in lab.shell("n1", "ipvsadm --list --numeric")
    check_that_doctor_is_clean(lab)
