"""Configuration of the apiserver."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING

from steersman.rules.nodes.heartbeats import INTERVAL_S
from steersman.rules.services.ip_families import family_of

if TYPE_CHECKING:
    from steersman.server.tls import TLSFiles

DEFAULT_ISSUER = "https://kubernetes.default.svc.cluster.local"
HISTORY_MB = 64


@dataclass(frozen=True)
class ServiceRange:
    """Ranges of the cluster IPs and node ports that Services get.

    Attributes:
        cluster_cidrs: networks of cluster IPs, one for each IP family; the first is the default.
        node_port_low: the first node port.
        node_port_high: the last node port.
    """

    cluster_cidrs: tuple[str, ...] = ("10.96.0.0/16",)
    node_port_low: int = 30000
    node_port_high: int = 32767

    @property
    def families(self) -> tuple[str, ...]:
        """The IP families of the cluster, the default one first."""
        return tuple(map(family_of, self.cluster_cidrs))


@dataclass(frozen=True)
class TokenSettings:
    """Service account tokens.

    Attributes:
        issuer: the issuer (`iss`) of tokens.
        signing_key: private key, PEM; None: no tokens are issued, and pods get none.
        keys: further keys that verify tokens, PEM; the public key of the signing key always does.
        audiences: audiences that this apiserver accepts; empty: the issuer.
    """

    issuer: str = DEFAULT_ISSUER
    signing_key: Path | None = None
    keys: Sequence[Path] = ()
    audiences: Sequence[str] = ()


@dataclass(frozen=True)
class AuditSettings:
    """The audit log.

    Attributes:
        policy: file with the audit policy.
        path: the log file.
        bytes_max: size at which the file is rotated.
        kept: number of rotated files to keep.
    """

    policy: Path
    path: Path
    bytes_max: int = 100 * 1024 * 1024
    kept: int = 10


@dataclass(frozen=True)
class ApiserverSettings:
    """All settings.

    Attributes:
        addresses: addresses of the gRPC server, "host:port" or "unix:/path".
        tls: certificate and authority of the server; None: plain text (tests on loopback only).
        metrics_address: "host:port" of /metrics; empty: no metrics server.
        ranges: ranges of cluster IPs and node ports.
        advertise_address: IP address at which pods reach this apiserver; empty: none.
        advertise_port: port at which pods reach this apiserver.
        not_ready_toleration_s: how long pods stay on a node that is not ready.
        unreachable_toleration_s: how long pods stay on a node that is lost; its heartbeats have been missing by then.
        compaction_interval_s: how long the store keeps history; 0: never compact.
        history_bytes: maximum size of the history of changes in the store; 0: none is recorded.
        tokens: service account tokens.
        encryption: file with the encryption configuration; None: values are not encrypted.
        audit: the audit log; None: none is written.
        metrics_url: address of a database of metrics that speaks PromQL; empty: none.
        seats: maximum number of concurrent requests, without those of administrators.
        heartbeat_interval_s: interval of the nodes' heartbeats.
    """

    addresses: Sequence[str]
    tls: TLSFiles | None
    metrics_address: str = ""
    ranges: ServiceRange = field(default_factory=ServiceRange)
    advertise_address: str = ""
    advertise_port: int = 6443
    not_ready_toleration_s: int = 300
    unreachable_toleration_s: int = 300
    compaction_interval_s: float = 300.0
    history_bytes: int = HISTORY_MB * 1024 * 1024
    tokens: TokenSettings = field(default_factory=TokenSettings)
    encryption: Path | None = None
    audit: AuditSettings | None = None
    metrics_url: str = ""
    seats: int = 400
    heartbeat_interval_s: int = INTERVAL_S
