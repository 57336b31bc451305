"""Diagnosis of a pod that no longer exists, from the events that have outlived it."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime

from steersman.core.v1 import Event

from steer.why.facts import Explanation, Finding, ago, format_event, moment_of, newest, one_line

_CONTROLLERS = "deleted by system:kube-controller-manager"
# Events that give the cause of a deletion.
_CAUSES = ("TaintManagerEviction", "Preempted", "Evicted", "DeletedByPodGC")
_SURPLUS = {
    "ReplicaSet": "had more pods than it needs: it was scaled down, a rollout replaced it, or a node returned",
    "ReplicationController": "had more pods than it needs: it was scaled down, or a node returned",
    "StatefulSet": "was scaled down or updated",
    "DaemonSet": "was updated, or no longer selects the node",
    "Job": "has ended, was suspended, or had more pods than it needs",
}


def diagnose_deleted_pod(
    name: str, events: Sequence[Event], of_owner: Sequence[Event], now: datetime, *, is_owner_gone: bool
) -> Explanation:
    """Say who deleted a pod, and why.

    Args:
        name: name of the pod.
        events: the events about it; at least one.
        of_owner: the events about its controller.
        now: the current time.
        is_owner_gone: its controller no longer exists.
    """
    deleted = newest(events, "Deleted")
    cause = newest(events, *_CAUSES)
    details = (format_event(cause, now),) if cause is not None else ()
    advice = [f"steer grep '' {name}    (its last log lines)"]
    if deleted is None:
        last = (format_event(cause or max(events, key=moment_of), now),)
        return Explanation(f"pod/{name} was deleted", (Finding("no event says who deleted it", last, tuple(advice)),))
    text, owner = one_line(deleted.message), deleted.related
    owner_name = f"{owner.kind.lower()}/{owner.name}"
    if text == _CONTROLLERS and owner.name and cause is None:
        if any(
            each.reason == "SuccessfulDelete" and name in each.message.replace(":", " ").split() for each in of_owner
        ):
            text = f"deleted by its controller: {owner_name} {_SURPLUS.get(owner.kind, 'no longer needs it')}"
        elif is_owner_gone:
            text = f"deleted by the garbage collector, because {owner_name} was deleted"
    findings = [Finding(text, details, tuple(advice))]
    if not owner.name:
        findings.append(Finding("it had no controller, so it is not created again", (), ("apply its manifest again",)))
    elif not is_owner_gone:
        findings.append(Finding(f"it belonged to {owner_name}; steer why {owner_name} shows its pods now", good=True))
    return Explanation(f"pod/{name} was deleted {ago(deleted.last_timestamp, now)} ago", tuple(findings))
