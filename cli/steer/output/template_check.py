"""Detection of unknown fields in templates.

As in kubectl, an unknown field yields nothing; these checks provide the warning for a mistyped name.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from steersman import kinds

from steer.output import jsonpath, schema
from steer.selection.suggestions import did_you_mean

if TYPE_CHECKING:
    pass

# Fields of every object and of every list that are not in their messages.
_OF_ALL = frozenset({"apiVersion", "kind"})
_OF_LISTS = frozenset({"apiVersion", "kind", "metadata", "items"})


def check_template(kind: kinds.Kind, template: jsonpath.JsonPath, *, of_list: bool = False) -> list[str]:
    """Return an error for each unknown field in a template, with the closest match.

    Args:
        kind: kind of the objects.
        template: the template.
        of_list: whether the template is applied to a List instead of a single object.
    """
    found: list[str] = []
    root = _List(kind) if of_list else _Object(kind)
    for part in template.parts:
        found += _of_part(part, root)
    return list(dict.fromkeys(found))


class _Place:
    """The message that a path has reached."""

    def __init__(self, way: str, descriptor: Any) -> None:
        self.way = way
        self.descriptor = descriptor

    def known(self) -> dict[str, Any]:
        return {field.name: field for field in schema.fields_of(self.descriptor)}

    def step(self, name: str) -> _Place | str | None:
        """Return the place behind a field; an error message for an unknown field; None beyond the known schema."""
        known = self.known()
        if name in known:
            field = known[name]
            is_map = field.type.startswith("map[")
            way = f"{self.way}.{name}"
            return _Place(way, field.message) if field.message is not None and not is_map else None
        return f"{self.way} has no field {name!r}{did_you_mean(name, known)}"


class _Object(_Place):
    def __init__(self, kind: kinds.Kind) -> None:
        super().__init__(kind.singular, kind.message.DESCRIPTOR)

    def step(self, name: str) -> _Place | str | None:
        return None if name in _OF_ALL else super().step(name)


class _List(_Place):
    def __init__(self, kind: kinds.Kind) -> None:
        super().__init__("the list", None)
        self._kind = kind

    def step(self, name: str) -> _Place | str | None:
        if name == "items":
            return _Object(self._kind)
        if name in _OF_LISTS:
            return None
        more = "" if did_you_mean(name, _OF_LISTS) else f"; for each {self._kind.singular}, use .items[*].{name}"
        return f"a list has no field {name!r}{did_you_mean(name, _OF_LISTS)}{more}"


def _of_part(part: jsonpath.Part, place: _Place | None) -> Iterator[str]:
    if isinstance(part, jsonpath.Range):
        inside, found = _walk(part.over, place)
        yield from found
        for each in part.body:
            yield from _of_part(each, inside)
    else:
        yield from _walk(part, place)[1]


def _walk(steps: jsonpath.Steps, place: _Place | None) -> tuple[_Place | None, list[str]]:
    """Follow steps; return the place reached and the errors found."""
    for step in steps:
        if place is None:
            return None, []
        match step:
            case jsonpath.FieldStep(name):
                behind = place.step(name)
                if isinstance(behind, str):
                    return None, [behind]
                place = behind
            case jsonpath.Slice():
                pass
            case jsonpath.Filter(left, _, right):
                found = [*_walk(left, place)[1], *_walk(right, place)[1]]
                if found:
                    return None, found
            case _:
                return None, []
    return place, []
