"""Settings of this computer as a machine of a cluster, in /etc/steersman/machine.json.

/etc/steersman/machine.json     these settings
/etc/steersman/registries.yaml  mirrors and credentials of image registries, if there are any
/etc/steersman/proxy.env        HTTP proxies, if there are any
/etc/steersman/containerd.d/    drop-ins for containerd
/etc/steersman/manifests/       manifests of static pods
/etc/steersman/pki/             certificates, keys and client configurations
/var/lib/steersman/machine/     data of the store, the container runtime and the node agent; with `--data-dir` a mount
/run/steersman/                 sockets
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field, fields, replace
from ipaddress import IPv4Address, IPv6Address
from pathlib import Path

import steersman
from steersman import config
from steersman._base import atomic_file, formats
from steersman.config import Context
from steersman.server.pki import write_private

from component_base import generations
from host import certificates
from host.errors import ClusterError
from host.machine import Machine
from host.plan import control_plane, node
from host.plan.cluster_settings import INIT, ClusterSettings
from host.plan.common_flags import APISERVER_PORT
from host.plan.control_plane import ControlPlane
from host.plan.node import Node
from host.runtime import containerd
from host.services.program import Program

FOLDER = Path("/etc/steersman")
FILE, PKI, REGISTRIES = FOLDER / "machine.json", FOLDER / "pki", FOLDER / "registries.yaml"
MEMBER_MARKER = PKI / "store-member"
MANIFESTS = FOLDER / "manifests"
HOME = Path("/var/lib/steersman/machine")
# A backup that is being restored. It is left by an interruption, and replaced by the next attempt.
RESTORING = HOME.with_name("restoring")
SOCKETS = Path("/run/steersman")
# The service manager creates it when the computer shuts down, and waits until the node agent has ended the pods.
SHUTDOWN = SOCKETS / "shutdown"
VERSION_KEY = "format_version"


class SettingsError(ClusterError):
    """The settings cannot be read; the message names the file."""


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
        address_ipv6: its second address, with dual stack.
        generations: the generations of its store, oldest first (`component_base.generations`).
        has_moved: whether members of the store may answer at other addresses than the store has recorded.
        recovery: the command of a repair that has not finished; empty: none.
        is_store_replaced: whether that repair has committed a new store.
    """

    name: str
    address: str
    cluster: ClusterSettings = field(default_factory=ClusterSettings)
    apiservers: tuple[str, ...] = ()
    members: Mapping[str, str] = field(default_factory=dict)
    is_joining: bool = False
    is_complete: bool = False
    version: str = steersman.__version__
    address_ipv6: str = ""
    generations: tuple[int, ...] = ()
    has_moved: bool = False
    recovery: str = ""
    is_store_replaced: bool = False

    @property
    def generation(self) -> int:
        """The current generation of its store."""
        return generations.latest(self.generations)

    @property
    def server_name(self) -> str:
        """The name that its clients require of an apiserver."""
        return generations.server_name(self.generation)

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
    def internal_hosts(self) -> list[str]:
        """The hosts and networks of the cluster that the machine knows, which it reaches without a proxy."""
        networks = (self.cluster.pod_networks, self.cluster.service_networks, self.cluster.load_balancers)
        return [self.name, self.address, self.address_ipv6, *self.apiservers, *self.members.values(), *networks]

    @property
    def control_plane(self) -> ControlPlane:
        """Settings of the services of its control plane."""
        # Elected, because another control plane may join at any time.
        return ControlPlane(
            self.cluster,
            self.address,
            HOME,
            PKI,
            SOCKETS,
            self.members,
            self.is_joining,
            is_elected=True,
            generation=self.generation,
            member_marker=MEMBER_MARKER,
            peer_config=PKI / "nodeagent.config",
            moved_peers=(self.address, *self.apiservers) if self.has_moved else (),
        )

    @property
    def control_programs(self) -> list[Program]:
        """The services of its control plane; none if it has none."""
        if not self.is_control_plane:
            return []
        return [*control_plane.programs(self.control_plane), *control_plane.load_balancers(self.control_plane)]

    @property
    def node_programs(self) -> list[Program]:
        """The services of its node."""
        return node.programs(
            Node(
                settings=self.cluster,
                machine=self.machine,
                runtime=containerd.installed(self.machine),
                pki=PKI,
                authority=PKI / "ca.crt",
                cgroup=f"/steersman/{self.name}",
                manifests=MANIFESTS,
                address_ipv6=self.address_ipv6,
                agent_flags=[f"--shutdown-file={SHUTDOWN}"],
            )
        )

    def client(self, identity: str) -> Context:
        """Return the client configuration of one of its identities."""
        schedulers = ",".join(f"{each.rpartition(':')[0]}:10259" for each in self.servers.split(","))
        context = certificates.client_context(PKI, identity, self.cluster.name, self.servers, schedulers)
        context = replace(context, server_name=self.server_name)
        # The node agent notes the control planes that have joined after this machine.
        return config.with_further_servers(replace(context, servers_from=PKI / "nodeagent.config"))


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
        known = {each.name: content[each.name] for each in fields(MachineSettings) if each.name in content}
        cluster = ClusterSettings.from_stored(known.get("cluster", {}), INIT)
        known["apiservers"] = tuple(known.get("apiservers", ()))
        known["generations"] = tuple(map(int, known["generations"] if "generations" in known else _required(file)))
        made = MachineSettings(**{**known, "cluster": cluster})
        IPv4Address(made.address)
        IPv6Address(made.address_ipv6 or "::")
    except (ValueError, TypeError) as error:
        raise SettingsError(
            f"{file} is damaged ({error}); steer reset removes this machine from its cluster"
        ) from error
    return made


def _required(file: Path) -> tuple[int, ...]:
    """Return the generation that the services require. After going back to 0.2.0, the settings have lost it."""
    try:
        return generations.in_names([config.load(file.with_name(PKI.name) / "controllers.config").server_name])
    except (config.ConfigError, OSError):
        return ()


def write(settings: MachineSettings, file: Path = FILE) -> None:
    """Write the settings of this computer."""
    atomic_file.make_directory(file.parent, 0o755)
    content = {
        VERSION_KEY: formats.MACHINE_SETTINGS.version,
        **asdict(settings),
        "cluster": settings.cluster.to_stored(INIT),
    }
    write_private(file, json.dumps(content, indent=2).encode())
