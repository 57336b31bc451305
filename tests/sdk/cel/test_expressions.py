"""Expressions on objects, with the names and forms that fields have in manifests."""

from __future__ import annotations

from typing import Any

import pytest
import yaml
from steersman.apps.v1 import Deployment
from steersman.messages import codec
from steersman.rules.cel.environment import BOOL, DYNAMIC, STRING, Environment, EvaluationError, ExpressionError
from steersman.rules.cel.field_names import FieldNames

DEPLOYMENT = """
metadata:
  name: web-3
  namespace: shop
  creationTimestamp: "2026-01-31T12:00:00Z"
  labels: {app: web, env: prod}
  annotations: {owner: someone}
spec:
  replicas: 3
  selector: {matchLabels: {app: web}}
  strategy: {rollingUpdate: {maxSurge: 25%, maxUnavailable: 1}}
  template:
    metadata: {labels: {app: web}}
    spec:
      securityContext: {runAsNonRoot: true}
      containers:
      - name: c1
        image: registry.example.com/web:1.2
        imagePullPolicy: Always
        ports: [{containerPort: 80}]
        livenessProbe: {httpGet: {port: http, path: /}}
        env: [{name: A, valueFrom: {configMapKeyRef: {name: settings, key: a}}}]
        resources: {limits: {cpu: 500m, memory: 1Gi}}
        securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
      - name: c2
        image: registry.example.com/side:1
        resources: {limits: {cpu: '1', memory: 64Mi}}
      volumes:
      - {name: data, hostPath: {path: /srv}}
      - {name: scratch, emptyDir: {sizeLimit: 1Gi}}
"""
TRUE = """
object.spec.replicas <= 5 && object.metadata.name.startsWith('web')
object.spec.template.spec.containers.all(c, c.image.startsWith('registry.example.com/'))
has(object.metadata.labels) && 'env' in object.metadata.labels && object.metadata.labels['env'] == 'prod'
!has(object.spec.template.spec.hostNetwork) || object.spec.template.spec.hostNetwork == false
object.spec.template.spec.containers.exists(c, has(c.securityContext) && has(c.securityContext.capabilities) \
&& c.securityContext.capabilities.drop.exists_one(x, x == 'ALL'))
object.spec.template.spec.containers.filter(c, !has(c.ports)).map(c, c.name) == ['c2']
object.spec.template.spec.containers.all(c, c.imagePullPolicy in ['', 'Always', 'IfNotPresent'])
oldObject == null || object.spec.replicas >= oldObject.spec.replicas
object.?metadata.?labels[?'env'].orValue('') == 'prod'
object.spec.template.spec.?securityContext.?runAsNonRoot.orValue(false)
object.metadata.namespace == 'shop' && object.metadata.__namespace__ == 'shop' && 'a.__for__' == 'a.' + '__for__'
timestamp(object.metadata.creationTimestamp) < timestamp('2026-02-01T00:00:00Z')
quantity(object.spec.template.spec.containers[0].resources.limits.memory).isLessThan(quantity('2Gi'))
object.spec.template.spec.containers.all(c, quantity(c.resources.limits['cpu']).compareTo(quantity('1')) <= 0)
object.spec.template.spec.volumes.exists(v, has(v.hostPath) && v.hostPath.path == '/srv')
object.spec.template.spec.volumes.exists(v, v.?hostPath.?path.orValue('') == '/srv')
object.spec.template.spec.volumes.exists(v, !has(v.hostPath) && v.emptyDir.sizeLimit == '1Gi')
object.spec.template.spec.containers[0].livenessProbe.httpGet.port == 'http'
object.spec.template.spec.containers[0].env[0].valueFrom.configMapKeyRef.name == 'settings'
object.spec.strategy.rollingUpdate.maxSurge == '25%' && object.spec.strategy.rollingUpdate.maxUnavailable == 1
has(object.spec.strategy.rollingUpdate.maxSurge)
object.spec.?strategy.?rollingUpdate.?maxSurge.orValue(0) == '25%'
object.spec.strategy.rollingUpdate.?maxUnavailable.orValue(0) == 1
type(object.spec.strategy.rollingUpdate.maxUnavailable) == int
"""


def deployment() -> Any:
    return codec.decode(Deployment, yaml.safe_load(DEPLOYMENT))


NAMES = FieldNames()
ENVIRONMENT = Environment(NAMES, {"object": Deployment.DESCRIPTOR, "oldObject": Deployment.DESCRIPTOR})
VALUES = {"object": NAMES.convert(deployment()), "oldObject": None}


@pytest.mark.parametrize("text", TRUE.strip().splitlines())
def test_expressions_of_policies_hold_for_messages(text: str) -> None:
    assert ENVIRONMENT.compile(text, returns=BOOL).evaluate(VALUES) is True


@pytest.mark.parametrize("text", TRUE.strip().splitlines())
def test_expressions_without_types_hold_for_plain_data(text: str) -> None:
    environment = Environment(NAMES, {"object": DYNAMIC, "oldObject": DYNAMIC})
    plain = {"object": codec.encode(deployment()), "oldObject": None}
    try:
        assert environment.compile(text, returns=BOOL).evaluate(plain) is True
    except EvaluationError as error:
        # Plain data has no field that is not set.
        assert ("imagePullPolicy" in text and "No such key" in str(error)) or "Key not found" in str(error)


@pytest.mark.parametrize(
    ("text", "line", "column", "reason"),
    [
        ("object.spec.replicaz == 1", 1, 12, "undefined field 'replicaz'"),
        ("object.spec.replicas == 1 &&\n  object.spec.replicas == 'a'", 2, 24, "no matching overload"),
        ("object.spec.replicas ==", 1, 24, "Syntax error"),
        ("spec.replicas == 1", 1, 5, "undeclared reference to 'spec.replicas'"),
        ("object.spec.strategy.rollingUpdate.maxSurge.intVal == 1 && unknown()", 1, 67, "undeclared reference"),
    ],
)
def test_errors_have_positions(text: str, line: int, column: int, reason: str) -> None:
    with pytest.raises(ExpressionError, match=reason) as caught:
        ENVIRONMENT.compile(text, returns=BOOL)
    assert (caught.value.line, caught.value.column) == (line, column)


def test_the_type_of_the_result_is_checked() -> None:
    with pytest.raises(ExpressionError, match="the result must be bool, and is int"):
        ENVIRONMENT.compile("object.spec.replicas", returns=BOOL)
    assert ENVIRONMENT.compile("object.metadata.name", returns=(STRING, BOOL)).type == STRING


def test_variables_are_defined_by_expressions() -> None:
    environment = ENVIRONMENT.define("variables.replicas", ENVIRONMENT.compile("object.spec.replicas"))
    surge = environment.compile("object.spec.?strategy.?rollingUpdate.?maxSurge")
    environment = environment.define("variables.surge", surge)
    expression = environment.compile(
        "variables.surge.orValue('') == '25%' && [1, 2].all(i, i < variables.replicas) && variables.replicas * 2 == 6"
    )
    assert expression.evaluate(VALUES) is True
    with pytest.raises(ExpressionError, match=r"no matching overload"):
        environment.compile("variables.replicas == 'a'")


def test_a_variable_without_a_value_matters_only_where_it_is_used() -> None:
    wrong = ENVIRONMENT.compile("object.metadata.labels['missing']")
    environment = ENVIRONMENT.define("variables.wrong", wrong)
    assert environment.compile("object.spec.replicas == 3 || variables.wrong == ''").evaluate(VALUES) is True
    with pytest.raises(EvaluationError, match="missing"):
        environment.compile("object.spec.replicas == 4 || variables.wrong == ''").evaluate(VALUES)


def test_a_loop_cannot_hide_what_a_variable_uses() -> None:
    environment = ENVIRONMENT.define("variables.replicas", ENVIRONMENT.compile("object.spec.replicas"))
    with pytest.raises(ExpressionError, match="the variable 'object' of a loop needs another name"):
        environment.compile("[1, 2].exists(object, object == variables.replicas)")


def test_variables_cannot_grow_without_end() -> None:
    environment = ENVIRONMENT.define("variables.a0", ENVIRONMENT.compile("object.metadata.name"))
    with pytest.raises(ExpressionError, match="too long"):
        for index in range(30):
            text = f"variables.a{index} + variables.a{index}"
            environment = environment.define(f"variables.a{index + 1}", environment.compile(text))


def test_objects_say_what_they_are() -> None:
    expression = ENVIRONMENT.compile("object.kind == 'Deployment' && object.apiVersion == 'apps/v1'")
    assert expression.evaluate(VALUES) is True


def test_empty_and_endless_texts_are_refused() -> None:
    with pytest.raises(ExpressionError, match="required"):
        ENVIRONMENT.compile(" \n")
    with pytest.raises(ExpressionError, match="at most 20000"):
        ENVIRONMENT.compile("1 == 1 && " * 3000 + "true")
    with pytest.raises(ExpressionError, match="recursion limit"):
        ENVIRONMENT.compile("(" * 5000 + "1" + ")" * 5000)
