"""The flags of the store, and their conversion to its configuration."""

from __future__ import annotations

import argparse
from pathlib import Path

from steersman.server import flags

from store.config import Certificates, MemberURL, StoreConfig, parse_initial_cluster, parse_retention

_EXAMPLES = """\
  python -m store --data-dir /tmp/one
      one member, on http://127.0.0.1:2379, for trials
  python -m store --name a --data-dir /var/lib/steersman/store \\
      --listen-client-urls https://127.0.0.1:2379 --advertise-client-urls https://127.0.0.1:2379 \\
      --cert-file store.crt --key-file store.key --trusted-ca-file ca.crt --client-cert-auth
"""


def parser() -> argparse.ArgumentParser:
    """Return the parser of the flags, which have etcd's names."""
    result = flags.parser("store", "The store: an etcd v3 server, replicated by PySyncObj.", examples=_EXAMPLES)
    _add_member_flags(result.add_argument_group("member"))
    _add_client_flags(result.add_argument_group("clients"))
    _add_cluster_flags(result.add_argument_group("cluster"))
    return result


def _add_member_flags(group: argparse._ArgumentGroup) -> None:
    group.add_argument("--name", default="default", help="name of this member")
    group.add_argument("--data-dir", type=Path, required=True, metavar="DIR", help="data directory; created if missing")
    group.add_argument(
        "--heartbeat-interval",
        type=int,
        default=100,
        metavar="MS",
        help="interval of the leader's heartbeats, in milliseconds",
    )
    group.add_argument(
        "--election-timeout",
        type=int,
        default=600,
        metavar="MS",
        help="minimum election timeout, in milliseconds; the maximum is twice that",
    )
    group.add_argument(
        "--quota-backend-bytes",
        type=int,
        default=2 * 1024**3,
        metavar="BYTES",
        help="space quota for keys and history, beyond which puts are rejected; 0: the default",
    )
    group.add_argument(
        "--auto-compaction-mode",
        choices=("periodic", "revision"),
        default="periodic",
        help="unit of --auto-compaction-retention",
    )
    group.add_argument(
        "--auto-compaction-retention",
        default="0",
        metavar="LENGTH",
        help="history to keep: hours or a duration like 30m (periodic), or a number of revisions; 0: all",
    )
    group.add_argument(
        "--max-request-bytes",
        type=int,
        default=1536 * 1024,
        metavar="BYTES",
        help="maximum size of a request that changes keys",
    )
    group.add_argument(
        "--max-txn-ops", type=int, default=128, metavar="N", help="maximum number of operations in a transaction"
    )
    group.add_argument(
        "--snapshot-catchup-entries",
        type=int,
        default=5_000,
        metavar="N",
        help="log entries to keep after a snapshot, for followers that are slightly behind",
    )
    group.add_argument(
        "--watch-progress-notify-interval",
        type=float,
        default=600.0,
        metavar="SECONDS",
        help="interval of progress notifications to idle watches, in seconds",
    )


def _add_client_flags(group: argparse._ArgumentGroup) -> None:
    group.add_argument(
        "--listen-client-urls",
        default="http://127.0.0.1:2379",
        metavar="URLS",
        help="URLs to serve clients on, separated by commas",
    )
    group.add_argument(
        "--advertise-client-urls", metavar="URLS", help="client URLs to publish (default: --listen-client-urls)"
    )
    group.add_argument("--cert-file", type=Path, metavar="FILE", help="PEM server certificate")
    group.add_argument("--key-file", type=Path, metavar="FILE", help="PEM private key of the certificate")
    group.add_argument("--trusted-ca-file", type=Path, metavar="FILE", help="PEM CA of client certificates")
    group.add_argument("--client-cert-auth", action="store_true", help="require client certificates")
    group.add_argument(
        "--client-cert-allowed-cn",
        default="",
        metavar="NAME,...",
        help="common names of the clients to serve (default: all with a certificate of the CA)",
    )
    group.add_argument(
        "--listen-metrics-urls", default="", metavar="URLS", help="URLs to serve /metrics on (default: none)"
    )
    group.add_argument("--insecure", action="store_true", help="allow http:// peer URLs on loopback, for tests")


def _add_cluster_flags(group: argparse._ArgumentGroup) -> None:
    group.add_argument(
        "--listen-peer-urls",
        metavar="URLS",
        help="URLs to serve other members on (default: none, for a single member)",
    )
    group.add_argument(
        "--initial-advertise-peer-urls", metavar="URLS", help="peer URLs to publish (default: --listen-peer-urls)"
    )
    group.add_argument(
        "--initial-cluster",
        metavar="NAME=URL,...",
        help="all initial members, an odd number (default: a single member)",
    )
    group.add_argument(
        "--initial-cluster-state",
        choices=("new", "existing"),
        default="new",
        help="existing: join the running cluster that this member was added to",
    )
    group.add_argument(
        "--initial-cluster-token",
        default="etcd-cluster",
        metavar="TEXT",
        help="distinguishes clusters with equal URLs",
    )
    group.add_argument(
        "--member-marker",
        type=Path,
        metavar="FILE",
        help="file outside of --data-dir that records that the member exists, so that it never starts again empty",
    )
    group.add_argument(
        "--peer-discovery-urls",
        default="",
        metavar="URLS",
        help="peer URLs at which to look for members that do not answer at their own, as after a move to a new network",
    )
    group.add_argument("--peer-cert-file", type=Path, metavar="FILE", help="PEM certificate for peer connections")
    group.add_argument("--peer-key-file", type=Path, metavar="FILE", help="PEM private key of the certificate")
    group.add_argument("--peer-trusted-ca-file", type=Path, metavar="FILE", help="PEM CA of the members")
    group.add_argument(
        "--peer-cert-allowed-cn",
        default="",
        metavar="NAME,...",
        help="common names of the members (default: all with a certificate of the CA)",
    )
    group.add_argument(
        "--peer-client-cert-auth", action="store_true", help="accepted for compatibility with etcd; always on"
    )


def config_from_flags(arguments: argparse.Namespace) -> StoreConfig:
    """Return the configuration that the flags describe. Raises StoreConfigError."""

    def urls(text: str | None) -> tuple[str, ...]:
        found = tuple(filter(None, (part.strip() for part in (text or "").split(","))))
        for url in found:
            MemberURL.parse(url)
        return found

    def names(text: str) -> frozenset[str]:
        return frozenset(filter(None, (part.strip() for part in text.split(","))))

    client_urls = urls(arguments.listen_client_urls)
    peer_urls = urls(arguments.listen_peer_urls) or ("http://127.0.0.1:2380",)
    advertised = tuple(sorted(urls(arguments.initial_advertise_peer_urls) or peer_urls))
    initial = arguments.initial_cluster
    return StoreConfig(
        name=arguments.name,
        data_dir=arguments.data_dir,
        client_urls=client_urls,
        advertise_client_urls=urls(arguments.advertise_client_urls) or client_urls,
        peer_urls=peer_urls,
        advertise_peer_urls=advertised,
        initial_cluster=parse_initial_cluster(initial) if initial else {arguments.name: advertised},
        initial_state=arguments.initial_cluster_state,
        cluster_token=arguments.initial_cluster_token,
        member_marker=arguments.member_marker,
        discovery_urls=urls(arguments.peer_discovery_urls),
        metrics_urls=urls(arguments.listen_metrics_urls),
        client_tls=Certificates(
            arguments.cert_file,
            arguments.key_file,
            arguments.trusted_ca_file,
            arguments.client_cert_auth,
            names(arguments.client_cert_allowed_cn),
        ),
        peer_tls=Certificates(
            arguments.peer_cert_file,
            arguments.peer_key_file,
            arguments.peer_trusted_ca_file,
            True,
            names(arguments.peer_cert_allowed_cn),
        ),
        insecure=arguments.insecure,
        serve_peers=arguments.listen_peer_urls is not None
        or bool(initial and "," in initial)
        or arguments.initial_cluster_state == "existing",
        heartbeat_s=arguments.heartbeat_interval / 1000,
        election_s=arguments.election_timeout / 1000,
        quota_bytes=arguments.quota_backend_bytes or 2 * 1024**3,
        request_bytes_max=arguments.max_request_bytes,
        txn_operations_max=arguments.max_txn_ops,
        auto_compaction_mode=arguments.auto_compaction_mode,
        auto_compaction_retention=parse_retention(arguments.auto_compaction_mode, arguments.auto_compaction_retention),
        catchup_entries=arguments.snapshot_catchup_entries,
        progress_interval_s=arguments.watch_progress_notify_interval,
    )
