"""Conditions to wait for, as values that can be combined.

    from steersman import until

    pod = await api.pods.wait("web-0", until.condition("Ready") | until.field("status.phase", "Failed"), timeout_s=60)
    await api.pods.wait("web-0", until.deleted())

A predicate on the object (None if it does not exist) is a condition too.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from google.protobuf.message import Message

from steersman import deprecated
from steersman._client.arguments import check_plain
from steersman.messages.conversion import fields_of, semantics

Predicate = Callable[[Any], bool]


class WaitTimeout(TimeoutError):
    """The condition did not become true in time.

    Attributes:
        what: the object, "pod/web-0".
        wanted: the condition, for people.
        timeout_s: the timeout in seconds.
        last: last version of the object; None if it did not exist.
        problem: the reason why the apiserver did not respond; empty if it did.
    """

    def __init__(self, what: str, wanted: str, timeout_s: float, last: Any, problem: str = "") -> None:
        reason = "; it does not exist" if last is None else ""
        if problem:
            reason = f"; the apiserver is unavailable: {problem}"
        super().__init__(f"timed out after {timeout_s:g} s waiting for {what} to be {wanted}{reason}")
        self.what = what
        self.wanted = wanted
        self.timeout_s = timeout_s
        self.last = last
        self.problem = problem


@dataclass(frozen=True)
class Until:
    """A condition to wait for; `a | b` is either, `a & b` is both.

    Attributes:
        text: the condition in words, to follow "to be".
        holds: the predicate; its argument is None if the object does not exist.
    """

    text: str
    holds: Predicate

    def __call__(self, obj: Any) -> bool:
        """Return whether the object satisfies the condition."""
        return self.holds(obj)

    def __or__(self, other: Until | Predicate) -> Until:
        return any_of(self, other)

    def __and__(self, other: Until | Predicate) -> Until:
        return all_of(self, other)

    def __str__(self) -> str:
        return self.text


def as_until(predicate: Until | Predicate) -> Until:
    """Return a condition from a condition or a predicate.

    Raises:
        TypeError: it is something else, such as a condition of this module that was not called.
    """
    if isinstance(predicate, Until):
        return predicate
    if getattr(predicate, "__module__", "") == __name__ and callable(predicate):
        raise TypeError(f"until.{predicate.__name__} makes a condition: call it")
    check_plain(predicate, "a condition of steersman.until, or a function of the object")
    return Until(f"accepted by {getattr(predicate, '__name__', 'the function')}", predicate)


def any_of(*states: Until | Predicate) -> Until:
    """Return the condition that at least one of several conditions is true."""
    known = [as_until(state) for state in states]
    return Until(" or ".join(map(str, known)), lambda obj: any(state(obj) for state in known))


def all_of(*states: Until | Predicate) -> Until:
    """Return the condition that all of several conditions are true."""
    known = [as_until(state) for state in states]
    return Until(" and ".join(map(str, known)), lambda obj: all(state(obj) for state in known))


def exists() -> Until:
    """Return the condition that the object exists."""
    return Until("present", lambda obj: obj is not None)


def deleted() -> Until:
    """Return the condition that the object does not exist."""
    return Until("deleted", lambda obj: obj is None)


def ready() -> Until:
    """Return the condition that a pod or node is ready, or that all replicas of a workload are, in its current version.

    Raises, while waiting:
        TypeError: objects of this kind are never ready.
    """
    return Until("ready", lambda obj: obj is not None and _is_ready(obj))


def _is_ready(obj: Any) -> bool:
    status: Any = getattr(obj, "status", None)
    if hasattr(status, "desired_number_scheduled"):
        wanted, counts = status.desired_number_scheduled, (status.updated_number_scheduled, status.number_available)
    elif hasattr(status, "ready_replicas"):
        wanted = obj.spec.replicas
        # ReplicaSets have one version only. Replicas of the old version may still run when all new ones are ready.
        counts = (status.ready_replicas, getattr(status, "updated_replicas", wanted))
        if status.replicas > wanted:
            return False
    elif hasattr(status, "conditions") and type(obj).__name__ in ("Pod", "Node"):
        return bool(condition("Ready")(obj))
    else:
        raise TypeError(f"a {type(obj).__name__} is never ready: wait for until.exists() or until.condition(...)")
    return bool(status.observed_generation >= obj.metadata.generation and min(counts) >= wanted)


def condition(type: str, status: str = "True") -> Until:
    """Return the condition that a status condition has a value for the current generation of the object.

    Args:
        type: type of the condition, "Ready", case-insensitive.
        status: "True", "False" or "Unknown", case-insensitive.
    """

    def holds(obj: Any) -> bool:
        if obj is None:
            return False
        for each in getattr(getattr(obj, "status", None), "conditions", ()):
            if each.type.casefold() == type.casefold():
                return bool(each.status.casefold() == status.casefold()) and not _is_outdated(obj, each)
        return False

    return Until(type if status == "True" else f"{type}={status}", holds)


def _is_outdated(obj: Any, judged: Any) -> bool:
    """Return whether a condition, or the whole status, was written for an older generation of the object."""
    observed = getattr(judged, "observed_generation", 0) or getattr(obj.status, "observed_generation", 0)
    return bool(observed and observed < obj.metadata.generation)


def field(path: str, value: str) -> Until:
    """Return the condition that a field has a value, compared as text.

    Args:
        path: "status.phase", with field names of manifests or of Python.
        value: the value; enumerations by their names, booleans as "true" and "false".

    Raises, while waiting:
        ValueError: objects of this kind have no such field.
    """
    steps = path.removeprefix(".").split(".")
    return Until(f"{path}={value}", lambda obj: obj is not None and value in _values(obj, steps))


def _values(node: Any, steps: list[str]) -> list[str]:
    """Return the values at a path; several if it contains a list."""
    for position, step in enumerate(steps):
        if not isinstance(node, Message):
            # Keys of maps may contain dots.
            rest = ".".join(steps[position:])
            return [_text(node[rest])] if hasattr(node, "keys") and rest in node else []
        found = fields_of(node.DESCRIPTOR).get(step)
        if found is None:
            _check_open(node.DESCRIPTOR, step, ".".join(steps))
            return []
        for inlined in found.way:
            node = getattr(node, inlined)
        field_of = found.descriptor
        if field_of.has_presence and not node.HasField(field_of.name):
            return []
        node = getattr(node, field_of.name)
        if field_of.is_repeated and not hasattr(node, "keys"):
            rest_steps = steps[position + 1 :]
            return [value for item in node for value in (_values(item, rest_steps) if rest_steps else [_text(item)])]
    return [_text(node)]


def _check_open(descriptor: Any, step: str, path: str) -> None:
    """Refuse a field that no object can have. Messages for JSON, and some of custom resources, have fields of any name.

    Raises:
        ValueError: the message has no such field.
    """
    from steersman.messages.codec import unknown_field

    if "raw" not in descriptor.fields_by_name and not any(semantics(each).other_fields for each in descriptor.fields):
        raise ValueError(f"{path}: {descriptor.name}.{step}: {unknown_field(step, list(fields_of(descriptor)))}")


def _text(value: object) -> str:
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, Message):
        wrapped = getattr(value, "value", None)
        return str(wrapped if wrapped is not None else value)
    return str(value)


deprecated.install(__name__)
