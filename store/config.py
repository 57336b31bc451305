"""Configuration of a member, as parsed from its flags."""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from pathlib import Path
from urllib.parse import urlsplit

from steersman.server.tls import CallerRule


class StoreConfigError(Exception):
    """A flag cannot be parsed, or flags contradict each other. The message is for the operator."""


@dataclass(frozen=True)
class MemberURL:
    """URL to listen on or to connect to: `https://host:port` or `http://host:port`."""

    secure: bool
    host: str
    port: int

    @classmethod
    def parse(cls, url: str) -> MemberURL:
        """Parse a URL. Raises ConfigError."""
        try:
            parts = urlsplit(url)
            port = parts.port
        except ValueError:
            parts, port = urlsplit(""), None
        if parts.scheme not in ("http", "https") or not parts.hostname or port is None or parts.path.strip("/"):
            raise StoreConfigError(f"{url!r} is not a URL like https://127.0.0.1:2379")
        return cls(parts.scheme == "https", parts.hostname, port)

    @property
    def address(self) -> str:
        """`host:port`, for binding or connecting."""
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    @property
    def is_loopback(self) -> bool:
        """True if only processes on this host can reach it."""
        return self.host == "localhost" or self.host == "::1" or self.host.startswith("127.")


@dataclass(frozen=True)
class Certificates:
    """PEM files and client authorization of one listener.

    Attributes:
        certificate: certificate chain to present.
        key: private key of the certificate.
        authority: CA that must have signed the certificate of the other side.
        require_client: whether clients must present a certificate.
        allowed_names: common names of clients that are served; empty: every client that the CA has signed.
    """

    certificate: Path | None = None
    key: Path | None = None
    authority: Path | None = None
    require_client: bool = False
    allowed_names: frozenset[str] = frozenset()

    @property
    def callers(self) -> CallerRule | None:
        """Rule for the callers that are served; None: every caller with a certificate of the CA."""
        return CallerRule(users=self.allowed_names) if self.allowed_names else None


@dataclass(frozen=True)
class StoreConfig:
    """Configuration of one member. Times in seconds, sizes in bytes."""

    name: str
    data_dir: Path
    client_urls: tuple[str, ...]
    advertise_client_urls: tuple[str, ...]
    peer_urls: tuple[str, ...]
    advertise_peer_urls: tuple[str, ...]
    initial_cluster: dict[str, tuple[str, ...]]
    initial_state: str = "new"
    cluster_token: str = "etcd-cluster"
    metrics_urls: tuple[str, ...] = ()
    client_tls: Certificates = field(default_factory=Certificates)
    peer_tls: Certificates = field(default_factory=Certificates)
    insecure: bool = False
    serve_peers: bool = False
    heartbeat_s: float = 0.1
    election_s: float = 0.6
    quota_bytes: int = 2 * 1024**3
    request_bytes_max: int = 1536 * 1024
    txn_operations_max: int = 128
    progress_interval_s: float = 600.0
    catchup_entries: int = 5_000
    auto_compaction_mode: str = "periodic"
    auto_compaction_retention: float = 0.0
    discovery_urls: tuple[str, ...] = ()
    member_marker: Path | None = None

    def check(self) -> None:
        """Raise ConfigError if the values contradict each other."""
        if self.election_s < 3 * self.heartbeat_s:
            raise StoreConfigError("--election-timeout must be at least three times --heartbeat-interval")
        self._check_access("client", self.client_urls, self.client_tls, plain_on_loopback=True)
        if self.serve_peers:
            self._check_access("peer", self.peer_urls, self.peer_tls, plain_on_loopback=self.insecure)
            self._check_access("peer", self.discovery_urls, self.peer_tls, plain_on_loopback=self.insecure)

    def check_initial(self) -> None:
        """Raise ConfigError if a new member cannot start with this initial cluster."""
        if len(self.initial_cluster) % 2 == 0 and self.initial_state == "new":
            raise StoreConfigError(
                f"--initial-cluster names {len(self.initial_cluster)} members: an even number tolerates no more "
                "failures than one member less, and stops when half of it is cut off; use an odd number"
            )
        if self.name not in self.initial_cluster:
            raise StoreConfigError(f"--initial-cluster does not name {self.name!r}, which is --name of this member")
        if self.initial_state == "new" and set(self.initial_cluster[self.name]) != set(self.advertise_peer_urls):
            raise StoreConfigError(
                f"--initial-cluster and --initial-advertise-peer-urls differ for {self.name!r}: "
                f"{','.join(self.initial_cluster[self.name])} and {','.join(self.advertise_peer_urls)}"
            )

    def _check_access(self, kind: str, urls: tuple[str, ...], tls: Certificates, *, plain_on_loopback: bool) -> None:
        for url in urls:
            endpoint = MemberURL.parse(url)
            if endpoint.secure and (tls.certificate is None or tls.key is None):
                prefix = "--peer-" if kind == "peer" else "--"
                raise StoreConfigError(f"{url} needs {prefix}cert-file and {prefix}key-file")
            if endpoint.secure and tls.require_client and tls.authority is None:
                prefix = "--peer-" if kind == "peer" else "--"
                raise StoreConfigError(f"client certificates at {url} need {prefix}trusted-ca-file")
            if endpoint.secure and tls.allowed_names and not tls.require_client:
                raise StoreConfigError("--client-cert-allowed-cn needs --client-cert-auth")
            if not endpoint.secure and not (endpoint.is_loopback and plain_on_loopback):
                raise StoreConfigError(f"{url} is not encrypted; that is allowed with --insecure, on loopback only")


def parse_initial_cluster(text: str) -> dict[str, tuple[str, ...]]:
    """Parse `a=https://10.0.0.1:2380,b=https://10.0.0.2:2380`. A name may recur, once for each of its URLs.

    Raises:
        ConfigError: `text` cannot be parsed.
    """
    members: dict[str, list[str]] = {}
    for part in filter(None, (piece.strip() for piece in text.split(","))):
        name, separator, url = part.partition("=")
        if not separator or not name:
            raise StoreConfigError(f"--initial-cluster: {part!r} is not NAME=URL")
        MemberURL.parse(url)
        members.setdefault(name, []).append(url)
    return {name: tuple(sorted(urls)) for name, urls in members.items()}


_UNITS_S = {"ms": 0.001, "s": 1.0, "m": 60.0, "h": 3600.0}


def parse_retention(mode: str, text: str) -> float:
    """Parse the retention of automatic compaction.

    For `periodic` it is a duration ("1" is an hour, "30m", "1h30m"), returned in seconds; else a number of revisions.

    Raises:
        ConfigError: `text` cannot be parsed.
    """
    if text.isdigit():
        return float(text) * (_UNITS_S["h"] if mode == "periodic" else 1)
    parts = re.findall(r"(\d+(?:\.\d+)?)(ms|s|m|h)", text)
    if mode != "periodic" or not parts or "".join(number + unit for number, unit in parts) != text:
        raise StoreConfigError(f"--auto-compaction-retention: {text!r} is not a {mode} retention")
    return sum(float(number) * _UNITS_S[unit] for number, unit in parts)
