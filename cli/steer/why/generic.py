"""Diagnosis of kinds without a module of their own: deletion, conditions, warnings."""

from __future__ import annotations

from typing import Any

from steersman import kinds

from steer.why.facts import (
    Explanation,
    Facts,
    Finding,
    ago,
    deletion,
    diagnose,
    format_event,
    is_recent,
    newest,
    one_line,
)

# Conditions that indicate a problem when True.
_GOOD_WHEN_FALSE = ("Pressure", "Failure", "Failed", "Unavailable", "Deleting", "Dangling", "Error", "Remaining")


def diagnose_generic(facts: Facts[Any]) -> Explanation:
    """Diagnose any object by deletion, conditions and warnings."""
    obj = facts.obj
    kind = kinds.of(obj)
    name = f"{kind.singular}/{obj.metadata.name}"
    findings: list[Finding | None] = [deletion(facts, name)]
    status = getattr(obj, "status", None)
    for each in getattr(status, "conditions", ()):
        bad_when = "True" if each.type.endswith(_GOOD_WHEN_FALSE) or "Remaining" in each.type else "False"
        value = getattr(each, "status", "")
        if value == bad_when or value == "Unknown":
            reason = ": ".join(part for part in (each.reason, one_line(each.message)) if part)
            findings.append(Finding(f"{each.type} is {value}" + (f": {reason}" if reason else "")))
    for reason in sorted({e.reason for e in facts.events if e.type == "Warning"}):
        event = newest(facts.events, reason)
        if event is not None and is_recent(event, facts.now):
            findings.append(Finding(format_event(event, facts.now)))
    if obj.metadata.HasField("deletion_timestamp"):
        state = "is terminating"
    else:
        phase = getattr(status, "phase", "")
        state = f"is {phase}" if phase else f"exists since {ago(obj.metadata.creation_timestamp, facts.now)} ago"
    good = not any(finding is not None and not finding.good for finding in findings)
    if good:
        state += "; no problems found"
    return diagnose(facts, name, state, findings, good=good)
