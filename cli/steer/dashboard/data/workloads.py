"""Workloads with their pods, images, rollouts and problems."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterable, Mapping, Sequence
from datetime import datetime
from typing import TYPE_CHECKING, Any, NamedTuple

from steersman import kinds
from steersman.controller.informer import Key
from steersman.dashboard.v1 import Health, ObjectRequest, Replica, SummaryRequest, Workload, WorkloadsResponse
from steersman.rules.conditions import FINISHED, job_end
from steersman.rules.owners import controller_of
from steersman.rules.pods.pod_security import template_of
from steersman.rules.workloads.revisions import revision_of

from steer.columns.cells import age
from steer.dashboard.data import health, summaries
from steer.dashboard.data.groups import Groups, itself
from steer.dashboard.data.live_kinds import Changes, LiveKinds
from steer.dashboard.data.replicas import replica_of, replicas
from steer.why.facts import Facts
from steer.why.registry import WORKLOADS, diagnose
from steer.why.workload import desired

if TYPE_CHECKING:
    from google.protobuf.message import Message
    from steersman.apps.v1 import Deployment, ReplicaSet
    from steersman.batch.v1 import CronJob, Job
    from steersman.core.v1 import Event, Pod
    from steersman.messages.types import Object

    from steer.objects import PodController

RESOURCES = (
    "deployments.apps",
    "statefulsets.apps",
    "daemonsets.apps",
    "replicasets.apps",
    "replicationcontrollers",
    "cronjobs.batch",
    "jobs.batch",
)
REVISION = "controller-revision-hash"


async def workloads(live: LiveKinds, request: SummaryRequest) -> AsyncIterator[WorkloadsResponse]:
    """Yield the workloads, then those that change."""
    wanted = dict.fromkeys((*RESOURCES, "pods", "events"), request.namespace)
    async with live.follow_readable(wanted) as followed:
        async for response in summaries.stream(
            followed,
            WorkloadSummaries(followed, request.namespace),
            lambda changed, removed: WorkloadsResponse(workloads=changed, removed=removed),
            lambda: WorkloadsResponse(complete=True),
        ):
            yield response


class _Pod(NamedTuple):
    obj: Any
    replica: Replica


def _pod(pod: Pod) -> _Pod:
    return _Pod(pod, replica_of(pod))


class WorkloadSummaries:
    """Workloads by uid. Pods without one are together, under the name of their namespace."""

    def __init__(self, followed: Mapping[str, Changes], namespace: str) -> None:
        self._namespace = namespace
        self._objects = [Groups(followed.get(each), _uids, itself) for each in RESOURCES]
        self._pods = Groups(followed.get("pods"), _workload_of, _pod)
        self._all_pods = followed["pods"].objects if "pods" in followed else None
        self._events = Groups(followed.get("events"), lambda event: [event.involved_object.uid], itself)

    def update(self) -> Iterable[str]:
        """Take in the changes."""
        changed = {uid for groups in (*self._objects, self._pods) for uid in groups.update()}
        for uid in self._events.update():
            changed.add(uid)
            for event in self._events[uid].values():
                # It may explain the state of a pod.
                pod = self._pod_of(event)
                changed.update(_workload_of(pod) if pod is not None else ())
        # A ReplicaSet is a part of its Deployment.
        return {self._owner(uid) or uid for uid in changed}

    def _pod_of(self, event: Event) -> Pod | None:
        about = event.involved_object
        if about.kind != "Pod" or self._all_pods is None:
            return None
        return self._all_pods.get(Key(about.namespace, about.name))

    def _members(self, uid: str) -> list[Any]:
        return [obj for groups in self._objects for obj in groups[uid].values()]

    def _get(self, uid: str) -> Any | None:
        return next((obj for obj in self._members(uid) if obj.metadata.uid == uid), None)

    def _owner(self, uid: str) -> str:
        obj = self._get(uid)
        reference = controller_of(obj) if obj is not None else None
        return reference.uid if reference is not None and self._get(reference.uid) is not None else ""

    def summary(self, key: str, now: datetime) -> Workload | None:
        """Return a workload."""
        obj = self._get(key)
        if obj is None:
            return self._single_pods(key.removeprefix("/"), now) if key.startswith("/") else None
        if self._owner(key) or (self._namespace and obj.metadata.namespace != self._namespace):
            return None
        kind = kinds.of(obj)
        owned = [each for each in self._members(key) if each is not obj]
        pods = self._pods_of(obj, owned)
        is_idle = _is_idle(obj, kind.kind)
        if kind.kind == "CronJob":
            shown = replicas(map(replica_of, owned), resource="jobs.batch")
        else:
            shown = replicas((each.replica for each in pods), 0 if is_idle else _wanted(obj, kind.kind))
        level, text = health.of(obj)
        rollout, problem = _rollout(obj, kind.kind), ""
        if rollout and level == Health.HEALTH_GOOD:
            level = Health.HEALTH_PROGRESSING
        if not is_idle and (level != Health.HEALTH_GOOD or shown.bad):
            problem = self._problem(obj, kind.kind, pods, owned, now)
            level = Health.HEALTH_BAD if problem and shown.bad else level
        return Workload(
            key=key,
            object=ObjectRequest(
                resource=kind.qualified_plural, namespace=obj.metadata.namespace, name=obj.metadata.name
            ),
            kind=kind.kind,
            health=level,
            text=text,
            idle=is_idle,
            created=obj.metadata.creation_timestamp.seconds,
            replicas=shown,
            images=_images(kind.kind, obj),
            old_images=_old_images(obj, owned) if kind.kind == "Deployment" else (),
            note=rollout or _schedule(obj, kind.kind, now),
            problem=problem,
        )

    def _pods_of(self, obj: PodController | CronJob, owned: Sequence[ReplicaSet | Job]) -> list[_Pod]:
        """Return the pods of a workload. Those of an earlier revision are marked as outdated."""
        newest = max(owned, key=revision_of, default=obj).metadata.uid
        revision = getattr(obj.status, "update_revision", "")
        found = []
        owners: Sequence[Object] = owned
        for owner in owners or [obj]:
            for each in self._pods[owner.metadata.uid].values():
                is_old = owner.metadata.uid != newest or bool(
                    revision and each.obj.metadata.labels.get(REVISION, revision) != revision
                )
                if is_old:
                    replica = Replica(outdated=True)
                    replica.MergeFrom(each.replica)
                    found.append(_Pod(each.obj, replica))
                else:
                    found.append(each)
        return found

    def _problem(
        self,
        obj: PodController | CronJob,
        kind: str,
        pods: Sequence[_Pod],
        owned: Sequence[ReplicaSet | Job],
        now: datetime,
    ) -> str:
        """Return the first cause that `steer why` names. Without nodes, it does not compare them with each pod."""
        facts = Facts(
            obj,
            now,
            events=[event for each in (obj, *owned) for event in self._events_of(each)],
            pods=[pod.obj for pod in pods],
            owned=owned,
            events_of_pods={pod.obj.metadata.name: self._events_of(pod.obj) for pod in pods},
        )
        return diagnose(kind, facts).problem

    def _events_of(self, obj: Object) -> list[Event]:
        return list(self._events[obj.metadata.uid].values())

    def _single_pods(self, namespace: str, now: datetime) -> Workload | None:
        """Return the pods of a namespace that belong to no workload."""
        found = list(self._pods[f"/{namespace}"].values())
        if not found or (self._namespace and namespace != self._namespace):
            return None
        shown = replicas(each.replica for each in found)
        worst = max(found, key=lambda each: each.replica.health)
        problem = ""
        if worst.replica.health in (Health.HEALTH_BAD, Health.HEALTH_PROGRESSING):
            problem = diagnose("Pod", Facts(worst.obj, now, events=self._events_of(worst.obj))).problem
            problem = f"{worst.replica.name}: {problem}" if problem else ""
        return Workload(
            key=f"/{namespace}",
            object=ObjectRequest(resource="pods", namespace=namespace),
            kind="Pod",
            health=worst.replica.health,
            text=f"{shown.good}/{len(found)} ready",
            idle=all(each.obj.status.phase in FINISHED for each in found) and not shown.bad,
            created=max(each.obj.metadata.creation_timestamp.seconds for each in found),
            replicas=shown,
            images=sorted({image for each in found for image in _images("Pod", each.obj)}),
            problem=problem,
        )


def _uids(obj: Object) -> list[str]:
    """Return the uid of a workload, and that of its owner."""
    reference = controller_of(obj)
    return [obj.metadata.uid, *([reference.uid] if reference is not None else [])]


def _workload_of(pod: Pod) -> list[str]:
    reference = controller_of(pod)
    return [
        reference.uid
        if reference is not None and reference.kind in (*WORKLOADS, "Job")
        else f"/{pod.metadata.namespace}"
    ]


def _images(kind: str, obj: Message) -> list[str]:
    template = template_of(kind, obj)
    return (
        list(dict.fromkeys(container.image for container in template.spec.containers)) if template is not None else []
    )


def _is_idle(obj: Any, kind: str) -> bool:
    """Return whether a workload has nothing to run: it has finished, is suspended or scaled to zero."""
    match kind:
        case "Job":
            end = job_end(obj)
            return bool(obj.spec.suspend or (end is not None and end.type == "Complete"))
        case "CronJob":
            return bool(obj.spec.suspend)
    return desired(obj) == 0


def _wanted(obj: Any, kind: str) -> int:
    match kind:
        case "Job":
            return int(obj.spec.completions if obj.spec.HasField("completions") else obj.spec.parallelism)
        case "CronJob":
            return 0
    return desired(obj)


def _old_images(deployment: Deployment, replica_sets: Sequence[ReplicaSet]) -> list[str]:
    """Return the images that a rollout replaces."""
    newest = max(replica_sets, key=revision_of, default=None)
    old = {image for each in replica_sets if each is not newest and each.status.replicas for image in _images("", each)}
    return sorted(old.difference(_images("", deployment)))


def _rollout(obj: Any, kind: str) -> str:
    """Return the progress of a rollout; empty: there is none."""
    if kind not in ("Deployment", "StatefulSet", "DaemonSet"):
        return ""
    wanted = desired(obj)
    updated = obj.status.updated_number_scheduled if kind == "DaemonSet" else obj.status.updated_replicas
    is_paused = getattr(obj.spec, "paused", False)
    return f"{'rollout paused, ' if is_paused else ''}{updated} of {wanted} updated" if updated < wanted else ""


def _schedule(obj: CronJob, kind: str, now: datetime) -> str:
    if kind != "CronJob":
        return ""
    last = obj.status.last_schedule_time
    return f"{obj.spec.schedule}, last {age(last, now)} ago" if last.seconds else str(obj.spec.schedule)
