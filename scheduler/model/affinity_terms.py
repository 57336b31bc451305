"""Pod affinity terms and node selector terms as hashable values."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import NamedTuple

from steersman import deprecated
from steersman.core.v1 import PodAffinityTerm
from steersman.rules.selectors import IN, NOT_IN, Requirement, Selector, selector_of


@dataclass(frozen=True)
class PodSelector:
    """Selects pods by namespace and labels.

    Attributes:
        namespaces: names of namespaces.
        namespace_selector: selects further namespaces by label, or None.
        selector: selects pods by label.
        terminating: whether terminating pods are selected as well.
    """

    namespaces: frozenset[str]
    namespace_selector: Selector | None
    selector: Selector
    terminating: bool = True

    @property
    def by_namespace_labels(self) -> bool:
        """True if the result depends on the labels of namespaces."""
        return self.namespace_selector is not None

    def has_namespace(self, namespace: str, labels: Mapping[str, str]) -> bool:
        """Return whether a namespace with these labels is selected."""
        if namespace in self.namespaces:
            return True
        return self.namespace_selector is not None and self.namespace_selector.matches(labels)

    def matches(self, namespace: str, namespace_labels: Mapping[str, str], labels: Mapping[str, str]) -> bool:
        """Return whether a pod with these labels in this namespace is selected."""
        return self.has_namespace(namespace, namespace_labels) and self.selector.matches(labels)


@dataclass(frozen=True)
class AllSelectors:
    """Selects the pods that all of several selectors select."""

    selectors: tuple[PodSelector, ...]

    @property
    def terminating(self) -> bool:
        """True if terminating pods are selected as well."""
        return all(pod_selector.terminating for pod_selector in self.selectors)

    @property
    def by_namespace_labels(self) -> bool:
        """True if the result depends on the labels of namespaces."""
        return any(pod_selector.by_namespace_labels for pod_selector in self.selectors)

    def matches(self, namespace: str, namespace_labels: Mapping[str, str], labels: Mapping[str, str]) -> bool:
        """Return whether a pod with these labels in this namespace is selected."""
        return all(pod_selector.matches(namespace, namespace_labels, labels) for pod_selector in self.selectors)


class Term(NamedTuple):
    """A pod (anti-)affinity term.

    Attributes:
        pod_selector: selects the other pods.
        topology_key: node label that defines the topology domains.
    """

    pod_selector: PodSelector
    topology_key: str


def with_keys(selector: Selector, labels: Mapping[str, str], keys: object, operator: str = IN) -> Selector:
    """Restrict a selector to pods whose values under the keys equal (IN) or differ from (NOT_IN) these labels."""
    extra = tuple(
        Requirement(key, operator, frozenset((labels[key],)))
        for key in keys  # type: ignore[attr-defined]
        if key in labels
    )
    return Selector((*selector.requirements, *extra)) if extra else selector


def term_of(message: PodAffinityTerm, namespace: str, labels: Mapping[str, str]) -> Term:
    """Read a term of a pod with these labels in this namespace."""
    namespaces = frozenset(message.namespaces)
    namespace_selector: Selector | None = None
    if message.HasField("namespace_selector"):
        namespace_selector = selector_of(message.namespace_selector, True)
    elif not namespaces:
        namespaces = frozenset((namespace,))
    selector = selector_of(message.label_selector, message.HasField("label_selector"))
    selector = with_keys(selector, labels, message.match_label_keys)
    selector = with_keys(selector, labels, message.mismatch_label_keys, NOT_IN)
    return Term(PodSelector(namespaces, namespace_selector, selector), message.topology_key)


deprecated.install(__name__)
