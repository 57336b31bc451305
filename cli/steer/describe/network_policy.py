"""NetworkPolicies in words."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from steersman.rules import selectors

if TYPE_CHECKING:
    from steersman.networking.v1 import NetworkPolicy, NetworkPolicyPeer, NetworkPolicyPort

NAMESPACE_NAME = "kubernetes.io/metadata.name"


def rules_in_words(policy: NetworkPolicy) -> list[str]:
    """Return which connections a NetworkPolicy allows: "in from pods app=web to port 80", "out to nothing"."""
    spec = policy.spec
    types = list(spec.policy_types) or ["Ingress", *(["Egress"] if spec.egress else [])]
    found = []
    if "Ingress" in types:
        rules = [f"in from {_peers(rule.from_peers)}{_ports(rule.ports, ' to ')}" for rule in spec.ingress]
        found += rules or ["in from nowhere"]
    if "Egress" in types:
        rules = [f"out to {_peers(rule.to)}{_ports(rule.ports, ' at ')}" for rule in spec.egress]
        found += rules or ["out to nowhere"]
    return found


def _peers(peers: Iterable[NetworkPolicyPeer]) -> str:
    return " or ".join(map(_peer, peers)) or "anywhere"


def _peer(peer: NetworkPolicyPeer) -> str:
    if peer.HasField("ip_block"):
        excepted = ", ".join(peer.ip_block.except_cidrs)
        return f"{peer.ip_block.cidr}{f' except {excepted}' if excepted else ''}"
    wanted = selectors.of_message(peer.pod_selector)
    pods = f"pods {wanted}" if wanted.requirements else "all pods"
    if not peer.HasField("namespace_selector"):
        return pods if wanted.requirements else "all pods of the namespace"
    selector = selectors.of_message(peer.namespace_selector)
    name = selector.exact(NAMESPACE_NAME)
    if name is not None:
        return f"{pods} of namespace {name}"
    return f"{pods} of {f'namespaces {selector}' if selector.requirements else 'all namespaces'}"


def _ports(ports: Iterable[NetworkPolicyPort], word: str) -> str:
    shown = []
    for each in ports:
        protocol = "" if each.protocol in ("", "TCP") else f"/{each.protocol}"
        if not each.HasField("port"):
            shown.append(f"all ports{protocol}")
            continue
        port = each.port.str_val if each.port.type == 1 else str(each.port.int_val)
        shown.append(f"{port}{f'-{each.end_port}' if each.end_port else ''}{protocol}")
    return f"{word}port {', '.join(shown)}" if shown else ""
