"""QEMU's command line for a machine."""

from __future__ import annotations

import base64
from pathlib import Path

from host.machine import Machine
from lab.qemu import first_boot, monitor
from lab.qemu.first_boot import Identity
from lab.qemu.images import Image
from lab.qemu.settings import CPUS, QemuSettings

PROGRAM = "qemu-system-x86_64"
# x86-64-v2, which NumPy's wheels and Rocky Linux need. On a model of Intel's, the guest would isolate its page tables
# against Meltdown, which emulation makes very slow.
_EMULATED_CPU = "qemu64,+ssse3,+sse4.1,+sse4.2,+popcnt"
# An emulated CPU does not speculate. A busy one finds its disk later than systemd's 90 s.
_EMULATED_ARGUMENTS = " mitigations=off systemd.default_device_timeout_sec=900 systemd.default_timeout_start_sec=900"


def disk_of(machine: Machine) -> Path:
    """Return the disk of a machine."""
    return machine.home / "disk.qcow2"


def seed_of(machine: Machine) -> Path:
    """Return the volume of a machine for cloud-init."""
    return machine.home / "seed.iso"


def words(machine: Machine, identity: Identity, image: Image, settings: QemuSettings, *, has_kvm: bool) -> list[str]:
    """Return the command line. The console is on standard output, and the tap device has the machine's name."""
    return [
        PROGRAM,
        *("-name", machine.name, "-nodefaults", "-no-user-config", "-display", "none"),
        *("-sandbox", "on,obsolete=deny,elevateprivileges=deny,spawn=deny"),
        *(("-accel", "kvm", "-cpu", "host") if has_kvm else ("-accel", "tcg", "-cpu", _EMULATED_CPU)),
        *("-smp", str(settings.cpus or CPUS), "-m", str(settings.memory_mib)),
        *("-drive", f"file={_value(disk_of(machine))},format=qcow2,if=virtio,discard=unmap"),
        *("-netdev", f"tap,id=lab,ifname={machine.name},script=no,downscript=no"),
        *("-device", f"virtio-net-pci,netdev=lab,mac={identity.mac_address},romfile="),
        *("-device", "virtio-rng-pci"),
        # The guest gives free memory back to this computer.
        *("-device", "virtio-balloon-pci,free-page-reporting=on"),
        *("-serial", "file:/dev/stdout"),
        *("-qmp", f"unix:{_value(monitor.socket_of(machine))},server=on,wait=off"),
        *_boot(machine, identity, image, has_kvm=has_kvm),
    ]


def _boot(machine: Machine, identity: Identity, image: Image, *, has_kvm: bool) -> list[str]:
    if image.kernel is None:
        seed = f"file={_value(seed_of(machine))},format=raw,if=virtio,readonly=on"
        # Some boot loaders wait for ever without a display adapter.
        return ["-drive", seed, "-device", "VGA"]
    arguments = f"root=/dev/vda ro console=ttyS0 quiet systemd.hostname={identity.name}"
    arguments += "" if has_kvm else _EMULATED_ARGUMENTS
    found = ["-kernel", str(image.kernel), "-initrd", str(image.initrd), "-append", arguments]
    for name, text in first_boot.credentials(identity).items():
        encoded = base64.b64encode(text.encode()).decode()
        found += ["-smbios", f"type=11,value=io.systemd.credential.binary:{name}={encoded}"]
    return found


def _value(path: Path) -> str:
    """Return a path as the value of an option, in which a single comma would begin the next one."""
    return str(path).replace(",", ",,")
