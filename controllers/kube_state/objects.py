"""Metrics of nodes, namespaces, workloads and claims."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING

from steersman.core.v1.namespace_pb2 import Namespace
from steersman.core.v1.node_pb2 import Node
from steersman.core.v1.persistent_volume_claim_pb2 import PersistentVolumeClaim

from controllers.kube_state.pods import STATUSES
from controllers.kube_state.samples import Sample, one_of, resources

if TYPE_CHECKING:
    from controllers.ownership.kinds import Workload

# By kind and metric, the field with its value.
_FIELDS: dict[str, dict[str, str]] = {
    "deployment": {
        "metadata_generation": "metadata.generation",
        "spec_replicas": "spec.replicas",
        "status_observed_generation": "status.observed_generation",
        "status_replicas": "status.replicas",
        "status_replicas_available": "status.available_replicas",
        "status_replicas_ready": "status.ready_replicas",
        "status_replicas_unavailable": "status.unavailable_replicas",
        "status_replicas_updated": "status.updated_replicas",
    },
    "replicaset": {
        "spec_replicas": "spec.replicas",
        "status_replicas": "status.replicas",
        "status_ready_replicas": "status.ready_replicas",
    },
    "statefulset": {
        "replicas": "spec.replicas",
        "status_replicas": "status.replicas",
        "status_replicas_ready": "status.ready_replicas",
        "status_replicas_updated": "status.updated_replicas",
    },
    "daemonset": {
        "status_current_number_scheduled": "status.current_number_scheduled",
        "status_desired_number_scheduled": "status.desired_number_scheduled",
        "status_number_available": "status.number_available",
        "status_number_ready": "status.number_ready",
        "status_number_unavailable": "status.number_unavailable",
        "status_updated_number_scheduled": "status.updated_number_scheduled",
    },
    "job": {
        "spec_completions": "spec.completions",
        "status_active": "status.active",
        "status_failed": "status.failed",
        "status_succeeded": "status.succeeded",
    },
    "horizontalpodautoscaler": {
        "spec_max_replicas": "spec.max_replicas",
        "spec_min_replicas": "spec.min_replicas",
        "status_current_replicas": "status.current_replicas",
        "status_desired_replicas": "status.desired_replicas",
    },
}


def of_workload(kind: str) -> Callable[[Workload], Iterator[Sample]]:
    """Return the function that yields the metrics of an object of a kind, such as "deployment"."""
    fields = {f"kube_{kind}_{metric}": tuple(path.split(".")) for metric, path in _FIELDS[kind].items()}
    # Jobs have a label of their own.
    label = "job_name" if kind == "job" else kind

    def samples(obj: Workload) -> Iterator[Sample]:
        labels = {"namespace": obj.metadata.namespace, label: obj.metadata.name}
        for metric, (part, field) in fields.items():
            value = getattr(getattr(obj, part), field)
            yield Sample(metric, labels, getattr(value, "value", value))

    return samples


def of_node(node: Node) -> Iterator[Sample]:
    """Yield the metrics of a node."""
    labels, info = {"node": node.metadata.name}, node.status.node_info
    versions = {
        "kernel_version": info.kernel_version,
        "os_image": info.os_image,
        "container_runtime_version": info.container_runtime_version,
        "kubelet_version": info.kubelet_version,
    }
    yield Sample("kube_node_info", {**labels, **versions}, 1)
    yield Sample("kube_node_created", labels, node.metadata.creation_timestamp.seconds)
    yield Sample("kube_node_spec_unschedulable", labels, float(node.spec.unschedulable))
    for taint in node.spec.taints:
        yield Sample(
            "kube_node_spec_taint", {**labels, "key": taint.key, "value": taint.value, "effect": taint.effect}, 1
        )
    for condition in node.status.conditions:
        typed = {**labels, "condition": condition.type}
        yield from one_of("kube_node_status_condition", typed, "status", STATUSES, condition.status.lower())
    yield from resources("kube_node_status_capacity", labels, node.status.capacity)
    yield from resources("kube_node_status_allocatable", labels, node.status.allocatable)


def of_namespace(namespace: Namespace) -> Iterator[Sample]:
    """Yield the metrics of a namespace."""
    labels = {"namespace": namespace.metadata.name}
    yield Sample("kube_namespace_created", labels, namespace.metadata.creation_timestamp.seconds)
    phases = ("Active", "Terminating")
    yield from one_of("kube_namespace_status_phase", labels, "phase", phases, namespace.status.phase)


def of_claim(claim: PersistentVolumeClaim) -> Iterator[Sample]:
    """Yield the metrics of a claim."""
    labels = {"namespace": claim.metadata.namespace, "persistentvolumeclaim": claim.metadata.name}
    more = {"storageclass": claim.spec.storage_class_name, "volumename": claim.spec.volume_name}
    yield Sample("kube_persistentvolumeclaim_info", {**labels, **more}, 1)
    phases = ("Pending", "Bound", "Lost")
    yield from one_of("kube_persistentvolumeclaim_status_phase", labels, "phase", phases, claim.status.phase)
    requested = resources("", {}, claim.spec.resources.requests)
    for size in (each.value for each in requested if each.labels["resource"] == "storage"):
        yield Sample("kube_persistentvolumeclaim_resource_requests_storage_bytes", labels, size)
