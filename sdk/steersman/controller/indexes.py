"""Indexes that several controllers use on one informer.

pods.add_index(BY_NAMESPACE, namespace_of)
pods.by_index(BY_NAMESPACE, "default")
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from steersman.controller.informer import SharedObjects
from steersman.rules.owners import controller_of

if TYPE_CHECKING:
    from steersman.core.v1 import Pod, Service
    from steersman.rules.selectors import Selector

BY_UID, BY_NAMESPACE, BY_CONTROLLER, BY_NODE = "uid", "namespace", "controller", "node"
BY_LABEL, BY_SELECTOR = "label", "selector"
WITHOUT_CONTROLLER = "namespace of objects without a controller"


def uid_of(obj: Any) -> list[str]:
    """Index objects by their uid."""
    return [obj.metadata.uid]


def namespace_of(obj: Any) -> list[str]:
    """Index objects by their namespace."""
    return [obj.metadata.namespace]


def controller_uid_of(obj: Any) -> list[str]:
    """Index objects by the uid of their controller."""
    reference = controller_of(obj)
    return [reference.uid] if reference is not None else []


def orphan_namespace_of(obj: Any) -> list[str]:
    """Index the objects without a controller by their namespace."""
    return [obj.metadata.namespace] if controller_of(obj) is None else []


def node_of(pod: Pod) -> list[str]:
    """Index pods by their node."""
    return [pod.spec.node_name] if pod.spec.node_name else []


def label_of(obj: Any) -> list[str]:
    """Index objects by their namespace and each label, for `with_labels`."""
    # Equal maps of protobuf iterate in different orders, which would index an unchanged object again.
    return sorted(_label(obj.metadata.namespace, key, value) for key, value in obj.metadata.labels.items())


def with_labels(objects: SharedObjects[Any], namespace: str, labels: Mapping[str, str]) -> list[Any]:
    """Return the objects of a namespace that have all these labels, of which there must be at least one.

    Needs the index `BY_LABEL`. The time depends on the objects with the rarest of the labels, not on the namespace.
    """
    found = min((objects.by_index(BY_LABEL, _label(namespace, *label)) for label in sorted(labels.items())), key=len)
    return [obj for obj in found if all(obj.metadata.labels.get(key) == value for key, value in labels.items())]


def selected_by(pods: SharedObjects[Pod], namespace: str, selector: Selector) -> list[Pod]:
    """Return the pods of a namespace that a selector matches. Needs the indexes `BY_LABEL` and `BY_NAMESPACE`."""
    exact = {each.key: value for each in selector.requirements if (value := selector.exact(each.key)) is not None}
    found = with_labels(pods, namespace, exact) if exact else pods.by_index(BY_NAMESPACE, namespace)
    return [pod for pod in found if selector.matches(pod.metadata.labels)]


def selector_of(service: Service) -> list[str]:
    """Index Services by their namespace and one label of their selector, for `services_of`."""
    return [_label(service.metadata.namespace, *label) for label in sorted(service.spec.selector.items())[:1]]


def services_of(services: SharedObjects[Service], pod: Pod) -> list[Service]:
    """Return the Services that select a pod. Needs the index `BY_SELECTOR`."""
    labels = pod.metadata.labels
    found = [each for value in label_of(pod) for each in services.by_index(BY_SELECTOR, value)]
    return [each for each in found if all(labels.get(key) == value for key, value in each.spec.selector.items())]


def _label(namespace: str, key: str, value: str) -> str:
    return f"{namespace} {key}={value}"
