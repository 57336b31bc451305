"""Rollout status and revision history."""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, NamedTuple

from steersman.rules.workloads.revisions import REVISION

from steer.errors import CommandError

if TYPE_CHECKING:
    from steersman.apps.v1 import DaemonSet, Deployment, StatefulSet
    from steersman.messages.types import Object

CAUSE = "kubernetes.io/change-cause"
HASH_LABEL = "pod-template-hash"
# Annotations that belong to the Deployment and not to a revision; a rollback keeps them.
OWN_ANNOTATIONS = frozenset(
    {
        REVISION,
        "deployment.kubernetes.io/revision-history",
        "deployment.kubernetes.io/desired-replicas",
        "deployment.kubernetes.io/max-replicas",
        "kubectl.kubernetes.io/last-applied-configuration",
    }
)


class RolloutStatus(NamedTuple):
    """The status of a rollout as text, and whether it has finished."""

    text: str
    done: bool


def progress(obj: Any, name: str) -> RolloutStatus:
    """Return the rollout status of a Deployment, DaemonSet or StatefulSet.

    Raises:
        CommandError: the rollout failed, or the update strategy has no rollouts.
    """
    kind = obj.DESCRIPTOR.name
    if kind != "Deployment" and obj.spec.update_strategy.type not in ("", "RollingUpdate"):
        raise CommandError(
            f"rollout status requires the RollingUpdate strategy; {name} uses {obj.spec.update_strategy.type}"
        )
    if obj.status.observed_generation < obj.metadata.generation:
        return RolloutStatus(f"{name}: waiting for the spec update to be observed", done=False)
    if kind == "Deployment":
        return _deployment(obj, name)
    return _daemon_set(obj, name) if kind == "DaemonSet" else _stateful_set(obj, name)


def _deployment(obj: Deployment, name: str) -> RolloutStatus:
    spec, status = obj.spec, obj.status
    for condition in status.conditions:
        if condition.type == "Progressing" and condition.reason == "ProgressDeadlineExceeded":
            cause = _why(obj) or condition.message
            raise CommandError(f"{name} exceeded its progress deadline ({spec.progress_deadline_seconds} s): {cause}")
    if status.updated_replicas < spec.replicas:
        return RolloutStatus(
            f"{name}: {status.updated_replicas} of {spec.replicas} new replicas have been updated", done=False
        )
    if status.replicas > status.updated_replicas:
        left = status.replicas - status.updated_replicas
        return RolloutStatus(f"{name}: {left} old replicas are pending termination", done=False)
    if status.available_replicas < status.updated_replicas:
        text = f"{name}: {status.available_replicas} of {status.updated_replicas} updated replicas are available"
        return RolloutStatus(text, done=False)
    return RolloutStatus(f"{name} successfully rolled out", done=True)


def _why(obj: Deployment) -> str:
    return next((c.message for c in obj.status.conditions if c.type == "ReplicaFailure" and c.status == "True"), "")


def _daemon_set(obj: DaemonSet, name: str) -> RolloutStatus:
    status = obj.status
    wanted = status.desired_number_scheduled
    if status.updated_number_scheduled < wanted:
        return RolloutStatus(
            f"{name}: {status.updated_number_scheduled} of {wanted} new pods have been updated", done=False
        )
    if status.number_available < wanted:
        return RolloutStatus(f"{name}: {status.number_available} of {wanted} updated pods are available", done=False)
    return RolloutStatus(f"{name} successfully rolled out", done=True)


def _stateful_set(obj: StatefulSet, name: str) -> RolloutStatus:
    spec, status = obj.spec, obj.status
    if status.ready_replicas < spec.replicas:
        return RolloutStatus(f"{name}: {status.ready_replicas} of {spec.replicas} pods are ready", done=False)
    partition = spec.update_strategy.rolling_update.partition
    if partition:
        wanted = max(0, spec.replicas - partition)
        if status.updated_replicas < wanted:
            return RolloutStatus(
                f"{name}: {status.updated_replicas} of {wanted} new pods have been updated", done=False
            )
        return RolloutStatus(
            f"{name} successfully rolled out to {wanted} of {spec.replicas} pods (partitioned roll out)", done=True
        )
    if status.update_revision != status.current_revision:
        return RolloutStatus(
            f"{name}: {status.updated_replicas} of {spec.replicas} new pods have been updated", done=False
        )
    return RolloutStatus(f"{name} successfully rolled out", done=True)


# --- versions -------------------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Revision:
    """A revision of a workload's pod template.

    Attributes:
        number: the revision number.
        cause: the change-cause annotation.
        source: the ReplicaSet or ControllerRevision that stores it.
    """

    number: int
    cause: str
    source: Any

    @property
    def template(self) -> dict[str, Any]:
        """The pod template as plain data."""
        from steersman.messages import codec

        if self.source.DESCRIPTOR.name == "ReplicaSet":
            data = codec.encode(self.source.spec.template)
            labels = {k: v for k, v in data.get("metadata", {}).get("labels", {}).items() if k != HASH_LABEL}
            metadata = {**data.get("metadata", {}), "labels": labels}
            return {**data, "metadata": metadata}
        remembered: dict[str, Any] = json.loads(self.source.data.raw or b"{}")
        template = dict(remembered.get("spec", {}).get("template", {}))
        template.pop("$patch", None)
        return template


def revisions_of(owner: Object, sources: Sequence[Any]) -> list[Revision]:
    """Return the revisions of a workload, oldest first, from the ReplicaSets or ControllerRevisions it owns."""
    found = []
    for source in sources:
        if not any(each.uid == owner.metadata.uid and each.controller for each in source.metadata.owner_references):
            continue
        annotations = source.metadata.annotations
        text = annotations.get(REVISION, "") if source.DESCRIPTOR.name == "ReplicaSet" else str(source.revision)
        if text.isdecimal() and int(text):
            found.append(Revision(int(text), annotations.get(CAUSE, ""), source))
    return sorted(found, key=lambda version: version.number)


def find_revision(found: Sequence[Revision], number: int, name: str) -> Revision:
    """Return a revision by number; 0 is the one before the current one.

    Raises:
        CommandError: the revision does not exist.
    """
    if not found:
        raise CommandError(f"{name} has no rollout history")
    if number:
        for version in found:
            if version.number == number:
                return version
        there = ", ".join(str(version.number) for version in found)
        raise CommandError(f"{name} has no revision {number}; available: {there}")
    if len(found) < 2:
        raise CommandError(f"{name} has no previous revision")
    return found[-2]
