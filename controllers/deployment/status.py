"""The status of a Deployment.

The condition Progressing follows rollouts only: after a complete one, scaling and lost pods start no deadline.
"""

from __future__ import annotations

from collections.abc import Sequence
from copy import deepcopy
from datetime import datetime

from steersman.apps.v1.deployment_pb2 import Deployment, DeploymentCondition, DeploymentStatus
from steersman.apps.v1.replica_set_pb2 import ReplicaSet
from steersman.clock import from_timestamp, to_timestamp
from steersman.rules.conditions import condition

from controllers.deployment.plan import bounds, newest_replica_set

NO_DEADLINE = 2**31 - 1
CREATE_ERROR = "ReplicaSetCreateError"
_CREATED = "NewReplicaSetCreated"
_UPDATED = "ReplicaSetUpdated"
_COMPLETE = "NewReplicaSetAvailable"
_PAUSED = "DeploymentPaused"
_TIMED_OUT = "ProgressDeadlineExceeded"
# Conditions of this controller. Other writers' conditions are preserved.
_CONDITIONS = ("Available", "Progressing", "ReplicaFailure")


def status(
    deployment: Deployment,
    replica_sets: Sequence[ReplicaSet],
    now: datetime,
    creation: DeploymentCondition | None = None,
) -> tuple[DeploymentStatus, float | None]:
    """Return the observed status, and the seconds after which it changes without an event.

    Args:
        deployment: the object.
        replica_sets: the ReplicaSets that it owns.
        now: current time.
        creation: the result of `created` or `not_created`, if this step has tried to create a ReplicaSet.
    """
    new = newest_replica_set(deployment, replica_sets)
    result = _counts(deployment, new, replica_sets)
    found = [_availability(is_enough=result.available_replicas >= bounds(deployment).least)]
    if deployment.spec.progress_deadline_seconds != NO_DEADLINE:
        found.append(creation or _progress(deployment, result, new, now))
    newest_first = sorted(replica_sets, key=lambda rs: rs is not new)
    if failure := next(filter(None, (condition(rs, "ReplicaFailure") for rs in newest_first)), None):
        found.append(
            DeploymentCondition(
                type=failure.type, status=failure.status, reason=failure.reason, message=failure.message
            )
        )
    has_advanced = creation is not None or _has_advanced(deployment.status, result)
    for each in found:
        is_renewed = has_advanced and each.reason in (_CREATED, _UPDATED)
        result.conditions.append(_with_times(each, condition(deployment, each.type), now, is_renewed=is_renewed))
    result.conditions.extend(each for each in deployment.status.conditions if each.type not in _CONDITIONS)
    for each in result.conditions:
        if each.type == "Progressing" and each.reason not in (_COMPLETE, _PAUSED, _TIMED_OUT, CREATE_ERROR):
            return result, _time_left_s(deployment, each, now) + 0.01
    return result, None


def created(name: str) -> DeploymentCondition:
    """Return the condition Progressing after the creation of a ReplicaSet."""
    return _progressing("True", _CREATED, f'Created new replica set "{name}"')


def not_created(name: str, cause: str) -> DeploymentCondition:
    """Return the condition Progressing after a ReplicaSet was refused."""
    return _progressing("False", CREATE_ERROR, f'Failed to create new replica set "{name}": {cause}')


def _counts(deployment: Deployment, new: ReplicaSet | None, replica_sets: Sequence[ReplicaSet]) -> DeploymentStatus:
    available = sum(rs.status.available_replicas for rs in replica_sets)
    result = DeploymentStatus(
        observed_generation=deployment.metadata.generation,
        replicas=sum(rs.status.replicas for rs in replica_sets),
        updated_replicas=new.status.replicas if new is not None else 0,
        ready_replicas=sum(rs.status.ready_replicas for rs in replica_sets),
        available_replicas=available,
        unavailable_replicas=max(0, sum(rs.spec.replicas for rs in replica_sets) - available),
        terminating_replicas=sum(rs.status.terminating_replicas for rs in replica_sets),
    )
    if deployment.status.HasField("collision_count"):
        result.collision_count = deployment.status.collision_count
    return result


def _availability(*, is_enough: bool) -> DeploymentCondition:
    return DeploymentCondition(
        type="Available",
        status=str(is_enough),
        reason="MinimumReplicasAvailable" if is_enough else "MinimumReplicasUnavailable",
        message=f"Deployment {'has' if is_enough else 'does not have'} minimum availability.",
    )


def _progress(
    deployment: Deployment, result: DeploymentStatus, new: ReplicaSet | None, now: datetime
) -> DeploymentCondition:
    known: DeploymentCondition = condition(deployment, "Progressing") or DeploymentCondition()
    subject = f'ReplicaSet "{new.metadata.name}"' if new is not None else f'Deployment "{deployment.metadata.name}"'
    is_updated = result.updated_replicas == result.replicas
    if deployment.spec.paused:
        return known if known.reason == _TIMED_OUT else _progressing("Unknown", _PAUSED, "Deployment is paused")
    is_available = deployment.spec.replicas == result.replicas == result.available_replicas
    if is_updated and (is_available or known.reason == _COMPLETE):
        return _progressing("True", _COMPLETE, f"{subject} has successfully progressed.")
    if _has_advanced(deployment.status, result) or known.reason == _COMPLETE or (new is None and not known.reason):
        return _progressing("True", _UPDATED, f"{subject} is progressing.")
    if known.reason == _PAUSED:
        return _progressing("Unknown", "DeploymentResumed", "Deployment is resumed")
    if new is not None and known.reason in ("", CREATE_ERROR):
        return _progressing("True", "FoundNewReplicaSet", f'Found new replica set "{new.metadata.name}"')
    if _time_left_s(deployment, known, now) <= 0:
        return _progressing("False", _TIMED_OUT, f"{subject} has timed out progressing.")
    return known


def _progressing(value: str, reason: str, message: str) -> DeploymentCondition:
    return DeploymentCondition(type="Progressing", status=value, reason=reason, message=message)


def _has_advanced(before: DeploymentStatus, after: DeploymentStatus) -> bool:
    return (
        after.updated_replicas > before.updated_replicas
        or after.replicas - after.updated_replicas < before.replicas - before.updated_replicas
        or after.ready_replicas > before.ready_replicas
        or after.available_replicas > before.available_replicas
    )


def _time_left_s(deployment: Deployment, progress: DeploymentCondition, now: datetime) -> float:
    return deployment.spec.progress_deadline_seconds - (now - from_timestamp(progress.last_update_time)).total_seconds()


def _with_times(
    wanted: DeploymentCondition, known: DeploymentCondition | None, now: datetime, *, is_renewed: bool
) -> DeploymentCondition:
    result = deepcopy(wanted)
    result.last_update_time.CopyFrom(to_timestamp(now, whole_seconds=True))
    result.last_transition_time.CopyFrom(result.last_update_time)
    if known is None or known.status != wanted.status:
        return result
    result.last_transition_time.CopyFrom(known.last_transition_time)
    return result if is_renewed or known.reason != wanted.reason else known
