"""Diagnosis of ResourceQuotas."""

from __future__ import annotations

from typing import TYPE_CHECKING

from steersman.quantity import parse

from steer.why.facts import Explanation, Facts, Finding, deletion, diagnose

if TYPE_CHECKING:
    from steersman.core.v1 import ResourceQuota


def diagnose_quota(facts: Facts[ResourceQuota]) -> Explanation:
    """Diagnose a ResourceQuota: which limits are reached."""
    obj = facts.obj
    name = f"quota/{obj.metadata.name}"
    findings: list[Finding | None] = [deletion(facts, name)]
    full = 0
    hard = obj.status.hard or obj.spec.hard
    for resource in sorted(hard):
        limit = parse(hard[resource].value)
        used = obj.status.used[resource].value if resource in obj.status.used else "0"
        amounts = f"{resource}: {used} of {hard[resource].value}"
        if parse(used) >= limit:
            full += 1
            findings.append(
                Finding(
                    f"{amounts} used, limit reached", (), ("delete objects, lower the requests, or raise spec.hard",)
                )
            )
        else:
            findings.append(Finding(f"{amounts} used", good=True))
    state = f"has reached {full} of {len(hard)} limits" if full else "is within all limits"
    return diagnose(facts, name, state, findings, good=True)
