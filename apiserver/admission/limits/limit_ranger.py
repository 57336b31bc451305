"""LimitRanger: sets default requests and limits of containers, and enforces the limits of a namespace."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from decimal import Decimal
from typing import TYPE_CHECKING

from steersman import quantity
from steersman.core.v1.limit_range_pb2 import LimitRange, LimitRangeItem
from steersman.core.v1.pod_pb2 import Pod
from steersman.rules import quota
from steersman.rules.pods.qos import qos_class
from typing_extensions import override

from apiserver import errors
from apiserver.admission.plugin import CREATE, UPDATE, AdmissionPlugin, WriteAttributes
from apiserver.registry.registry import Registry
from apiserver.watchcache.cache import WatchCache

if TYPE_CHECKING:
    from steersman.core.v1 import PersistentVolumeClaim, PodSpec
    from steersman.messages.types import Quantity

ANNOTATION = "kubernetes.io/limit-ranger"

Amounts = dict[str, Decimal]


class LimitRanger(AdmissionPlugin):
    """Applies every LimitRange of the namespace."""

    resources = ("pods", "persistentvolumeclaims")
    operations = (CREATE, UPDATE)

    def __init__(self, ranges: Registry) -> None:
        self._ranges = ranges

    @override
    def configuration(self) -> Sequence[WatchCache]:
        return (self._ranges.cache,)

    @override
    async def admit(self, write: WriteAttributes[Pod | PersistentVolumeClaim]) -> None:
        if write.operation == UPDATE and (write.old is None or _has_same_resources(write.obj, write.old)):
            return
        prefix = self._ranges.key(write.obj.metadata.namespace, "")
        cache = self._ranges.cache
        for key in list(cache.keys(prefix)):
            entry = cache.get(key)
            if entry is None:
                continue
            limits = LimitRange.FromString(entry.data)
            if isinstance(write.obj, Pod) and write.operation == CREATE:
                for item in limits.spec.limits:
                    if item.type == "Container" and (notes := set_defaults(write.obj.spec, item)):
                        write.obj.metadata.annotations[ANNOTATION] = f"LimitRanger plugin set: {'; '.join(notes)}"
                # The QoS class depends on requests and limits.
                write.obj.status.qos_class = qos_class(write.obj.spec)
            violations = list(_violations(write.obj, limits))
            if violations:
                name = write.obj.metadata.name or write.obj.metadata.generate_name
                raise errors.AdmissionDenied(
                    f"LimitRange {entry.name!r}", write.kind.qualified_plural, name, "; ".join(violations)
                )


def _has_same_resources(new: Pod | PersistentVolumeClaim, old: Pod | PersistentVolumeClaim) -> bool:
    if not (isinstance(new, Pod) and isinstance(old, Pod)):
        return new.spec == old.spec
    now, was = ([each.resources for each in (*pod.spec.init_containers, *pod.spec.containers)] for pod in (new, old))
    return now == was


def set_defaults(spec: PodSpec, item: LimitRangeItem) -> list[str]:
    """Set missing requests and limits, and return them in words.

    A container with a limit of its own requests as much, not the default.
    """
    notes = []
    for kind, containers in (("container", spec.containers), ("init container", spec.init_containers)):
        for container in containers:
            resources = container.resources
            requests = sorted(set(item.default_request) - set(resources.requests) - set(resources.limits))
            limits = sorted(set(item.default) - set(resources.limits))
            for name in requests:
                resources.requests[name] = item.default_request[name].value
            for name in limits:
                resources.limits[name] = item.default[name].value
            for word, names in (("request", requests), ("limit", limits)):
                if names:
                    notes.append(f"{', '.join(names)} {word} for {kind} {container.name}")
    return notes


def _violations(obj: Pod | PersistentVolumeClaim, limits: LimitRange) -> Iterator[str]:
    for item in limits.spec.limits:
        if not isinstance(obj, Pod) and item.type == "PersistentVolumeClaim":
            requests = _amounts(obj.spec.resources.requests)
            yield from _limit_violations("claim", item, requests, {})
        elif isinstance(obj, Pod) and item.type == "Pod":
            requests = quota.pod_amounts(obj.spec, "requests")
            yield from _limit_violations("pod", item, requests, quota.pod_amounts(obj.spec, "limits"))
        elif isinstance(obj, Pod) and item.type == "Container":
            for container in (*obj.spec.init_containers, *obj.spec.containers):
                requests, maxima = _amounts(container.resources.requests), _amounts(container.resources.limits)
                for name, amount in maxima.items():
                    requests.setdefault(name, amount)
                yield from _limit_violations(f"container {container.name!r}", item, requests, maxima)


def _amounts(amounts: Mapping[str, Quantity]) -> Amounts:
    found: Amounts = {}
    for name, amount in amounts.items():
        try:
            found[name] = quantity.parse(amount.value)
        except quantity.QuantityError:
            # Validation reports it.
            continue
    return found


def _limit_violations(what: str, item: LimitRangeItem, requests: Amounts, maxima: Amounts) -> Iterator[str]:
    """Compare requests with the minimum, requests and limits with the maximum, and both with the allowed ratio."""
    claim = item.type == "PersistentVolumeClaim"
    for name, bound in item.min.items():
        requested = requests.get(name)
        if requested is None:
            yield f"{what} must request at least {bound.value} of {name}"
        elif requested < quantity.parse(bound.value):
            yield f"{what} requests {quota.shown(name, requested)} of {name}, the minimum is {bound.value}"
    for name, bound in item.max.items():
        most = quantity.parse(bound.value)
        if not claim and name not in maxima:
            yield f"{what} must limit {name} to at most {bound.value}"
        for amount in {requests.get(name, Decimal(0)), maxima.get(name, Decimal(0))}:
            if amount > most:
                yield f"{what} uses {quota.shown(name, amount)} of {name}, the maximum is {bound.value}"
    for name, bound in item.max_limit_request_ratio.items():
        request, maximum = requests.get(name, Decimal(0)), maxima.get(name, Decimal(0))
        if not request or not maximum:
            yield f"{what} must both request and limit {name}, by a ratio of at most {bound.value}"
        elif maximum / request > quantity.parse(bound.value):
            yield f"{what} limits {name} to more than {bound.value} times its request"
