"""The paths and the state file of a simulated cluster. Commands write the file, and the nodes follow it."""

from __future__ import annotations

import json
import os
from dataclasses import dataclass, field
from ipaddress import IPv4Address
from pathlib import Path

from steersman._base import atomic_file, formats

from host.machine import Machine
from host.plan.cluster_settings import UP, ClusterSettings
from lab.layout import Lab, LayoutError, base_directory, base_of_user

FILE = "simulated.json"
ADDRESS = "127.0.0.1"
CONTROL = "control"
NODES_MAX = 1000


@dataclass(frozen=True)
class Simulation:
    """A simulated cluster.

    Attributes:
        lab: its name and directory; the machines of a `Lab` do not apply.
        count: number of nodes.
        settings: its settings.
        first_port: the start of its block of ports; 0: not chosen yet.
        build: the version of Steersman that has started it last.
        stopped: the nodes that are off.
        isolated: the nodes that a partition separates from the control plane.
    """

    lab: Lab
    count: int = 3
    settings: ClusterSettings = field(default_factory=ClusterSettings)
    first_port: int = 0
    build: str = ""
    stopped: frozenset[str] = frozenset()
    isolated: frozenset[str] = frozenset()

    def __post_init__(self) -> None:
        if not 1 <= self.count <= NODES_MAX:
            raise LayoutError(f"{self.count} nodes: a simulated cluster has 1 to {NODES_MAX}")

    @property
    def nodes(self) -> list[str]:
        """The names of all nodes."""
        return [f"n{number}" for number in range(1, self.count + 1)]

    @property
    def live_nodes(self) -> frozenset[str]:
        """The nodes that report to the control plane."""
        return frozenset(self.nodes) - self.stopped - self.isolated

    @property
    def control(self) -> Machine:
        """The machine of all processes."""
        return Machine(CONTROL, IPv4Address(ADDRESS), self.lab.home)

    @property
    def start_command(self) -> str:
        """The command that starts it, for messages."""
        return f"steer up --simulated --name {self.lab.name}"


def locate(name: str) -> Lab:
    """Return the place of this user's simulated cluster with a name. Raises LayoutError."""
    return Lab(name, base=(base_directory() if os.geteuid() == 0 else base_of_user()).absolute())


def exists(lab: Lab) -> bool:
    """Return whether a lab is a simulated cluster, even a damaged one."""
    return os.access(lab.home / FILE, os.F_OK)


def write(simulation: Simulation) -> None:
    """Replace the state file."""
    content = {
        "format_version": formats.LAB_STATE.version,
        "name": simulation.lab.name,
        "nodes": simulation.count,
        "first_port": simulation.first_port,
        "build": simulation.build,
        "stopped": sorted(simulation.stopped),
        "isolated": sorted(simulation.isolated),
        **simulation.settings.to_stored(UP),
    }
    atomic_file.write(simulation.lab.home / FILE, json.dumps(content))


def read(lab: Lab) -> Simulation | None:
    """Return the simulated cluster at a place; None if there is none.

    Raises:
        UnsupportedFormat: a newer release has written it, or it is damaged.
    """
    if not exists(lab):
        return None
    file = lab.home / FILE
    try:
        return parse(file.read_text(), file, lab)
    except ValueError as error:
        remedy = f"Repair it, or delete the cluster and its data with steer down --name {lab.name}"
        raise formats.UnsupportedFormat(file, f"it is damaged ({error}). {remedy}") from error


def parse(text: str, where: Path, lab: Lab | None) -> Simulation:
    """Return the cluster in a state file, at the given place or else under its recorded name.

    Raises:
        ValueError: it is damaged.
        UnsupportedFormat: a newer release has written it.
    """
    content = json.loads(text)
    try:
        formats.LAB_STATE.check(content["format_version"], where)
        return Simulation(
            lab or locate(content["name"]),
            int(content["nodes"]),
            ClusterSettings.from_stored(content, UP),
            int(content["first_port"]),
            content["build"],
            frozenset(content["stopped"]),
            frozenset(content["isolated"]),
        )
    except (KeyError, TypeError) as error:
        raise ValueError(f"incomplete: {error}") from error
