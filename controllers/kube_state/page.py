"""The page with the metrics of all objects, from the caches of the control loops."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

from google.protobuf.message import Message
from steersman.apps.v1.daemon_set_pb2 import DaemonSet
from steersman.apps.v1.deployment_pb2 import Deployment
from steersman.apps.v1.replica_set_pb2 import ReplicaSet
from steersman.apps.v1.stateful_set_pb2 import StatefulSet
from steersman.autoscaling.v2.horizontal_pod_autoscaler_pb2 import HorizontalPodAutoscaler
from steersman.batch.v1.job_pb2 import Job
from steersman.controller.manager import Manager
from steersman.core.v1.namespace_pb2 import Namespace
from steersman.core.v1.node_pb2 import Node
from steersman.core.v1.persistent_volume_claim_pb2 import PersistentVolumeClaim
from steersman.core.v1.pod_pb2 import Pod

from controllers.kube_state.objects import of_claim, of_namespace, of_node, of_workload
from controllers.kube_state.pods import of_pod
from controllers.kube_state.samples import Sample, render

PATH = "/metrics/kube-state"
_KINDS: dict[type[Message], Callable[[Any], Iterator[Sample]]] = {
    Pod: of_pod,
    Node: of_node,
    Namespace: of_namespace,
    PersistentVolumeClaim: of_claim,
    Deployment: of_workload("deployment"),
    ReplicaSet: of_workload("replicaset"),
    StatefulSet: of_workload("statefulset"),
    DaemonSet: of_workload("daemonset"),
    Job: of_workload("job"),
    HorizontalPodAutoscaler: of_workload("horizontalpodautoscaler"),
}


class KubeStatePage:
    """Renders the page on request. It is empty on replicas that do not lead, so that no object is counted twice."""

    def __init__(self, manager: Manager) -> None:
        """Use the informers of a manager that has not started."""
        self._manager = manager
        self._caches = [(manager.informer(kind).shared, samples) for kind, samples in _KINDS.items()]

    def render(self) -> str:
        """Return the metrics as text; a thread of the metrics server calls it."""
        if not self._manager.leads():
            return ""
        return render(sample for cache, samples in self._caches for obj in cache.list() for sample in samples(obj))
