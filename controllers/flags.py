"""The flags of the controllers, and their conversion to settings."""

from __future__ import annotations

import argparse
import ipaddress
import math
from collections.abc import Sequence
from fractions import Fraction
from pathlib import Path
from typing import TYPE_CHECKING

from steersman.controller import election_flags
from steersman.rules.volumes.nfs_volumes import Export
from steersman.server import flags
from steersman.server.run import StartError

if TYPE_CHECKING:
    from controllers.bootstrap import ControllerSettings
    from controllers.certificates.controller import CertificateSigner
    from controllers.horizontal_pod_autoscaler.plan import AutoscalerSettings
    from controllers.horizontal_pod_autoscaler.provider_client import MetricsProviderClient
    from controllers.node.controller import NodeSettings

DESCRIPTION = "Runs the control loops of Deployments, ReplicaSets, EndpointSlices, nodes, namespaces and other objects."

EXAMPLES = """\
  python -m controllers --config controllers.config --cluster-cidr 10.244.0.0/16 \\
      --tls-cert-file controllers.crt --tls-private-key-file controllers.key --client-ca-file ca.crt

  # leave CronJobs and Jobs to another controller
  python -m controllers ... --controllers=*,-cronjob,-job

  # notice a dead node sooner (nodes renew their leases every 10 s by default)
  python -m controllers ... --node-monitor-grace-period 15 --node-monitor-period 1
"""


def parser() -> argparse.ArgumentParser:
    """Return the parser of the command line."""
    result = flags.parser("controllers", DESCRIPTION, examples=EXAMPLES)
    flags.add_serving_flags(result, bind="127.0.0.1:10257", metrics="127.0.0.1:10252")
    flags.add_apiserver_flags(result)
    result.add_argument_group("control loops").add_argument(
        "--controllers",
        default="*",
        metavar="NAMES",
        help="comma-separated control loops to run: * for all, NAME for one, -NAME for all but this one",
    )
    _add_node_flags(result.add_argument_group("nodes"))
    result.add_argument_group("pods").add_argument(
        "--terminated-pod-gc-threshold",
        type=int,
        default=12_500,
        metavar="N",
        help="number of finished pods above which the oldest are deleted; 0: no limit",
    )
    _add_autoscaler_flags(result.add_argument_group("autoscaling"))
    result.add_argument_group("events").add_argument(
        "--event-ttl", type=float, default=3600.0, metavar="S", help="seconds for which events are kept"
    )
    result.add_argument_group("volumes").add_argument(
        "--nfs",
        type=_export,
        metavar="SERVER:/PATH",
        help="export of an NFS server for the storage class nfs, which is created if it is missing",
    )
    _add_certificate_flags(result.add_argument_group("certificates"))
    election_flags.add(result)
    return result


def _export(text: str) -> Export:
    try:
        return Export.parse(text)
    except ValueError as error:
        raise argparse.ArgumentTypeError(str(error)) from None


def _add_node_flags(group: argparse._ArgumentGroup) -> None:
    group.add_argument(
        "--cluster-cidr",
        type=flags.networks,
        default="10.244.0.0/16",
        metavar="CIDR[,CIDR]",
        help="network of all pods; for dual stack one of each IP family",
    )
    group.add_argument(
        "--node-cidr-mask-size",
        "--node-cidr-mask-size-ipv4",
        type=int,
        default=24,
        metavar="BITS",
        help="prefix length of each node's IPv4 pod range",
    )
    group.add_argument(
        "--node-cidr-mask-size-ipv6",
        type=int,
        default=64,
        metavar="BITS",
        help="prefix length of each node's IPv6 pod range",
    )
    group.add_argument(
        "--node-monitor-period", type=float, default=5.0, metavar="S", help="seconds between checks of the nodes"
    )
    group.add_argument(
        "--node-monitor-grace-period",
        type=float,
        default=40.0,
        metavar="S",
        help="seconds without a renewal of its Lease after which a node without a heartbeat stream is unreachable",
    )
    group.add_argument(
        "--node-lost-grace-period",
        type=float,
        default=6.5,
        metavar="S",
        help="seconds after the loss of its heartbeat stream after which a node is unreachable",
    )
    flags.add_heartbeat_flag(group)
    group.add_argument(
        "--node-eviction-rate",
        type=float,
        default=0.1,
        metavar="N",
        help="nodes per second and zone whose pods are evicted after a failure; none while all nodes are unreachable",
    )
    group.add_argument(
        "--secondary-node-eviction-rate",
        type=float,
        default=0.01,
        metavar="N",
        help="the same rate for a large, unhealthy zone; in a small one evictions stop",
    )
    group.add_argument(
        "--large-cluster-size-threshold",
        type=int,
        default=50,
        metavar="N",
        help="number of nodes above which a zone is large",
    )
    group.add_argument(
        "--unhealthy-zone-threshold",
        type=float,
        default=0.55,
        metavar="SHARE",
        help="share of unreachable nodes (at least three) from which a zone is unhealthy",
    )


def _add_autoscaler_flags(group: argparse._ArgumentGroup) -> None:
    prefix = "--horizontal-pod-autoscaler"
    group.add_argument(
        f"{prefix}-sync-period",
        type=float,
        default=15.0,
        metavar="S",
        help="seconds between two calculations of the replicas for one autoscaler",
    )
    group.add_argument(
        f"{prefix}-tolerance",
        type=float,
        default=0.1,
        metavar="SHARE",
        help="deviation of a metric from its target that changes nothing; behavior.*.tolerance overrides it",
    )
    group.add_argument(
        f"{prefix}-downscale-stabilization",
        type=float,
        default=300.0,
        metavar="S",
        help="seconds for which the highest recommendation applies before replicas are removed",
    )
    group.add_argument(
        f"{prefix}-cpu-initialization-period",
        type=float,
        default=300.0,
        metavar="S",
        help="seconds after the start of a pod in which its CPU usage counts only while it is ready",
    )
    group.add_argument(
        f"{prefix}-initial-readiness-delay",
        type=float,
        default=30.0,
        metavar="S",
        help="seconds after the start of a pod in which it counts as not ready yet",
    )
    group.add_argument(
        "--metrics-provider",
        default="",
        metavar="HOST:PORT",
        help="address of a server of steersman.metrics.v1.MetricsProvider, for metrics of type Pods, Object and "
        "External; both sides present certificates of the client CA",
    )
    group.add_argument(
        "--metrics-provider-server-name",
        default="",
        metavar="NAME",
        help="name in the provider's certificate (default: the host of its address)",
    )


def _add_certificate_flags(group: argparse._ArgumentGroup) -> None:
    group.add_argument(
        "--root-ca-file",
        type=Path,
        metavar="FILE",
        help="PEM file with the CA of the apiserver's certificate, published to the pods of every namespace",
    )
    group.add_argument(
        "--cluster-signing-cert-file",
        type=Path,
        metavar="FILE",
        help="PEM file with the CA that signs certificates for nodes and clients; without it none are signed",
    )
    group.add_argument("--cluster-signing-key-file", type=Path, metavar="FILE", help="PEM file with the key of that CA")
    group.add_argument(
        "--certificates-dir",
        type=Path,
        metavar="DIR",
        help="directory with the control plane's certificates (*.pem) and CAs (*.crt, *.key); certificates are renewed "
        "after two thirds of their lifetime",
    )


def settings(arguments: argparse.Namespace) -> ControllerSettings:
    """Return the settings from the parsed flags.

    Raises:
        StartError: a value is invalid.
    """
    # Imported here to keep --help fast.
    from component_base.node_channels import node_channels
    from controllers.bootstrap import CONTROLLERS, ControllerSettings
    from controllers.pod_gc.controller import PodGCSettings

    return ControllerSettings(
        node=_node_settings(arguments),
        pod_gc=PodGCSettings(terminated_max=max(0, arguments.terminated_pod_gc_threshold)),
        autoscaler=_autoscaler_settings(arguments),
        metrics_provider=_metrics_provider(arguments),
        node_channel=node_channels(flags.serving_tls(arguments)),
        event_ttl_s=arguments.event_ttl,
        root_ca=arguments.root_ca_file,
        signer=_signer(arguments),
        certificates=arguments.certificates_dir,
        disabled=_disabled(arguments.controllers, list(CONTROLLERS)),
        nfs=arguments.nfs,
    )


def _disabled(text: str, known: Sequence[str]) -> frozenset[str]:
    """Return the names of the control loops that a value of --controllers disables."""
    # Accept Kubernetes' names with the suffix, such as "cronjob-controller".
    words = [word.strip().removesuffix("-controller") for word in text.split(",") if word.strip()]
    for word in words:
        if word != "*" and word.removeprefix("-") not in known:
            raise StartError(f"--controllers: there is no {word.removeprefix('-')!r}; known are {', '.join(known)}")
    enabled = set(known) if "*" in words else {word for word in words if not word.startswith("-")}
    return frozenset(known) - (enabled - {word[1:] for word in words if word.startswith("-")})


def _node_settings(arguments: argparse.Namespace) -> NodeSettings:
    from controllers.node.controller import NodeSettings
    from controllers.node.ipam import PodNetwork
    from controllers.node.zones import EvictionRates

    networks = []
    for cidr in arguments.cluster_cidr:
        network = ipaddress.ip_network(cidr)
        flag = "--node-cidr-mask-size" + ("-ipv6" if network.version == 6 else "")
        size = arguments.node_cidr_mask_size_ipv6 if network.version == 6 else arguments.node_cidr_mask_size
        if not network.prefixlen <= size <= network.max_prefixlen - 2:
            raise StartError(f"{flag}: no range of that size fits into {network}")
        networks.append(PodNetwork(cidr, size))
    return NodeSettings(
        pod_networks=networks,
        monitor_period_s=arguments.node_monitor_period,
        monitor_grace_s=arguments.node_monitor_grace_period,
        lost_grace_s=arguments.node_lost_grace_period,
        heartbeat_interval_s=arguments.node_heartbeat_interval,
        eviction=EvictionRates(
            normal_per_s=arguments.node_eviction_rate,
            secondary_per_s=arguments.secondary_node_eviction_rate,
            large_zone=arguments.large_cluster_size_threshold,
            unhealthy_share=arguments.unhealthy_zone_threshold,
        ),
    )


def _autoscaler_settings(arguments: argparse.Namespace) -> AutoscalerSettings:
    from controllers.horizontal_pod_autoscaler.plan import AutoscalerSettings
    from controllers.horizontal_pod_autoscaler.pods import Readiness

    values = {
        name.removeprefix("horizontal_pod_autoscaler_"): value
        for name, value in vars(arguments).items()
        if name.startswith("horizontal_pod_autoscaler_")
    }
    for name, value in values.items():
        if not 0 <= value < math.inf or (name == "sync_period" and not value):
            raise StartError(f"--horizontal-pod-autoscaler-{name.replace('_', '-')}: {value:g} is out of range")
    return AutoscalerSettings(
        sync_period_s=values["sync_period"],
        tolerance=Fraction(str(values["tolerance"])),
        downscale_stabilization_s=values["downscale_stabilization"],
        readiness=Readiness(values["cpu_initialization_period"], values["initial_readiness_delay"]),
    )


def _metrics_provider(arguments: argparse.Namespace) -> MetricsProviderClient | None:
    if not arguments.metrics_provider:
        return None
    from controllers.horizontal_pod_autoscaler.provider_client import MetricsProviderClient
    from controllers.provider_channel import connect

    return MetricsProviderClient(connect(arguments, arguments.metrics_provider, arguments.metrics_provider_server_name))


def _signer(arguments: argparse.Namespace) -> CertificateSigner | None:
    from controllers.certificates.controller import CertificateSigner

    signing = (arguments.cluster_signing_cert_file, arguments.cluster_signing_key_file)
    if any(signing) and not all(signing):
        raise StartError("--cluster-signing-cert-file and --cluster-signing-key-file must be given together")
    try:
        if arguments.root_ca_file:
            arguments.root_ca_file.read_text()
        return CertificateSigner.read(*signing) if all(signing) else None
    except (OSError, ValueError) as error:
        raise StartError(f"cannot read a CA: {error}") from None
