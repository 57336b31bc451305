"""The state of objects as metrics."""

from __future__ import annotations

from collections.abc import Iterable

from prometheus_client.parser import text_string_to_metric_families
from steersman import kinds, testing
from steersman.apps.v1 import Deployment
from steersman.controller.manager import Manager
from steersman.core.v1 import Node, Pod
from steersman.custom_resources import discovery
from steersman.manifests.files import parse
from steersman.messages import codec

from controllers.kube_state.backups import of_backup_object
from controllers.kube_state.objects import of_node, of_workload
from controllers.kube_state.page import KubeStatePage
from controllers.kube_state.pods import of_pod
from controllers.kube_state.samples import Sample, render
from host.addons import backup
from tests.support.eventually import eventually

OBJECTS = r"""
apiVersion: v1
kind: Pod
metadata:
  name: web-1
  namespace: shop
  uid: u1
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web, uid: r, controller: true}]
spec:
  nodeName: n1
  containers: [{name: main, image: web, resources: {requests: {cpu: 250m, memory: 1Mi}}}]
status:
  phase: Running
  conditions: [{type: Ready, status: "False"}]
  containerStatuses:
  - {name: main, image: web, imageID: "", ready: false, restartCount: 3, state: {waiting: {reason: 'Crash"Loop'}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec: {replicas: 3, selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: []}}}
status: {availableReplicas: 2}
---
apiVersion: v1
kind: Node
metadata: {name: n1}
status:
  allocatable: {cpu: "2", ephemeral-storage: 1Ki}
  conditions: [{type: Ready, status: "True"}]
"""


def parsed(samples: Iterable[Sample]) -> dict[str, float]:
    """Return the values that Prometheus would read, without zeros, by the metric and its last label."""
    families = text_string_to_metric_families(render(samples))
    found = [sample for family in families for sample in family.samples if sample.value]
    return {f"{each.name} {list(each.labels.values())[-1]}": each.value for each in found}


def test_metrics_have_the_names_and_values_of_kube_state_metrics() -> None:
    pod, deployment, node = (manifest.obj for manifest in parse(OBJECTS, "objects"))
    assert isinstance(pod, Pod) and isinstance(deployment, Deployment) and isinstance(node, Node)
    found = parsed(of_pod(pod))
    assert found["kube_pod_status_phase Running"] == found["kube_pod_status_ready false"] == 1
    assert "kube_pod_status_phase Pending" not in found
    assert found["kube_pod_container_status_restarts_total main"] == 3
    assert found['kube_pod_container_status_waiting_reason Crash"Loop'] == 1
    assert found["kube_pod_container_resource_requests core"] == 0.25
    assert found["kube_pod_container_resource_requests byte"] == 1 << 20
    assert found["kube_pod_owner true"] == 1
    of_deployment = parsed(of_workload("deployment")(deployment))
    assert of_deployment == {"kube_deployment_spec_replicas web": 3, "kube_deployment_status_replicas_available web": 2}
    of_n1 = parsed(of_node(node))
    assert of_n1["kube_node_status_condition true"] == 1
    assert (of_n1["kube_node_status_allocatable core"], of_n1["kube_node_status_allocatable byte"]) == (2, 1024)


def test_every_workload_has_its_fields() -> None:
    from controllers.kube_state.page import _KINDS

    for kind, samples in _KINDS.items():
        assert list(samples(kind()))


def test_a_backup_has_its_phase_and_time_and_a_schedule_its_last_success() -> None:
    status = {"phase": "Failed", "completionTime": "1970-01-01T00:01:00Z"}
    found = parsed(of_backup_object("Backup", {"metadata": {"name": "monday"}, "status": status}))
    assert sorted(found.values()) == [1, 60] and any("Failed" in name for name in found)
    status = {"lastSuccessfulTime": "1970-01-01T00:02:00Z", "message": "nightly-1 failed"}
    samples = of_backup_object("BackupSchedule", {"metadata": {"name": "nightly"}, "status": status})
    assert {each.name.removeprefix("steersman_backup_schedule_"): each.value for each in samples} == {
        "last_success_timestamp_seconds": 120,
        "failing": 1,
    }


async def test_the_page_has_backups_once_the_cluster_has_their_kind() -> None:
    async with testing.control_plane("apiserver") as plane:
        manager = Manager(plane.api, "kube-state")
        page = KubeStatePage(manager)
        async with manager:
            await plane.api.customresourcedefinitions.create(codec.decode_object(backup.objects()[1]))
            [kind] = await eventually(lambda: discovery.load(plane.api), 60)
            data = {"metadata": {"name": "monday"}, "spec": {"repository": "main"}}
            await plane.api.resource(kind).create(codec.decode(kind.message, data))
            await eventually(lambda: 'backup="monday",schedule="",phase="Pending"} 1' in page.render(), 60)
    for each in list(kinds.custom()):
        kinds.remove(each)
