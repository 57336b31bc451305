"""Usage of ResourceQuotas by objects, for admission in the apiserver and for the controller."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from decimal import Decimal
from itertools import chain
from typing import TYPE_CHECKING, Any

from steersman import quantity
from steersman.rules.pods.pod_resources import combine
from steersman.rules.pods.qos import BEST_EFFORT, qos_class

if TYPE_CHECKING:
    from steersman.core.v1 import Affinity, Container, PersistentVolumeClaim, Pod, PodSpec, ResourceQuota, Service
    from steersman.messages.types import Quantity

Usage = dict[str, Decimal]
"""Amounts by resource name of the quota."""

COUNT = "count/"
STORAGE_CLASS = ".storageclass.storage.k8s.io/"
# Kinds of the core group that a quota limits by their plural, without "count/".
COUNTED = frozenset(
    {
        "pods",
        "services",
        "replicationcontrollers",
        "resourcequotas",
        "secrets",
        "configmaps",
        "persistentvolumeclaims",
    }
)
_REQUESTS = ("cpu", "memory", "ephemeral-storage")
FINISHED = ("Succeeded", "Failed")
_MUST_SAY = ("cpu", "memory", "requests.cpu", "requests.memory", "limits.cpu", "limits.memory")


def usage(resource: str, obj: Any) -> Usage:
    """Return the usage of an object.

    Args:
        resource: qualified plural of its kind, "deployments.apps".
        obj: the object.
    """
    found: Usage = {f"{COUNT}{resource}": Decimal(1)}
    if resource in COUNTED and resource != "pods":
        found[resource] = Decimal(1)
    if resource == "pods":
        # Finished pods use no compute resources, but count as objects.
        if obj.status.phase not in FINISHED:
            found |= _of_pod(obj)
    elif resource == "services":
        found |= _of_service(obj)
    elif resource == "persistentvolumeclaims":
        found |= _of_claim(obj)
    return found


def _of_pod(pod: Pod) -> Usage:
    found: Usage = {"pods": Decimal(1)}
    for name, amount in pod_amounts(pod.spec, "requests").items():
        if name in _REQUESTS:
            found[name] = amount
        found[f"requests.{name}"] = amount
    for name, amount in pod_amounts(pod.spec, "limits").items():
        found[f"limits.{name}"] = amount
    return found


def _of_service(service: Service) -> Usage:
    spec = service.spec
    found: Usage = {}
    if spec.type in ("NodePort", "LoadBalancer"):
        allocates = not spec.HasField("allocate_load_balancer_node_ports") or spec.allocate_load_balancer_node_ports
        if spec.type == "NodePort" or allocates:
            found["services.nodeports"] = Decimal(len(spec.ports))
        elif any(port.node_port for port in spec.ports):
            found["services.nodeports"] = Decimal(sum(1 for port in spec.ports if port.node_port))
    if spec.type == "LoadBalancer":
        found["services.loadbalancers"] = Decimal(1)
    return found


def _of_claim(claim: PersistentVolumeClaim) -> Usage:
    asked = _amount(claim.spec.resources.requests, "storage")
    found: Usage = {"requests.storage": asked}
    if claim.spec.storage_class_name:
        prefix = f"{claim.spec.storage_class_name}{STORAGE_CLASS}"
        found[f"{prefix}requests.storage"] = asked
        found[f"{prefix}persistentvolumeclaims"] = Decimal(1)
    return found


def _amount(amounts: Mapping[str, Quantity], name: str) -> Decimal:
    try:
        return quantity.parse(amounts[name].value) if name in amounts else Decimal(0)
    except quantity.QuantityError:
        return Decimal(0)


def _part(container: Container, part: str) -> Usage:
    amounts = getattr(container.resources, part)
    found = {name: _amount(amounts, name) for name in amounts}
    if part == "requests":
        # A limit without a request is the default of the request.
        for name in container.resources.limits:
            found.setdefault(name, _amount(container.resources.limits, name))
    return found


def pod_amounts(spec: PodSpec, part: str) -> Usage:
    """Return the sum of a pod's "requests" or "limits", with overhead."""
    containers = [_part(container, part) for container in spec.containers]
    inits = [(_part(container, part), container.restart_policy == "Always") for container in spec.init_containers]
    found = combine(containers, inits)
    for name in getattr(spec.resources, part):
        # Pod-level resources take precedence over those of the containers.
        found[name] = _amount(getattr(spec.resources, part), name)
    for name in spec.overhead:
        if part == "requests" or name in found:
            found[name] = found.get(name, Decimal(0)) + _amount(spec.overhead, name)
    return found


def unsaid(pod: Pod, names: Iterable[str]) -> list[str]:
    """Return the resources of a quota that at least one container of the pod does not specify."""
    missing: list[str] = []
    for name in names:
        if name not in _MUST_SAY:
            continue
        resource = name.removeprefix("requests.").removeprefix("limits.")
        limits = name.startswith("limits.")
        for container in chain(pod.spec.init_containers, pod.spec.containers):
            said = resource in container.resources.limits or (not limits and resource in container.resources.requests)
            whole = pod.spec.resources
            said = said or resource in whole.limits or (not limits and resource in whole.requests)
            if not said:
                missing.append(name)
                break
    return missing


def kinds_of(names: Iterable[str]) -> set[str]:
    """Return the qualified plurals of the kinds that use the given resource names."""
    found: set[str] = set()
    for name in names:
        if name.startswith(COUNT):
            found.add(name.removeprefix(COUNT))
        elif name in COUNTED:
            found.add(name)
        elif name.startswith("services."):
            found.add("services")
        elif STORAGE_CLASS in name or name == "requests.storage":
            found.add("persistentvolumeclaims")
        else:
            found.add("pods")
    return found


def applies(quota: ResourceQuota, resource: str, obj: Any) -> bool:
    """Return whether a quota counts an object. A quota with scopes counts only pods that match all of them."""
    scopes = [(scope, "Exists", frozenset[str]()) for scope in quota.spec.scopes]
    scopes += [
        (each.scope_name, each.operator, frozenset(each.values)) for each in quota.spec.scope_selector.match_expressions
    ]
    if not scopes:
        return True
    if resource != "pods":
        return False
    return all(_within(obj, *scope) for scope in scopes)


def _within(pod: Pod, scope: str, operator: str, values: frozenset[str]) -> bool:
    spec = pod.spec
    if scope in ("Terminating", "NotTerminating"):
        return spec.HasField("active_deadline_seconds") == (scope == "Terminating")
    if scope in ("BestEffort", "NotBestEffort"):
        return (qos_class(spec) == BEST_EFFORT) == (scope == "BestEffort")
    if scope == "PriorityClass":
        name = spec.priority_class_name
        if operator in ("Exists", "DoesNotExist"):
            return bool(name) == (operator == "Exists")
        return (name in values) == (operator == "In")
    if scope == "CrossNamespacePodAffinity":
        return _looks_elsewhere(spec.affinity)
    return False


def _looks_elsewhere(affinity: Affinity) -> bool:
    for part in (affinity.pod_affinity, affinity.pod_anti_affinity):
        terms = list(part.required_during_scheduling_ignored_during_execution)
        terms += [each.pod_affinity_term for each in part.preferred_during_scheduling_ignored_during_execution]
        if any(term.namespaces or term.HasField("namespace_selector") for term in terms):
            return True
    return False


def counted(quota: ResourceQuota, objects: Iterable[tuple[str, Any]]) -> Usage:
    """Return the usage of each resource of a quota. Objects are given with the qualified plural of their kind."""
    used: Usage = {name: Decimal(0) for name in quota.spec.hard}
    for resource, obj in objects:
        if applies(quota, resource, obj):
            for name, amount in usage(resource, obj).items():
                if name in used:
                    used[name] += amount
    return used


def shown(name: str, amount: Decimal) -> str:
    """Return an amount for a quota's status; bytes get binary suffixes."""
    return quantity.show(amount, binary=name.endswith(("memory", "storage")))
