"""The history of an object: from its versions, from timestamps in the object, and from events."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

from steersman.clock import from_timestamp
from steersman.messages import codec
from steersman.meta.v1.object_meta_pb2 import ManagedFieldsEntry
from steersman.rules.owners import controller_of

from steer.apply.diff import mask_secrets

if TYPE_CHECKING:
    from steersman.core.v1 import ContainerStatus, Event
    from steersman.history.v1.history_pb2 import Change
    from steersman.messages.types import Object

CREATED, CHANGED, DELETED, EVENT, WARNING = "created", "changed", "deleted", "event", "warning"
# Maximum number of fields named per change.
FIELDS_MAX = 6
# Fields that change with every write, or only repeat other changes.
_BOOKKEEPING = frozenset(
    {"resourceVersion", "managedFields", "generation", "observedGeneration", "lastTransitionTime", "lastUpdateTime"}
) | {"lastProbeTime", "lastHeartbeatTime", "containerID", "hostIP", "hostIPs", "podIPs", "startTime"}
_KEYS = ("name", "type", "ip", "uid", "key", "containerPort", "port")


@dataclass(frozen=True)
class TimelineEntry:
    """One entry of a timeline.

    Attributes:
        when: the time, as exactly as it is known.
        who: the component or user; "" if unknown.
        what: a description on one line.
        sort: CREATED, CHANGED, DELETED, EVENT or WARNING.
        about: the object, in a timeline of several objects.
        order: sort key within one second.
    """

    when: datetime
    who: str
    what: str
    sort: str = CHANGED
    about: str = ""
    order: int = 0


def merge_entries(entries: Iterable[TimelineEntry]) -> list[TimelineEntry]:
    """Sort entries by time and remove duplicates."""
    return sorted(dict.fromkeys(entries), key=lambda entry: (entry.when, entry.order))


# --- versions -------------------------------------------------------------------------------------------------------


def version_entries(
    versions: Sequence[tuple[str, Any]], about: str = "", recorded: Sequence[Change] = ()
) -> list[TimelineEntry]:
    """Return the entries for an object's versions.

    Args:
        versions: event type ("ADDED", "MODIFIED", "DELETED") and object, oldest first.
        about: name of the object, in a timeline of several objects.
        recorded: changes from the apiserver's history, which know the user and the time of a version.
    """
    found: list[TimelineEntry] = []
    by_revision = {str(change.revision): change for change in recorded}
    before: Any = None
    when = datetime.min.replace(tzinfo=UTC)
    for index, (type, obj) in enumerate(versions):
        created = from_timestamp(obj.metadata.creation_timestamp)
        when = max(when, created, *_moments_since(obj, before))
        change = by_revision.get(obj.metadata.resource_version)
        user = change.user if change is not None else ""
        if change is not None:
            when = max(when, from_timestamp(change.time))
        if type == "ADDED":
            found.append(TimelineEntry(when, _writer(obj, before), f"created{_generation(obj)}", CREATED, about, index))
        elif type == "DELETED":
            found.append(TimelineEntry(when, user, "deleted", DELETED, about, index))
        elif before is not None:
            states = codec.encode(before), codec.encode(obj)
            is_secret = obj.DESCRIPTOR.full_name == "steersman.core.v1.Secret"
            changes = differences(*(mask_secrets(*states) if is_secret else states))
            if changes:
                who = user or _writer(obj, before, changes)
                found.append(TimelineEntry(when, who, _shown(changes), CHANGED, about, index))
        before = obj
    return found


def recorded_entry(change: Change, fields: Sequence[str], about: str = "") -> TimelineEntry:
    """Return the entry for a change from the apiserver's history, with the lines about its fields."""
    what, sort = ("deleted", DELETED) if change.is_deletion else (_shown(fields) or "changed", CHANGED)
    return TimelineEntry(from_timestamp(change.time), change.user, what, sort, about, -7)


def _generation(obj: Any) -> str:
    owner = controller_of(obj)
    return f" for {owner.kind.lower()}/{owner.name}" if owner is not None else ""


def _moments_since(obj: Any, before: Any) -> Iterator[datetime]:
    """Yield the timestamps in a version that the previous version does not have."""
    known = set(_moments(before)) if before is not None else set()
    for moment in _moments(obj):
        if moment not in known:
            yield moment


def _moments(obj: Object) -> Iterator[datetime]:
    stamps = [each.time for each in obj.metadata.managed_fields]
    status = getattr(obj, "status", None)
    for condition in getattr(status, "conditions", ()):
        for name in ("last_transition_time", "last_update_time"):
            if name in condition.DESCRIPTOR.fields_by_name:
                stamps.append(getattr(condition, name))
    for each in getattr(status, "container_statuses", ()):
        stamps += [each.state.running.started_at, each.state.terminated.finished_at]
    for stamp in stamps:
        if stamp.seconds:
            yield from_timestamp(stamp)


def _writer(obj: Any, before: Any, changes: Sequence[str] = ()) -> str:
    """Return the writer of a version: its newest field manager, or the component that usually writes these fields."""
    known = (
        {_identity(each): each.time.seconds for each in before.metadata.managed_fields} if before is not None else {}
    )
    for each in obj.metadata.managed_fields:
        if known.get(_identity(each), -1) < each.time.seconds:
            return _manager(each)
    if any(change.startswith("spec.nodeName") for change in changes):
        return "scheduler"
    of_status = changes and all(change.startswith("status") for change in changes)
    if of_status and obj.DESCRIPTOR.full_name == "steersman.core.v1.Pod":
        return f"nodeagent on {obj.spec.node_name}" if obj.spec.node_name else "scheduler"
    return ""


def _identity(entry: ManagedFieldsEntry) -> tuple[str, str, str]:
    return entry.manager, entry.operation, entry.subresource


def _manager(entry: ManagedFieldsEntry) -> str:
    """Return the manager of an entry. Node agents write under their user names."""
    node = entry.manager.removeprefix("system:node:")
    return entry.manager if node == entry.manager else f"nodeagent on {node}"


def _shown(changes: Sequence[str]) -> str:
    changes = [change.removeprefix("status.conditions: ").removeprefix("status: ") for change in changes]
    more = f"; and {len(changes) - FIELDS_MAX} more" if len(changes) > FIELDS_MAX else ""
    return "; ".join(changes[:FIELDS_MAX]) + more


def differences(before: Any, after: Any, path: str = "") -> list[str]:
    """Return one line per changed field: "spec.replicas 2 → 3"."""
    if before == after:
        return []
    if before is None and isinstance(after, Mapping) and path.count(".") < 2:
        before = {}
    if isinstance(before, Mapping) and isinstance(after, Mapping):
        found = []
        for key in dict.fromkeys([*before, *after]):
            if key not in _BOOKKEEPING:
                way = f"{path}.{key}" if path else str(key)
                found += differences(before.get(key), after.get(key), way)
        return found
    if path.endswith("conditions"):
        return _of_conditions(before or [], after or [], path)
    if path.endswith(("containerStatuses", "ontainerStatuses")):
        return _of_containers(before or [], after or [])
    if isinstance(before, list) and isinstance(after, list):
        key = list_key([*before, *after])
        if key:
            left, right = ({str(each[key]): each for each in side} for side in (before, after))
            names = dict.fromkeys([*left, *right])
            return [line for name in names for line in differences(left.get(name), right.get(name), f"{path}[{name}]")]
    return [f"{path} {_value(before)} → {_value(after)}" if before is not None else f"{path} = {_value(after)}"]


def list_key(items: Sequence[Any]) -> str:
    """Return the field that identifies elements of a list; "" if there is none."""
    if not items or not all(isinstance(each, Mapping) for each in items):
        return ""
    return next((key for key in _KEYS if all(key in each for each in items)), "")


def _value(value: object, limit: int = 60) -> str:
    if value is None:
        return "<none>"
    if isinstance(value, Mapping):
        text = "{" + ", ".join(f"{key}: {_value(each, 20)}" for key, each in value.items()) + "}"
    elif isinstance(value, list):
        text = "[" + ", ".join(_value(each, 20) for each in value) + "]"
    else:
        text = str(value)
    return text if len(text) <= limit else f"{text[: limit - 3]}..."


def _of_conditions(before: Sequence[Any], after: Sequence[Any], path: str) -> list[str]:
    old = {each.get("type"): each for each in before}
    found = []
    for each in after:
        was = old.get(each.get("type"), {})
        if was.get("status") != each.get("status") or (was and was.get("reason") != each.get("reason")):
            said = ": ".join(part for part in (each.get("reason", ""), each.get("message", "")) if part)
            found.append(f"{path}: {each.get('type')} is {each.get('status')}{_bracketed(said)}")
    return found


def _bracketed(text: str) -> str:
    return f" ({_value(text, 80)})" if text else ""


def _of_containers(before: Sequence[Any], after: Sequence[Any]) -> list[str]:
    old = {each["name"]: each for each in before}
    found = []
    for each in after:
        was = old.get(each["name"], {})
        now, then = _state(each.get("state", {})), _state(was.get("state", {}))
        if now != then and now:
            found.append(f"status: container {each['name']} {now}")
        if each.get("ready", False) != was.get("ready", False):
            found.append(f"status: container {each['name']} is {'ready' if each.get('ready') else 'not ready'}")
        if each.get("restartCount", 0) != was.get("restartCount", 0):
            found.append(
                f"status: container {each['name']} restarted ({each.get('restartCount', 0)} restarts in total)"
            )
    return found


def _state(state: Mapping[str, Any]) -> str:
    if "waiting" in state:
        return f"is waiting: {state['waiting'].get('reason', '?')}"
    if "terminated" in state:
        ended = state["terminated"]
        return f"exited with code {ended.get('exitCode', 0)} ({ended.get('reason', '?')})"
    return "is running" if "running" in state else ""


# --- what an object says of itself ----------------------------------------------------------------------------------


def object_entries(obj: Any, about: str = "") -> list[TimelineEntry]:
    """Derive entries from timestamps in the object itself, for the time before the known versions."""
    metadata = obj.metadata
    entries = []
    if metadata.creation_timestamp.seconds:
        entries.append(
            TimelineEntry(
                from_timestamp(metadata.creation_timestamp), "", f"created{_generation(obj)}", CREATED, about, -9
            )
        )
    for each in metadata.managed_fields:
        is_creation = each.operation == "Update" and not each.subresource and each.time == metadata.creation_timestamp
        if each.time.seconds and not is_creation:
            part = f" of the {each.subresource}" if each.subresource else ""
            verb = "applied" if each.operation == "Apply" else "updated"
            entries.append(
                TimelineEntry(from_timestamp(each.time), _manager(each), f"{verb} fields{part}", CHANGED, about, -8)
            )
    status = getattr(obj, "status", None)
    for condition in getattr(status, "conditions", ()):
        stamp = getattr(condition, "last_transition_time", None)
        if stamp is None or not stamp.seconds:
            continue
        said = ": ".join(part for part in (condition.reason, condition.message) if part)
        text = f"status.conditions: {condition.type} is {condition.status}" + (
            f" ({_value(said, 120)})" if said else ""
        )
        entries.append(TimelineEntry(from_timestamp(stamp), "", text, CHANGED, about))
    for each in [*getattr(status, "init_container_statuses", ()), *getattr(status, "container_statuses", ())]:
        entries += _runs(each, about)
    if metadata.HasField("deletion_timestamp"):
        asked = metadata.deletion_timestamp.seconds - metadata.deletion_grace_period_seconds
        grace = (
            f", with a grace period of {metadata.deletion_grace_period_seconds} s"
            if metadata.deletion_grace_period_seconds
            else ""
        )
        entries.append(
            TimelineEntry(datetime.fromtimestamp(asked, UTC), "", f"deletion requested{grace}", DELETED, about)
        )
    return entries


def _runs(status: ContainerStatus, about: str) -> Iterator[TimelineEntry]:
    for state in (status.last_state, status.state):
        if state.HasField("running") and state.running.started_at.seconds:
            yield TimelineEntry(
                from_timestamp(state.running.started_at), "", f"container {status.name} started", CHANGED, about
            )
        if state.HasField("terminated"):
            ended = state.terminated
            if ended.started_at.seconds:
                yield TimelineEntry(
                    from_timestamp(ended.started_at), "", f"container {status.name} started", CHANGED, about
                )
            if ended.finished_at.seconds:
                text = f"container {status.name} exited with code {ended.exit_code}" + (
                    f" ({ended.reason})" if ended.reason else ""
                )
                yield TimelineEntry(from_timestamp(ended.finished_at), "", text, CHANGED, about, 1)


# --- events ---------------------------------------------------------------------------------------------------------


def event_entries(events: Iterable[Event], about: str = "") -> list[TimelineEntry]:
    """Return the entries for events; a repeated event appears at its first and its last occurrence."""
    entries = []
    for event in events:
        who = event.source.component or event.reporting_component
        if event.source.host:
            who = f"{who} on {event.source.host}"
        sort = WARNING if event.type == "Warning" else EVENT
        text = f"{event.reason}: {' '.join(event.message.split())}"
        first = next(
            (s for s in (event.first_timestamp, event.event_time, event.metadata.creation_timestamp) if s.seconds), None
        )
        last = next((s for s in (event.last_timestamp, event.series.last_observed_time) if s.seconds), None)
        moments = [from_timestamp(stamp) for stamp in (first, last) if stamp is not None]
        if not moments:
            continue
        count = max(event.count, event.series.count)
        if count > 1 and len(moments) == 2 and moments[0] != moments[1]:
            entries.append(TimelineEntry(moments[0], who, text, sort, about, 1))
            entries.append(TimelineEntry(moments[1], who, f"{text} ({_ordinal(count)} occurrence)", sort, about, 1))
        else:
            entries.append(TimelineEntry(moments[-1], who, text, sort, about, 1))
    return entries


def _ordinal(number: int) -> str:
    if 10 <= number % 100 <= 20:
        return f"{number}th"
    return f"{number}{({1: 'st', 2: 'nd', 3: 'rd'}).get(number % 10, 'th')}"
