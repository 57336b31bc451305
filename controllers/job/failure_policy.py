"""The rules of `spec.podFailurePolicy`: reactions to the exit codes and conditions of failed pods."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import chain
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from steersman.batch.v1 import Job, PodFailurePolicyOnExitCodesRequirement, PodFailurePolicyRule
    from steersman.core.v1 import Pod


@dataclass(frozen=True)
class Reaction:
    """Reaction to a failed pod.

    Attributes:
        action: "FailJob", "FailIndex", "Ignore" or "Count".
        message: the matching rule and its cause, for people; empty without one.
    """

    action: str = "Count"
    message: str = ""


def reaction_to(job: Job, pod: Pod) -> Reaction:
    """Return the reaction to a failed pod; the first matching rule decides."""
    if not job.spec.HasField("pod_failure_policy"):
        return Reaction()
    for number, rule in enumerate(job.spec.pod_failure_policy.rules):
        cause = _exit_code(rule.on_exit_codes, pod) if rule.HasField("on_exit_codes") else _condition(rule, pod)
        if cause:
            return Reaction(rule.action, f"{cause}: rule {number} is {rule.action}")
    return Reaction()


def _exit_code(wanted: PodFailurePolicyOnExitCodesRequirement, pod: Pod) -> str:
    for status in chain(pod.status.container_statuses, pod.status.init_container_statuses):
        code = status.state.terminated.exit_code
        if code == 0 or (wanted.HasField("container_name") and wanted.container_name != status.name):
            continue
        if (code in wanted.values) == (wanted.operator == "In"):
            return f"container {status.name} of pod {pod.metadata.name} exited with code {code}"
    return ""


def _condition(rule: PodFailurePolicyRule, pod: Pod) -> str:
    patterns = {(pattern.type, pattern.status) for pattern in rule.on_pod_conditions}
    for condition in pod.status.conditions:
        if (condition.type, condition.status) in patterns:
            return f"pod {pod.metadata.name} has the condition {condition.type}"
    return ""
