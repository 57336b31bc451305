"""The one reader and the one writer of YAML and JSON, for manifests and configuration files.

A text means what it means to kubectl (`scalars.py`), and kubectl reads the written values back.
"""

from __future__ import annotations

import codecs
import re
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import IO, Any

import yaml

from steersman._yaml import json_reader, scalars, yaml_reader
from steersman._yaml.document import BYTES_MAX as BYTES_MAX
from steersman._yaml.document import VALUES_MAX
from steersman._yaml.document import Document as Document
from steersman._yaml.document import LimitExceeded as LimitExceeded
from steersman._yaml.document import SyntaxProblem as SyntaxProblem
from steersman._yaml.yaml_reader import Unquoted as Unquoted

# The mark of UTF-32 begins like that of UTF-16.
_ENCODINGS = (
    (codecs.BOM_UTF32_LE, "UTF-32"),
    (codecs.BOM_UTF32_BE, "UTF-32"),
    (codecs.BOM_UTF16_LE, "UTF-16"),
    (codecs.BOM_UTF16_BE, "UTF-16"),
)
_BOM = "\ufeff"
# Files that were joined keep their marks.
_BOM_OF_PART = re.compile(f"(^---.*\n){_BOM}|^{_BOM}(?=---)", re.MULTILINE)
_JSON_START = re.compile(r'\s*(?:\[\s*)*(?:\{\s*["}]|\[)')
# Readers change these characters in all other styles. Empty lines at the end of a block are easily lost.
_NEEDS_ESCAPES = re.compile("[\x85\u2028\u2029]|(?:\\A|\n)\n\\Z")


class UnreadableText(ValueError):
    """A file is too large, or not text. The message has the remedy, but not the name of the file."""


def read_stream(stream: IO[bytes]) -> str:
    """Return the text of a stream in UTF-8, or in UTF-16 or UTF-32 with a byte order mark, as Windows writes them.

    Raises:
        UnreadableText: it is larger than `BYTES_MAX`, or in another encoding.
        OSError: it cannot be read.
    """
    content = stream.read(BYTES_MAX + 1)
    if len(content) > BYTES_MAX:
        raise UnreadableText(f"larger than {BYTES_MAX >> 20} MiB; split it")
    encoding = next((name for mark, name in _ENCODINGS if content.startswith(mark)), "UTF-8")
    if encoding == "UTF-8" and b"\0" in content[:2]:
        raise UnreadableText("not UTF-8 text (byte 0), but perhaps UTF-16 without a byte order mark; save it as UTF-8")
    try:
        return content.decode(encoding).removeprefix(_BOM)
    except UnicodeDecodeError as error:
        line = content.count(b"\n", 0, error.start) + 1
        raise UnreadableText(f"not {encoding} text (byte {error.start}, line {line}); save it as UTF-8") from None


def read_file(path: Path) -> str:
    """Return the text of a file; raises as `read_stream`."""
    with path.open("rb") as stream:
        return read_stream(stream)


def is_json(text: str) -> bool:
    """Return whether a text begins like JSON. It may still be YAML in flow style."""
    return _JSON_START.match(text[:4096].removeprefix(_BOM)) is not None


def documents(text: str, unquoted: Unquoted = Unquoted.AS_KUBECTL) -> Iterator[Document]:
    """Yield the documents of a YAML or JSON text, except for empty ones.

    Raises:
        SyntaxProblem: the text is neither; `LimitExceeded` if it has too many values or levels.
    """
    # Counting the values themselves would take seconds.
    for separator, name in (("\n", "lines"), (",", "commas")):
        if text.count(separator) > VALUES_MAX:
            raise LimitExceeded(1, f"more than {VALUES_MAX:,} {name}; split the file")
    if _BOM in text:
        text = _BOM_OF_PART.sub(r"\1", text.removeprefix(_BOM))
    yield from _json_or_flow_style(text, unquoted) if is_json(text) else yaml_reader.documents(text, unquoted)


def _json_or_flow_style(text: str, unquoted: Unquoted) -> list[Document]:
    try:
        return json_reader.documents(text)
    except LimitExceeded:
        raise
    except SyntaxProblem as as_json:
        try:
            return list(yaml_reader.documents(text, unquoted))
        except SyntaxProblem as as_yaml:
            # The reader that came further knows the format.
            is_yaml = isinstance(as_yaml, LimitExceeded) or as_yaml.line > as_json.line + 1
            raise (as_yaml if is_yaml else as_json) from None


def load(text: str, unquoted: Unquoted = Unquoted.AS_KUBECTL) -> Any:
    """Return the data of a text with one document; None if it is empty.

    Raises:
        SyntaxProblem: as `documents`, or there is a second document.
    """
    found = documents(text, unquoted)
    first, second = next(found, None), next(found, None)
    if second is not None:
        raise SyntaxProblem(second.line, "a second document begins here, and only one is possible")
    return first.data if first is not None else None


def load_file(path: Path, unquoted: Unquoted = Unquoted.AS_KUBECTL) -> Any:
    """Return the data of a file with one document; None if it is empty.

    Raises:
        UnreadableText: it is too large, or not text.
        SyntaxProblem: as `load`.
        OSError: it cannot be read.
    """
    return load(read_file(path), unquoted)


class _Dumper(getattr(yaml, "CSafeDumper", yaml.SafeDumper)):  # type: ignore[misc]
    """Writes multi-line strings as blocks, and no aliases."""

    def ignore_aliases(self, data: object) -> bool:
        """Write values in full instead of aliases."""
        return True


def _represent_string(dumper: Any, value: str) -> Any:
    # The emitter adds quotes for YAML 1.1, so that earlier releases and other tools read the same.
    if _NEEDS_ESCAPES.search(value) or (value.startswith("\t") and "\n" in value):
        style = '"'
    else:
        style = "|" if "\n" in value else "" if isinstance(scalars.resolve(value), str) else "'"
    return dumper.represent_scalar("tag:yaml.org,2002:str", value, style=style or None)


_Dumper.add_representer(str, _represent_string)


def dump(documents: Iterable[object]) -> str:
    """Return plain data as YAML, one document each."""
    dumped: str = yaml.dump_all(documents, Dumper=_Dumper, sort_keys=False, allow_unicode=True, width=120)
    return dumped
