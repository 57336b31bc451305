"""The keys of a lab's file for the driver `qemu`.

cpus: 2                  # of each machine
memory: 2Gi
disk: 20Gi
image: ubuntu.qcow2      # a cloud image; default: Debian, built by mmdebstrap
packages: [ufw]          # further Debian packages in the image that is built
kvm: false               # emulate, even if KVM seems to work
offline: true            # no uplink
cluster: false           # bare machines, without Steersman
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, fields, replace
from pathlib import Path

from steersman import quantity

from lab.drivers.document import DocumentError, boolean, number, text
from lab.drivers.driver import DriverError

CPUS, MEMORY, DISK = 2, "2Gi", "20Gi"
CPUS_MAX = 64
_LEAST = {"memory": "512Mi", "disk": "2Gi"}
_PACKAGE = re.compile(r"[a-z0-9][-+.a-z0-9]+")
# The machines' disks were made with them.
_FIXED = ("disk", "image", "packages", "cluster")
_ATTRIBUTES = {"kvm": "has_kvm", "offline": "is_offline", "cluster": "has_cluster"}
KEYS = ("cpus", "memory", "disk", "image", "packages", "kvm", "offline", "cluster")


@dataclass(frozen=True)
class QemuSettings:
    """The values of the keys; None: as before, or the default."""

    cpus: int | None = None
    memory: str | None = None
    disk: str | None = None
    image: Path | None = None
    packages: tuple[str, ...] | None = None
    has_kvm: bool | None = None
    is_offline: bool | None = None
    has_cluster: bool | None = None

    @property
    def memory_mib(self) -> int:
        """The memory of each machine."""
        return _bytes(self.memory or MEMORY) // 2**20

    @property
    def disk_bytes(self) -> int:
        """The size of each machine's disk, in whole MiB."""
        return _bytes(self.disk or DISK) // 2**20 * 2**20

    def to_keys(self) -> dict[str, object]:
        """Return the keys that are set, as a file has them."""
        values = {key: getattr(self, _ATTRIBUTES.get(key, key)) for key in KEYS}
        values |= {"image": self.image and str(self.image), "packages": self.packages and list(self.packages)}
        return {key: value for key, value in values.items() if value not in (None, ())}

    def merge(self, wanted: QemuSettings, lab: str) -> QemuSettings:
        """Return these settings with the wanted changes. Raises DriverError if one would need new disks."""
        current, given = {"disk": DISK, "cluster": True, **self.to_keys()}, wanted.to_keys()
        for key in _FIXED:
            if key in given and given[key] != current.get(key):
                raise DriverError(
                    f"`{key}` of the lab {lab!r} cannot be changed, because its disks exist; "
                    f"steer lab show {lab} prints the value, and steer lab down {lab} deletes the lab"
                )
        changes = {each.name: getattr(wanted, each.name) for each in fields(wanted)}
        return replace(self, **{name: value for name, value in changes.items() if value is not None})


def parse(top: Mapping[str, object], path: Path) -> QemuSettings:
    """Return the settings at the top of a lab's file. Raises DocumentError."""
    where = str(path)
    cpus = number(top, "cpus", where)
    if cpus is not None and not 1 <= cpus <= CPUS_MAX:
        raise DocumentError(f"{where}: cpus must be 1 to {CPUS_MAX}")
    image, packages = text(top, "image", where), _packages(top.get("packages"), where)
    if "://" in image:
        raise DocumentError(f"{where}: image must be a file; download it first")
    if image and packages:
        raise DocumentError(f"{where}: packages go into the image that is built; leave out either image or packages")
    return QemuSettings(
        cpus=cpus,
        memory=_size(top, "memory", where),
        disk=_size(top, "disk", where),
        image=(path.parent / Path(image).expanduser()).resolve() if image else None,
        packages=packages,
        has_kvm=boolean(top, "kvm", where),
        is_offline=boolean(top, "offline", where),
        has_cluster=boolean(top, "cluster", where),
    )


def _packages(value: object, where: str) -> tuple[str, ...] | None:
    if value is None:
        return None
    if not isinstance(value, list) or not all(isinstance(each, str) and _PACKAGE.fullmatch(each) for each in value):
        raise DocumentError(f"{where}: packages must be a list of Debian packages, such as: [ufw, nfs-common]")
    return tuple(sorted(set(value)))


def _size(top: Mapping[str, object], key: str, where: str) -> str | None:
    if top.get(key) is None:
        return None
    value = str(top[key])
    try:
        is_enough = _bytes(value) >= _bytes(_LEAST[key])
    except ValueError:
        is_enough = False
    if not is_enough:
        raise DocumentError(
            f"{where}: {key} is {value!r}; it must be a quantity of at least {_LEAST[key]}, such as 4Gi"
        )
    return value


def _bytes(value: str) -> int:
    return quantity.whole(value)
