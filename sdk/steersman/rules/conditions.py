"""Conditions of objects, and the state of pods that follows from them."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Any, TypeVar

from steersman.clock import from_timestamp, to_timestamp

if TYPE_CHECKING:
    from steersman.batch.v1 import Job, JobCondition
    from steersman.core.v1 import Node, Pod
    from steersman.messages.types import HasConditions, HasStatus, Object, StatusCondition

C = TypeVar("C", bound="StatusCondition")

FINISHED = ("Succeeded", "Failed")
JOB_ENDS = ("Complete", "Failed")


def condition(obj: HasStatus[HasConditions[C]], name: str) -> C | None:
    """Return a condition of an object's status; None without one of this type."""
    return next((each for each in obj.status.conditions if each.type == name), None)


def set_condition(
    status: Any, name: str, value: str, reason: str, message: str, now: datetime, *, generation: int | None = None
) -> None:
    """Set a condition in a status. Its transition time changes only with its value.

    Args:
        status: the status, which is changed.
        name: type of the condition.
        value: "True", "False" or "Unknown".
        reason: one CamelCase word for programs.
        message: explanation for people.
        now: the current time.
        generation: the observed generation, for kinds whose conditions have one.
    """
    found = next((each for each in status.conditions if each.type == name), None)
    if found is None:
        found = status.conditions.add(type=name)
    if found.status != value:
        found.last_transition_time.CopyFrom(to_timestamp(now, whole_seconds=True))
        if found.DESCRIPTOR.name == "JobCondition":
            found.last_probe_time.CopyFrom(found.last_transition_time)
    found.status, found.reason, found.message = value, reason, message
    if generation is not None:
        found.observed_generation = generation


def has_condition(obj: HasStatus[HasConditions[StatusCondition]], name: str) -> bool:
    """Return whether a condition of an object's status is true."""
    found = condition(obj, name)
    return found is not None and found.status == "True"


def job_end(job: Job) -> JobCondition | None:
    """Return the condition that ended a job, Complete or Failed; None while it has not ended."""
    return next((each for each in job.status.conditions if each.type in JOB_ENDS and each.status == "True"), None)


def is_ready(obj: Pod | Node) -> bool:
    """Return whether the Ready condition of a pod or node is true."""
    return has_condition(obj, "Ready")


def is_terminating(obj: Object) -> bool:
    """Return whether the object has a deletion timestamp."""
    return obj.metadata.HasField("deletion_timestamp")


def is_active(pod: Pod) -> bool:
    """Return whether the pod runs or will run: it has not finished and is not terminating."""
    return pod.status.phase not in FINISHED and not pod.metadata.HasField("deletion_timestamp")


def available_at(pod: Pod, min_ready_s: int) -> datetime | None:
    """Return the time at which the pod will have been ready for `min_ready_s` seconds; None while it is not ready."""
    ready = condition(pod, "Ready")
    if ready is None or ready.status != "True":
        return None
    return from_timestamp(ready.last_transition_time) + timedelta(seconds=min_ready_s)


def is_available(pod: Pod, min_ready_s: int, now: datetime) -> bool:
    """Return whether the pod has been ready for `min_ready_s` seconds."""
    at = available_at(pod, min_ready_s)
    return at is not None and (min_ready_s == 0 or at <= now)


def seconds_until_available(pods: Iterable[Pod], min_ready_s: int, now: datetime) -> float | None:
    """Return the seconds until the next ready pod counts as available; None if there is none."""
    if not min_ready_s:
        return None
    moments = [at for pod in pods if (at := available_at(pod, min_ready_s)) is not None and at > now]
    return (min(moments) - now).total_seconds() + 0.01 if moments else None
