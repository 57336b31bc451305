"""Settings of this computer as a machine of a cluster, in /etc/steersman/machine.json.

/etc/steersman/machine.json     these settings
/etc/steersman/registries.yaml  mirrors and credentials of image registries, if there are any
/etc/steersman/manifests/       manifests of static pods
/etc/steersman/pki/             certificates, keys and client configurations
/var/lib/steersman/machine/     data of the store, the container runtime and the node agent
/run/steersman/                 sockets
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field, fields
from ipaddress import IPv4Address, IPv4Network
from pathlib import Path
from typing import Any

import steersman
from steersman._base import atomic_file, formats
from steersman.config import Context
from steersman.server.logs import LEVELS
from steersman.server.pki import write_private

from host.errors import ClusterError
from host.machine import Machine
from host.services import command_lines
from host.services.command_lines import APISERVER_PORT, NODE_GRACE_S, PATIENT_NODE_GRACE_S, ControlPlane, Networks, Node
from host.services.program import Program

FOLDER = Path("/etc/steersman")
FILE, PKI, REGISTRIES = FOLDER / "machine.json", FOLDER / "pki", FOLDER / "registries.yaml"
MANIFESTS = FOLDER / "manifests"
HOME = Path("/var/lib/steersman/machine")
# A backup that is being restored. It is left by an interruption, and replaced by the next attempt.
RESTORING = HOME.with_name("restoring")
SOCKETS = Path("/run/steersman")
# The service manager creates it when the computer shuts down, and waits until the node agent has ended the pods.
SHUTDOWN = SOCKETS / "shutdown"
VERSION_KEY = "format_version"
PROXY_MODES = ("auto", "iptables", "ipvs", "nftables")
RUN_MODES = ("services", "static-pods", "self-hosted")
# The longest name of a CA is this one with "-store-ca", and has at most 64 characters.
_CLUSTER_NAME = re.compile(r"[A-Za-z0-9](?:[-A-Za-z0-9._]{0,51}[A-Za-z0-9])?")


class SettingsError(ClusterError):
    """The settings cannot be read; the message names the file."""


@dataclass(frozen=True)
class ClusterSettings:
    """Settings that all machines of a cluster share.

    They become part of command lines that root runs, and come from a ConfigMap or a backup, so other values than
    expected raise ValueError.

    Attributes:
        name: name of the cluster.
        pods: network of all pods.
        services: network of Services.
        proxy_mode: how nodes forward traffic to Services.
        load_balancers: network with the addresses of load balancers; empty: there are none.
        run_mode: whether the control plane runs as services, as static pods, or as pods of the cluster itself.
        log_level: lowest level that services log.
        patient: whether leases, elections and heartbeats allow for slow machines.
    """

    name: str = "steersman"
    pods: str = "10.244.0.0/16"
    services: str = "10.96.0.0/16"
    proxy_mode: str = "auto"
    load_balancers: str = ""
    run_mode: str = "services"
    log_level: str = "info"
    patient: bool = False

    def __post_init__(self) -> None:
        check_cluster_name(self.name)
        for network in (self.pods, self.services, *([self.load_balancers] if self.load_balancers else [])):
            if str(IPv4Network(network)) != network:
                raise ValueError(f"{network!r} is not an IPv4 network")
        for what, value, known in (
            ("proxy mode", self.proxy_mode, PROXY_MODES),
            ("run mode", self.run_mode, RUN_MODES),
            ("log level", self.log_level, LEVELS),
        ):
            if value not in known:
                raise ValueError(f"unknown {what} {value!r}")
        if not isinstance(self.patient, bool):
            raise ValueError(f"patient is {self.patient!r}; expected true or false")

    @classmethod
    def parse(cls, text: str) -> ClusterSettings:
        """Read the settings from JSON; unknown ones are from another version, and ignored.

        Raises:
            ValueError: it is damaged, or has invalid values.
        """
        return cls(**_known(cls, json.loads(text)))

    def to_json(self) -> str:
        """Return the settings as JSON."""
        return json.dumps(asdict(self), indent=2)


@dataclass(frozen=True)
class MachineSettings:
    """Settings of one machine.

    Attributes:
        name: its host name, and the node's name.
        address: its address, at which the other machines reach it.
        cluster: settings of the cluster.
        apiservers: addresses of the other control planes.
        members: addresses of the members of the store by name; empty: the machine has no control plane.
        is_joining: whether the store existed before this machine.
        is_complete: whether init or join has ended.
        version: version of Steersman that its services were started in.
    """

    name: str
    address: str
    cluster: ClusterSettings = field(default_factory=ClusterSettings)
    apiservers: tuple[str, ...] = ()
    members: Mapping[str, str] = field(default_factory=dict)
    is_joining: bool = False
    is_complete: bool = False
    version: str = steersman.__version__

    @property
    def is_control_plane(self) -> bool:
        """True if the machine has a control plane."""
        return bool(self.members)

    @property
    def machine(self) -> Machine:
        """The machine."""
        return Machine(self.name, IPv4Address(self.address), HOME)

    @property
    def servers(self) -> str:
        """The addresses of the apiservers as clients take them, its own first."""
        own = [self.address] if self.is_control_plane else []
        others = [each for each in self.apiservers if each not in own]
        return ",".join(f"{each}:{APISERVER_PORT}" for each in (*own, *others))

    @property
    def control_plane(self) -> ControlPlane:
        """Settings of the services of its control plane."""
        return ControlPlane(
            machine=self.machine,
            pki=PKI,
            sockets=SOCKETS,
            networks=Networks(self.cluster.pods, self.cluster.services),
            members={name: IPv4Address(address) for name, address in self.members.items()},
            is_joining=self.is_joining,
            # Another control plane may join at any time.
            is_elected=True,
            node_grace_s=PATIENT_NODE_GRACE_S if self.cluster.patient else NODE_GRACE_S,
            is_patient=self.cluster.patient,
        )

    @property
    def control_programs(self) -> list[Program]:
        """The services of its control plane; none if it has none."""
        if not self.is_control_plane:
            return []
        balancers = self.cluster.load_balancers
        more = command_lines.load_balancers(self.control_plane, balancers) if balancers else []
        return [*command_lines.control_plane(self.control_plane), *more]

    @property
    def node(self) -> Node:
        """Settings of the services of its node."""
        return Node(
            machine=self.machine,
            addresses=self.address,
            pki=PKI,
            authority=PKI / "ca.crt",
            pod_networks=self.cluster.pods,
            cgroup=f"/steersman/{self.name}",
            manifests=MANIFESTS,
            agent_flags=[f"--shutdown-file={SHUTDOWN}"],
            proxy_mode=self.cluster.proxy_mode,
            balancer_networks=self.cluster.load_balancers,
            is_patient=self.cluster.patient,
        )

    def client(self, identity: str) -> Context:
        """Return the client configuration of one of its identities."""
        file = PKI / f"{identity}.pem"
        return Context(
            name=self.cluster.name,
            server=self.servers,
            server_name="apiserver",
            authority=PKI / "ca.crt",
            certificate=file,
            key=file,
            scheduler=",".join(f"{each.rpartition(':')[0]}:10259" for each in self.servers.split(",")),
        )


def check_cluster_name(name: object) -> None:
    """Raise ValueError if a cluster cannot have a name."""
    if not isinstance(name, str) or not _CLUSTER_NAME.fullmatch(name):
        raise ValueError(f"{name!r} is not a valid cluster name: up to 53 letters, digits, dots, hyphens, underscores")


def _known(kind: type[Any], content: Any) -> dict[str, Any]:
    if not isinstance(content, dict):
        raise ValueError("not an object")
    return {each.name: content[each.name] for each in fields(kind) if each.name in content}


def read(file: Path = FILE) -> MachineSettings | None:
    """Return the settings of this computer; None if it is no machine of a cluster.

    Raises:
        SettingsError: they are damaged.
        UnsupportedFormat: a newer release has written them.
        OSError: they cannot be read.
    """
    try:
        return parse(file.read_text(), file)
    except FileNotFoundError:
        return None


def check_format(content: object, file: Path) -> None:
    """Raise UnsupportedFormat if a newer release has written the content of a file of settings."""
    if isinstance(content, dict):
        formats.MACHINE_SETTINGS.check(content.get(VERSION_KEY), file)


def parse(text: str, file: Path) -> MachineSettings:
    """Return the settings in a file's text.

    Raises:
        SettingsError: they are damaged.
        UnsupportedFormat: a newer release has written them.
    """
    try:
        content = json.loads(text)
        check_format(content, file)
        known = _known(MachineSettings, content)
        cluster = ClusterSettings(**_known(ClusterSettings, known.get("cluster", {})))
        made = MachineSettings(**{**known, "cluster": cluster, "apiservers": tuple(known.get("apiservers", ()))})
        IPv4Address(made.address)
    except (ValueError, TypeError) as error:
        raise SettingsError(
            f"{file} is damaged ({error}); steer reset removes this machine from its cluster"
        ) from error
    return made


def write(settings: MachineSettings, file: Path = FILE) -> None:
    """Write the settings of this computer."""
    atomic_file.make_directory(file.parent, 0o755)
    content = {VERSION_KEY: formats.MACHINE_SETTINGS.version, **asdict(settings)}
    write_private(file, json.dumps(content, indent=2).encode())
