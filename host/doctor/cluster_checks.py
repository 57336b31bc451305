"""The checks of a running cluster, in their order."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from contextlib import suppress
from datetime import UTC, datetime

from steer.credential_checks import find_problem
from steer.errors import CommandError, describe_api_error
from steersman import errors
from steersman.client import Api
from steersman.config import Context
from steersman.core.v1 import Node, Pod
from steersman.rules.conditions import is_ready
from steersman.rules.nodes.simulated import NO_CONTAINERS, is_simulated

from host.doctor import diagnosis
from host.doctor import probe_objects as objects
from host.doctor.clocks import NodeClocks
from host.doctor.diagnosis import AGENT_PORT, Port, Results
from host.doctor.finding import Finding
from host.doctor.probe_objects import CLAIM, CLIENT, MACHINE, OK, SERVER, Server, name_of
from host.doctor.probes import Outcome, Probes
from host.plan.common_flags import APISERVER_PORT, STORE_PEER_PORT, STORE_PORT
from host.services.workloads import ROLE_LABEL

Report = Callable[[Finding], None]
# Each node tries all others, and its report has to fit into a termination message.
NODES_MAX = 10


async def check_own_node(api: Api, context: Context, name: str, report: Report) -> None:
    """Check what a machine without an administrator's identity can see: an apiserver, and its own node."""
    try:
        node = await api.nodes.get(name)
    except errors.NotFound:
        report(Finding("nodes", failures=[f"the cluster has no node {name}; steer restart registers it again"]))
    except errors.ApiError as error:
        report(_no_apiserver(error, context))
    else:
        report(Finding("apiserver", f"{context.server} answers"))
        found = diagnosis.of_nodes([node])
        summary = f"{name} is ready; steer doctor on a control plane also tries the data path"
        report(Finding(found.check, summary, found.failures, found.warnings))


async def check_cluster(api: Api, context: Context, names: Sequence[str], report: Report) -> None:
    """Check a cluster, and try its data path on some nodes. The namespace for that is deleted, even if cancelled.

    Args:
        api: a client with an administrator's permissions.
        context: its configuration.
        names: the nodes to try; empty: up to `NODES_MAX` of them, control planes first.
        report: gets each finding.

    Raises:
        CommandError: the cluster has no node with one of the names.
    """
    try:
        nodes = await api.nodes.list()
    except errors.ApiError as error:
        report(_no_apiserver(error, context))
        return
    if unknown := sorted(set(names) - {node.metadata.name for node in nodes}):
        raise CommandError(f"the cluster has no node {unknown[0]!r}; steer get nodes lists them")
    report(Finding("apiserver", f"{context.server} answers from its store (context {context.name!r})"))
    report(diagnosis.of_nodes(nodes))
    if any(map(is_simulated, nodes)):
        report(Finding("data path", warnings=[f"not tried: {NO_CONTAINERS}"]))
        return
    ready = [node for node in nodes if is_ready(node) and (not names or node.metadata.name in names)]
    tried = sorted(ready, key=lambda node: ROLE_LABEL not in node.metadata.labels)[:NODES_MAX]
    if not tried:
        return
    # Retry through a short outage of the apiserver.
    api.wait_for_server = True
    probes, clocks = Probes(api), NodeClocks(api)
    watching = asyncio.create_task(clocks.run())
    try:
        await probes.open()
        await _try_data_path(api, probes, tried, report)
        await probes.delete()
        renewing = [node.metadata.name for node in ready]
        await clocks.wait(renewing)
        report(diagnosis.of_clocks(clocks.ahead_s, renewing))
        # Pods on a node that has failed stay until it is back.
        if not await probes.wait_until_deleted():
            stays = f"the namespace {probes.namespace} is still terminating; steer get pods,pvc -n {probes.namespace}"
            report(Finding("cleanup", warnings=[stays]))
    except errors.Forbidden as error:
        report(Finding("data path", failures=[f"not tried: {error.message}; use an administrator's context"]))
    except errors.ApiError as error:
        report(Finding("data path", failures=[f"not tried to the end: {error.message}; see steer status"]))
    finally:
        watching.cancel()
        await asyncio.gather(watching, return_exceptions=True)
        api.wait_for_server = False
        with suppress(errors.ApiError):
            await probes.delete()


def _no_apiserver(error: errors.ApiError, context: Context) -> Finding:
    remedy = find_problem(context, datetime.now(UTC))
    if isinstance(error, errors.Unavailable | errors.DeadlineExceeded):
        usual = f"see steer status on a control plane, and that its firewall allows TCP port {APISERVER_PORT}"
        if error.reason == "STORAGE_UNAVAILABLE":
            usual = (
                f"the store needs a majority of the control planes, with TCP ports {STORE_PORT} and {STORE_PEER_PORT} "
                "open between them; see steer status there"
            )
        remedy = remedy or usual
    where = f"{context.server} (context {context.name!r})"
    remedy = remedy or "use an administrator's context"
    return Finding("apiserver", failures=[f"{where}: {describe_api_error(error)[0]}; {remedy}"])


async def _try_data_path(api: Api, probes: Probes, nodes: Sequence[Node], report: Report) -> None:
    names = [node.metadata.name for node in nodes]
    await probes.create(objects.policy())
    services = [await probes.create(objects.service(number)) for number in range(len(nodes))]
    outcomes = await probes.start_servers([objects.server_pod(number, name) for number, name in enumerate(names)])
    servers = [
        Server(number, address, service.spec.cluster_ip)
        for number, service in enumerate(services)
        if (address := outcomes[name_of(SERVER, number)].address)
    ]
    apiservers = await _apiserver_ports(api)
    # The ports of a machine that has failed meanwhile are not closed by a firewall.
    alive = [nodes[each.number] for each in servers]
    ports = {each.number: ports_for(nodes[each.number], alive, apiservers) for each in servers}
    has_class = await _has_storage_class(api)
    pods: list[Pod] = []
    for each in servers:
        number, name = each.number, names[each.number]
        targets = [(port.address, port.number) for port in ports[number]]
        pods.append(objects.client_pod(each, name, servers, probes.patience_s))
        pods.append(objects.machine_pod(number, name, targets, servers, probes.patience_s))
        if has_class:
            await probes.create(objects.claim(number))
            pods.append(objects.claim_pod(number, name))
    outcomes |= await probes.run(pods)
    problems = {
        name: problem
        for number, name in enumerate(names)
        for role in (SERVER, CLIENT, MACHINE)
        if (problem := outcomes.get(name_of(role, number), Outcome()).problem)
    }
    report(diagnosis.of_pods(problems, names))
    if not servers:
        return
    calls = await asyncio.gather(*(probes.why_no_logs(name_of(SERVER, each.number)) for each in servers))
    results = [
        _results(names[each.number], each.number, outcomes, ports[each.number], agent_problem)
        for each, agent_problem in zip(servers, calls, strict=True)
    ]
    for finding in diagnosis.of_data_path(results):
        report(finding)
    no_class = f"the StorageClass {objects.STORAGE_CLASS} is missing; it appears when a node runs the service volumes"
    report(diagnosis.of_claims(results) if has_class else Finding("claim", failures=[f"{no_class}: steer start"]))


def _results(node: str, number: int, outcomes: dict[str, Outcome], ports: Sequence[Port], problem: str) -> Results:
    machine = outcomes[name_of(MACHINE, number)].report
    claim = outcomes.get(name_of(CLAIM, number), Outcome())
    return Results(
        node,
        number,
        client=outcomes[name_of(CLIENT, number)].report,
        machine=machine,
        ports={port: machine[key] for index, port in enumerate(ports) if (key := f"port/{index}") in machine},
        agent_problem=problem,
        claim_problem=claim.problem
        or ("" if claim.report.get("write") == OK else "a file that was written cannot be read back"),
    )


def _address(node: Node) -> str:
    return next((each.address for each in node.status.addresses if each.type == "InternalIP"), "")


def ports_for(source: Node, nodes: Sequence[Node], apiservers: Sequence[Port]) -> list[Port]:
    """Return the ports that a node must reach."""
    ports = list(apiservers)
    for node in filter(_address, nodes):
        name, address = node.metadata.name, _address(node)
        agent = node.status.daemon_endpoints.kubelet_endpoint.port or AGENT_PORT
        ports.append(Port(name, address, agent, "node agent"))
        if ROLE_LABEL in source.metadata.labels and ROLE_LABEL in node.metadata.labels:
            ports += [Port(name, address, number, "store") for number in (STORE_PORT, STORE_PEER_PORT)]
    return ports


async def _apiserver_ports(api: Api) -> list[Port]:
    """Return the ports of the apiservers, except on nodes that are not ready. Those of a lab are not on nodes."""
    nodes = await api.nodes.list()
    names = {_address(node): node.metadata.name for node in nodes}
    failed = {_address(node) for node in nodes if not is_ready(node)}
    slices = await api.endpointslices.list(namespace="default", label_selector="kubernetes.io/service-name=kubernetes")
    return [
        Port(names.get(address, address), address, port.port, "apiserver")
        for each in slices
        for endpoint in each.endpoints
        for address in endpoint.addresses
        if address not in failed
        for port in each.ports
    ]


async def _has_storage_class(api: Api) -> bool:
    try:
        await api.storageclasses.get(objects.STORAGE_CLASS)
    except errors.NotFound:
        return False
    return True
