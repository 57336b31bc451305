"""The file of a lab whose machines are on this computer.

name: shop
driver: netns          # or qemu, uml, simulated
control-planes: 3      # 1, 3 or 5; default: 1
nodes: 5               # default: 3
up: {offline: true}    # flags of steer up; for qemu and uml `init`, flags of steer init

The driver qemu has further keys: `lab/qemu/settings.py`.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from steersman._yaml.text import dump as dump_documents

from lab.drivers.document import DocumentError, flag, mapping, number, text
from lab.qemu import settings
from lab.qemu.settings import QemuSettings
from lab.remote.inventory import INIT_FLAGS

NETNS, QEMU, SSH, UML = "netns", "qemu", "ssh", "uml"
SIMULATED = "simulated"
DRIVERS = (NETNS, QEMU, UML, SSH, SIMULATED)
FLAGS = {NETNS: "up", SIMULATED: "up", QEMU: "init", UML: "init"}


@dataclass(frozen=True)
class Description:
    """A lab as its file describes it; None: as before, or the default.

    Attributes:
        name: its name.
        driver: the driver of its machines.
        control_planes: number of machines with a control plane.
        nodes: number of nodes.
        flags: further flags, of the command that FLAGS names.
        qemu: settings of that driver.
    """

    name: str
    driver: str = NETNS
    control_planes: int | None = None
    nodes: int | None = None
    flags: tuple[str, ...] = ()
    qemu: QemuSettings = field(default_factory=QemuSettings)


def driver_of(content: Any, path: Path) -> str:
    """Return the driver that a file names, or that its keys mean. Raises DocumentError."""
    if not isinstance(content, dict):
        raise DocumentError(f"{path}: must be a mapping, such as: {{name: shop, driver: netns, nodes: 3}}")
    driver = content.get("driver", SSH if "machines" in content else NETNS)
    if driver not in DRIVERS:
        raise DocumentError(f"{path}: driver {driver!r} is unknown; drivers: {', '.join(DRIVERS)}")
    return str(driver)


def parse(content: Any, path: Path) -> Description:
    """Return the lab in the content of a file. Raises DocumentError."""
    where, driver = str(path), driver_of(content, path)
    flags = FLAGS[driver]
    own = settings.KEYS if driver == QEMU else ()
    top = mapping(content, ("name", "driver", "control-planes", "nodes", flags, *own), where)
    name = text(top, "name", where)
    if not name:
        raise DocumentError(f"{where}: name is missing, such as: name: shop")
    given = top.get(flags)
    if not isinstance(given, dict | None):
        raise DocumentError(f"{where}: {flags} must be a mapping of the flags of steer {flags}")
    if driver in (QEMU, UML):
        mapping(given or {}, INIT_FLAGS, f"{where}: {flags}")
    return Description(
        name,
        driver,
        _count(top, "control-planes", where),
        _count(top, "nodes", where),
        tuple(flag(str(key), value, f"{where}: {flags}") for key, value in (given or {}).items()),
        settings.parse(top, path),
    )


def _count(top: Mapping[str, object], key: str, where: str) -> int | None:
    count = number(top, key, where)
    if count is not None and count < 1:
        raise DocumentError(f"{where}: {key} must be 1 or more; leave it out for the default")
    return count


def dump(name: str, driver: str, control_planes: int, nodes: int, flags: Mapping[str, Any]) -> str:
    """Return the text of a file that describes a lab."""
    content: dict[str, Any] = {"name": name, "driver": driver, "control-planes": control_planes, "nodes": nodes}
    if flags:
        content[FLAGS[driver]] = dict(flags)
    return dump_documents([content])
