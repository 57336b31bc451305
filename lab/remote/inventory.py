"""The file of a cluster: its machines, and the settings that `steer init` takes.

name: shop
machines:
  - {host: 10.0.0.1, control-plane: true}
  - {host: 10.0.0.2, control-plane: true}
  - {host: root@db.example.com, control-plane: true, name: db, address: 10.0.0.3}
  - {host: 10.0.0.4, data-dir: /srv}
init: {proxy-mode: nftables}       # flags of steer init
steer: /opt/steersman/bin/steer    # on the machines; default: steer
ssh-config: lab.ssh                # like ssh -F
power:                             # commands of this computer for machines that have a switch
  start: virsh start "$MACHINE"
  stop: virsh shutdown "$MACHINE"
  cut: virsh destroy "$MACHINE"
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from host.plan.cluster_settings import INIT, flags_of
from lab.drivers.document import DocumentError, flag, load, mapping, text

# Nothing that ssh would take for an option.
_HOST = re.compile(r"[A-Za-z0-9_][-\w.@:\[\]%]{0,255}", re.ASCII)
# Flags of `steer init` for a cluster, and not for one machine.
INIT_FLAGS = (*(flag.name for name, flag in flags_of(INIT).items() if name != "name"), "addons")
_TOP = ("name", "driver", "machines", "init", "steer", "ssh-config", "power")
_MACHINE = ("host", "control-plane", "name", "address", "data-dir")
_POWER = ("start", "stop", "cut")


@dataclass(frozen=True)
class RemoteMachine:
    """A machine.

    Attributes:
        host: what ssh calls it, "10.0.0.1" or "root@db".
        has_control_plane: whether it gets a control plane.
        flags: flags of `steer init` and `steer join` for it.
        name: what commands call it.
    """

    host: str
    has_control_plane: bool = False
    flags: tuple[str, ...] = ()
    name: str = ""


@dataclass(frozen=True)
class Inventory:
    """A cluster of machines.

    Attributes:
        name: name of the cluster.
        machines: its machines.
        init_flags: flags of `steer init` for the cluster.
        steer: the program on the machines.
        ssh_config: configuration of ssh; None: the user's.
        power: commands that start, stop and cut a machine; those that are missing cannot be used.
    """

    name: str
    machines: Sequence[RemoteMachine]
    init_flags: Sequence[str] = ()
    steer: str = "steer"
    ssh_config: Path | None = None
    power: Mapping[str, str] = field(default_factory=dict)

    @property
    def control_planes(self) -> list[RemoteMachine]:
        """The machines with a control plane."""
        return [machine for machine in self.machines if machine.has_control_plane]

    @property
    def nodes(self) -> list[RemoteMachine]:
        """The others."""
        return [machine for machine in self.machines if not machine.has_control_plane]


def read(path: Path) -> Inventory:
    """Read the file of a cluster.

    Raises:
        DocumentError: it is missing, unreadable or invalid.
    """
    return parse(load(path), path)


def parse(content: Any, path: Path) -> Inventory:
    """Return the cluster in the content of a file. Raises DocumentError."""
    top = mapping(content, _TOP, str(path))
    listed = top.get("machines")
    if not isinstance(listed, list) or not listed:
        raise DocumentError(f"{path}: machines must be a list, like: [{{host: 10.0.0.1, control-plane: true}}]")
    machines = [_machine(each, f"{path}: machines[{number}]") for number, each in enumerate(listed)]
    hosts = [machine.host for machine in machines]
    names = [machine.name for machine in machines]
    for each in (hosts, names):
        if twice := [name for name in each if each.count(name) > 1]:
            raise DocumentError(f"{path}: the machine {twice[0]} is listed twice")
    controls = sum(machine.has_control_plane for machine in machines)
    if controls % 2 == 0:
        raise DocumentError(
            f"{path}: {controls} machines have control-plane: true; it must be an odd number, because the store needs "
            "a majority, and 3 survive the loss of any one"
        )
    init = mapping(top.get("init") or {}, INIT_FLAGS, f"{path}: init")
    config = top.get("ssh-config")
    power = mapping(top.get("power") or {}, _POWER, f"{path}: power")
    return Inventory(
        name=text(top, "name", str(path)) or "steersman",
        machines=machines,
        init_flags=[flag(key, value, f"{path}: init") for key, value in init.items()],
        steer=text(top, "steer", str(path)) or "steer",
        ssh_config=path.parent / str(config) if config else None,
        power={key: text(power, key, f"{path}: power") for key in power},
    )


def _machine(value: Any, where: str) -> RemoteMachine:
    given = mapping(value, _MACHINE, where)
    host = text(given, "host", where)
    if not _HOST.fullmatch(host):
        raise DocumentError(f"{where}: host {host!r} is not a host name or address, such as 10.0.0.1 or root@db")
    has_control_plane = given.get("control-plane", False)
    if not isinstance(has_control_plane, bool):
        raise DocumentError(f"{where}: control-plane must be true or false")
    flags = tuple(f"--{key}={value}" for key in ("name", "address", "data-dir") if (value := text(given, key, where)))
    return RemoteMachine(host, has_control_plane, flags, text(given, "name", where) or host.rpartition("@")[2])
