"""The parts of a Node object that follow from its machine."""

from __future__ import annotations

from datetime import datetime

from steersman.clock import to_timestamp
from steersman.cloud.v1.cloud_provider_pb2 import INSTANCE_STATE_RUNNING, INSTANCE_STATE_SHUT_DOWN, Instance
from steersman.core.v1.node_pb2 import Node, NodeAddress, Taint
from steersman.rules.conditions import is_ready
from steersman.rules.nodes import cloud
from steersman.rules.nodes.failover import OUT_OF_SERVICE
from steersman.rules.tolerations import UNINITIALIZED

from controllers.node.zones import REGION, ZONE

SHUT_DOWN = cloud.SHUT_DOWN
INSTANCE_TYPE = "node.kubernetes.io/instance-type"
# Addresses of these types are written by the node agent.
_AGENT_ADDRESSES = ("InternalIP", "Hostname")


def is_initialized(node: Node) -> bool:
    """Return whether the node has its provider ID and its labels."""
    return bool(node.spec.provider_id) and all(taint.key != UNINITIALIZED for taint in node.spec.taints)


def is_settled(node: Node) -> bool:
    """Return whether the machine needs no attention: the node is ready, initialized and not marked as shut down."""
    return is_ready(node) and is_initialized(node) and all(taint.key != SHUT_DOWN for taint in node.spec.taints)


def with_machine(node: Node, instance: Instance, now: datetime) -> Node:
    """Return a node with the provider ID, labels and taints of its machine."""
    result = Node()
    result.CopyFrom(node)
    if not is_initialized(node):
        result.spec.provider_id = node.spec.provider_id or instance.provider_id
        labels = {INSTANCE_TYPE: instance.instance_type, ZONE: instance.zone, REGION: instance.region}
        result.metadata.labels.update({name: value for name, value in labels.items() if value})
    taints = _taints(node, instance, now)
    del result.spec.taints[:]
    result.spec.taints.extend(taints)
    return result


def _taints(node: Node, instance: Instance, now: datetime) -> list[Taint]:
    known = [taint for taint in node.spec.taints if taint.key != UNINITIALIZED]
    is_marked = any(taint.key == SHUT_DOWN for taint in known)
    if instance.state == INSTANCE_STATE_RUNNING and is_marked:
        # An out-of-service taint without the other one was set by an administrator.
        return [taint for taint in known if taint.key not in (SHUT_DOWN, OUT_OF_SERVICE)]
    # A ready node contradicts the provider: its agent was heard of moments ago.
    if instance.state == INSTANCE_STATE_SHUT_DOWN and not is_marked and not is_ready(node):
        stamp = to_timestamp(now, whole_seconds=True)
        known.append(Taint(key=SHUT_DOWN, effect="NoSchedule", time_added=stamp))
        if all(taint.key != OUT_OF_SERVICE for taint in known):
            known.append(Taint(key=OUT_OF_SERVICE, value="nodeshutdown", effect="NoExecute", time_added=stamp))
    return known


def with_addresses(node: Node, instance: Instance) -> Node:
    """Return a node with the addresses of its machine that its agent does not know, such as external ones."""
    result = Node()
    result.CopyFrom(node)
    if instance.addresses:
        reported = [each for each in node.status.addresses if each.type in _AGENT_ADDRESSES]
        types = {each.type for each in reported}
        others = [NodeAddress(type=each.type, address=each.address) for each in instance.addresses]
        del result.status.addresses[:]
        result.status.addresses.extend([*reported, *(each for each in others if each.type not in types)])
    return result
