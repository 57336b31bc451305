"""Literals of objects and of operations, as mutating policies write them."""

from __future__ import annotations

from typing import Any

import pytest
from steersman.apps.v1 import Deployment
from steersman.rules.cel.environment import Environment, ExpressionError
from steersman.rules.cel.field_names import FieldNames

ENVIRONMENT = Environment(FieldNames(), {"object": Deployment.DESCRIPTOR}, literals=Deployment.DESCRIPTOR)


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("Object{spec: Object.spec{replicas: 0, paused: false}}", {"spec": {"replicas": 0, "paused": False}}),
        ("Object{metadata: Object.metadata{labels: {'a': 'b'}}}", {"metadata": {"labels": {"a": "b"}}}),
        (
            "Object{spec: Object.spec{template: Object.spec.template{spec: Object.spec.template.spec{volumes: ["
            "Object.spec.template.spec.volumes{name: 'a', emptyDir: Object.spec.template.spec.volumes.emptyDir{}}]}}}}",
            {"spec": {"template": {"spec": {"volumes": [{"name": "a", "emptyDir": {}}]}}}},
        ),
        (
            "Object{spec: Object.spec{strategy: Object.spec.strategy{rollingUpdate: "
            "Object.spec.strategy.rollingUpdate{maxSurge: '25%', maxUnavailable: 1}}}}",
            {"spec": {"strategy": {"rollingUpdate": {"maxSurge": "25%", "maxUnavailable": 1}}}},
        ),
        (
            "[JSONPatch{op: 'add', path: '/metadata/labels/' + jsonpatch.escapeKey('a/b'), value: 'Object{}'}]",
            [{"op": "add", "path": "/metadata/labels/a~1b", "value": "Object{}"}],
        ),
        (
            "[JSONPatch{op: 'add', path: '/spec/template/spec/containers/-', value: "
            "Object.spec.template.spec.containers{name: 'c', resources: "
            "Object.spec.template.spec.containers.resources{limits: {'cpu': '1'}}}}]",
            [
                {
                    "op": "add",
                    "path": "/spec/template/spec/containers/-",
                    "value": {"name": "c", "resources": {"limits": {"cpu": "1"}}},
                }
            ],
        ),
    ],
)
def test_literals_are_plain_data(text: str, value: Any) -> None:
    assert ENVIRONMENT.compile(text).evaluate({}) == value


@pytest.mark.parametrize(
    ("text", "line", "column", "reason"),
    [
        ("Object{spec: Object.spec{replicaz: 3}}", 1, 34, "undefined field 'replicaz'"),
        ("Object{spec:\n Object.spec{replicas: 'a'}}", 2, 22, "expected type"),
        ("Object{spec: Object.spec.replicas{a: 3}}", 1, 14, "Object.spec.replicas is not an object: 'replicas'"),
        ("Object{spec: Object.specs{}}", 1, 14, "'specs'"),
    ],
)
def test_errors_have_the_positions_of_the_original(text: str, line: int, column: int, reason: str) -> None:
    with pytest.raises(ExpressionError, match=reason) as caught:
        ENVIRONMENT.compile(text)
    assert (caught.value.line, caught.value.column) == (line, column)
