"""Trees of owners and owned objects, with the health of each."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import TYPE_CHECKING, Any

from steersman import kinds
from steersman.messages import codec
from steersman.rules import selectors
from steersman.rules.conditions import is_ready
from steersman.rules.services.endpoints import takes_requests

from steer.columns import cells, registry

if TYPE_CHECKING:
    from google.protobuf.message import Message
    from steersman.batch.v1 import CronJob, Job
    from steersman.core.v1 import Node, PersistentVolumeClaim, Pod
    from steersman.discovery.v1 import EndpointSlice
    from steersman.messages.types import Object

GOOD, PROGRESSING, BAD, NEUTRAL = "good", "progressing", "bad", ""


@dataclass(frozen=True)
class Health:
    """The health of an object.

    Attributes:
        level: GOOD, PROGRESSING, BAD, or NEUTRAL for kinds without a health.
        text: a short summary.
    """

    level: str
    text: str = ""


@dataclass
class TreeNode:
    """An object in a tree, with the objects it owns."""

    obj: Any
    kind: kinds.Kind
    health: Health
    owned: list[TreeNode] = field(default_factory=list)
    note: str = ""

    @property
    def name(self) -> str:
        """The name as `Kind/name`."""
        return f"{self.kind.kind}/{self.obj.metadata.name}"


def health_of(obj: Any) -> Health:
    """Derive the health of an object from its status."""
    kind = kinds.of(obj)
    if obj.metadata.HasField("deletion_timestamp"):
        held = f", waiting for finalizers {', '.join(obj.metadata.finalizers)}" if obj.metadata.finalizers else ""
        return Health(PROGRESSING, f"terminating{held}")
    assess = _backup if kind.group == "backup.steersman.io" else _ASSESSORS.get(kind.kind)
    return assess(obj) if assess is not None else Health(NEUTRAL)


def _pod(pod: Pod) -> Health:
    word = registry.pod_status(pod)
    ready = sum(status.ready for status in pod.status.container_statuses)
    count = f"{word}, {ready}/{len(pod.spec.containers)} ready"
    if pod.status.phase == "Succeeded":
        return Health(GOOD, word)
    if is_ready(pod):
        return Health(GOOD, count)
    starting = word in ("Pending", "ContainerCreating", "PodInitializing", "Running") or word.startswith("Init:")
    bad = pod.status.phase == "Failed" or not starting or word.startswith("Init:E") or "BackOff" in word
    return Health(BAD if bad else PROGRESSING, count)


def _replicas(obj: Any) -> Health:
    status = obj.status
    if hasattr(status, "desired_number_scheduled"):
        wanted, ready = status.desired_number_scheduled, status.number_ready
    else:
        wanted, ready = obj.spec.replicas, status.ready_replicas
    text = f"{ready}/{wanted} ready"
    conditions = {each.type: each for each in getattr(status, "conditions", ())}
    stuck = conditions.get("Progressing")
    failing = conditions.get("ReplicaFailure")
    if failing is not None and failing.status == "True":
        return Health(BAD, f"{text}, {failing.reason}")
    if stuck is not None and stuck.status == "False":
        return Health(BAD, f"{text}, {stuck.reason}")
    observed = getattr(status, "observed_generation", 0)
    if obj.metadata.generation and observed < obj.metadata.generation:
        return Health(PROGRESSING, f"{text}, latest change not observed yet")
    if wanted == 0 and ready == 0:
        return Health(NEUTRAL, text)
    return Health(GOOD if ready >= wanted else PROGRESSING, text)


def _job(job: Job) -> Health:
    true = {each.type: each for each in job.status.conditions if each.status == "True"}
    if "Failed" in true:
        return Health(BAD, f"Failed: {true['Failed'].reason}")
    if "Complete" in true:
        return Health(GOOD, "Complete")
    if "Suspended" in true:
        return Health(NEUTRAL, "Suspended")
    return Health(PROGRESSING, f"{job.status.active} active, {job.status.succeeded} succeeded")


def _cron_job(cron_job: CronJob) -> Health:
    return Health(NEUTRAL, "Suspended" if cron_job.spec.suspend else f"{len(cron_job.status.active)} active")


def _slice(one: EndpointSlice) -> Health:
    ready = sum(map(takes_requests, one.endpoints))
    return Health(GOOD if ready else PROGRESSING, f"{ready}/{len(one.endpoints)} ready")


def _claim(claim: PersistentVolumeClaim) -> Health:
    phase = claim.status.phase or "Pending"
    return Health(GOOD if phase == "Bound" else BAD if phase == "Lost" else PROGRESSING, phase)


def _node(node: Node) -> Health:
    ready = is_ready(node)
    return Health(GOOD if ready else BAD, "Ready" if ready else "NotReady")


def _backup(obj: Message) -> Health:
    """Assess an object of the addon backup. The message of a schedule is a failure since its last success."""
    status = codec.encode(obj).get("status", {})
    phase, message = status.get("phase", ""), status.get("message", "")
    if phase == "Completed" or ("lastSuccessfulTime" in status and not message):
        return Health(GOOD, phase)
    if phase in ("Failed", "PartiallyFailed") or (message and not phase):
        return Health(BAD, message)
    return Health(PROGRESSING, message or phase) if phase else Health(NEUTRAL)


_ASSESSORS: dict[str, Callable[[Any], Health]] = {
    "Pod": _pod,
    "Deployment": _replicas,
    "ReplicaSet": _replicas,
    "StatefulSet": _replicas,
    "DaemonSet": _replicas,
    "ReplicationController": _replicas,
    "Job": _job,
    "CronJob": _cron_job,
    "EndpointSlice": _slice,
    "PersistentVolumeClaim": _claim,
    "Node": _node,
}


def owners_of(obj: Object, by_uid: dict[str, Object]) -> list[Object]:
    """Return the chain of owners of an object, topmost first."""
    found: list[Object] = []
    current = obj
    seen = {obj.metadata.uid}
    while True:
        references = sorted(current.metadata.owner_references, key=lambda reference: not reference.controller)
        above = next((by_uid[each.uid] for each in references if each.uid in by_uid), None)
        if above is None or above.metadata.uid in seen:
            return found[::-1]
        seen.add(above.metadata.uid)
        found.append(above)
        current = above


def build_tree(root: Any, objects: Iterable[Any]) -> TreeNode:
    """Return an object with everything it owns, directly or indirectly.

    A Service also gets the pods it selects; these are not expanded.
    """
    children: dict[str, list[Any]] = {}
    every = list(objects)
    for obj in every:
        for reference in obj.metadata.owner_references:
            children.setdefault(reference.uid, []).append(obj)

    def grow(obj: Any, above: frozenset[str]) -> TreeNode:
        branch = TreeNode(obj, kinds.of(obj), health_of(obj))
        below = above | {obj.metadata.uid}
        for child in _ordered(children.get(obj.metadata.uid, [])):
            if child.metadata.uid not in below:
                branch.owned.append(grow(child, below))
        if branch.kind.kind == "Service" and obj.spec.selector:
            wanted = selectors.of_map(obj.spec.selector)
            for pod in _ordered(every):
                same = pod.metadata.namespace == obj.metadata.namespace
                if same and kinds.of(pod).kind == "Pod" and wanted.matches(pod.metadata.labels):
                    branch.owned.append(TreeNode(pod, kinds.of(pod), health_of(pod), note="selected"))
        return branch

    return grow(root, frozenset())


def _ordered(objects: Sequence[Any]) -> list[Any]:
    def key(obj: Any) -> tuple[str, int, str]:
        # Newest ReplicaSet or revision first.
        revision = obj.metadata.annotations.get("deployment.kubernetes.io/revision", "0")
        return kinds.of(obj).kind, -int(revision) if revision.isdigit() else 0, obj.metadata.name

    return sorted(objects, key=key)


def rows(branch: TreeNode, now: datetime) -> list[tuple[str, Health, str]]:
    """Return the lines of a tree: name with connectors, health, age."""
    found: list[tuple[str, Health, str]] = []

    def walk(each: TreeNode, front: str, below: str) -> None:
        note = f" ({each.note})" if each.note else ""
        age = cells.age(each.obj.metadata.creation_timestamp, now)
        found.append((f"{front}{each.name}{note}", each.health, age))
        for index, child in enumerate(each.owned):
            last = index == len(each.owned) - 1
            walk(child, below + ("└─" if last else "├─"), below + ("  " if last else "│ "))

    walk(branch, "", "")
    return found
