"""The text of an undo: the list of changes, and the plan."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from datetime import datetime

from steersman.history.v1.history_pb2 import Change

from steer.apply.diff import mask_secrets
from steer.columns.cells import duration
from steer.describe.timeline import differences
from steer.output import printers
from steer.undo.plan import REVERT, Step
from steer.undo.reversal import Manifest, content
from steer.undo.selection import ObjectKey, key_of


def ago(change: Change, now: datetime) -> str:
    """Return the age of a change."""
    return duration(max(0, int(now.timestamp()) - change.time.seconds))


def changes_table(changes: Sequence[Change], now: datetime) -> str:
    """Return a table of changes."""
    rows = [
        [str(each.number), ago(each, now), each.user, _verb(each), each.namespace or "-", str(key_of(each))]
        for each in changes
    ]
    return printers.format_table(["CHANGE", "AGE", "USER", "ACTION", "NAMESPACE", "OBJECT"], rows)


def _verb(change: Change) -> str:
    return "deleted" if change.is_deletion else "changed"


def heading(change: Change, now: datetime) -> str:
    """Return a line about a change that the user named."""
    where = f" in namespace {change.namespace}" if change.namespace else ""
    text = f"Change {change.number}: {change.user} {_verb(change)} {key_of(change)}{where}, {ago(change, now)} ago"
    return printers.escape_controls(text)


def plan_table(steps: Sequence[Step], notes: Mapping[ObjectKey, str]) -> str:
    """Return a table with a row for each object, and one more for each further field that is reverted."""
    rows = []
    for step in steps:
        first, *others = list(_details(step, notes)) or [""]
        rows.append([step.action, step.key.namespace or "-", str(step.key), first])
        rows += [["", "", "", each] for each in others]
    return printers.format_table(["STEP", "NAMESPACE", "OBJECT", "DETAILS"], rows)


def _details(step: Step, notes: Mapping[ObjectKey, str]) -> Iterator[str]:
    yield from filter(None, (step.note, notes.get(step.key)))
    if step.action == REVERT:
        yield from changed_fields(step.key.resource, content(step.live, has_status=step.past.has_status), step.wanted)


def changed_fields(resource: str, before: Manifest, after: Manifest) -> list[str]:
    """Return a line for each field that differs, without the values of Secrets."""
    if resource == "secrets":
        before, after = mask_secrets(before, after)
        # Also no annotations: kubectl copies the whole Secret into one.
        return [line.partition(" ")[0] + " differs" for line in differences(before, after)]
    return differences(before, after)
