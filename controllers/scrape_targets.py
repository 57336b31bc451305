"""Pages with the machines of the cluster for databases of metrics, in Prometheus' format for HTTP service discovery.

Targets have no port, which depends on the component.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Mapping

from steersman.controller.manager import Manager
from steersman.core.v1.namespace_pb2 import Namespace
from steersman.core.v1.node_pb2 import Node
from steersman.discovery.v1.endpoint_slice_pb2 import EndpointSlice

from component_base import apiserver_addresses
from component_base.tenant_metrics import NAMESPACES_PATH

NODES, CONTROL_PLANES = "/targets/nodes", "/targets/control-planes"


def pages(manager: Manager) -> Mapping[str, Callable[[], str]]:
    """Return functions that render the pages, by path. They use the informers of a manager that has not started."""
    nodes = manager.informer(Node).shared
    slices = manager.informer(EndpointSlice).shared
    namespaces = manager.informer(Namespace).shared
    return {
        NODES: lambda: of_nodes(nodes.list()),
        CONTROL_PLANES: lambda: of_control_planes(slices.list()),
        NAMESPACES_PATH: lambda: of_namespaces(namespaces.list()),
    }


def of_nodes(nodes: Iterable[Node]) -> str:
    """Return a target for each node that has an address, with its name as the label `node`."""
    found = []
    for node in nodes:
        addresses = [each.address for each in node.status.addresses if each.type == "InternalIP"]
        if addresses:
            found.append({"targets": [_host(addresses[0])], "labels": {"node": node.metadata.name}})
    return json.dumps(found)


def of_control_planes(slices: Iterable[EndpointSlice]) -> str:
    """Return the machines whose apiservers run, as the Service `kubernetes` names them."""
    name = apiserver_addresses.NAMESPACE, apiserver_addresses.NAME
    addresses = {
        address
        for each in slices
        if (each.metadata.namespace, each.metadata.name) == name
        for endpoint in each.endpoints
        for address in endpoint.addresses
    }
    return json.dumps([{"targets": sorted(map(_host, addresses)), "labels": {}}])


def of_namespaces(namespaces: Iterable[Namespace]) -> str:
    """Return name, UID and time of creation of each namespace, by which the metrics addon tells tenants apart."""
    listed = (each.metadata for each in namespaces)
    return json.dumps([(each.name, each.uid, each.creation_timestamp.seconds) for each in listed])


def _host(address: str) -> str:
    return f"[{address}]" if ":" in address else address
