"""The resolv.conf of a pod, from its DNS policy and the node's own."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from ipaddress import ip_address

from steersman.core.v1.pod_pb2 import Pod

SERVERS_MAX = 3
SEARCHES_MAX = 32
SEARCHES_CHARS_MAX = 2048
# Programs recognise a pod by these lines.
HOSTS_HEADER = "# Kubernetes-managed hosts file."
HOST_NETWORK_HEADER = "# Kubernetes-managed hosts file (host network)."
ALIASES_HEADER = "# Entries added by HostAliases."


@dataclass(frozen=True)
class ResolverConfig:
    """Contents of a resolv.conf."""

    servers: Sequence[str] = ()
    searches: Sequence[str] = ()
    options: Sequence[str] = ()


def parse(text: str) -> ResolverConfig:
    """Parse a resolv.conf; unknown lines are ignored, and the last `search` line counts."""
    servers: list[str] = []
    searches: list[str] = []
    options: list[str] = []
    for line in text.splitlines():
        words = line.split("#", 1)[0].split(";", 1)[0].split()
        match words:
            case ["nameserver", address, *_]:
                servers.append(address)
            case ["search", *domains]:
                searches = [domain.removesuffix(".") for domain in domains if domain != "."]
            case ["options", *given]:
                options += given
    return ResolverConfig(servers, searches, options)


def without_loopback(
    node: ResolverConfig, upstreams: Iterable[ResolverConfig], cluster_dns: Sequence[str]
) -> ResolverConfig:
    """Return the node's configuration without loopback servers, which in a pod would be the pod itself.

    Args:
        node: the node's configuration.
        upstreams: configurations of local caches. The first with other servers is used if the node has none.
        cluster_dns: the last resort. It runs in the node's network, and forwards to the loopback servers.
    """
    if not any(map(_is_loopback, node.servers)):
        return node
    usable = ([each for each in config.servers if not _is_loopback(each)] for config in (node, *upstreams))
    return replace(node, servers=next(filter(None, usable), list(cluster_dns)))


def _is_loopback(server: str) -> bool:
    try:
        address = ip_address(server)
    except ValueError:
        return False
    return address.is_loopback or address.is_unspecified


def needs_cluster_dns(pod: Pod) -> bool:
    """Return whether the pod's DNS policy needs the cluster's DNS."""
    policy = pod.spec.dns_policy or "ClusterFirst"
    return policy == "ClusterFirstWithHostNet" or (policy == "ClusterFirst" and not pod.spec.host_network)


def resolver_of(pod: Pod, node: ResolverConfig, cluster_dns: Sequence[str], cluster_domain: str) -> ResolverConfig:
    """Return the pod's resolver configuration. Without a cluster DNS, ClusterFirst falls back to the node's."""
    if pod.spec.dns_policy == "None":
        base = ResolverConfig()
    elif needs_cluster_dns(pod) and cluster_dns:
        domains = [f"{pod.metadata.namespace}.svc.{cluster_domain}", f"svc.{cluster_domain}", cluster_domain]
        base = ResolverConfig(list(cluster_dns), [*domains, *node.searches], ["ndots:5"])
    else:
        base = node
    extra = pod.spec.dns_config
    options: dict[str, str] = {}
    for option in base.options:
        name, _, value = option.partition(":")
        options[name] = value
    for given in extra.options:
        options[given.name] = given.value
    searches = list(dict.fromkeys([*base.searches, *extra.searches]))[:SEARCHES_MAX]
    while len(" ".join(searches)) > SEARCHES_CHARS_MAX:
        searches.pop()
    return ResolverConfig(
        list(dict.fromkeys([*base.servers, *extra.nameservers]))[:SERVERS_MAX],
        searches,
        [f"{name}:{value}" if value else name for name, value in options.items()],
    )


def hosts_file(pod: Pod, hostname: str, full_name: str, ips: Sequence[str]) -> str:
    """Return the content of /etc/hosts, which all containers of the pod share."""
    lines = [
        HOSTS_HEADER,
        "127.0.0.1\tlocalhost",
        "::1\tlocalhost ip6-localhost ip6-loopback",
        "fe00::0\tip6-localnet",
        "fe00::0\tip6-mcastprefix",
        "fe00::1\tip6-allnodes",
        "fe00::2\tip6-allrouters",
    ]
    names = f"{full_name}\t{hostname}" if full_name else hostname
    lines += [f"{ip}\t{names}" for ip in ips]
    return "\n".join([*lines, *_aliases(pod)]) + "\n"


def node_hosts_file(pod: Pod, node_hosts: str) -> str:
    """Return the content of /etc/hosts for a pod in the node's network, from the node's own file."""
    return "\n".join([HOST_NETWORK_HEADER, node_hosts.rstrip("\n"), *_aliases(pod)]) + "\n"


def _aliases(pod: Pod) -> list[str]:
    lines = [f"{alias.ip}\t" + "\t".join(alias.hostnames) for alias in pod.spec.host_aliases]
    return ["", ALIASES_HEADER, *lines] if lines else []
