"""Reader of manifests: converts files, folders, patterns, URLs and standard input to typed objects with positions."""

from __future__ import annotations

import glob
import shlex
import sys
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from functools import partial, reduce
from operator import getitem
from pathlib import Path
from typing import Any, NamedTuple

from google.protobuf.message import Message

from steersman._yaml import text
from steersman.messages import codec

SUFFIXES = (".yaml", ".yml", ".json")
DOWNLOAD_TIMEOUT_S = 30.0
DOWNLOAD_BYTES_MAX = text.BYTES_MAX
_LIST_FIELDS = ["apiVersion", "kind", "metadata", "items"]


@dataclass(frozen=True)
class Place:
    """A position: a file (or "standard input") and a line, from 1."""

    source: str
    line: int

    def __str__(self) -> str:
        return f"{self.source}:{self.line}"


class ManifestError(ValueError):
    """Manifests are invalid or unreadable.

    Attributes:
        problems: all errors, each with its position and a message.
    """

    def __init__(self, problems: list[tuple[Place | None, str]]) -> None:
        super().__init__("\n".join(f"{place}: {what}" if place else what for place, what in problems))
        self.problems = problems


@dataclass(frozen=True)
class Manifest:
    """An object and its position.

    Attributes:
        obj: the object.
        place: its first line.
        document: the document that contains it.
        path: its path in the document.
        data: its plain form, with the zeros and nulls that `obj` cannot hold; None if the file has none.
    """

    obj: Any
    place: Place
    document: text.Document | None = field(default=None, repr=False, compare=False)
    path: codec.Path = ()
    data: Any = field(default=None, repr=False, compare=False)

    def place_of(self, name: str) -> Place:
        """Return the position of a field named as in errors, "spec.containers[0].image", or of its closest parent."""
        if self.document is None:
            return self.place
        return Place(self.place.source, self.document.line_of((*self.path, *codec.read_path(name))))


class _Item(NamedTuple):
    """An object in a document, before it is decoded."""

    data: Any
    source: str
    document: text.Document
    path: codec.Path

    def decode(self, found: ManifestReading) -> None:
        """Add the object, or its errors, to what was found."""
        try:
            obj = codec.decode_object(self.data)
        except codec.DecodeError as error:
            if self._restore_strings(error.problems, found):
                self.decode(found)
                return
            problems = [
                (self.place((*self.path, *p.path)), str(codec.DataProblem(p.path, p.text))) for p in error.problems
            ]
            found.problems += problems
            found.rejected.append((self, problems))
        else:
            found.manifests.append(Manifest(obj, self.place(self.path), self.document, self.path, self.data))

    def _restore_strings(self, problems: list[codec.DataProblem], found: ManifestReading) -> bool:
        """Take values such as `y` and `1e3` as text where nothing else fits; return whether there were any.

        kubectl refuses them. Earlier releases took them, and stored them so in static pods and revisions of charts.
        """
        is_changed = False
        for problem in problems:
            spelling = self.document.spelling_of((*self.path, *problem.path))
            if spelling is None or not problem.text.startswith("expected a string"):
                continue
            reduce(getitem, problem.path[:-1], self.data)[problem.path[-1]] = spelling
            warning = f"{codec.show_path(problem.path)}: {spelling} is taken as text; kubectl needs it in quotes"
            found.warnings.append((self.place((*self.path, *problem.path)), warning))
            is_changed = True
        return is_changed

    def place(self, path: codec.Path) -> Place:
        """Return the position of a path in the document."""
        return Place(self.source, self.document.line_of(path))


@dataclass
class ManifestReading:
    """The result of reading manifests.

    Attributes:
        manifests: the valid objects, in order.
        problems: errors in the others, each with its position and a message.
        warnings: valid values that are probably mistakes.
        rejected: invalid objects and those of unknown kinds, each with its part of `problems`.
        left_out: the data of objects that `leave_out` has removed.
    """

    manifests: list[Manifest] = field(default_factory=list)
    problems: list[tuple[Place | None, str]] = field(default_factory=list)
    warnings: list[tuple[Place | None, str]] = field(default_factory=list)
    rejected: list[tuple[_Item, list[Any]]] = field(default_factory=list)
    left_out: list[Any] = field(default_factory=list)

    def decode_rejected(self) -> None:
        """Decode the rejected objects again, after custom kinds have been added or changed."""
        rejected, self.rejected = self.rejected, []
        self._forget(rejected)
        for item, _ in rejected:
            item.decode(self)

    def leave_out(self, group: str) -> None:
        """Remove the rejected objects of an API group, which are no errors then."""
        prefix = f"{group}/"
        going = [
            (item, problems)
            for item, problems in self.rejected
            if isinstance(item.data, dict) and str(item.data.get("apiVersion")).startswith(prefix)
        ]
        self.rejected = [each for each in self.rejected if each not in going]
        self._forget(going)
        self.left_out += [item.data for item, _ in going]

    def _forget(self, rejected: list[tuple[_Item, list[Any]]]) -> None:
        """Remove the problems of rejected objects."""
        replaced = {id(problem) for _, problems in rejected for problem in problems}
        self.problems = [problem for problem in self.problems if id(problem) not in replaced]


def read(names: Iterable[str], *, recursive: bool = False) -> list[Manifest]:
    """Read the objects of files, folders, patterns and URLs, in order; "-" is standard input.

    Raises:
        ManifestError: some are invalid or unreadable; it lists all errors.
    """
    found = read_all(names, recursive=recursive)
    if found.problems:
        raise ManifestError(found.problems)
    return found.manifests


def read_all(names: Iterable[str], *, recursive: bool = False) -> ManifestReading:
    """Read like `read`, but return the valid objects together with the errors."""
    found = ManifestReading()
    for name in names:
        for source, content in _sources(name, recursive, found.problems):
            _read_text(content, source, found)
    return found


def parse(content: str, source: str) -> list[Manifest]:
    """Return the objects of one text; lists are expanded.

    Raises:
        ManifestError: the text is invalid; it lists all errors.
    """
    found = parse_all(content, source)
    if found.problems:
        raise ManifestError(found.problems)
    return found.manifests


def parse_all(content: str, source: str) -> ManifestReading:
    """Read one text like `parse`, but return the valid objects together with the errors."""
    found = ManifestReading()
    _read_text(content, source, found)
    return found


def _read_text(content: str, source: str, found: ManifestReading) -> None:
    if source.endswith(".proto"):
        _read_proto(content, source, found)
        return
    try:
        for document in text.documents(content):
            if _is_compose_file(document.data):
                found.problems.append((Place(source, document.line_of(())), _about_compose(source)))
                continue
            found.warnings += [
                (Place(source, line), f"the key {key!r} is a duplicate in one mapping, and the last one counts")
                for line, key in document.repeated
            ]
            found.warnings += [
                (Place(source, line), f"the key {spelling} is read as {key!r}; put it in quotes to keep it")
                for line, spelling, key in document.respelled
            ]
            for item in _items(_Item(document.data, source, document, ()), found):
                item.decode(found)
    except text.LimitExceeded as error:
        found.problems.append((Place(source, error.line), error.reason))
    except text.SyntaxProblem as error:
        language = "JSON" if text.is_json(content) else "YAML"
        found.problems.append((Place(source, error.line), f"not {language}: {error.reason}"))


def _is_compose_file(data: object) -> bool:
    if not isinstance(data, dict) or "kind" in data or "apiVersion" in data:
        return False
    return isinstance(data.get("services"), dict) or (
        isinstance(data.get("include"), list) and {*data} <= {"name", "include"}
    )


def _about_compose(source: str) -> str:
    file = shlex.quote(source) if source.endswith(SUFFIXES) and "://" not in source else "FILE"
    command = f"kompose convert -f {file} --stdout | steer apply -f -"
    return f"this is a Docker Compose file, not a manifest; kompose converts it: {command}"


def _read_proto(content: str, source: str, found: ManifestReading) -> None:
    """Read the definition of a custom resource from a proto file."""
    from steersman.custom_resources import proto

    try:
        made = proto.definition(content, source)
    except proto.ProtoError as error:
        found.problems.append((None, str(error)))
    else:
        found.manifests.append(Manifest(made, Place(source, 1)))


def _items(item: _Item, found: ManifestReading) -> Iterator[_Item]:
    """Yield the objects of a document, which can be a `List` of any kinds, or for instance a `ConfigMapList`."""
    data = item.data
    kind = str(data.get("kind")) if isinstance(data, dict) else ""
    is_mixed = kind == "List" and data.get("apiVersion") == "v1"
    if not (is_mixed or (kind.endswith("List") and kind != "List" and "items" in data)):
        yield item
        return
    problems = {name: codec.unknown_field(name, _LIST_FIELDS) for name in data if name not in _LIST_FIELDS}
    items = data.get("items")
    if not isinstance(items, list | None):
        problems["items"] = f"expected a list, got {codec.describe(items)}"
    elif "items" not in data and not problems:
        problems["items"] = "required: the objects of the list"
    found.problems += [(item.place((*item.path, name)), f"{name}: {what}") for name, what in problems.items()]
    # The items of a list of one kind need not repeat it.
    common = {} if is_mixed else {"apiVersion": data.get("apiVersion"), "kind": kind.removesuffix("List")}
    for index, each in enumerate(items if isinstance(items, list) else []):
        inner = {**common, **each} if isinstance(each, dict) else each
        yield from _items(item._replace(data=inner, path=(*item.path, "items", index)), found)


def _sources(name: str, recursive: bool, problems: list[tuple[Place | None, str]]) -> Iterator[tuple[str, str]]:
    """Yield the name and the text of each file for an argument."""

    def text_of(source: str, content: Callable[[], str]) -> Iterator[tuple[str, str]]:
        try:
            yield source, content()
        except (OSError, ValueError) as error:
            problems.append((None, f"{source}: {getattr(error, 'strerror', None) or error}"))

    if name == "-":
        yield from text_of("standard input", partial(text.read_stream, sys.stdin.buffer))
        return
    if name.startswith(("https://", "http://")):
        yield from text_of(name, lambda: _download(name))
        return
    path = Path(name)
    if path.is_dir():
        found = sorted(p for p in (path.rglob("*") if recursive else path.glob("*")) if p.suffix in SUFFIXES)
        if not found:
            problems.append((None, f"{name}: the folder holds no {', '.join(SUFFIXES)} file"))
    elif path.exists() or not glob.has_magic(name):
        found = [path]
    else:
        found = sorted(map(Path, glob.glob(name, recursive=True)))  # noqa: PTH207 (a pattern may be absolute)
        if not found:
            problems.append((None, f"{name}: no file matches"))
    for file in found:
        yield from text_of(str(file), partial(text.read_file, file))


def _download(url: str) -> str:
    from urllib.request import urlopen

    with urlopen(url, timeout=DOWNLOAD_TIMEOUT_S) as response:
        return text.read_stream(response)


def to_yaml(objects: Iterable[Message]) -> str:
    """Return objects as YAML, one document each."""
    return yaml_of(codec.encode_object(obj) for obj in objects)


def yaml_of(documents: Iterable[object]) -> str:
    """Return plain data as YAML, one document each."""
    return text.dump(documents)
