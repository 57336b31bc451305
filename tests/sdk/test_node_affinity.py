"""Node affinity: merged terms match the same nodes as the terms that a pod has."""

from __future__ import annotations

import random

from steersman.core.v1 import Node, NodeSelectorTerm, PodSpec
from steersman.rules.pods.node_affinity import NAME_FIELD, NodeFilter


def term(source: random.Random) -> NodeSelectorTerm:
    made = NodeSelectorTerm()
    for _ in range(source.choice((0, 1, 1, 1, 2))):
        if source.random() < 0.3:
            operator = source.choice(("In", "NotIn"))
            made.match_fields.add(key=NAME_FIELD, operator=operator, values=[source.choice("abc")])
        else:
            operator = source.choice(("In", "In", "NotIn", "Exists"))
            values = source.sample("123", source.randrange(1, 3)) if operator != "Exists" else []
            made.match_expressions.add(key=source.choice("xy"), operator=operator, values=values)
    return made


def test_a_node_matches_if_it_matches_any_single_term() -> None:
    source = random.Random(1)
    seen = set()
    for _ in range(2000):
        terms = [term(source) for _ in range(source.randrange(5))]
        labels = {key: source.choice("123") for key in "xy" if source.random() < 0.7}
        node = Node(metadata={"name": source.choice("abc"), "labels": labels})

        def matches(some: list[NodeSelectorTerm], node: Node = node) -> bool:
            spec = PodSpec()
            required = spec.affinity.node_affinity.required_during_scheduling_ignored_during_execution
            required.SetInParent()
            required.node_selector_terms.extend(some)
            return NodeFilter(spec).matches(node)

        expected = any(matches([each]) for each in terms)
        assert matches(terms) == expected, (terms, node)
        seen.add((expected, len(terms)))
    assert len(seen) == 9
