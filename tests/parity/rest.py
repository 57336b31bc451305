"""Tells from the objects of a namespace whether a controller, the scheduler or a node still has work to do."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from tests.parity.clusters import Object
from tests.parity.nodes import FINISHED

_OBSERVING = ("Deployment", "ReplicaSet", "ReplicationController", "DaemonSet", "StatefulSet", "PodDisruptionBudget")
_CONTROLLER_FINALIZERS = {"foregroundDeletion", "orphan", "batch.kubernetes.io/job-tracking"}


def pending_work(objects: Sequence[Object]) -> list[str]:
    """Return the work that is left, such as "Pod/web is not scheduled"."""
    return [f"{obj['kind']}/{obj['metadata']['name']} {work}" for obj in objects for work in _work(obj, objects)]


def _work(obj: Object, objects: Sequence[Object]) -> Iterator[str]:
    metadata, status = obj["metadata"], obj.get("status", {})
    if "deletionTimestamp" in metadata:
        finalizers = metadata.get("finalizers", [])
        if not finalizers or _CONTROLLER_FINALIZERS.intersection(finalizers):
            yield "is being deleted"
        return
    owners = _owners(obj)
    if owners and owners.isdisjoint(each["metadata"]["uid"] for each in objects):
        yield "has lost its owners"
    if obj["kind"] in _OBSERVING and status.get("observedGeneration") != metadata.get("generation"):
        yield "is not observed"
    elif obj["kind"] in _BY_KIND:
        owned = [each for each in objects if metadata["uid"] in _owners(each)]
        yield from _BY_KIND[obj["kind"]](obj.get("spec", {}), status, owned)


def _owners(obj: Object) -> set[str]:
    return {owner["uid"] for owner in obj["metadata"].get("ownerReferences", [])}


def _condition(status: Object, name: str) -> Object:
    return next((each for each in status.get("conditions", []) if each["type"] == name), {})


def _active_and_ready(owned: Sequence[Object]) -> tuple[int, int]:
    active = [each["status"] for each in owned if each["kind"] == "Pod" and each["status"]["phase"] not in FINISHED]
    return len(active), sum(_condition(each, "Ready").get("status") == "True" for each in active)


def _pod(spec: Object, status: Object, _owned: Sequence[Object]) -> Iterator[str]:
    if spec.get("nodeName"):
        if "startTime" not in status:
            yield "is not started"
    elif spec["schedulerName"] == "default-scheduler" and not _condition(status, "PodScheduled"):
        yield "is not scheduled"
    elif status.get("nominatedNodeName"):
        yield "preempts"


def _replica_set(spec: Object, status: Object, owned: Sequence[Object]) -> Iterator[str]:
    active, ready = _active_and_ready(owned)
    if (status.get("replicas", 0), status.get("readyReplicas", 0)) != (active, ready):
        yield "has an outdated status"
    if active != spec["replicas"] and not _condition(status, "ReplicaFailure"):
        yield "is scaling"


def _deployment(spec: Object, status: Object, owned: Sequence[Object]) -> Iterator[str]:
    totals = {
        name: sum(each.get("status", {}).get(name, 0) for each in owned)
        for name in ("replicas", "readyReplicas", "availableReplicas")
    }
    if any(status.get(name, 0) != total for name, total in totals.items()):
        yield "has an outdated status"
    has_failed = _condition(status, "ReplicaFailure") or _condition(status, "Progressing").get("status") == "False"
    is_stuck = totals["readyReplicas"] < totals["replicas"] or has_failed
    is_done = {status.get("updatedReplicas", 0), *totals.values()} == {spec["replicas"]}
    if not (is_stuck or is_done or spec.get("paused")):
        yield "is rolling out"


def _stateful_set(spec: Object, status: Object, owned: Sequence[Object]) -> Iterator[str]:
    active, ready = _active_and_ready(owned)
    if (status.get("replicas", 0), status.get("readyReplicas", 0)) != (active, ready):
        yield "has an outdated status"
    strategy = spec["updateStrategy"]
    to_update = spec["replicas"] - strategy.get("rollingUpdate", {}).get("partition", 0)
    is_updating = strategy["type"] == "RollingUpdate" and status.get("updatedReplicas", 0) < to_update
    if ready == active and (active != spec["replicas"] or is_updating):
        yield "is rolling out"


def _daemon_set(spec: Object, status: Object, owned: Sequence[Object]) -> Iterator[str]:
    active, ready = _active_and_ready(owned)
    desired = status.get("desiredNumberScheduled", 0)
    if (desired, status.get("numberReady", 0)) != (active, ready):
        yield "has an outdated status"
    is_updating = (
        spec["updateStrategy"]["type"] == "RollingUpdate" and status.get("updatedNumberScheduled", 0) < desired
    )
    if ready == active and is_updating:
        yield "is rolling out"


def _job(_spec: Object, status: Object, owned: Sequence[Object]) -> Iterator[str]:
    active, ready = _active_and_ready(owned)
    if (status.get("active", 0), status.get("ready", 0)) != (active, ready) or status.get("uncountedTerminatedPods"):
        yield "has an outdated status"
    is_idle = any(_condition(status, name).get("status") == "True" for name in ("Complete", "Failed", "Suspended"))
    if is_idle == bool(active):
        yield "is starting or stopping pods"


def _service(spec: Object, _status: Object, owned: Sequence[Object]) -> Iterator[str]:
    if spec.get("selector") and spec["type"] != "ExternalName" and not owned:
        yield "has no EndpointSlice"


def _quota(spec: Object, status: Object, _owned: Sequence[Object]) -> Iterator[str]:
    if spec.get("hard") != status.get("hard"):
        yield "is not observed"


def _autoscaler(_spec: Object, status: Object, _owned: Sequence[Object]) -> Iterator[str]:
    if not status.get("conditions"):
        yield "is not observed"


_BY_KIND = {
    "Pod": _pod,
    "ReplicaSet": _replica_set,
    "ReplicationController": _replica_set,
    "Deployment": _deployment,
    "StatefulSet": _stateful_set,
    "DaemonSet": _daemon_set,
    "Job": _job,
    "Service": _service,
    "ResourceQuota": _quota,
    "HorizontalPodAutoscaler": _autoscaler,
}
