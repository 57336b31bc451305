"""Lets the scheduler place a new volume as it would place the volume's pods.

A volume is made on the node of its first pod, which is the mover. So the mover stands in for the pods: it gets their
node constraints, tolerations, requests, host ports, anti-affinity and spread, and it stays until all volumes are
filled. Its labels are theirs under hashed keys, so that other movers see them, and no Service or ReplicaSet does.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from hashlib import sha256
from itertools import cycle

from steersman.core.v1 import Node, NodeSelector, NodeSelectorTerm, Pod
from steersman.meta.v1 import LabelSelector
from steersman.rules import quota
from steersman.rules.nodes import failover
from steersman.rules.nodes.failover import is_lost

from addons.backup.model import GROUP, Claim, RestoreSpec
from addons.backup.plan.claims import claim_keys, is_shared
from addons.backup.plan.values import Observed

_LOST_TAINTS = (failover.NOT_READY, failover.UNREACHABLE, failover.OUT_OF_SERVICE)
_SPEC_FIELDS = ("node_name", "node_selector", "affinity", "tolerations", "topology_spread_constraints")


def constraints_of(pod: Pod) -> Pod:
    """Return the parts of a pod that decide its node."""
    made = Pod()
    made.metadata.namespace = pod.metadata.namespace
    made.metadata.labels.update(pod.metadata.labels)
    made.spec.CopyFrom(pod.spec)
    for descriptor, _ in made.spec.ListFields():
        if descriptor.name not in _SPEC_FIELDS:
            made.spec.ClearField(descriptor.name)
    made.spec.volumes.extend(it for it in pod.spec.volumes if it.volume_source.HasField("persistent_volume_claim"))
    container = made.spec.containers.add()
    container.ports.extend(port for each in pod.spec.containers for port in each.ports if port.host_port)
    # In a template, a limit without a request stands for both.
    for name, amount in (quota.pod_amounts(pod.spec, "limits") | quota.pod_amounts(pod.spec, "requests")).items():
        container.resources.requests[name] = quota.shown(name, amount)
    return made


def tolerate_taints(observed: Observed, pod: Pod) -> None:
    """Let a pod run on cordoned and dedicated nodes, but not on lost ones."""
    keys = {taint.key for node in observed.nodes.values() for taint in node.spec.taints}
    for key in sorted((keys | {"node.kubernetes.io/unschedulable"}) - set(_LOST_TAINTS)):
        pod.spec.tolerations.add(key=key, operator="Exists")


def place(mover: Pod, spec: RestoreSpec, group: Sequence[Claim], pods: Sequence[Pod], observed: Observed) -> None:
    """Give the mover of a group its scheduling constraints, given `constraints_of` the pods of all claims."""
    keys = {claim.key for claim in group if not is_shared(claim) and claim.target == claim.name}
    if spec.node_selector:
        mover.spec.node_selector.update(spec.node_selector)
        tolerate_taints(observed, mover)
    elif node := _running_on(keys, observed):
        # The pods hold their own place there, so a stand-in might not fit beside them.
        _require(mover, _selector_of([node]))
        tolerate_taints(observed, mover)
    elif spec.verify is None:
        namespace = spec.target_namespace or group[0].namespace
        users = [pod for pod in pods if keys.intersection(claim_keys(pod))]
        for pod in users:
            _copy_node_constraints(mover, pod)
            for key in sorted(set(claim_keys(pod)) - {claim.key for claim in group}):
                if (volume := observed.volume_of((namespace, key[1]))) is not None:
                    _require(mover, volume.spec.node_affinity.required)
        if users:
            _stand_in(mover, users[0], namespace)
    if group[0].node:
        preferred = mover.spec.affinity.node_affinity.preferred_during_scheduling_ignored_during_execution
        preferred.add(weight=100, preference=_selector_of([group[0].node]).node_selector_terms[0])


def _running_on(keys: set[tuple[str, str]], observed: Observed) -> str:
    """Return the node of a pod of some claims, if its replacement can run there too."""
    for pod in observed.pods:
        node = observed.nodes.get(pod.spec.node_name)
        if keys.intersection(claim_keys(pod)) and node and not is_lost(node) and not node.spec.unschedulable:
            return pod.spec.node_name
    return ""


def _selector_of(nodes: Iterable[str]) -> NodeSelector:
    selector = NodeSelector()
    for name in nodes:
        selector.node_selector_terms.add().match_fields.add(key="metadata.name", operator="In", values=[name])
    return selector


def _require(mover: Pod, further: NodeSelector) -> None:
    """Let a pod require one of the terms of a selector, and one of its earlier terms too."""
    if not further.node_selector_terms:
        return
    terms = mover.spec.affinity.node_affinity.required_during_scheduling_ignored_during_execution.node_selector_terms
    combined: list[NodeSelectorTerm] = []
    for one in terms or [NodeSelectorTerm()]:
        # Replicas have equal selectors, whose product would grow with each of them.
        if any(_implies(one, other) for other in further.node_selector_terms):
            combined.append(one)
            continue
        for other in further.node_selector_terms:
            combined.append(NodeSelectorTerm())
            combined[-1].MergeFrom(one)
            combined[-1].MergeFrom(other)
    del terms[:]
    terms.extend(combined)


def _implies(one: NodeSelectorTerm, other: NodeSelectorTerm) -> bool:
    return all(each in one.match_expressions for each in other.match_expressions) and all(
        each in one.match_fields for each in other.match_fields
    )


def _copy_node_constraints(mover: Pod, pod: Pod) -> None:
    mover.spec.node_selector.update(pod.spec.node_selector)
    _require(mover, pod.spec.affinity.node_affinity.required_during_scheduling_ignored_during_execution)
    _require(mover, _selector_of(filter(None, [pod.spec.node_name])))


def _stand_in(mover: Pod, pod: Pod, namespace: str) -> None:
    mover.spec.tolerations.extend(each for each in pod.spec.tolerations if each.key not in _LOST_TAINTS)
    resources = mover.spec.containers[0].resources
    for name, amount in pod.spec.containers[0].resources.requests.items():
        resources.requests[name] = amount.value
        if name not in ("cpu", "memory", "ephemeral-storage"):
            resources.limits[name] = amount.value
    for port in pod.spec.containers[0].ports:
        mover.spec.containers[0].ports.append(port)
        mover.spec.containers[0].ports[-1].ClearField("name")
    mover.metadata.labels.update({_hashed(namespace, key): value for key, value in pod.metadata.labels.items()})
    mover.metadata.labels[_hashed(namespace, "")] = ""
    terms = mover.spec.affinity.pod_anti_affinity.required_during_scheduling_ignored_during_execution
    for term in pod.spec.affinity.pod_anti_affinity.required_during_scheduling_ignored_during_execution:
        if not term.HasField("label_selector"):
            continue
        # One term keeps away from the pods that run, and the others from the stand-ins of those that will.
        live = terms.add(label_selector=term.label_selector, topology_key=term.topology_key, namespaces=term.namespaces)
        if term.HasField("namespace_selector"):
            live.namespace_selector.CopyFrom(term.namespace_selector)
        elif not term.namespaces:
            live.namespaces.append(namespace)
        for each in term.namespaces or [namespace]:
            terms.add(label_selector=_of_stand_ins(each, term.label_selector), topology_key=term.topology_key)
    for constraint in pod.spec.topology_spread_constraints:
        spread = mover.spec.topology_spread_constraints.add()
        spread.CopyFrom(constraint)
        spread.ClearField("match_label_keys")
        spread.label_selector.CopyFrom(_of_stand_ins(namespace, constraint.label_selector))


def _hashed(namespace: str, key: str) -> str:
    return f"stand-in.{GROUP}/{sha256(f'{namespace}/{key}'.encode()).hexdigest()[:20]}"


def _of_stand_ins(namespace: str, selector: LabelSelector) -> LabelSelector:
    labels = {"": "", **selector.match_labels}
    made = LabelSelector(match_labels={_hashed(namespace, key): value for key, value in labels.items()})
    for each in selector.match_expressions:
        made.match_expressions.add(key=_hashed(namespace, each.key), operator=each.operator, values=each.values)
    return made


def new_nodes(old: Iterable[str], nodes: Iterable[Node], selector: Mapping[str, str]) -> dict[str, str]:
    """Return the preferred node for the volumes of each old node, so that neighbours and replicas stay as they were."""
    usable = sorted(
        each.metadata.name
        for each in nodes
        if not each.spec.unschedulable
        and all(taint.effect == "PreferNoSchedule" for taint in each.spec.taints)
        and selector.items() <= dict(each.metadata.labels).items()
    )
    names = set(old)
    result = {name: name for name in names if name in usable}
    unused_first = sorted(usable, key=lambda name: name in result)
    return result | dict(zip(sorted(names - set(result)), cycle(unused_first), strict=False))
