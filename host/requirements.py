"""Requirements of a computer that becomes a machine of a cluster."""

from __future__ import annotations

import errno
import os
import shutil
import socket
from collections.abc import Iterable, Mapping
from pathlib import Path

from host.errors import ClusterError
from host.plan.cluster_settings import ClusterSettings
from host.runtime import images
from host.runtime.containerd import CNI_PLUGINS, cni_directory
from host.subprocesses import CommandFailed, run

# Programs and the Debian packages that have them.
PROGRAMS = {
    "ip": "iproute2",
    "nsenter": "util-linux",
    "unshare": "util-linux",
    "setpriv": "util-linux",
    "mount": "mount",
    "hostname": "hostname",
    "containerd": "containerd",
    "containerd-shim-runc-v2": "containerd",
    "ctr": "containerd",
    "runc": "runc",
    "iptables": "iptables",
    "iptables-restore": "iptables",
    "conntrack": "conntrack",
    "nft": "nftables",
}
FILES = {
    **{cni_directory() / name: "containernetworking-plugins" for name in CNI_PLUGINS},
    images.busybox_program(): "busybox-static",
    images.pause_program(): "catatonit",
}
# Further requirements of proxy modes.
MODE_PROGRAMS = {"ipvs": {"ipvsadm": "ipvsadm", "ipset": "ipset"}}

Trial = tuple[list[str], str]
# Tried in a namespace that is made for the trial and gone with it.
KERNEL_TRIALS: tuple[Trial, ...] = (
    (["unshare", "--net", "ip", "link", "add", "trial0", "type", "bridge"], "network bridges"),
    (["unshare", "--net", "ip", "link", "add", "trial0", "type", "veth", "peer", "trial1"], "veth cables"),
    (["unshare", "--net", "iptables", "--wait", "--table", "nat", "--list"], "iptables with NAT"),
    (["unshare", "--mount", "--pid", "--uts", "--ipc", "--fork", "--mount-proc", "true"], "process namespaces"),
)
MODE_TRIALS: dict[str, tuple[Trial, ...]] = {
    "ipvs": ((["unshare", "--net", "ipvsadm", "--list"], "IPVS (--proxy-mode ipvs)"),),
    "nftables": ((["unshare", "--net", "nft", "add table ip trial"], "nftables (--proxy-mode nftables)"),),
}

_IPV6_TRIAL = (["unshare", "--net", "ip6tables", "--wait", "--table", "nat", "--list"], "IPv6 with NAT (--dual-stack)")

# Below this, programs in pods that watch files fail with "too many open files".
_INOTIFY = {"max_user_instances": 128, "max_user_watches": 8192}


class RequirementsMissing(ClusterError):
    """The computer lacks something; `missing` says what, one line each."""

    heading = "missing requirements:\n"

    def __init__(self, missing: list[str]) -> None:
        super().__init__("\n".join(f"  {what}" for what in missing))
        self.missing = missing


def programs_for(settings: ClusterSettings, *, is_control_plane: bool) -> dict[str, str]:
    """Return the programs that a machine needs, with their Debian packages."""
    store = {"etcd": "etcd-server"} if settings.etcd and is_control_plane else {}
    return PROGRAMS | MODE_PROGRAMS.get(settings.proxy_mode, {}) | store


def trials_for(settings: ClusterSettings) -> tuple[Trial, ...]:
    """Return the trials of the kernel that a machine has to pass beyond `KERNEL_TRIALS`."""
    return (*MODE_TRIALS.get(settings.proxy_mode, ()), *([_IPV6_TRIAL] * settings.dual_stack))


def check_root(purpose: str) -> None:
    """Raise RequirementsMissing without root rights."""
    if os.geteuid() != 0:
        raise RequirementsMissing([f"root rights, {purpose}; try sudo"])


def missing_programs(programs: Mapping[str, str], files: Mapping[Path, str]) -> list[str]:
    """Return the missing programs and files, with the Debian packages that have them."""
    packages: dict[str, list[str]] = {}
    for program, package in programs.items():
        if shutil.which(program) is None:
            packages.setdefault(package, []).append(program)
    for path, package in files.items():
        if not path.exists():
            packages.setdefault(package, []).append(str(path))
    return [f"{', '.join(what)} (Debian package {package})" for package, what in sorted(packages.items())]


def failed_trials(trials: Iterable[Trial]) -> list[str]:
    """Return the features whose commands fail."""
    missing = []
    for command, what in trials:
        try:
            run(*command)
        except CommandFailed as error:
            reason = error.output.strip().partition("\n")[0] or "refused"
            place = " in the kernel" if shutil.which(command[0]) else ""
            missing.append(f"{what}{place} ({reason})")
    return missing


def low_limits(folder: Path = Path("/proc/sys/fs/inotify")) -> list[str]:
    """Return the limits of inotify that are too low."""
    found = []
    for name, least in _INOTIFY.items():
        value = int((folder / name).read_text())
        if value < least:
            found.append(
                f"fs.inotify.{name} of at least {least}: it is {value}; sysctl -w fs.inotify.{name}={least * 8}"
            )
    return found


def used_ports(address: str, ports: Mapping[int, str]) -> list[str]:
    """Return the ports that other programs use.

    Args:
        address: address that will be listened at.
        ports: the service for each port.
    """
    found = []
    for port, service in ports.items():
        with socket.socket() as trial:
            trial.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            try:
                trial.bind((address, port))
            except OSError as error:
                if error.errno == errno.EADDRNOTAVAIL:
                    return [f"the address {address}, which this machine does not have; --address names another"]
                why = "is in use" if error.errno == errno.EADDRINUSE else f"cannot be used ({error.strerror})"
                found.append(f"port {port} for the {service}: it {why}; ss -ltnp 'sport = {port}' shows the program")
    return found
