"""Validation of PodDisruptionBudgets, autoscalers, runtime classes and events."""

from __future__ import annotations

from datetime import UTC, datetime

import pytest
from steersman.rules.validation import certificates, signers
from steersman.server.pki import Authority

from tests.apiserver.kinds.cases import GONE, Changes, created, refused, refused_status, refused_update


@pytest.mark.parametrize(
    ("changes", "fields"),
    [
        ({}, []),
        ({"spec/maxUnavailable": 1}, ["spec"]),
        ({"spec/minAvailable": -1}, ["spec.minAvailable"]),
        ({"spec/minAvailable": "120%"}, ["spec.minAvailable"]),
        ({"spec/minAvailable": "many"}, ["spec.minAvailable"]),
        ({"spec/minAvailable": "\u0663%"}, ["spec.minAvailable"]),
        ({"spec/minAvailable": GONE, "spec/maxUnavailable": "0%"}, []),
        ({"spec/selector/matchLabels": {"a b": "c"}}, ["spec.selector.matchLabels"]),
        ({"spec/unhealthyPodEvictionPolicy": "Never"}, ["spec.unhealthyPodEvictionPolicy"]),
    ],
)
def test_budgets(changes: Changes, fields: list[str]) -> None:
    assert refused(created("policy/v1", "PodDisruptionBudget", changes)) == fields


CONDITION = {
    "type": "DisruptionAllowed",
    "status": "True",
    "reason": "SufficientPods",
    "lastTransitionTime": "2026-05-01T12:00:00Z",
}


@pytest.mark.parametrize(
    ("status", "fields"),
    [
        ({"conditions": [CONDITION]}, []),
        ({"conditions": [CONDITION, CONDITION]}, ["status.conditions[1].type"]),
        ({"conditions": [CONDITION | {"type": "a b"}]}, ["status.conditions[0].type"]),
        ({"conditions": [CONDITION | {"status": "Maybe"}]}, ["status.conditions[0].status"]),
        ({"conditions": [CONDITION | {"reason": "two words"}]}, ["status.conditions[0].reason"]),
        ({"conditions": [CONDITION | {"message": "x" * 40_000}]}, ["status.conditions[0].message"]),
        ({"conditions": [CONDITION | {"observedGeneration": -1}]}, ["status.conditions[0].observedGeneration"]),
        (
            {"conditions": [{"type": "A", "status": "True", "reason": "B"}]},
            ["status.conditions[0].lastTransitionTime"],
        ),
        ({"currentHealthy": -1}, ["status.currentHealthy"]),
    ],
)
def test_validation_of_a_disruption_budget(status: Changes, fields: list[str]) -> None:
    made = created("policy/v1", "PodDisruptionBudget")
    assert refused_status(made, {f"status/{name}": value for name, value in status.items()}) == fields


@pytest.mark.parametrize(
    ("changes", "fields"),
    [
        ({}, []),
        ({"spec/leaseDurationSeconds": 0}, ["spec.leaseDurationSeconds"]),
        ({"spec/strategy": "OldestEmulationVersion", "spec/preferredHolder": "two"}, []),
        ({"spec/strategy": "example.org/mine"}, []),
        ({"spec/strategy": "Newest"}, ["spec.strategy"]),
        ({"spec/strategy": "example.org/a b"}, ["spec.strategy"]),
        ({"spec/preferredHolder": "two"}, ["spec.preferredHolder"]),
        (
            {"metadata/ownerReferences": [{"apiVersion": "v1", "kind": "Event", "name": "a", "uid": "u"}]},
            ["metadata.ownerReferences[0]"],
        ),
    ],
)
def test_leases(changes: Changes, fields: list[str]) -> None:
    assert refused(created("coordination.k8s.io/v1", "Lease", changes)) == fields


def test_classes_of_the_cluster_are_nobodys_default() -> None:
    own = {"metadata/name": "system-node-critical", "value": 2_000_001_000}
    assert refused(created("scheduling.k8s.io/v1", "PriorityClass", own)) == []
    assert refused(created("scheduling.k8s.io/v1", "PriorityClass", own | {"globalDefault": True})) == ["metadata.name"]


def test_the_namespace_of_a_user_in_a_binding_is_ignored() -> None:
    user = {"apiGroup": "rbac.authorization.k8s.io", "kind": "User", "name": "ann", "namespace": "default"}
    assert refused(created("rbac.authorization.k8s.io/v1", "RoleBinding", {"subjects": [user]})) == []


@pytest.mark.parametrize(
    ("name", "valid"),
    [
        ("example.org/signer", True),
        ("kubernetes.io/kubelet-serving", True),
        ("example.org/namespace.name", True),
        ("kubernetes.io/legacy-unknown", False),
        ("example/signer", False),
        ("example.org/a/b", False),
        ("example.org/Signer", False),
        ("example.org/a..b", False),
        ("example.org/", False),
        ("example.org", False),
    ],
)
def test_names_of_signers(name: str, valid: bool) -> None:
    assert (signers.signer_name("spec.signerName", name) == []) is valid


def test_an_issued_certificate_contains_only_certificates() -> None:
    now = datetime.now(UTC)
    signed, key = Authority.create("test", now=now).issue("ann", now=now)
    assert certificates.certificate(signed + b"\nthe end\n" + signed) == []
    with_headers = signed.replace(b"CERTIFICATE-----\n", b"CERTIFICATE-----\nProc-Type: 4\n\n", 1)
    for wrong in (signed + key, with_headers, b"nothing"):
        assert [each.field for each in certificates.certificate(wrong)] == ["status.certificate"]


METRIC = "spec/metrics/{}"
UP = "spec/behavior/scaleUp"


@pytest.mark.parametrize(
    ("changes", "fields"),
    [
        ({}, []),
        ({"spec/maxReplicas": 1}, ["spec.maxReplicas"]),
        ({"spec/maxReplicas": 0}, ["spec.maxReplicas"]),
        ({"spec/minReplicas": 0}, []),
        ({"spec/minReplicas": 0, "spec/metrics": []}, ["spec.minReplicas"]),
        ({"spec/minReplicas": -1}, ["spec.minReplicas"]),
        (
            {"spec/scaleTargetRef": GONE},
            ["spec.scaleTargetRef.kind", "spec.scaleTargetRef.name", "spec.scaleTargetRef.apiVersion"],
        ),
        ({"spec/scaleTargetRef/apiVersion": ""}, ["spec.scaleTargetRef.apiVersion"]),
        ({"spec/scaleTargetRef/apiVersion": "a/b/c"}, ["spec.scaleTargetRef.apiVersion"]),
        ({"spec/scaleTargetRef/name": "a/b"}, ["spec.scaleTargetRef.name"]),
        ({"spec/metrics/0/type": "Guess"}, ["spec.metrics[0].type"]),
        ({"spec/metrics/0/type": "Pods"}, ["spec.metrics[0].resource", "spec.metrics[0].pods"]),
        ({"spec/metrics/0/resource/name": ""}, ["spec.metrics[0].resource.name"]),
        (
            {"spec/metrics/0/resource/target/averageUtilization": 0},
            ["spec.metrics[0].resource.target.averageUtilization"],
        ),
        (
            {"spec/metrics/0/resource/target/type": "Value"},
            [],
        ),
        (
            {"spec/metrics/0/resource/target/averageValue": "1"},
            ["spec.metrics[0].resource.target"],
        ),
        ({"spec/metrics/1/containerResource/container": ""}, ["spec.metrics[1].containerResource.container"]),
        (
            {"spec/metrics/2/pods/target": {"type": "AverageValue"}},
            ["spec.metrics[2].pods.target.averageValue"],
        ),
        ({"spec/metrics/2/pods/target/averageValue": "0"}, ["spec.metrics[2].pods.target.averageValue"]),
        ({"spec/metrics/2/pods/target/averageValue": "x"}, ["spec.metrics[2].pods.target.averageValue"]),
        ({"spec/metrics/2/pods/metric/name": ""}, ["spec.metrics[2].pods.metric.name"]),
        (
            {"spec/metrics/3/object/describedObject": GONE},
            [
                "spec.metrics[3].object.describedObject.kind",
                "spec.metrics[3].object.describedObject.name",
            ],
        ),
        (
            {"spec/metrics/4/external/metric/selector": {"matchExpressions": [{"key": "a", "operator": "In"}]}},
            ["spec.metrics[4].external.metric.selector.matchExpressions"],
        ),
        ({f"{UP}/policies/0/type": "Nodes"}, ["spec.behavior.scaleUp.policies[0].type"]),
        ({f"{UP}/policies/0/value": 0}, ["spec.behavior.scaleUp.policies[0].value"]),
        ({f"{UP}/policies/0/periodSeconds": 1801}, ["spec.behavior.scaleUp.policies[0].periodSeconds"]),
        ({f"{UP}/stabilizationWindowSeconds": 3601}, ["spec.behavior.scaleUp.stabilizationWindowSeconds"]),
        ({f"{UP}/selectPolicy": "Some"}, ["spec.behavior.scaleUp.selectPolicy"]),
        ({f"{UP}/tolerance": "-1"}, ["spec.behavior.scaleUp.tolerance"]),
    ],
)
def test_autoscalers(changes: Changes, fields: list[str]) -> None:
    assert refused(created("autoscaling/v2", "HorizontalPodAutoscaler", changes)) == fields


def test_defaults_of_an_autoscaler() -> None:
    changes: Changes = {"spec/minReplicas": GONE, "spec/metrics": GONE, "spec/behavior": {}}
    spec = created("autoscaling/v2", "HorizontalPodAutoscaler", changes).spec
    assert spec.min_replicas == 1
    [metric] = spec.metrics
    target = metric.resource.target
    assert (metric.resource.name, target.type, target.average_utilization) == ("cpu", "Utilization", 80)
    up, down = spec.behavior.scale_up, spec.behavior.scale_down
    assert [(each.type, each.value, each.period_seconds) for each in up.policies] == [
        ("Pods", 4, 15),
        ("Percent", 100, 15),
    ]
    assert [(each.type, each.value, each.period_seconds) for each in down.policies] == [("Percent", 100, 15)]
    assert (up.stabilization_window_seconds, down.HasField("stabilization_window_seconds")) == (0, False)
    plain = created("autoscaling/v2", "HorizontalPodAutoscaler", {"spec/behavior": GONE})
    assert not plain.spec.HasField("behavior")


@pytest.mark.parametrize(
    ("changes", "fields"),
    [
        ({}, []),
        ({"handler": ""}, ["handler"]),
        ({"handler": "Run C"}, ["handler"]),
        ({"overhead/podFixed/cpu": "much"}, ["overhead.podFixed[cpu]"]),
        ({"overhead/podFixed/cpu": "-1"}, ["overhead.podFixed[cpu]"]),
        ({"scheduling/nodeSelector": {"a b": "c"}}, ["scheduling.nodeSelector"]),
        ({"scheduling/tolerations/0": {"operator": "Equal"}}, ["scheduling.tolerations[0].operator"]),
        ({"scheduling/tolerations": [{"key": "a", "operator": "Exists"}] * 2}, ["scheduling.tolerations[1]"]),
    ],
)
def test_runtime_classes(changes: Changes, fields: list[str]) -> None:
    assert refused(created("node.k8s.io/v1", "RuntimeClass", changes)) == fields


def test_the_handler_of_a_runtime_class_stays() -> None:
    made = created("node.k8s.io/v1", "RuntimeClass")
    assert refused_update(made, {"overhead/podFixed/cpu": "1"}) == []
    assert refused_update(made, {"handler": "other"}) == ["handler"]
