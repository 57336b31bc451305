"""From nodes and the results of probes to causes and remedies. No I/O."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from steersman.core.v1 import Node
from steersman.rules.conditions import condition
from steersman.rules.nodes.heartbeats import AGENT_STOPPED
from steersman.rules.nodes.simulated import is_simulated

from host.doctor.finding import Finding
from host.doctor.probe_objects import OK, REFUSED, SILENT
from host.plan.common_flags import DNS_ADDRESS
from host.services.readiness import why_not_ready

AGENT_PORT, VXLAN_PORT = 10250, 8472
TUNNEL_DEVICE = "pods-vxlan"
CLOCK_WARNING_S, CLOCK_FAILURE_S = 10.0, 30.0
NAMES_SHOWN = 6
_PRESSURES = ("MemoryPressure", "DiskPressure", "PIDPressure")


@dataclass(frozen=True)
class Port:
    """A TCP port that other machines must reach.

    Attributes:
        machine: name of its node; its address if it is not a node.
        address: the address.
        number: the port.
        service: the service that listens there.
    """

    machine: str
    address: str
    number: int
    service: str


@dataclass(frozen=True)
class Results:
    """The results of the probes of one node.

    Attributes:
        node: name of the node.
        number: its number, which stands in the keys of other nodes' reports.
        client: report of its client; empty if that did not run.
        machine: report of the pod in its network; empty if that did not run.
        ports: the result of each connection from there.
        agent_problem: reason why the apiserver cannot call its agent; empty if it can.
        claim_problem: reason why no pod could write to a claim; empty if one could.
    """

    node: str
    number: int
    client: Mapping[str, str] = field(default_factory=dict)
    machine: Mapping[str, str] = field(default_factory=dict)
    ports: Mapping[Port, str] = field(default_factory=dict)
    agent_problem: str = ""
    claim_problem: str = ""


def listed(names: Iterable[str]) -> str:
    """Return some names, and the number of the others."""
    unique = list(dict.fromkeys(names))
    more = len(unique) - NAMES_SHOWN
    return ", ".join(unique[:NAMES_SHOWN]) + (f" and {more} more" if more > 0 else "")


def _grouped(pairs: Iterable[tuple[str, str]]) -> Iterator[tuple[str, str]]:
    """Yield each cause once, with the list of the names that have it."""
    names: dict[str, list[str]] = {}
    for cause, name in pairs:
        names.setdefault(cause, []).append(name)
    return ((cause, listed(each)) for cause, each in names.items())


def of_nodes(nodes: Sequence[Node]) -> Finding:
    """Name the nodes that are not ready, or short of a resource."""
    if not nodes:
        return Finding("nodes", failures=["the cluster has no nodes; steer join adds one"])
    causes = ((_not_ready(node), node.metadata.name) for node in nodes if why_not_ready(node))
    pressures = (
        (each.message, node.metadata.name)
        for node in nodes
        for each in node.status.conditions
        if each.type in _PRESSURES and each.status == "True"
    )
    return Finding(
        "nodes",
        f"{len(nodes)} of {len(nodes)} are ready",
        [f"{names} not ready: {cause}" for cause, names in _grouped(causes)],
        [f"{names}: {cause}, so pods are evicted; steer top nodes" for cause, names in _grouped(pressures)],
    )


def _not_ready(node: Node) -> str:
    if is_simulated(node):
        return "stopped or cut off in the simulation; see steer status"
    ready = condition(node, "Ready")
    if ready is None or ready.status == "Unknown":
        return (
            "no heartbeats arrive; the machine is off, or its address has changed, or a firewall closes TCP port 6443 "
            "of the control planes; run steer doctor there"
        )
    return why_not_ready(node) + ("; run steer start there" if ready.reason == AGENT_STOPPED else "")


def of_pods(problems: Mapping[str, str], tried: Sequence[str]) -> Finding:
    """Name the nodes on which pods did not run; `problems` has the reason for each."""
    causes = _grouped((problem, node) for node, problem in problems.items())
    failures = [f"a pod does not run on {names}: {cause}; run steer doctor there" for cause, names in causes]
    return Finding("pods", f"they start on {listed(tried)}", failures)


def of_ports(results: Sequence[Results]) -> Finding | None:
    """Name the TCP ports that are closed between machines; None if none was tried."""
    if not any(each.ports or each.agent_problem for each in results):
        return None
    closed: dict[Port, dict[str, str]] = {}
    for each in results:
        for port, result in each.ports.items():
            if result != OK:
                closed.setdefault(port, {})[each.node] = result
    failures = []
    for port, sources in closed.items():
        # A machine's firewall lets its own connections pass.
        is_stopped = sources.get(port.machine) == REFUSED
        failures.append(
            f"nothing listens at TCP port {port.number} of {port.machine}; steer start there starts the {port.service}"
            if is_stopped
            else f"TCP port {port.number} ({port.service}) of {port.machine} is closed to {listed(sources)}; "
            f"open it in the firewall of {port.machine}, for example: ufw allow {port.number}/tcp"
        )
    named = {port.machine for port in closed if port.number == AGENT_PORT}
    failures += [
        f"the apiserver cannot call the node agent of {each.node} ({each.agent_problem}), so logs and exec fail; open "
        f"TCP port {AGENT_PORT} in the firewall of {each.node}, for example: ufw allow {AGENT_PORT}/tcp"
        for each in results
        if each.agent_problem and each.node not in named
    ]
    numbers = sorted({AGENT_PORT, *(port.number for each in results for port in each.ports)})
    return Finding("ports", f"TCP {', '.join(map(str, numbers))} are open between the machines", failures)


def _pairs(results: Sequence[Results], kind: str) -> Iterator[tuple[Results, Results, str]]:
    """Yield source, target and result of each probe of a kind that has run."""
    for source in results:
        for target in results:
            if (result := source.client.get(f"{kind}/{target.number}")) is not None:
                yield source, target, result


def _reaches(source: Results, target: Results) -> bool:
    return source.client.get(f"pod/{target.number}") == OK


def _path(source: Results, target: Results) -> str:
    return source.node if source is target else f"{source.node} to {target.node}"


def _lost_bridge_filter(node: Results) -> str:
    """Return the cause and remedy if bridged packets of a node pass no packet filter; else an empty string."""
    setting = node.machine.get("bridge", "1")
    if setting == "missing":
        return "the kernel module br_netfilter is not loaded; modprobe br_netfilter there shows the reason"
    return "" if setting == "1" else "set sysctl -w net.bridge.bridge-nf-call-iptables=1 there"


def _why_no_path(source: Results, target: Results) -> str:
    if source is target:
        return "a firewall drops forwarded packets; allow the pods' network in iptables -S FORWARD and nft list ruleset"
    if off := [each.node for each in (source, target) if each.machine.get("forward") == "0"]:
        return f"forwarding is off on {listed(sorted(off))}; sysctl -w net.ipv4.ip_forward=1"
    if source.machine.get(f"route/{target.number}", "").startswith(TUNNEL_DEVICE):
        return (
            f"these nodes use VXLAN; open UDP port {VXLAN_PORT} between them, for example: ufw allow "
            f"{VXLAN_PORT}/udp; if it is open, a firewall drops forwarded packets (iptables -S FORWARD)"
        )
    return (
        "a firewall drops forwarded packets, or the network drops packets with the addresses of pods; allow the pods' "
        "network in the FORWARD chain of both nodes (iptables -S FORWARD, nft list ruleset), turn off a cloud's "
        f"source address check or open UDP port {VXLAN_PORT} for the tunnel (steer init --pod-routing vxlan insists on "
        "it), and see with steer status that netproxy runs, which adds the routes"
    )


def of_pod_traffic(results: Sequence[Results], *, is_local: bool) -> Finding | None:
    """Judge the connections between pods of one node, or of different nodes; None if there were none."""
    pairs = [each for each in _pairs(results, "pod") if (each[0] is each[1]) == is_local]
    causes = _grouped((_why_no_path(one, other), _path(one, other)) for one, other, got in pairs if got != OK)
    check, word = ("pod to pod on one node", "on") if is_local else ("pod to pod across nodes", "from")
    failures = [f"no connection {word} {paths}: {cause}" for cause, paths in causes]
    return Finding(check, f"{len(pairs)} of {len(pairs)} connections work", failures) if pairs else None


def of_large_packets(results: Sequence[Results]) -> Finding | None:
    """Judge the downloads in full packets, on the paths that carry small ones; None if there were none."""
    pairs = [(client, server, got) for client, server, got in _pairs(results, "large") if _reaches(client, server)]
    mtus = listed(sorted(client.client.get("mtu", "unknown") for client, _, _ in pairs))
    failures = []
    if lost := [_path(server, client) for client, server, got in pairs if got != OK]:
        failures.append(
            f"small packets pass, but large ones are lost from {listed(lost)} (pods' MTU: {mtus}); see with steer "
            "status that netproxy runs on both nodes, which measures the path, or give their cards the MTU that the "
            "network carries: ip link set DEVICE mtu 1400"
        )
    return Finding("large packets", f"they pass between pods, whose MTU is {mtus}", failures) if pairs else None


def of_services(results: Sequence[Results], *, is_local: bool) -> Finding | None:
    """Judge the connections to Services whose pod is on the same node, or on another; None if there were none."""

    def cause(source: Results, target: Results) -> str:
        if not _reaches(source, target):
            return "the pod behind it is not reached either, see pod to pod"
        return (_lost_bridge_filter(source) if source is target else "") or (
            "the pod answers, but its Service has no rules; see with steer status that netproxy runs on the "
            "client's node and the controllers on a control plane, and read their logs"
        )

    pairs = [each for each in _pairs(results, "service") if (each[0] is each[1]) == is_local]
    causes = _grouped((cause(one, other), _path(one, other)) for one, other, got in pairs if got != OK)
    check, word = ("Service on one node", "on") if is_local else ("Service across nodes", "from")
    failures = [f"no connection {word} {paths}: {why}" for why, paths in causes]
    return Finding(check, f"{len(pairs)} of {len(pairs)} connections work", failures) if pairs else None


def of_dns(results: Sequence[Results]) -> Finding | None:
    """Judge the resolution of a Service's name; None if it was not tried."""
    tried = [each for each in results if "dns" in each.client]
    failures = []
    if silent := [each.node for each in tried if each.client["dns"] == SILENT]:
        failures.append(
            f"the DNS server {DNS_ADDRESS} does not answer pods on {listed(silent)}: the service dns is stopped there "
            "(steer start starts it), or the node's firewall drops port 53 from pods"
        )
    if wrong := [each.node for each in tried if each.client["dns"] not in (OK, SILENT)]:
        failures.append(
            f"the DNS server on {listed(wrong)} does not know a new Service: the service dns does not reach the "
            "apiserver; steer status there names its log"
        )
    return Finding("DNS", "pods resolve the name of a Service", failures) if tried else None


def of_policy(results: Sequence[Results]) -> Finding | None:
    """Judge the NetworkPolicy, on the paths that work; None if none does."""
    pairs = [(one, other, got) for one, other, got in _pairs(results, "policy") if _reaches(one, other)]
    usual = "see with steer status there that netproxy runs, and read its log"
    causes = _grouped(
        ((_lost_bridge_filter(other) if one is other else "") or usual, other.node)
        for one, other, got in pairs
        if got != OK
    )
    failures = [f"pods on {names} accept connections that a policy denies: {cause}" for cause, names in causes]
    return Finding("NetworkPolicy", "a denied port is closed, an allowed one open", failures) if pairs else None


def of_claims(results: Sequence[Results]) -> Finding:
    """Judge the claims."""
    failures = [
        f"a claim gets no volume on {each.node} ({each.claim_problem}); steer start there starts the service volumes "
        "if it is stopped, and steer status names its log"
        for each in results
        if each.claim_problem
    ]
    return Finding("claim", f"pods write to new volumes on {listed(each.node for each in results)}", failures)


def of_clocks(ahead_s: Mapping[str, float], nodes: Sequence[str]) -> Finding:
    """Judge the clocks; `ahead_s` has the seconds that each node is ahead of this machine."""

    def problems(least_s: float, most_s: float) -> list[str]:
        off = {node: each for node, each in sorted(ahead_s.items()) if least_s < abs(each) <= most_s}
        said = listed(
            f"{node} is {abs(each):.0f} s {'ahead of' if each > 0 else 'behind'} this machine's"
            for node, each in off.items()
        )
        remedy = "certificates and tokens fail with wrong clocks; on the wrong machine run timedatectl set-ntp true"
        return [f"the clock of {said}; {remedy}, or install chrony"] if off else []

    warnings = problems(CLOCK_WARNING_S, CLOCK_FAILURE_S)
    if unknown := [node for node in nodes if node not in ahead_s]:
        warnings.append(f"not measured on {listed(unknown)}: the Lease was not renewed; run steer doctor there")
    largest_s = max(map(abs, ahead_s.values()), default=0.0)
    summary = f"the nodes' clocks are within {largest_s:.1f} s of this machine's"
    return Finding("clocks", summary, problems(CLOCK_FAILURE_S, float("inf")), warnings)


def of_data_path(results: Sequence[Results]) -> list[Finding]:
    """Return the findings about ports, pods' connections, DNS and the NetworkPolicy."""
    found = (
        of_ports(results),
        *(judge(results, is_local=local) for judge in (of_pod_traffic, of_services) for local in (True, False)),
        of_large_packets(results),
        of_dns(results),
        of_policy(results),
    )
    return [each for each in found if each is not None]
