"""Expressions that would take too long: refused when they are written, or for the objects that are too large."""

from __future__ import annotations

import pytest
from steersman.core.v1 import ConfigMap, Pod
from steersman.rules.cel.environment import DYNAMIC, Environment, EvaluationError, ExpressionError
from steersman.rules.cel.field_names import FieldNames

NAMES = FieldNames()
ENVIRONMENT = Environment(NAMES, {"object": ConfigMap.DESCRIPTOR, "pod": Pod.DESCRIPTOR, "x": DYNAMIC})


def doubled(times: int) -> str:
    """Return an expression that doubles a text many times."""
    text = "object.metadata.name"
    for index in range(times):
        text = f"cel.bind(a{index}, {text}, a{index} + a{index})"
    return f"{text}.size() == 1"


@pytest.mark.parametrize(
    "text",
    [
        doubled(28),
        "lists.range(1000000).all(a, lists.range(1000000).all(b, a != b))",
        "object.data.all(a, object.data.all(b, (a + b).replace('', object.data[a]).replace('', object.data[b]) != ''))",
    ],
    ids=["doubled text", "ranges", "replaced text"],
)
def test_expressions_that_never_end_are_refused(text: str) -> None:
    with pytest.raises(ExpressionError, match="takes too long even for small objects"):
        ENVIRONMENT.compile(text)


def config_map(count: int, value: str) -> ConfigMap:
    made = ConfigMap()
    made.metadata.name = "a"
    for index in range(count):
        made.data[f"key{index}"] = value
    return made


def test_large_objects_are_measured_before_they_are_refused() -> None:
    expression = ENVIRONMENT.compile("object.data.all(k, object.data[k] != object.metadata.name)")
    assert expression.evaluate({"object": NAMES.convert(config_map(9_000, "v" * 100))}) is True
    search = ENVIRONMENT.compile("object.metadata.finalizers.all(f, !(f + 'x' in object.metadata.finalizers))")
    made = config_map(10, "v" * 100_000)
    made.metadata.finalizers.append("example.com/a")
    assert search.evaluate({"object": NAMES.convert(made)}) is True
    made.metadata.finalizers.extend(f"example.com/{index}" for index in range(9_000))
    with pytest.raises(EvaluationError, match="could take"):
        search.evaluate({"object": NAMES.convert(made)})


def test_the_engine_ends_long_loops() -> None:
    expression = ENVIRONMENT.compile("x.all(a, a >= 0)")
    assert expression.evaluate({"x": list(range(5_000))}) is True
    with pytest.raises(EvaluationError, match="Iteration budget exceeded"):
        expression.evaluate({"x": list(range(20_000))})


@pytest.mark.parametrize(
    "text",
    [
        "pod.spec.containers.all(c, c.image.startsWith('registry.example.com/'))",
        "pod.spec.containers.all(c, c.env.all(e, e.name.matches('^[A-Z_]+$') && !(e.name in pod.metadata.labels)))",
        "lists.range(size(pod.spec.containers)).all(i, pod.spec.containers[i].name != '')",
        "pod.spec.containers.map(c, c.name + ': ' + c.image).join(', ').contains('latest')",
        "pod.spec.containers.exists(c, quantity(c.resources.limits['memory']).isGreaterThan(quantity('4Gi')))",
    ],
)
def test_usual_policies_work_for_large_pods(text: str) -> None:
    pod = Pod()
    for index in range(30):
        container = pod.spec.containers.add(name=f"c{index}", image="registry.example.com/web:1.2")
        container.resources.limits["memory"] = "1Gi"
        for number in range(40):
            container.env.add(name=f"VARIABLE{number}", value="v" * 50)
    ENVIRONMENT.compile(text).evaluate({"pod": NAMES.convert(pod)})
