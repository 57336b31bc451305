"""Validation of pods, as one change each of a valid manifest."""

from __future__ import annotations

from typing import Any

import pytest
from steersman.rules.nodes.heartbeats import FAILOVER, FENCED

from tests.apiserver.kinds.cases import GONE, Changes, created, refused, refused_update

ONE = "spec/containers/0"
SHOWN = "spec.containers[0]"
CONTEXT = f"{ONE}/securityContext"
# A limit is also the default request.
PARTS = ("limits", "requests")
SPREAD = "spec/topologySpreadConstraints"
TERM = "spec/affinity/podAntiAffinity/preferredDuringSchedulingIgnoredDuringExecution/0/podAffinityTerm"
TERM_SHOWN = "spec.affinity.podAntiAffinity.preferredDuringSchedulingIgnoredDuringExecution[0].podAffinityTerm"


def volume(**source: Any) -> dict[str, Any]:
    return {"spec/volumes/1": {"name": "v", **source}}


@pytest.mark.parametrize(
    ("changes", "fields"),
    [
        ({}, []),
        ({"spec/hostAliases": [{"hostnames": ["a.b"]}]}, ["spec.hostAliases[0].ip"]),
        ({"spec/hostAliases": [{"ip": "192.0.2.1", "hostnames": ["A b"]}]}, ["spec.hostAliases[0].hostnames[0]"]),
        ({"spec/serviceAccountName": "A b"}, ["spec.serviceAccountName"]),
        ({"spec/priorityClassName": "A b"}, ["spec.priorityClassName"]),
        ({"spec/runtimeClassName": "A b"}, ["spec.runtimeClassName"]),
        ({"spec/preemptionPolicy": "Some"}, ["spec.preemptionPolicy"]),
        ({"spec/activeDeadlineSeconds": 2**31}, ["spec.activeDeadlineSeconds"]),
        ({"spec/readinessGates": [{"conditionType": "a b"}]}, ["spec.readinessGates[0].conditionType"]),
        ({"spec/schedulingGates": [{"name": "a/b"}, {"name": "a/b"}]}, ["spec.schedulingGates[1].name"]),
        ({"spec/dnsConfig": {"nameservers": ["here"]}}, ["spec.dnsConfig.nameservers[0]"]),
        ({"spec/dnsConfig": {"nameservers": ["192.0.2.1"] * 4}}, ["spec.dnsConfig.nameservers"]),
        ({"spec/dnsConfig": {"searches": ["a b"]}}, ["spec.dnsConfig.searches[0]"]),
        ({"spec/dnsConfig": {"searches": ["_sip._tcp.example.org.", "."]}}, []),
        ({"spec/dnsConfig": {"searches": ["a.b"] * 33}}, ["spec.dnsConfig.searches"]),
        ({"spec/dnsConfig": {"options": [{"value": "1"}]}}, ["spec.dnsConfig.options[0].name"]),
        ({"spec/os": {"name": "plan9"}}, ["spec.os.name"]),
        ({"spec/hostUsers": False, "spec/hostPID": True}, ["spec.hostPID"]),
        ({"spec/shareProcessNamespace": True, "spec/hostPID": True}, ["spec.shareProcessNamespace"]),
        ({"spec/overhead": {"cpu": "-1"}}, ["spec.overhead[cpu]"]),
        ({"spec/resources": {"requests": {"ephemeral-storage": 1}}}, ["spec.resources.requests[ephemeral-storage]"]),
        ({"spec/resourceClaims": [{"name": "c"}]}, ["spec.resourceClaims[0]"]),
        (
            {"metadata/annotations": {"controller.kubernetes.io/pod-deletion-cost": "1.5"}},
            ["metadata.annotations[controller.kubernetes.io/pod-deletion-cost]"],
        ),
        ({"spec/schedulingGates": [{"name": "a/b"}], "spec/nodeName": "n1"}, ["spec.nodeName"]),
    ],
)
def test_pods(changes: Changes, fields: list[str]) -> None:
    assert refused(created("v1", "Pod", changes)) == fields


@pytest.mark.parametrize(
    ("changes", "fields"),
    [
        ({SPREAD + "/0/nodeAffinityPolicy": "Sometimes"}, ["spec.topologySpreadConstraints[0].nodeAffinityPolicy"]),
        ({SPREAD + "/0/nodeTaintsPolicy": "Sometimes"}, ["spec.topologySpreadConstraints[0].nodeTaintsPolicy"]),
        ({SPREAD + "/0/minDomains": 2}, ["spec.topologySpreadConstraints[0].minDomains"]),
        (
            {SPREAD + "/0/matchLabelKeys": ["x"], SPREAD + "/0/labelSelector": GONE},
            ["spec.topologySpreadConstraints[0].matchLabelKeys"],
        ),
        (
            {
                SPREAD + "/1": {
                    "maxSkew": 2,
                    "topologyKey": "topology.kubernetes.io/zone",
                    "whenUnsatisfiable": "ScheduleAnyway",
                }
            },
            ["spec.topologySpreadConstraints[1]"],
        ),
        ({f"{TERM}/topologyKey": "a b"}, [f"{TERM_SHOWN}.topologyKey"]),
        ({f"{TERM}/topologyKey": ""}, [f"{TERM_SHOWN}.topologyKey"]),
        ({f"{TERM}/namespaces": ["A b"]}, [f"{TERM_SHOWN}.namespaces[0]"]),
        (
            {f"{TERM}/matchLabelKeys": ["x"], f"{TERM}/mismatchLabelKeys": ["x"]},
            [f"{TERM_SHOWN}.matchLabelKeys"],
        ),
        ({"spec/tolerations": [{"key": "a", "value": "b c"}]}, ["spec.tolerations[0].value"]),
        ({"spec/tolerations": [{"key": "a", "operator": "Gt", "value": "b"}]}, ["spec.tolerations[0].value"]),
    ],
)
def test_where_pods_may_run(changes: Changes, fields: list[str]) -> None:
    assert refused(created("v1", "Pod", changes)) == fields


@pytest.mark.parametrize(
    ("changes", "fields"),
    [
        ({f"{ONE}/env/1/valueFrom/fieldRef": {}}, [f"{SHOWN}.env[1].valueFrom.fieldRef.fieldPath"]),
        (
            {f"{ONE}/env/1/valueFrom/fieldRef/fieldPath": "spec.hostname"},
            [f"{SHOWN}.env[1].valueFrom.fieldRef.fieldPath"],
        ),
        ({f"{ONE}/env/1/valueFrom/fieldRef/fieldPath": "metadata.labels['app']"}, []),
        ({f"{ONE}/env/1/valueFrom/fieldRef/apiVersion": "v2"}, [f"{SHOWN}.env[1].valueFrom.fieldRef.apiVersion"]),
        (
            {f"{ONE}/env/2/valueFrom/resourceFieldRef/resource": "memory"},
            [f"{SHOWN}.env[2].valueFrom.resourceFieldRef.resource"],
        ),
        (
            {f"{ONE}/env/2/valueFrom/resourceFieldRef/divisor": "3"},
            [f"{SHOWN}.env[2].valueFrom.resourceFieldRef.divisor"],
        ),
        (
            {f"{ONE}/env/0": {"name": "A", "valueFrom": {"configMapKeyRef": {"name": "a"}}}},
            [f"{SHOWN}.env[0].valueFrom.configMapKeyRef.key"],
        ),
        ({f"{ONE}/env/0/name": "A=B"}, [f"{SHOWN}.env[0].name"]),
        ({f"{ONE}/envFrom/0/configMapRef/name": ""}, [f"{SHOWN}.envFrom[0].configMapRef.name"]),
        ({f"{ONE}/resources": {"requests": {"example.org/card": 1}}}, [f"{SHOWN}.resources.limits[example.org/card]"]),
        (
            {f"{ONE}/resources": {"limits": {"example.org/card": "0.5"}}},
            [f"{SHOWN}.resources.{part}[example.org/card]" for part in PARTS],
        ),
        (
            {f"{ONE}/resources": {"limits": {"example.org/card": 2}, "requests": {"example.org/card": 1}}},
            [f"{SHOWN}.resources.requests[example.org/card]"],
        ),
        ({f"{ONE}/resources": {"limits": {"gpu": 1}}}, [f"{SHOWN}.resources.{part}[gpu]" for part in PARTS]),
        (
            {f"{ONE}/resources": {"limits": {"hugepages-2Mi": "3Mi", "cpu": 1}}},
            [f"{SHOWN}.resources.{part}[hugepages-2Mi]" for part in PARTS],
        ),
        ({f"{ONE}/resources": {"limits": {"hugepages-2Mi": "4Mi"}}}, [f"{SHOWN}.resources"]),
        ({f"{ONE}/resources/claims": [{"name": "none"}]}, [f"{SHOWN}.resources.claims[0].name"]),
        (
            {f"{ONE}/resizePolicy": [{"resourceName": "disk", "restartPolicy": "NotRequired"}]},
            [f"{SHOWN}.resizePolicy[0].resourceName"],
        ),
        (
            {CONTEXT: {"privileged": True, "allowPrivilegeEscalation": False}},
            [f"{SHOWN}.securityContext.allowPrivilegeEscalation"],
        ),
        ({CONTEXT: {"runAsUser": -1}}, [f"{SHOWN}.securityContext.runAsUser"]),
        ({CONTEXT: {"procMount": "Unmasked"}}, [f"{SHOWN}.securityContext.procMount"]),
        (
            {CONTEXT: {"seccompProfile": {"type": "Localhost"}}},
            [f"{SHOWN}.securityContext.seccompProfile.localhostProfile"],
        ),
        (
            {f"{ONE}/livenessProbe/terminationGracePeriodSeconds": 0},
            [f"{SHOWN}.livenessProbe.terminationGracePeriodSeconds"],
        ),
        ({f"{ONE}/lifecycle/preStop": {"sleep": {"seconds": 31}}}, [f"{SHOWN}.lifecycle.preStop.sleep.seconds"]),
        ({f"{ONE}/volumeMounts/0/mountPropagation": "Bidirectional"}, [f"{SHOWN}.volumeMounts[0].mountPropagation"]),
        ({f"{ONE}/volumeMounts/0/recursiveReadOnly": "Enabled"}, [f"{SHOWN}.volumeMounts[0].recursiveReadOnly"]),
        ({f"{ONE}/volumeDevices": [{"name": "settings", "devicePath": "/dev/a"}]}, [f"{SHOWN}.volumeDevices[0].name"]),
        ({f"{ONE}/ports": [{"containerPort": 80, "hostPort": 80, "hostIP": "here"}]}, [f"{SHOWN}.ports[0].hostIP"]),
        (
            {"spec/hostNetwork": True, f"{ONE}/ports": [{"containerPort": 80, "hostPort": 81}]},
            [f"{SHOWN}.ports[0].hostPort"],
        ),
    ],
)
def test_containers(changes: Changes, fields: list[str]) -> None:
    assert refused(created("v1", "Pod", changes)) == fields


@pytest.mark.parametrize(
    ("changes", "fields"),
    [
        (volume(hostPath={"path": "/a", "type": "Folder"}), ["spec.volumes[1].hostPath.type"]),
        (volume(hostPath={"path": "/a/../b"}), ["spec.volumes[1].hostPath.path"]),
        (volume(nfs={"server": "s"}), ["spec.volumes[1].nfs.path"]),
        (volume(configMap={"name": "c", "items": [{"key": "k"}]}), ["spec.volumes[1].configMap.items[0].path"]),
        (volume(secret={"secretName": "s", "defaultMode": 512}), ["spec.volumes[1].secret.defaultMode"]),
        (volume(emptyDir={"sizeLimit": "-1"}), ["spec.volumes[1].emptyDir.sizeLimit"]),
        (
            volume(downwardAPI={"items": [{"path": "a", "fieldRef": {"fieldPath": "spec.nodeName"}}]}),
            ["spec.volumes[1].downwardAPI.items[0].fieldRef.fieldPath"],
        ),
        (
            volume(projected={"sources": [{"serviceAccountToken": {"path": "t", "expirationSeconds": 5}}]}),
            ["spec.volumes[1].projected.sources[0].serviceAccountToken.expirationSeconds"],
        ),
        (
            volume(projected={"sources": [{"secret": {"name": "s", "items": [{"key": "k", "path": "p"}] * 2}}]}),
            ["spec.volumes[1].projected.sources[0].secret"],
        ),
        (volume(ephemeral={}), ["spec.volumes[1].ephemeral.volumeClaimTemplate"]),
    ],
)
def test_volumes(changes: Changes, fields: list[str]) -> None:
    assert refused(created("v1", "Pod", changes)) == fields


def test_init_containers_may_have_one_port_of_the_node_one_after_the_other() -> None:
    ports = [{"containerPort": 80, "hostPort": 80}]
    assert refused(created("v1", "Pod", {"spec/initContainers/0/ports": ports, f"{ONE}/ports": ports})) == []


@pytest.mark.parametrize(
    ("changes", "fields"),
    [
        ({"spec/activeDeadlineSeconds": 5}, []),
        ({"spec/activeDeadlineSeconds": 20}, ["spec.activeDeadlineSeconds"]),
        ({"spec/activeDeadlineSeconds": GONE}, ["spec.activeDeadlineSeconds"]),
        ({"spec/tolerations/0/tolerationSeconds": 7}, []),
        ({"spec/tolerations/0/key": "b"}, ["spec.tolerations"]),
        ({"spec/nodeSelector/b": "c"}, []),
        ({"spec/nodeSelector": {"b": "c"}}, ["spec.nodeSelector"]),
    ],
)
def test_mutable_fields_of_a_gated_pod(changes: Changes, fields: list[str]) -> None:
    toleration = {"key": "a", "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 5}
    waiting: Changes = {
        "spec/activeDeadlineSeconds": 10,
        "spec/tolerations": [toleration],
        "spec/nodeSelector": {"a": "b"},
        "spec/schedulingGates": [{"name": "a/b"}],
    }
    assert refused_update(created("v1", "Pod", waiting), changes) == fields


@pytest.mark.parametrize(("node", "fields"), [("", []), ("n1", [f"metadata.annotations[{FAILOVER}]"])])
def test_a_pod_on_a_node_is_not_fenced_later(node: str, fields: list[str]) -> None:
    pod = created("v1", "Pod", {"spec/nodeName": node} if node else {})
    assert refused_update(pod, {"metadata/annotations": {FAILOVER: FENCED}}) == fields


def test_pod_defaults_do_not_apply_to_templates() -> None:
    changes: Changes = {
        "spec/hostNetwork": True,
        f"{ONE}/resources": {"limits": {"cpu": "0.3"}},
        f"{ONE}/ports": [{"containerPort": 80}],
    }
    pod = created("v1", "Pod", changes)
    assert pod.spec.enable_service_links
    assert pod.spec.containers[0].ports[0].host_port == 80
    assert "cpu" in pod.spec.containers[0].resources.requests
    template = created("v1", "PodTemplate", {f"template/{path}": value for path, value in changes.items()}).template
    assert not template.spec.HasField("enable_service_links")
    assert template.spec.containers[0].ports[0].host_port == 0
    assert not template.spec.containers[0].resources.requests


def test_both_names_of_the_account_say_the_same() -> None:
    for changes in ({"spec/serviceAccount": "a"}, {"spec/serviceAccountName": "a", "spec/serviceAccount": "b"}):
        spec = created("v1", "Pod", changes).spec
        assert (spec.service_account_name, spec.service_account) == ("a", "a")


def test_label_keys_become_expressions_with_the_pods_own_values() -> None:
    keys: Changes = {
        "metadata/labels": {"app": "web", "version": "2"},
        f"{SPREAD}/0/matchLabelKeys": ["version", "absent"],
        f"{TERM}/matchLabelKeys": ["version"],
    }
    pod = created("v1", "Pod", keys)
    assert refused(pod) == []
    preferred = pod.spec.affinity.pod_anti_affinity.preferred_during_scheduling_ignored_during_execution
    for term in (pod.spec.topology_spread_constraints[0], preferred[0].pod_affinity_term):
        (expression,) = term.label_selector.match_expressions
        assert (expression.key, expression.operator, list(expression.values)) == ("version", "In", ["2"])
    twice = created("v1", "Pod", {f"{SPREAD}/0/matchLabelKeys": ["app"]})
    assert refused(twice) == ["spec.topologySpreadConstraints[0].matchLabelKeys[0]"]


@pytest.mark.parametrize(
    ("image", "policy"),
    [
        ("nginx", "Always"),
        ("nginx:latest", "Always"),
        ("registry.example:5000/a/b", "Always"),
        ("localhost/a", "Always"),
        ("nginx:1", "IfNotPresent"),
        ("nginx@sha256:" + "a" * 64, "IfNotPresent"),
        ("nginx:latest@sha256:" + "a" * 64, "Always"),
        ("Nginx", "IfNotPresent"),
        ("a b", "IfNotPresent"),
        ("nginx:", "IfNotPresent"),
        ("a" * 64, "IfNotPresent"),
        ("a//b", "IfNotPresent"),
    ],
)
def test_the_pull_policy_of_untagged_images_is_always(image: str, policy: str) -> None:
    assert created("v1", "Pod", {f"{ONE}/image": image}).spec.containers[0].image_pull_policy == policy


def test_storage_of_a_pod_is_filled_in_as_a_volumes() -> None:
    disk = created("v1", "Pod", volume(azureDisk={"diskName": "d", "diskURI": "https://d"})).spec.volumes[1]
    azure = disk.volume_source.azure_disk
    assert (azure.caching_mode, azure.kind, azure.fs_type, azure.read_only) == ("ReadWrite", "Shared", "ext4", False)
    rbd = created("v1", "Pod", volume(rbd={"monitors": ["m"], "image": "i"})).spec.volumes[1].volume_source.rbd
    assert (rbd.pool, rbd.user, rbd.keyring) == ("rbd", "admin", "/etc/ceph/keyring")
    iscsi = created("v1", "Pod", volume(iscsi={"targetPortal": "t", "iqn": "iqn.2001-04.a:b"})).spec.volumes[1]
    assert iscsi.volume_source.iscsi.iscsi_interface == "default"
