"""The checks of a machine, before it runs a cluster and while it does."""

from __future__ import annotations

import os
import platform
import shutil
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path

from host import privileges, requirements
from host.doctor import kernel, trials
from host.doctor.finding import Finding
from host.requirements import RequirementsMissing, Trial

MIB = 1024 * 1024
# Below the first, the images and the store do not fit. Below the second, no pool of volumes does.
DISK_BYTES_MIN, DISK_BYTES_LOW = 256 * MIB, 2560 * MIB
MEMORY_BYTES_LOW = 900 * MIB
# By module, the consequence of its absence.
MODULES = {
    "overlay": "no container starts",
    "br_netfilter": "NetworkPolicies and Services do not work between pods of one node",
}
VOLUME_MODULES = {"xfs": "claims get no volumes", "loop": "claims get no volumes"}
VOLUME_PROGRAMS = {"mkfs.xfs": "xfsprogs", "mkfs.ext4": "e2fsprogs"}
# By what is lost without them.
OPTIONAL_TRIALS: Mapping[str, Trial] = {
    "NetworkPolicies and Services are slower with many pods": (
        ["unshare", "--net", "nft", "add table ip trial"],
        "nftables",
    ),
    "pods of nodes in different networks cannot reach each other": (
        ["unshare", "--net", "ip", "link", "add", "trial0", "type", "vxlan", "id", "1", "dstport", "8472"],
        "VXLAN",
    ),
}


@dataclass(frozen=True)
class Needs:
    """The requirements of a cluster on a machine.

    Attributes:
        programs: the Debian package of each program.
        trials: commands that the kernel must allow.
        data: directory of the cluster's data; it need not exist.
        devices: the purpose of each device file.
        address: address that the services will listen at.
        ports: the service for each port that must be free.
        root: where /proc and /sys are.
        modules: Python modules that the services import.
        tries_container: whether a container is started, with `data` as the directory of its node.
    """

    programs: Mapping[str, str]
    trials: Sequence[Trial]
    data: Path
    devices: Mapping[Path, str] = field(default_factory=dict)
    address: str = ""
    ports: Mapping[int, str] = field(default_factory=dict)
    root: Path = kernel.ROOT
    modules: Sequence[str] = ()
    tries_container: bool = False


def check_programs(needs: Needs) -> Finding:
    """Check the programs and device files."""
    missing = requirements.missing_programs(needs.programs, requirements.FILES)
    missing += [f"{path}, {purpose}" for path, purpose in needs.devices.items() if not path.exists()]
    optional = requirements.missing_programs(VOLUME_PROGRAMS, {})
    return Finding(
        "programs", "all are installed", missing, [f"claims get no volumes without {each}" for each in optional]
    )


def check_modules(needs: Needs) -> Finding:
    """Check that kernel modules are present or can be loaded; the services load them."""

    def unavailable(modules: Mapping[str, str]) -> list[str]:
        reasons = {name: kernel.why_unavailable(name, needs.root) for name in modules}
        return [
            f"the kernel module {name}, without which {modules[name]}: {reason}"
            for name, reason in reasons.items()
            if reason
        ]

    summary = f"{', '.join((*MODULES, *VOLUME_MODULES))} are loaded or can be"
    return Finding("kernel modules", summary, unavailable(MODULES), unavailable(VOLUME_MODULES))


def check_kernel_features(needs: Needs) -> Finding:
    """Try namespaces, devices and packet filters."""
    if requirements.missing_programs(needs.programs, {}):
        return Finding("kernel features", warnings=["not tried while programs are missing"])
    failures = requirements.failed_trials(needs.trials)
    if failures and (privilege := privileges.find_missing()):
        return Finding("privileges", failures=[privilege])
    warnings = [
        f"{consequence} without {missing}"
        for consequence, trial in OPTIONAL_TRIALS.items()
        for missing in requirements.failed_trials([trial])
    ]
    summary = f"Linux {platform.release()} has namespaces, bridges, NAT, nftables and VXLAN"
    return Finding("kernel features", summary, failures, warnings)


def check_cgroups(needs: Needs) -> Finding:
    """Check the cgroup controllers that limit pods."""
    missing = kernel.missing_controllers(needs.root)
    if not missing:
        return Finding("cgroups", "CPU and memory of pods can be limited")
    remedy = "mount cgroups at /sys/fs/cgroup; a container needs them delegated"
    if missing == ["memory"]:
        remedy = (
            "add cgroup_enable=memory to the kernel's command line (on Raspberry Pi OS in "
            "/boot/firmware/cmdline.txt), and reboot"
        )
    return Finding("cgroups", failures=[f"the cgroup controller {' and '.join(missing)}, which limits pods; {remedy}"])


def check_inotify(needs: Needs) -> Finding:
    """Check the limits of file watches."""
    return Finding("inotify", "the limits suffice", requirements.low_limits(needs.root / "proc/sys/fs/inotify"))


def check_memory(needs: Needs) -> Finding:
    """Check the size of the memory, and whether the machine swaps."""
    total, swap = (kernel.memory_bytes(name, needs.root) for name in ("MemTotal", "SwapTotal"))
    swapped = swap - kernel.memory_bytes("SwapFree", needs.root)
    warnings = []
    if total < MEMORY_BYTES_LOW:
        warnings.append(f"{total // MIB} MiB leave little for pods; a control plane takes 400 MiB, and a node 120")
    if swapped > total // 2:
        warnings.append(
            f"{swapped // MIB} MiB are swapped out, and services that wait for swap miss heartbeats; add memory, "
            "or run fewer programs"
        )
    return Finding("memory", f"{total // MIB} MiB, and {swap // MIB} MiB of swap", warnings=warnings)


def check_disk(needs: Needs) -> Finding:
    """Check that the data has a writable file system with free space."""
    folder = next(each for each in (needs.data, *needs.data.parents) if each.exists())
    free = shutil.disk_usage(folder).free
    text = f"{folder} has {free // MIB} MiB free"
    if os.statvfs(folder).f_flag & os.ST_RDONLY:
        return Finding("disk", failures=[f"a writable file system at {folder}; dmesg shows errors of the disk"])
    if free < DISK_BYTES_MIN:
        return Finding("disk", failures=[f"disk space: {text}; free some, or mount a larger disk there"])
    if free < DISK_BYTES_LOW:
        return Finding("disk", warnings=[f"{text}, too little for the volumes of claims; free some space"])
    return Finding("disk", text)


def check_ports(needs: Needs) -> Finding | None:
    """Check that no other program uses the ports of the services."""
    if not needs.ports:
        return None
    return Finding("free ports", "no other program uses them", requirements.used_ports(needs.address, needs.ports))


def check_imports(needs: Needs) -> Finding | None:
    """Import the modules of the services."""
    return trials.check_imports(needs.modules) if needs.modules else None


def check_container(needs: Needs) -> Finding | None:
    """Start a container."""
    if not needs.tries_container:
        return None
    if check_programs(needs).failures:
        return Finding("containers", warnings=["not tried while programs are missing"])
    return trials.check_container(needs.data)


CHECKS: Sequence[Callable[[Needs], Finding | None]] = (
    check_programs,
    check_modules,
    check_kernel_features,
    check_cgroups,
    check_inotify,
    check_memory,
    check_disk,
    check_ports,
    check_imports,
    check_container,
)


def findings(needs: Needs) -> Iterator[Finding]:
    """Run all checks, as root. A failure is worded as the thing that is missing."""
    with ThreadPoolExecutor(len(CHECKS)) as pool:
        yield from filter(None, pool.map(lambda check: check(needs), CHECKS))


def require(needs: Needs, also_missing: Sequence[str] = ()) -> None:
    """Run all checks as a preflight, and print the warnings.

    Raises:
        RequirementsMissing: a check has failed; it lists all failures, and `also_missing`.
    """
    found = list(findings(needs))
    if missing := [*(failure for each in found for failure in each.failures), *also_missing]:
        raise RequirementsMissing(missing)
    for each in found:
        if each.warnings:
            print(each.line, file=sys.stderr)
