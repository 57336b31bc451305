"""The driver `qemu`: virtual machines with a stock distribution, by KVM or emulation."""

from __future__ import annotations

import os
import shlex
import sys
import time
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from steersman._yaml.text import dump
from steersman.server.pki import write_private
from typing_extensions import override

from host import requirements
from host.machine import Machine
from lab import network, uplink
from lab.drivers.description import Description
from lab.drivers.driver import Status
from lab.drivers.local import at_once
from lab.drivers.virtual import VirtualDriver
from lab.machines.readiness import LabFailed
from lab.qemu import accelerator, command_line, first_boot, images, monitor, rootless, software
from lab.qemu.first_boot import Identity
from lab.qemu.images import Image
from lab.remote.cluster import RemoteFailed
from lab.virtual import process

# Emulated machines take 10 to 30 times as long, and the limits have room for most of that.
EMULATION_SLOWNESS = 6
UPLINK_WITHIN_S = 30.0
_PROGRAMS = {
    command_line.PROGRAM: "qemu-system-x86",
    "qemu-img": "qemu-utils",
    "ssh": "openssh-client",
    "ip": "iproute2",
    "busybox": "busybox-static",
}
_UPLINK_PROGRAMS = {uplink.PROGRAM: "slirp4netns", "iptables-restore": "iptables"}
# Runs at each start with the lines of /etc/hosts, and the variables for proxies. Lines of the user stay.
_CONFIGURE = """\
set -e
replace() {
    touch "$1"
    sed '/^# steer lab$/,/^# end of steer lab$/d' "$1" >"$1.new"
    printf '# steer lab\\n%s# end of steer lab\\n' "$2" >>"$1.new"
    sync "$1.new"
    mv "$1.new" "$1"
}
! command -v cloud-init >/dev/null || cloud-init status --wait >/dev/null || :
replace /etc/hosts "$1"
replace /etc/environment "$2"
shift 2
[ $# = 0 ] || systemctl set-environment "$@"
"""


class QemuDriver(VirtualDriver):
    """The machines of a lab with QEMU."""

    _steer = software.STEER

    @property
    @override
    def _namespace(self) -> str:
        # The uplink ends in the namespace of this name.
        return self._lab.control.namespace

    @property
    @override
    def has_cluster(self) -> bool:
        return self._described.qemu.has_cluster is not False

    @property
    def _store(self) -> Path:
        return self._lab.base / ".images"

    @property
    def _kvm_obstacle(self) -> str:
        if self._described.qemu.has_kvm is False:
            return "the lab's file says kvm: false"
        return accelerator.obstacle(self._store)

    @property
    @override
    def _slowness(self) -> int:
        return EMULATION_SLOWNESS if self._kvm_obstacle else 1

    @override
    def describe(self) -> str:
        keys = self._described.qemu.to_keys()
        return super().describe() + (dump([keys]) if keys else "")

    @override
    def merge(self, wanted: Description) -> Description:
        return replace(super().merge(wanted), qemu=self._described.qemu.merge(wanted.qemu, self.name))

    @override
    def _missing_requirements(self) -> list[str]:
        if os.uname().machine != "x86_64":
            return [
                f"an x86-64 computer for the driver qemu; this one is {os.uname().machine}, so use the driver netns"
            ]
        settings = self._described.qemu
        programs = _PROGRAMS | ({} if settings.is_offline else _UPLINK_PROGRAMS)
        if settings.image is not None:
            return requirements.missing_programs(programs | first_boot.SEED_PROGRAMS, {})
        return requirements.missing_programs(
            programs | images.BUILD_PROGRAMS, {images.KEYRING: "debian-archive-keyring"}
        )

    @override
    def up(self) -> list[str]:
        try:
            return super().up()
        finally:
            if not self._lab.home.exists():
                rootless.release(self._lab)

    @override
    def _record(self) -> None:
        # A wrong image or size leaves no lab, whose settings could then not be changed.
        if not self._image_record.exists():
            image = self._make_image()
            images.check_size(image, self._described.qemu.disk_bytes)
            self._lab.home.mkdir(mode=0o700, parents=True, exist_ok=True)
            write_private(self._image_record, image.directory.name.encode())
        super()._record()

    @property
    def _image_record(self) -> Path:
        return self._lab.home / "image"

    def _make_image(self) -> Image:
        settings = self._described.qemu
        if settings.image is not None:
            return images.imported(self._store, settings.image, self._progress)
        script = software.dependencies_script() if self.has_cluster else ""
        return images.debian(self._store, settings.packages or (), script, self._progress)

    @override
    def _switch_on(self, machine: Machine) -> None:
        image, settings = Image(self._store / self._image_record.read_text()), self._described.qemu
        if not image.disk.exists():
            raise LabFailed(f"{image.disk} is missing, on which the disks of the lab are built; put it back")
        identity = Identity(
            machine.name, machine.address, (self._lab.home / "key.pub").read_text(), self._address_ipv6(machine)
        )
        machine.home.mkdir(parents=True, exist_ok=True)
        if not command_line.disk_of(machine).exists():
            images.create_overlay(image, command_line.disk_of(machine), settings.disk_bytes)
        if image.kernel is None:
            first_boot.write_seed(identity, command_line.seed_of(machine))
        process.start(machine, command_line.words(machine, identity, image, settings, has_kvm=not self._kvm_obstacle))

    @override
    def _fatal_line(self, console: str) -> str:
        return accelerator.failure_in(console) or super()._fatal_line(console)

    @override
    def _boot(self, chosen: Sequence[Machine]) -> list[str]:
        off = [machine for machine in chosen if not process.is_on(machine)]
        if off:
            _say_accelerator(self._kvm_obstacle)
        try:
            super()._boot(chosen)
        except RemoteFailed:
            consoles = "\n".join(process.console_of(machine).read_text(errors="replace") for machine in off)
            if self._kvm_obstacle or not (failure := accelerator.failure_in(consoles)):
                raise
            accelerator.remember(self._store, failure)
            at_once(process.cut, off)
            self._cluster = self._remote_cluster()
            return self._boot(chosen)
        proxies = uplink.proxies({} if self._described.qemu.is_offline else os.environ)
        self._set_uplink(proxies)
        at_once(lambda machine: self._configure(machine, proxies), chosen)
        if self.has_cluster:
            self._install(chosen)
        return [machine.name for machine in off]

    def _set_uplink(self, proxies: uplink.Proxies) -> None:
        """Start or end the process that connects the machines to the networks of this computer."""
        lab = self._lab
        if self._described.qemu.is_offline:
            process.cut(lab.uplink)
            return
        if not network.has_default_route(lab.control):
            process.cut(lab.uplink)
            process.start(lab.uplink, uplink.command(lab, proxies))
        deadline = time.monotonic() + UPLINK_WITHIN_S
        while not network.has_default_route(lab.control):
            if not process.is_on(lab.uplink) or time.monotonic() > deadline:
                raise LabFailed(f"the uplink did not start; see {process.console_of(lab.uplink)}, or set offline: true")
            time.sleep(0.05)
        uplink.open_way(lab, proxies)

    def _configure(self, machine: Machine, proxies: uplink.Proxies) -> None:
        variables = [f"{name}={value}" for name, value in proxies.environment.items()]
        arguments = shlex.join([self._hosts, "".join(f"{each}\n" for each in variables), *variables])
        # On standard input, because the address of a proxy may have a password.
        self._cluster.run(self._machine(machine.name), "sh", stdin=f"set -- {arguments}\n{_CONFIGURE}")

    def _install(self, chosen: Sequence[Machine]) -> None:
        """Install Steersman on the machines that lack it."""
        cluster, machines = self._cluster, [self._machine(machine.name) for machine in chosen]
        states = cluster.on_each(machines, lambda machine: cluster.run(machine, "sh", "-c", software.STATE_SCRIPT))
        if bare := [machine for machine, state in zip(machines, states, strict=True) if not state]:
            if self._described.qemu.is_offline:
                raise LabFailed(
                    "the image lacks Steersman's dependencies, and an offline lab cannot download them; "
                    "set offline: false for the first start, or use an image on which install.sh has run"
                )
            with self._progress.step("installing packages"):
                script = software.dependencies_script()
                cluster.on_each(bare, lambda machine: cluster.run(machine, "sh", "-euc", script))
        if lacking := [machine for machine, state in zip(machines, states, strict=True) if "complete" not in state]:
            with self._progress.step("installing Steersman"):
                code = software.code()
                cluster.on_each(
                    lacking, lambda machine: cluster.run(machine, "sh", "-c", software.COPY_SCRIPT, stdin=code)
                )

    @override
    def _pause(self, machine: Machine) -> None:
        monitor.execute(machine, "stop")

    @override
    def _resume(self, machine: Machine) -> None:
        if monitor.is_paused(machine):
            monitor.execute(machine, "cont")
            # The machine's clock stood still. Hypervisors' guest agents set it in the same way.
            remote = self._machine(machine.name)
            # Connect first, which can take seconds.
            self._cluster.run(remote, "true")
            self._cluster.run(remote, "date", f"--set=@{time.time():.3f}")

    @override
    def status(self) -> Status:
        states = {machine.name: self._state(machine) for machine in self._machines()}
        mode = f"emulated: {self._kvm_obstacle}" if self._kvm_obstacle else "KVM"
        text = "".join(f"{name}: {state}\n" for name, state in states.items()) + f"({mode})\n"
        running = [name for name, state in states.items() if state == "running"]
        services = self._services(running) if self.has_cluster else Status("", True)
        return Status(f"{text}\n{services.text}".rstrip(), services.is_healthy and len(running) == len(states))

    def _state(self, machine: Machine) -> str:
        return str(monitor.execute(machine, "query-status")["status"]) if process.is_on(machine) else "off"

    @override
    def restore_snapshot(self, name: str) -> None:
        self._check_stopped()
        # Its files are replaced, and its namespace is removed.
        process.cut(self._lab.uplink)
        super().restore_snapshot(name)

    @override
    def down(self) -> None:
        super().down()
        rootless.release(self._lab)


def _say_accelerator(obstacle: str) -> None:
    if obstacle:
        print(f"The machines are emulated, and ten times slower or more: {obstacle}.", file=sys.stderr)
    else:
        print("The machines use KVM.", file=sys.stderr)
