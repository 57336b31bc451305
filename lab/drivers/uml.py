"""The driver `uml`: virtual machines whose kernel is a process (User-Mode Linux), with this computer's programs."""

from __future__ import annotations

import shutil
import signal
import sys
from pathlib import Path

from steersman._base import atomic_file
from typing_extensions import override

from host import requirements
from host.machine import Machine
from host.progress import Progress
from host.requirements import FILES, MODE_PROGRAMS, PROGRAMS
from lab.drivers import description
from lab.drivers.virtual import VirtualDriver, file_of, recorded
from lab.layout import FABRIC_NETWORK
from lab.uml import kernel, root
from lab.virtual import fabric, process

__all__ = ["DISK_MIB", "MEMORY_MIB", "UmlDriver", "file_of"]

DISK_MIB, MEMORY_MIB = 8192, 1536
_PACKAGES = {
    "sshd": "openssh-server",
    "ssh": "openssh-client",
    "mkfs.ext4": "e2fsprogs",
    "systemctl": "systemd",
    "modprobe": "kmod",
}
_SSHD = """\
HostKey /etc/ssh/lab/key
AuthorizedKeysFile /etc/ssh/lab/key.pub
StrictModes no
UsePAM no
UseDNS no
PermitRootLogin yes
PidFile none
"""
# Before everything else, so that a machine can be entered that does not start.
_SSHD_UNIT = """\
[Unit]
DefaultDependencies=no
After=systemd-tmpfiles-setup.service

[Service]
ExecStart=/usr/sbin/sshd -D -f /etc/ssh/lab/config
RuntimeDirectory=sshd
Restart=always
"""
_NETWORK = """\
ip link set vec0 name eth0
ip address add {address}/{prefix} dev eth0
ip link set eth0 up
ip route add default via {gateway}
"""
_NETWORK_IPV6 = """\
chroot . modprobe ipv6
ip address add {address} dev eth0 nodad
ip route add default via {gateway}
"""


class UmlDriver(VirtualDriver):
    """The machines of a lab with User-Mode Linux."""

    # The machines have the files of this computer.
    _steer = str(Path(sys.executable).with_name("steer"))

    @classmethod
    def existing(cls, name: str, config: Path, progress: Progress) -> UmlDriver | None:
        """Return the driver of a lab with a name; None if there is none with this driver."""
        known = recorded(name)
        return cls(known, config, progress) if known is not None and known.driver == description.UML else None

    @property
    @override
    def _namespace(self) -> str:
        return f"{self._lab.namespace_prefix}fabric"

    @override
    def _missing_requirements(self) -> list[str]:
        files = FILES | {kernel.DEBIAN.program: "user-mode-linux"}
        return requirements.missing_programs(PROGRAMS | MODE_PROGRAMS["ipvs"] | _PACKAGES, files)

    @override
    def _switch_on(self, machine: Machine) -> None:
        self._write_files(machine)
        home, number = machine.home, self.machines.index(machine.name)
        words = kernel.command(kernel.DEBIAN, home, home / "disk", home / "init", MEMORY_MIB, machine.name, number)
        process.start(machine, kernel.confined(home, words))

    @override
    def _pause(self, machine: Machine) -> None:
        # The other processes of the machine are traced by this one, and stop with it.
        process.send_signal(machine, signal.SIGSTOP)

    @override
    def _resume(self, machine: Machine) -> None:
        process.send_signal(machine, signal.SIGCONT)

    def _write_files(self, machine: Machine) -> None:
        """Write the files with which a machine differs from this computer, and its disk if it has none."""
        machine.home.mkdir(parents=True, exist_ok=True)
        files = machine.home / "files"
        ssh = files / "etc" / "ssh" / "lab"
        ssh.mkdir(parents=True, exist_ok=True)
        (files / "etc" / "hosts").write_text(f"127.0.0.1 localhost\n::1 localhost\n{self._hosts}")
        for name in ("key", "key.pub"):
            shutil.copy2(self._lab.home / name, ssh / name)
        (ssh / "config").write_text(_SSHD)
        root.enable_unit(files, "lab-sshd.service", _SSHD_UNIT, "sysinit.target")
        given = _NETWORK.format(address=machine.address, prefix=FABRIC_NETWORK.prefixlen, gateway=fabric.GATEWAY)
        if address := self._address_ipv6(machine):
            given += _NETWORK_IPV6.format(address=address, gateway=fabric.GATEWAY_IPV6)
        init = machine.home / "init"
        init.write_text(root.first_program(machine.name, files, given, kernel.DEBIAN.modules))
        init.chmod(0o755)
        if not (machine.home / "disk").exists():
            fresh = machine.home / "disk.new"
            fresh.unlink(missing_ok=True)
            kernel.create_disk(fresh, DISK_MIB)
            atomic_file.publish(fresh, machine.home / "disk")
