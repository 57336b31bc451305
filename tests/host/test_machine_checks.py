"""The checks of a machine, on the /proc and /sys of machines that differ from this one."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

import pytest

from host.doctor import installation, kernel, machine_checks
from host.doctor.finding import Finding
from host.doctor.machine_checks import Needs
from host.requirements import RequirementsMissing

STOCK = {
    "proc/filesystems": "nodev\toverlay\n\txfs",
    "proc/sys/net/bridge/bridge-nf-call-iptables": "1",
    "proc/meminfo": "MemTotal: 2097152 kB\nSwapTotal: 2097152 kB\nSwapFree: 2097152 kB",
    "proc/sys/fs/inotify/max_user_instances": "128",
    "proc/sys/fs/inotify/max_user_watches": "15000",
    "sys/fs/cgroup/cgroup.controllers": "cpuset cpu io memory pids",
    "dev/loop-control": "",
}


def machine(root: Path, changed: Mapping[str, str]) -> Needs:
    for name, text in {**STOCK, **changed}.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    return Needs({}, (), root / "data", root=root)


@pytest.mark.needs("busybox-static", "catatonit", "containernetworking-plugins")
def test_a_preflight_lists_all_failures_with_their_remedies(tmp_path: Path) -> None:
    raspberry = {
        "sys/fs/cgroup/cgroup.controllers": "cpuset cpu io pids",
        "proc/sys/fs/inotify/max_user_instances": "8",
        "proc/filesystems": "xfs",
        "proc/sys/kernel/modules_disabled": "1",
    }
    needs = replace(machine(tmp_path, raspberry), address="192.0.2.77", ports={6443: "apiserver"})
    with pytest.raises(RequirementsMissing) as caught:
        machine_checks.require(needs)
    module, cgroup, inotify, address = caught.value.missing
    assert module.startswith("the kernel module overlay, without which no container starts: kernel.modules_disabled")
    assert "cgroup_enable=memory" in cgroup
    assert "sysctl -w fs.inotify.max_user_instances" in inotify
    assert "which this machine does not have" in address


@pytest.mark.needs("busybox-static", "catatonit", "containernetworking-plugins")
def test_swap_is_a_warning_only_when_much_is_used(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert machine_checks.check_memory(machine(tmp_path, {})).line.startswith("✓")
    machine_checks.require(machine(tmp_path, {"proc/meminfo": "MemTotal: 1048576 kB\nSwapTotal: 2097152 kB"}))
    assert "! memory: 2048 MiB are swapped out" in capsys.readouterr().err


def test_a_module_that_no_kernel_has_is_unavailable() -> None:
    assert "install" in kernel.why_unavailable("steersman_has_no_module")


def test_a_module_is_blocked_if_modprobe_runs_another_program_instead() -> None:
    loadable = "insmod /lib/modules/6.12/bridge.ko.xz \ninsmod /lib/modules/6.12/br_netfilter.ko.xz \n"
    assert not kernel.why_blocked("br_netfilter", loadable)
    blocked = "insmod /lib/modules/6.12/bridge.ko.xz \ninstall /bin/false \n"
    assert "grep -r br_netfilter /etc/modprobe.d" in kernel.why_blocked("br_netfilter", blocked)


@pytest.mark.parametrize(
    ("sync_s", "is_patient", "mark"), [(0.002, False, "✓"), (0.05, False, "!"), (0.05, True, "✓"), (1.0, False, "✗")]
)
def test_a_disk_is_judged_by_its_sync_time(sync_s: float, is_patient: bool, mark: str) -> None:
    assert installation.judge_sync(Path("/data"), sync_s, is_patient=is_patient).line.startswith(mark)


def test_a_finding_is_one_line_whatever_a_node_has_reported() -> None:
    assert Finding("nodes", failures=["a\nb\x1b[2J"], warnings=["c"]).line == "✗ nodes: a b [2J | c"
