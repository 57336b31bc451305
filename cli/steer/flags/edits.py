"""Edits of labels, annotations and taints: `a=b`, `a-`, `a=b:NoSchedule`."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from steersman.rules.validation import names

from steer.errors import USAGE, CommandError

if TYPE_CHECKING:
    from google.rpc.error_details_pb2 import BadRequest

EFFECTS = ("NoSchedule", "PreferNoSchedule", "NoExecute")


@dataclass(frozen=True)
class MapEdit:
    """Changes to a map of strings.

    Attributes:
        put: values to set, by key.
        remove: keys to remove.
    """

    put: Mapping[str, str] = field(default_factory=dict)
    remove: frozenset[str] = frozenset()

    def conflicts(self, present: Mapping[str, str]) -> dict[str, str]:
        """Return the keys to set that already have another value, with that value."""
        return {key: present[key] for key in self.put if key in present and present[key] != self.put[key]}

    def missing(self, present: Mapping[str, str]) -> list[str]:
        """Return the keys to remove that do not exist."""
        return sorted(key for key in self.remove if key not in present)

    def patch(self, present: Mapping[str, str]) -> dict[str, str | None]:
        """Return the merge patch of the map; empty if nothing would change."""
        changed: dict[str, str | None] = {key: value for key, value in self.put.items() if present.get(key) != value}
        return changed | {key: None for key in sorted(self.remove) if key in present}


def split_edits(words: Sequence[str]) -> tuple[list[str], list[str]]:
    """Split arguments into kinds and names, and the edits after them.

    Raises:
        CommandError: a name follows an edit.
    """
    for index, word in enumerate(words):
        if is_edit(word):
            for later in words[index:]:
                if not is_edit(later):
                    raise CommandError(f"{later!r}: names must come before the first KEY=VALUE or KEY-", USAGE)
            return list(words[:index]), list(words[index:])
    return list(words), []


def is_edit(word: str) -> bool:
    """Return whether an argument is an edit; no valid name has these forms."""
    return "=" in word or word.endswith("-") or (":" in word and word.rpartition(":")[2] in EFFECTS)


def map_edit(words: Sequence[str], *, labels: bool) -> MapEdit:
    """Parse edits of the form `a=b c-`.

    Args:
        words: the edits.
        labels: validate values as label values; annotation values are free text.

    Raises:
        CommandError: an edit is malformed, a key or value is invalid, or a key is both set and removed.
    """
    put: dict[str, str] = {}
    remove: set[str] = set()
    for word in words:
        key, equals, value = word.partition("=")
        if not equals:
            key = word.removesuffix("-")
        _check(word, names.label_key("", key if labels else key.lower()))
        if equals:
            _check(word, names.label_value("", value) if labels else [])
            if put.get(key, value) != value:
                raise CommandError(f"conflicting values for {key!r}: {put[key]!r} and {value!r}", USAGE)
            put[key] = value
        else:
            remove.add(key)
    both = remove & put.keys()
    if both:
        raise CommandError(f"{min(both)!r} cannot be both set and removed", USAGE)
    return MapEdit(put, frozenset(remove))


def _check(word: str, violations: Sequence[BadRequest.FieldViolation]) -> None:
    if violations:
        raise CommandError(f"{word!r}: {violations[0].description}", USAGE)


# --- taints ---------------------------------------------------------------------------------------------------------


class Taint(NamedTuple):
    """A taint; key and effect identify it."""

    key: str
    value: str
    effect: str


@dataclass(frozen=True)
class TaintEdit:
    """Changes to the taints of a node.

    Attributes:
        put: taints to add or change.
        remove: (key, effect) of taints to remove; an empty effect matches every effect.
    """

    put: tuple[Taint, ...] = ()
    remove: frozenset[tuple[str, str]] = frozenset()

    def conflicts(self, present: Sequence[Taint]) -> list[str]:
        """Return the taints to add that already exist, as `key:Effect`."""
        there = {(taint.key, taint.effect) for taint in present}
        return [f"{taint.key}:{taint.effect}" for taint in self.put if (taint.key, taint.effect) in there]

    def missing(self, present: Sequence[Taint]) -> list[str]:
        """Return the taints to remove that do not exist."""
        return sorted(
            f"{key}:{effect}" if effect else key
            for key, effect in self.remove
            if not any(taint.key == key and effect in ("", taint.effect) for taint in present)
        )

    def applied(self, present: Sequence[Taint]) -> list[Taint]:
        """Return the resulting taints: the given ones, then the remaining ones in their order."""
        gone = self.remove | {(taint.key, taint.effect) for taint in self.put}
        return [*self.put, *(taint for taint in present if not {(taint.key, ""), (taint.key, taint.effect)} & gone)]


def taint_edit(words: Sequence[str]) -> TaintEdit:
    """Parse edits of the form `key=value:Effect`, `key:Effect`, `key:Effect-` and `key-`.

    Raises:
        CommandError: an edit is malformed, has an unknown effect, or is repeated.
    """
    put: dict[tuple[str, str], Taint] = {}
    remove: set[tuple[str, str]] = set()
    for word in words:
        removes = word.endswith("-")
        left, colon, effect = word.removesuffix("-").partition(":")
        key, _, value = left.partition("=")
        _check(word, names.label_key("", key))
        _check(word, names.label_value("", value))
        if colon and effect not in EFFECTS:
            raise CommandError(f"{word!r}: unknown effect {effect!r}; use one of {', '.join(EFFECTS)}", USAGE)
        if removes:
            remove.add((key, effect))
        elif not colon:
            raise CommandError(f"{word!r} has no effect: use KEY=VALUE:EFFECT, or KEY- to remove", USAGE)
        elif (key, effect) in put:
            raise CommandError(f"{key}:{effect} is specified twice", USAGE)
        else:
            put[key, effect] = Taint(key, value, effect)
    for key, effect in put:
        if {(key, effect), (key, "")} & remove:
            raise CommandError(f"{key}:{effect} cannot be both set and removed", USAGE)
    return TaintEdit(tuple(put.values()), frozenset(remove))
