"""The settings of a cluster. Each field is a flag, a key in the files of labs, and stored."""

from __future__ import annotations

import math
import re
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, fields, replace
from ipaddress import IPv4Network, IPv6Network, ip_address
from typing import Any, TypeVar
from urllib.parse import urlsplit

from steersman.rules.nodes.heartbeats import INTERVAL_S
from steersman.rules.volumes.nfs_volumes import Export

from host.plan.timers import PATIENT_INTERVAL_S, Timers

T = TypeVar("T")

# The commands that make clusters.
UP, INIT = "steer up", "steer init"
PODS, PODS_IPV6 = "10.244.0.0/16", "fd00:244::/48"
SERVICES, SERVICES_IPV6 = "10.96.0.0/16", "fd00:96::/112"
# Marks a stored grace period as the user's. Releases up to 0.2.0 also stored the default.
_IS_GRACE_CHOSEN = "is_node_grace_chosen"
HISTORY_MB = 64
HOSTS_MAX = 64
_HOST_LABEL = re.compile(r"[a-z0-9](?:[-a-z0-9]{0,61}[a-z0-9])?")
# The longest name of a CA is this one with "-store-ca", and has at most 64 characters.
_CLUSTER_NAME = re.compile(r"[A-Za-z0-9](?:[-A-Za-z0-9._]{0,51}[A-Za-z0-9])?")


@dataclass(frozen=True)
class Flag:
    """The flag of a setting.

    Attributes:
        name: the name without dashes, which is also the key in the file of a lab.
        help: the help text.
        metavar: name of the value; empty for a switch, and with `choices`.
        parse: converts the value. Raises ValueError.
        choices: all values by their words.
        opposite: name of the flag that turns a switch off.
        default: the default in the help text.
        only: the command whose clusters have the setting; empty: all have it.
        is_changeable: whether an installed cluster can get another value.
    """

    name: str
    help: str
    metavar: str = ""
    parse: Callable[[str], object] = str
    choices: Mapping[str, object] = field(default_factory=dict)
    opposite: str = ""
    default: str = ""
    only: str = ""
    is_changeable: bool = False


def _setting(default: T, flag: Flag) -> T:
    shown = next((word for word, value in flag.choices.items() if value == default), default)
    return field(default=default, metadata={"flag": replace(flag, default=flag.default or str(shown))})


def _words(*words: str) -> dict[str, str]:
    return {word: word for word in words}


def _network(text: str) -> str:
    try:
        return str(IPv4Network(text))
    except ValueError as error:
        raise ValueError(f"{text!r} is not an IPv4 network: {error}") from None


def _networks(text: str) -> str:
    """Parse an IPv4 network, and an optional IPv6 network after a comma."""
    ipv4, _, ipv6 = text.partition(",")
    return f"{_network(ipv4)},{IPv6Network(ipv6)}" if ipv6 else _network(ipv4)


def _collector(text: str) -> str:
    if text == "off":
        return ""
    with suppress(ValueError):
        url = urlsplit(text)
        if url.scheme in ("http", "https") and url.hostname and url.port and not url.path.strip("/"):
            return text
    raise ValueError(f"{text!r} is not a URL such as http://10.0.0.5:4317, with a port and no path")


def _export(text: str) -> str:
    return "" if text == "off" else str(Export.parse(text))


def _hosts(text: str) -> str:
    hosts = [] if text == "off" else text.split(",")
    if len(hosts) > HOSTS_MAX:
        raise ValueError(f"{len(hosts)} names are more than {HOSTS_MAX}")
    return ",".join(sorted({_host(each.strip().lower()) for each in hosts}))


def _host(text: str) -> str:
    with suppress(ValueError):
        return str(ip_address(ip_address(text).packed))
    labels = text.removeprefix("*.").split(".")
    if len(text) > 253 or not all(map(_HOST_LABEL.fullmatch, labels)) or labels[-1].isdigit():
        raise ValueError(f"{text!r} is not a host name or an address, such as api.example.com, without scheme or port")
    if labels[-1] == "apiserver":
        raise ValueError(f"{text!r} is reserved: machines recognise their apiservers by such names")
    return text


def _seconds(text: str) -> float:
    if text == "auto":
        return 0.0
    if not 0 < float(text) < math.inf:
        raise ValueError(f"{text} is not a positive number of seconds")
    return float(text)


def _port(text: str) -> int:
    if not 0 <= int(text) <= 65535:
        raise ValueError(f"{text} is not a port, 0 to 65535")
    return int(text)


def _megabytes(text: str) -> int:
    if int(text) < 0:
        raise ValueError(f"{text} is not 0 or more megabytes")
    return int(text)


def _addons(text: str) -> tuple[str, ...]:
    return () if text == "none" else tuple(sorted({each.strip() for each in text.split(",")}))


@dataclass(frozen=True)
class ClusterSettings:
    """Settings that all machines of a cluster share.

    They become part of command lines that root runs, and can come from a ConfigMap or a backup, so unexpected values
    raise ValueError.
    """

    name: str = _setting("steersman", Flag("cluster-name", "Name of the cluster.", "NAME", only=INIT))
    pods: str = _setting(PODS, Flag("pod-network", "Network of all pods.", "CIDR", _network, only=INIT))
    services: str = _setting(SERVICES, Flag("service-network", "Network of Services.", "CIDR", _network, only=INIT))
    dual_stack: bool = _setting(
        False, Flag("dual-stack", "Give nodes, pods and Services IPv6 addresses as well.", default="IPv4 only")
    )
    load_balancers: str = _setting(
        "",
        Flag(
            "load-balancers",
            "Free addresses in the machines' network, for Services of the type LoadBalancer; with --dual-stack, an "
            "IPv6 network may follow after a comma.",
            "CIDR",
            _networks,
            default="none",
            only=INIT,
            is_changeable=True,
        ),
    )
    tls_san: str = _setting(
        "",
        Flag(
            "tls-san",
            "Further host names and addresses for the certificates of the apiserver and the addon kube-api, such as a "
            "load balancer's; off: none.",
            "NAME,...",
            _hosts,
            default="off",
            only=INIT,
            is_changeable=True,
        ),
    )
    proxy_mode: str = _setting(
        "auto",
        Flag(
            "proxy-mode",
            "How nodes forward traffic to Services.",
            choices=_words("auto", "iptables", "ipvs", "nftables", "userspace"),
        ),
    )
    pod_routing: str = _setting(
        "auto",
        Flag(
            "pod-routing",
            "Path between the pods of machines in one network; auto tries the direct one, and otherwise tunnels.",
            choices=_words("auto", "direct", "vxlan"),
            only=INIT,
            is_changeable=True,
        ),
    )
    etcd: bool = _setting(
        False,
        Flag(
            "store",
            "The store: Steersman's, or etcd (package etcd-server). steer up moves a running cluster with all objects.",
            choices={"steersman": False, "etcd": True},
        ),
    )
    run_mode: str = _setting(
        "services",
        Flag(
            "run-mode",
            "How control planes run: as system services, as static pods, or as pods of the cluster itself.",
            choices=_words("services", "static-pods", "self-hosted"),
            only=INIT,
        ),
    )
    patient: bool = _setting(
        False,
        Flag(
            "patient",
            "For slow machines: longer leases, elections and heartbeats. Failures are noticed later.",
            opposite="no-patient",
            default="not patient",
            is_changeable=True,
        ),
    )
    # 0: it follows `patient`.
    node_grace_s: float = _setting(
        0.0,
        Flag(
            "node-grace-period",
            "Seconds without a heartbeat until a node is unreachable; auto: 9.5, or 75 if patient.",
            "S",
            _seconds,
            default="auto",
            is_changeable=True,
        ),
    )
    log_level: str = _setting(
        "info",
        Flag(
            "log-level",
            "Log level of the services.",
            choices=_words("debug", "info", "warning", "error"),
            is_changeable=True,
        ),
    )
    log_export_url: str = _setting(
        "",
        Flag(
            "log-export-url",
            "Collector that gets all container logs by OTLP over gRPC, such as http://192.168.1.5:4317; off: none.",
            "URL",
            _collector,
            default="off",
            is_changeable=True,
        ),
    )
    nfs: str = _setting(
        "",
        Flag(
            "nfs",
            "Export of an NFS server, such as 192.168.1.5:/srv/nfs, for the storage class nfs, whose volumes all nodes "
            "share; off: none.",
            "SERVER:/PATH",
            _export,
            default="off",
            is_changeable=True,
        ),
    )
    history_mb: int = _setting(
        HISTORY_MB,
        Flag(
            "history-size",
            "Megabytes of changes and deletions that are kept for steer undo; 0: record none.",
            "MB",
            _megabytes,
            is_changeable=True,
        ),
    )
    offline: bool = _setting(
        False,
        Flag(
            "offline",
            "Whether nodes and pods can reach registries and the internet.",
            opposite="online",
            default="online",
            only=UP,
        ),
    )
    cloud: bool = _setting(
        True,
        Flag(
            "cloud",
            "Whether Services get load balancers, and pods of stopped nodes move at once.",
            opposite="no-cloud",
            default="cloud",
            only=UP,
        ),
    )
    # None: not chosen yet.
    registry_port: int | None = _setting(
        None,
        Flag(
            "registry-port",
            "Port on localhost of the cluster's registry, which also caches the images that nodes pull; 0: none.",
            "PORT",
            _port,
            default="from 5000 when online",
            only=UP,
        ),
    )
    # The text of the file. Installed clusters keep theirs in Secrets.
    registries: str = _setting(
        "",
        Flag(
            "registries",
            "Mirrors, credentials and TLS settings of registries, as in k3s' registries.yaml.",
            "FILE",
            default="none",
            only=UP,
        ),
    )
    listen: str = _setting(
        "",
        Flag(
            "listen",
            "Address of this machine at which other computers reach the cluster; off: none.",
            "ADDRESS[:PORT]",
            default="off",
            only=UP,
        ),
    )
    # Installed clusters keep theirs in a ConfigMap, which any control plane can change.
    addons: Sequence[str] = _setting(
        (),
        Flag(
            "addons",
            "Addons to enable, of those that steer addons list shows, such as ingress; none: no addon.",
            "NAME,...",
            _addons,
            default="none",
            only=UP,
        ),
    )

    def __post_init__(self) -> None:
        if not isinstance(self.name, str) or not _CLUSTER_NAME.fullmatch(self.name):
            raise ValueError(
                f"{self.name!r} is not a valid cluster name: up to 53 letters, digits, dots, hyphens, underscores"
            )
        for name, flag in FLAGS.items():
            value = getattr(self, name)
            if flag.choices and value not in flag.choices.values():
                raise ValueError(f"unknown {flag.name.replace('-', ' ')} {value!r}")
            if not flag.choices and not flag.metavar and not isinstance(value, bool):
                raise ValueError(f"{flag.name} is {value!r}; expected true or false")
            is_network = flag.metavar == "CIDR" and value != getattr(ClusterSettings, name)
            if is_network and flag.parse(str(value)) != value:
                raise ValueError(f"{value!r} is not a network")
        if not isinstance(self.node_grace_s, int | float) or not 0 <= self.node_grace_s < math.inf:
            raise ValueError(f"{self.node_grace_s!r} is not a number of seconds")
        if not isinstance(self.log_export_url, str) or not self.log_export_url.isprintable():
            raise ValueError(f"{self.log_export_url!r} is not a URL")
        if type(self.history_mb) is not int or self.history_mb < 0:
            raise ValueError(f"{self.history_mb!r} is not a number of megabytes")
        if self.tls_san != "" and _hosts(str(self.tls_san)) != self.tls_san:
            raise ValueError(f"{self.tls_san!r} is not a sorted list of host names")
        if self.nfs != "" and str(Export.parse(str(self.nfs))) != self.nfs:
            raise ValueError(f"{self.nfs!r} is not an NFS export")

    @property
    def pod_networks(self) -> str:
        """The networks of all pods, one for each IP family."""
        return self.in_families(self.pods, PODS_IPV6)

    @property
    def service_networks(self) -> str:
        """The networks of Services, one for each IP family."""
        return self.in_families(self.services, SERVICES_IPV6)

    @property
    def timers(self) -> Timers:
        """The timers of all services."""
        return Timers(PATIENT_INTERVAL_S if self.patient else INTERVAL_S, self.node_grace_s)

    @property
    def has_registry(self) -> bool:
        """True if a lab has a registry, even before its port is known."""
        return not self.offline if self.registry_port is None else self.registry_port != 0

    def in_families(self, ipv4: object, ipv6: object) -> str:
        """Return the value of a flag that takes an address or network of each IP family."""
        return f"{ipv4},{ipv6}" if self.dual_stack else str(ipv4)

    def changed(self, values: Mapping[str, Any]) -> ClusterSettings:
        """Return the settings with other values by field.

        Raises:
            ValueError: a value is invalid.
        """
        return replace(self, **values)

    def values_of(self, command: str) -> dict[str, object]:
        """Return the settings that the clusters of a command have, by field."""
        return {name: getattr(self, name) for name in flags_of(command)}

    def to_stored(self, command: str) -> dict[str, object]:
        """Return the settings that the clusters of a command have, as JSON data."""
        grace = {"node_grace_s": self.node_grace_s or self.timers.lease_grace_s}
        return {**self.values_of(command), **grace, _IS_GRACE_CHOSEN: bool(self.node_grace_s)}

    @classmethod
    def from_stored(cls, content: object, command: str) -> ClusterSettings:
        """Return the settings in JSON data. Unknown keys are from another version, and ignored.

        Raises:
            ValueError: a value is invalid.
        """
        if not isinstance(content, dict):
            raise ValueError("not an object")
        known = {name: content[name] for name in flags_of(command) if name in content}
        default_s = cls(patient=known.get("patient", False)).timers.lease_grace_s
        if known.get("node_grace_s") == default_s and not content.get(_IS_GRACE_CHOSEN):
            del known["node_grace_s"]
        return cls().changed({**known, "addons": tuple(map(str, known.get("addons", ())))})


FLAGS: dict[str, Flag] = {each.name: each.metadata["flag"] for each in fields(ClusterSettings)}


def flags_of(command: str) -> dict[str, Flag]:
    """Return the flags of `UP` or `INIT`, by field."""
    return {name: flag for name, flag in FLAGS.items() if flag.only in ("", command)}
