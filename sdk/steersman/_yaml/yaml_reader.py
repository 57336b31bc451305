"""Reader of YAML. libyaml parses the text; its events become plain data by the rules of kubectl."""

from __future__ import annotations

import base64
import math
from collections.abc import Iterator
from enum import Enum
from typing import Any, NamedTuple

import yaml

from steersman._yaml import scalars
from steersman._yaml.document import (
    BYTES_MAX,
    NESTING_MAX,
    VALUES_MAX,
    Document,
    LimitExceeded,
    Lines,
    Mark,
    SyntaxProblem,
    too_deep,
)

_Parser: Any = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
_YAML_1_1: Any = yaml.resolver.Resolver()
_TAG = "tag:yaml.org,2002:"
_TEXT_TAGS = frozenset({"!", *(_TAG + name for name in ("str", "timestamp", "value"))})
_TYPES = {_TAG + "bool": (bool,), _TAG + "int": (int,), _TAG + "float": (int, float), _TAG + "null": (type(None),)}
_COLLECTION_TAGS = frozenset({None, "!", _TAG + "map", _TAG + "seq"})


class Unquoted(Enum):
    """The meaning of scalars without quotes."""

    AS_KUBECTL = "as kubectl"
    PREFER_TEXT = "prefer text"
    """As kubectl, but `y`, `1e3` and the like are strings: earlier releases wrote such strings without quotes."""
    TEXT = "text"
    """Strings or null, for files that have no other scalars."""


class _Anchored(NamedTuple):
    """A value with an anchor, and the numbers of values, characters and levels that each alias of it adds."""

    value: Any
    mark: Mark | int
    values: int
    characters: int
    levels: int


def documents(text: str, unquoted: Unquoted) -> Iterator[Document]:
    """Yield the documents of a text, except for empty ones.

    Raises:
        SyntaxProblem: the text is not YAML, or exceeds a limit.
    """
    try:
        parser = _Parser(text)
        try:
            yield from _Builder(parser, unquoted).documents()
        finally:
            parser.dispose()
    except yaml.MarkedYAMLError as error:
        mark = error.problem_mark or error.context_mark
        raise SyntaxProblem(mark.line + 1 if mark else 1, _reason(error, text)) from error
    except yaml.reader.ReaderError as error:
        # libyaml counts bytes.
        line = text.encode(errors="replace").count(b"\n", 0, error.position) + 1
        raise SyntaxProblem(line, str(error).splitlines()[0]) from error
    except UnicodeEncodeError as error:
        raise SyntaxProblem(text.count("\n", 0, error.start) + 1, "not UTF-8 text") from error


def _reason(error: yaml.MarkedYAMLError, text: str) -> str:
    reason = error.problem or error.context or "not YAML"
    is_tab = error.problem_mark is not None and text.startswith("\t", error.problem_mark.index)
    return f"{reason}; indent with spaces, not tabs" if is_tab else reason


class _Builder:
    def __init__(self, parser: Any, unquoted: Unquoted) -> None:
        self._next = parser.get_event
        self._unquoted = unquoted
        self._document = Document(None, 1)
        self._anchors: dict[str, _Anchored] = {}
        self._has_aliases = False
        # With those that aliases stand for, which can be more than fit into memory.
        self._values = self._characters = 0
        self._deepest = 0

    def documents(self) -> Iterator[Document]:
        while not isinstance(event := self._next(), yaml.StreamEndEvent):
            if not isinstance(event, yaml.DocumentStartEvent):
                continue
            first = self._next()
            document = self._document = Document(None, first.start_mark.line + 1)
            self._anchors, self._has_aliases = {}, False
            data, mark = self._value(first, 0)
            if data is not None:
                document.data = _unshared(data) if self._has_aliases else data
                document.lines = Lines(lambda mark=mark: mark)  # type: ignore[misc]
                yield document

    def _value(self, event: Any, depth: int) -> tuple[Any, Mark | int]:
        line, kind = event.start_mark.line + 1, type(event)
        if kind is yaml.AliasEvent:
            return self._alias(event.anchor, line, depth)
        if event.anchor is not None:
            return self._anchored(event, depth)
        self._values += 1
        if self._values > VALUES_MAX:
            raise LimitExceeded(line, f"more than {VALUES_MAX:,} values")
        if kind is yaml.ScalarEvent:
            return self._scalar(event, line)
        if depth >= self._deepest:
            self._deepest = depth + 1
            if depth > NESTING_MAX:
                raise too_deep(line)
        if event.tag not in _COLLECTION_TAGS:
            raise SyntaxProblem(line, f"unknown tag {event.tag!r}")
        if kind is yaml.MappingStartEvent:
            return self._mapping(line, depth)
        items, marks = [], []
        while type(inner := self._next()) is not yaml.SequenceEndEvent:
            item, mark = self._value(inner, depth + 1)
            items.append(item)
            marks.append(mark)
        return items, Mark(line, marks)

    def _anchored(self, event: Any, depth: int) -> tuple[Any, Mark | int]:
        anchor, event.anchor = event.anchor, None
        values, characters, deepest = self._values, self._characters, self._deepest
        self._deepest = depth
        value, mark = self._value(event, depth)
        levels = self._deepest - depth
        self._anchors[anchor] = _Anchored(value, mark, self._values - values, self._characters - characters, levels)
        self._deepest = max(self._deepest, deepest)
        return value, mark

    def _alias(self, anchor: str, line: int, depth: int) -> tuple[Any, Mark | int]:
        found = self._anchors.get(anchor)
        if found is None:
            raise SyntaxProblem(line, f"no anchor &{anchor} ends before this alias; put text with * in quotes")
        self._has_aliases = True
        self._values += found.values
        self._characters += found.characters
        self._deepest = max(self._deepest, depth + found.levels)
        if self._values > VALUES_MAX or self._characters > BYTES_MAX:
            raise LimitExceeded(line, f"aliases expand to more than {VALUES_MAX:,} values or {BYTES_MAX >> 20} MiB")
        if self._deepest > NESTING_MAX + 1:
            raise too_deep(line)
        return found.value, found.mark

    def _scalar(self, event: Any, line: int) -> tuple[Any, Mark | int]:
        text: str = event.value
        self._characters += len(text)
        if event.tag is not None:
            return _tagged(event.tag, text, line), line
        if event.style:
            return text, line
        value = scalars.resolve(text)
        if value is None or value is text:
            return value, line
        if self._unquoted is Unquoted.TEXT:
            return text, line
        if isinstance(value, float) and not math.isfinite(value):
            raise SyntaxProblem(line, f"JSON has no number {text}; put it in quotes if it is text")
        if str(value) == text or not _is_string_in_yaml_1_1(text):
            return value, line
        return (text, line) if self._unquoted is Unquoted.PREFER_TEXT else (value, Mark(line, None, text))

    def _mapping(self, line: int, depth: int) -> tuple[dict[str, Any], Mark]:
        entries: dict[str, Any] = {}
        marks: dict[str, Mark | int] = {}
        own: set[str] = set()
        while type(event := self._next()) is not yaml.MappingEndEvent:
            key_line = event.start_mark.line + 1
            if type(event) is yaml.ScalarEvent and event.value == "<<" and not event.style and event.tag is None:
                # As in kubectl, merged entries replace the ones above them.
                for merged, merged_marks in self._merged(key_line, depth):
                    self._document.repeated += [(key_line, key) for key in merged if key in own]
                    entries.update(merged)
                    marks.update(merged_marks)
                continue
            key = self._key(event, key_line, depth)
            if key in own:
                self._document.repeated.append((key_line, key))
            own.add(key)
            entries[key], mark = self._value(self._next(), depth + 1)
            marks[key] = key_line if isinstance(mark, int) else Mark(key_line, mark.inner, mark.spelling)
        return entries, Mark(line, marks)

    def _merged(self, line: int, depth: int) -> list[tuple[Any, Any]]:
        """Return the mappings of a merge key, each with its marks; the one that wins comes last."""
        mark: Any
        value, mark = self._value(self._next(), depth + 1)
        found = list(zip(value, mark.inner, strict=True)) if isinstance(value, list) else [(value, mark)]
        if not all(isinstance(each, dict) for each, _ in found):
            raise SyntaxProblem(line, "<< needs a mapping, or a list of mappings")
        return [(each, marks.inner) for each, marks in reversed(found)]

    def _key(self, event: Any, line: int, depth: int) -> str:
        if type(event) is not yaml.ScalarEvent or event.anchor is not None or event.tag is not None:
            value, _ = self._value(event, depth + 1)
            if isinstance(value, dict | list | None):
                raise SyntaxProblem(line, "a key must be a scalar; put text with {{ }} in quotes")
            return value if isinstance(value, str) else str(value).lower()
        text: str = event.value
        self._characters += len(text)
        key = text if event.style or self._unquoted is not Unquoted.AS_KUBECTL else scalars.resolve_key(text)
        if key is None:
            raise SyntaxProblem(line, f"the key {text!r} is null; put it in quotes")
        if key != text:
            self._document.respelled.append((line, text, key))
        return key


def _is_string_in_yaml_1_1(text: str) -> bool:
    return bool(_YAML_1_1.resolve(yaml.ScalarNode, text, (True, False)) == _TAG + "str")


def _tagged(tag: str, text: str, line: int) -> scalars.Scalar:
    if tag in _TEXT_TAGS:
        return text
    if tag == _TAG + "binary":
        try:
            return base64.b64decode(text).decode()
        except ValueError:
            raise SyntaxProblem(line, "!!binary needs base64 of UTF-8 text; leave the tag out for other data") from None
    if tag not in _TYPES:
        raise SyntaxProblem(line, f"unknown tag {tag!r}; put text with ! in quotes")
    value = scalars.resolve(text)
    if type(value) not in _TYPES[tag]:
        raise SyntaxProblem(line, f"{text[:60]!r} is not a value of !!{tag.removeprefix(_TAG)}")
    return value


def _unshared(data: Any) -> Any:
    """Return a copy in which aliases have values of their own, so that a change of one stays there."""
    if isinstance(data, dict):
        return {key: _unshared(value) for key, value in data.items()}
    return [_unshared(item) for item in data] if isinstance(data, list) else data
