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
from steersman.controller.informer import Informer
from steersman.controller.manager import Manager
from steersman.core.v1.namespace_pb2 import Namespace
from steersman.core.v1.node_pb2 import Node
from steersman.core.v1.persistent_volume_claim_pb2 import PersistentVolumeClaim
from steersman.core.v1.pod_pb2 import Pod
from steersman.kinds import Kind
from steersman.messages import codec

from component_base.api_object import ApiObject
from controllers.custom_resource_definition.informers import CustomInformers
from controllers.kube_state import backups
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
        self._of_backups: dict[Kind, Informer[Any]] = {}
        CustomInformers(manager, [self], backups.GROUP)

    def add_kind(self, kind: Kind, informer: Informer[ApiObject]) -> None:
        """Report the objects of a kind of the addon `backup`."""
        self._of_backups = {**self._of_backups, kind: informer}

    def remove_kind(self, kind: Kind) -> None:
        """Forget a kind, which is no longer served."""
        self._of_backups = {each: it for each, it in self._of_backups.items() if each.service != kind.service}

    def render(self) -> str:
        """Return the metrics as text; a thread of the metrics server calls it."""
        if not self._manager.leads():
            return ""
        return render(self._samples())

    def _samples(self) -> Iterator[Sample]:
        for cache, samples in self._caches:
            for obj in cache.list():
                yield from samples(obj)
        for kind, informer in self._of_backups.items():
            for obj in informer.shared.list():
                yield from backups.of_backup_object(kind.kind, codec.encode(obj))
