"""Command-line flags of the apiserver, and the settings that they mean."""

from __future__ import annotations

import ipaddress
import os
from argparse import ArgumentParser, Namespace
from collections.abc import Sequence
from pathlib import Path

from steersman.rules.services.ip_families import family_of
from steersman.server import flags

from apiserver.config import DEFAULT_ISSUER, HISTORY_MB, ApiserverSettings, AuditSettings, ServiceRange, TokenSettings

EXAMPLES = """\
  # one store member and this machine's certificates
  python -m apiserver --etcd-servers https://127.0.0.1:2379 --etcd-cafile ca.crt \\
      --etcd-certfile apiserver.crt --etcd-keyfile apiserver.key \\
      --tls-cert-file apiserver.crt --tls-private-key-file apiserver.key --client-ca-file ca.crt

  # also on a unix socket, for the command line on this machine
  python -m apiserver ... --socket /run/steersman/apiserver.sock
"""

DEFAULT_WORKERS_MAX = 4
CLUSTER_IPS_MAX = 1 << 20
"""Free addresses are searched one by one, so a range may not have too many, as in Kubernetes."""


def parser() -> ArgumentParser:
    """Return the parser of all flags."""
    made = flags.parser(
        "apiserver",
        "The API of the cluster: authorizes requests, validates and stores objects, and streams their changes.",
        examples=EXAMPLES,
    )
    flags.add_serving_flags(made, bind="0.0.0.0:6443", metrics="127.0.0.1:6442")
    made.add_argument("--socket", default="", metavar="PATH", help="also serve on this unix socket")
    made.add_argument(
        "--workers",
        type=int,
        default=0,
        metavar="N",
        help="number of processes that serve these addresses; 0: one for each two cores, at most "
        f"{DEFAULT_WORKERS_MAX}",
    )
    _add_store(made)
    _add_cluster(made)
    _add_audit(made)
    _add_tokens(made)
    return made


def _add_store(made: ArgumentParser) -> None:
    group = made.add_argument_group("store")
    group.add_argument(
        "--etcd-servers",
        default="https://127.0.0.1:2379",
        metavar="URL,URL",
        help="client URLs of the store or of an etcd cluster",
    )
    group.add_argument("--etcd-cafile", type=Path, metavar="FILE", help="certificate authority of the store, PEM")
    group.add_argument("--etcd-certfile", type=Path, metavar="FILE", help="client certificate for the store, PEM")
    group.add_argument("--etcd-keyfile", type=Path, metavar="FILE", help="key of that certificate, PEM")
    group.add_argument(
        "--etcd-compaction-interval",
        type=float,
        default=300.0,
        metavar="S",
        help="how long the store keeps history, in seconds; 0: never compact",
    )
    group.add_argument(
        "--history-size",
        type=int,
        default=HISTORY_MB,
        metavar="MB",
        help="maximum size of the changes and deletions that are kept for steer undo; 0: record none",
    )
    group.add_argument(
        "--encryption-provider-config",
        type=Path,
        metavar="FILE",
        help="encryption at rest: Kubernetes' EncryptionConfiguration with the providers aesgcm and identity; after a "
        "change it is reloaded, and all values are reencrypted with the first key",
    )


def _add_cluster(made: ArgumentParser) -> None:
    group = made.add_argument_group("cluster")
    group.add_argument(
        "--service-cluster-ip-range",
        type=flags.networks,
        default="10.96.0.0/16",
        metavar="CIDR[,CIDR]",
        help="range of cluster IPs of Services; for dual stack one of each IP family, the default one first",
    )
    group.add_argument(
        "--service-node-port-range", default="30000-32767", metavar="LOW-HIGH", help="range of node ports of Services"
    )
    group.add_argument(
        "--advertise-address",
        default="",
        metavar="IP",
        help="address at which pods reach this apiserver, through the Service default/kubernetes; empty: not at all",
    )
    group.add_argument(
        "--peer-config",
        type=Path,
        metavar="FILE",
        help="client configuration that lists the other apiservers; stop serving if one has a newer generation, and "
        "note that in the file `successor` beside it",
    )
    group.add_argument(
        "--generation", type=int, default=0, metavar="N", help="generation of the store, as steer recover counts it"
    )
    group.add_argument(
        "--default-not-ready-toleration-seconds",
        type=int,
        default=300,
        metavar="S",
        help="how long pods stay on a node that is not ready, unless they have their own toleration",
    )
    group.add_argument(
        "--default-unreachable-toleration-seconds",
        type=int,
        default=300,
        metavar="S",
        help="how long pods stay on a node that is unreachable, unless they are fenced or have their own toleration",
    )
    flags.add_heartbeat_flag(group)
    group.add_argument(
        "--metrics-url",
        default="http://127.0.0.1:8428",
        metavar="URL",
        help="database with the history of metrics, such as VictoriaMetrics or Prometheus; empty: none",
    )
    group.add_argument(
        "--max-requests-inflight",
        type=int,
        default=400,
        metavar="N",
        help="maximum number of concurrent requests of a worker, shared by the priority levels; administrators are "
        "exempt",
    )


def _add_audit(made: ArgumentParser) -> None:
    group = made.add_argument_group("audit")
    group.add_argument(
        "--audit-policy-file",
        type=Path,
        metavar="FILE",
        help="which requests are logged, and in how much detail (Kubernetes' audit.k8s.io/v1 Policy)",
    )
    group.add_argument("--audit-log-path", type=Path, metavar="FILE", help="audit log, one JSON object per line")
    group.add_argument(
        "--audit-log-maxsize", type=int, default=100, metavar="MB", help="size at which the log is rotated"
    )
    group.add_argument("--audit-log-maxbackup", type=int, default=10, metavar="N", help="rotated files to keep")


def _add_tokens(made: ArgumentParser) -> None:
    group = made.add_argument_group("service account tokens")
    group.add_argument("--service-account-issuer", default=DEFAULT_ISSUER, metavar="URL", help="issuer (iss) of tokens")
    group.add_argument(
        "--service-account-signing-key-file",
        type=Path,
        metavar="FILE",
        help="private key that signs tokens: RSA, or ECDSA on P-256 or P-384, PEM; without it no tokens are "
        "issued, and pods get none",
    )
    group.add_argument(
        "--service-account-key-file",
        type=Path,
        action="append",
        default=[],
        metavar="FILE",
        help="further key that verifies tokens, PEM; can be repeated; the signing key's public key always does",
    )
    group.add_argument(
        "--api-audiences",
        default="",
        metavar="NAME,NAME",
        help="token audiences that this apiserver accepts; empty: the issuer",
    )


def _check_ranges(cidrs: Sequence[str], advertise_address: str) -> None:
    for cidr in cidrs:
        if ipaddress.ip_network(cidr).num_addresses > CLUSTER_IPS_MAX:
            raise SystemExit(f"error: --service-cluster-ip-range: {cidr} has more than {CLUSTER_IPS_MAX} addresses")
    family = family_of(cidrs[0])
    if advertise_address and family_of(advertise_address) != family:
        # The Service default/kubernetes has the default family, and leads to this address.
        raise SystemExit(
            f"error: --advertise-address {advertise_address}: must be an {family} address, like {cidrs[0]}"
        )


def settings_of(arguments: Namespace) -> ApiserverSettings:
    """Return the settings; exits with an error if flags are missing or contradict each other."""
    tls = flags.serving_tls(arguments)
    if tls is None:
        raise SystemExit("error: --tls-cert-file, --tls-private-key-file and --client-ca-file are required")
    if arguments.max_requests_inflight < 1:
        raise SystemExit("error: --max-requests-inflight must be 1 or more")
    if arguments.history_size < 0:
        raise SystemExit("error: --history-size must be 0 or more")
    try:
        low, _, high = arguments.service_node_port_range.partition("-")
        ranges = ServiceRange(arguments.service_cluster_ip_range, int(low), int(high))
        port = flags.split_host_port(arguments.bind_address)[1]
    except ValueError as error:
        raise SystemExit(f"error: {error}") from None
    _check_ranges(arguments.service_cluster_ip_range, arguments.advertise_address)
    return ApiserverSettings(
        addresses=[arguments.bind_address, *([f"unix:{arguments.socket}"] if arguments.socket else [])],
        tls=tls,
        metrics_address=arguments.metrics_address,
        metrics_url=arguments.metrics_url,
        ranges=ranges,
        advertise_address=arguments.advertise_address,
        advertise_port=port,
        not_ready_toleration_s=arguments.default_not_ready_toleration_seconds,
        unreachable_toleration_s=arguments.default_unreachable_toleration_seconds,
        compaction_interval_s=arguments.etcd_compaction_interval,
        history_bytes=arguments.history_size * 1024 * 1024,
        encryption=arguments.encryption_provider_config,
        audit=_audit(arguments),
        seats=arguments.max_requests_inflight,
        heartbeat_interval_s=arguments.node_heartbeat_interval,
        tokens=TokenSettings(
            issuer=arguments.service_account_issuer,
            signing_key=arguments.service_account_signing_key_file,
            keys=arguments.service_account_key_file,
            audiences=[each for each in arguments.api_audiences.split(",") if each],
        ),
    )


def _audit(arguments: Namespace) -> AuditSettings | None:
    policy, path = arguments.audit_policy_file, arguments.audit_log_path
    if policy is None and path is None:
        return None
    if policy is None or path is None:
        raise SystemExit("error: --audit-policy-file and --audit-log-path must be given together")
    return AuditSettings(policy, path, arguments.audit_log_maxsize * 1024 * 1024, arguments.audit_log_maxbackup)


def workers_of(arguments: Namespace) -> int:
    """Return the number of processes; exits with an error if it is impossible."""
    from steersman._base import transport

    # The server reports invalid values of the variable.
    is_shareable = os.environ.get(transport.VARIABLE) != transport.GRPCIO
    if arguments.workers < 0:
        raise SystemExit("error: --workers must be 0 or more")
    if arguments.workers > 1 and not is_shareable:
        raise SystemExit("error: --workers must be 1 with STEER_TRANSPORT=grpcio, which cannot share a port")
    if arguments.workers:
        return int(arguments.workers)
    cores = len(os.sched_getaffinity(0))
    return max(1, min(DEFAULT_WORKERS_MAX, cores // 2)) if is_shareable else 1


def store_tls(arguments: Namespace) -> tuple[Path, Path, Path] | None:
    """Return authority, certificate and key for the store; None without them."""
    given = (arguments.etcd_cafile, arguments.etcd_certfile, arguments.etcd_keyfile)
    if not any(given):
        return None
    if not all(given):
        raise SystemExit("error: --etcd-cafile, --etcd-certfile and --etcd-keyfile must be given together")
    return given
