"""Node affinity: the nodes that a pod may run on by its node selector and its required node affinity."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from steersman.core.v1.node_pb2 import Node
from steersman.core.v1.pod_pb2 import PodSpec
from steersman.core.v1.scheduling_pb2 import NodeSelectorTerm
from steersman.rules.selectors import Requirement, SelectorError, of_map, requirement

NAME_FIELD = "metadata.name"


@dataclass(frozen=True)
class NodeTerm:
    """A node selector term. A node must meet all its requirements; a term without any matches no node.

    Attributes:
        labels: requirements on the node's labels.
        names: requirements on the node's name.
    """

    labels: tuple[Requirement, ...]
    names: tuple[Requirement, ...] = ()

    def matches(self, labels: Mapping[str, str], fields: Mapping[str, str]) -> bool:
        """Return whether a node with these labels and fields meets all requirements."""
        for each in self.labels:
            if not each.matches(labels):
                return False
        return all(each.matches(fields) for each in self.names)


def node_term(message: NodeSelectorTerm) -> NodeTerm | None:
    """Read a node selector term; None if it can match no node."""
    if not message.match_expressions and not message.match_fields:
        return None
    try:
        labels = tuple(requirement(e.key, e.operator, e.values) for e in message.match_expressions)
    except SelectorError:
        return None
    names = []
    for entry in message.match_fields:
        if entry.key != NAME_FIELD or entry.operator not in ("In", "NotIn"):
            return None
        names.append(Requirement(entry.key, entry.operator, frozenset(entry.values)))
    return NodeTerm(labels, tuple(names))


def _merged(terms: Iterable[NodeTerm]) -> list[NodeTerm]:
    """Return terms that match the same nodes: `a in (1)` or `a in (2)` becomes `a in (1,2)`.

    A pod may name thousands of nodes, each in a term of its own.
    """
    values: dict[tuple[str, bool], set[str]] = {}
    others: dict[NodeTerm, None] = {}
    for term in terms:
        first, *more = (*term.labels, *term.names)
        if more or first.operator != "In":
            others[term] = None
        else:
            values.setdefault((first.key, bool(term.names)), set()).update(first.values)
    for (key, is_field), accepted in values.items():
        merged = (Requirement(key, "In", frozenset(accepted)),)
        others[NodeTerm((), merged) if is_field else NodeTerm(merged)] = None
    return [*others]


class NodeFilter:
    """The nodes that a pod may run on; compiled once for many nodes."""

    def __init__(self, spec: PodSpec) -> None:
        self._selector = of_map(spec.node_selector)
        affinity = spec.affinity.node_affinity
        self._terms: list[NodeTerm] | None = None
        if affinity.HasField("required_during_scheduling_ignored_during_execution"):
            required = affinity.required_during_scheduling_ignored_during_execution
            self._terms = _merged(
                term for each in required.node_selector_terms if (term := node_term(each)) is not None
            )

    def matches(self, node: Node) -> bool:
        """Return whether the node selector and one of the required terms match the node."""
        # A dict, which is faster than the map of a message: there may be thousands of terms.
        labels, fields = dict(node.metadata.labels), {NAME_FIELD: node.metadata.name}
        if not self._selector.matches(labels):
            return False
        return self._terms is None or any(term.matches(labels, fields) for term in self._terms)
