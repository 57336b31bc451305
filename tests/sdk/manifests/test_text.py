"""Files as people save them. The expected values are the ones that kubectl 1.34 reads."""

from __future__ import annotations

import io
import json
from pathlib import Path

import pytest
from steersman import config
from steersman._yaml import text
from steersman.manifests import files

MAP = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata:\n  k: %s\n"
AS_JSON = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}, "data": {"k": "ä😀"}}
SCALARS = {
    **{each: each for each in ("22:22", "2026-01-31", "=", "1e999", "0x", "._5", "yEs", "1,000")},
    "y": True,
    "N": False,
    "off": False,
    "~": None,
    "1e-3": 0.001,
    ".5": 0.5,
    "1e3": 1000,
    "1.0": 1,
    "08": 8,
    "0644": 420,
    "0o644": 420,
    "-0x1F": -31,
    "0b11": 3,
    "1_000": 1000,
    "9007199254740993": 2**53 + 1,
}


@pytest.mark.parametrize("spelling", SCALARS)
def test_scalars_are_read_and_written_for_kubectl(spelling: str) -> None:
    assert repr(text.load(f"a: {spelling}")) == repr({"a": SCALARS[spelling]})
    assert text.load(text.dump([{spelling: spelling}])) == {spelling: spelling}


@pytest.mark.parametrize("value", ["a\x85b", "a\u2028b", "a\n\n", "\n", "\ta\nb", " a\n", "a\r\nb", "<<"])
def test_white_space_survives(value: str) -> None:
    assert text.load(text.dump([{value: value}]).rstrip("\n") + "\n") == {value: value}


def test_keys_that_change_and_merges_that_override_have_warnings() -> None:
    [document] = text.documents("a: &a {b: 1, c: 1}\non: {b: 2, <<: *a, c: 2}\n")
    assert document.data["true"] == {"b": 1, "c": 2}
    assert (document.respelled, document.repeated) == ([(2, "on", "true")], [(2, "b")])


@pytest.mark.parametrize("spelling", ["y", "1e3", "08"])
def test_strings_that_releases_wrote_without_quotes_stay_readable(spelling: str) -> None:
    found = files.parse_all(MAP % spelling, "x")
    assert [each.obj.data["k"] for each in found.manifests] == [spelling]
    assert [str(place) for place, _ in found.warnings] == ["x:5"]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-32"])
@pytest.mark.parametrize(
    "content",
    [f"{MAP % 'ä😀'}---\n{MAP % 'ä😀'}", json.dumps(AS_JSON, indent="\t") + "\n" + json.dumps(AS_JSON)],
    ids=["YAML", "JSON stream"],
)
def test_encodings_of_windows(tmp_path: Path, encoding: str, content: str) -> None:
    (tmp_path / "a").write_bytes(content.replace("\n", "\r\n").encode(encoding))
    assert [each.obj.data["k"] for each in files.read([str(tmp_path / "a")])] == ["ä😀", "ä😀"]


@pytest.mark.parametrize(
    ("content", "error"),
    [
        ("apiVersion: v1\nkind: List\nitmes: []", "x:3: itmes: unknown field; did you mean 'items'?"),
        ("apiVersion: v1\nkind: List\nitems: {a: 1}", "x:3: items: expected a list"),
        ('{"apiVersion": "v1",\n"kind": "ConfigMap",\n"data": {\n"k": 1}}', "x:4: data.k: expected a string"),
        ('{"a": 1\n"b": 2}', "x:2: not JSON: Expecting ','"),
        ('{"a":' * 300 + "1" + "}" * 300, "x:1: nested deeper than 200 levels"),
        ("a:\n" + "- 1\n" * 1_000_000, "x:1: more than 1,000,000 lines"),
        ('{"a": [' + "1," * 1_000_001 + "1]}", "x:1: more than 1,000,000 commas"),
        (f"a: &a {'x' * 100_000}\nb: [{'*a,' * 1000}]", "x:2: aliases expand to more than"),
    ],
    ids=lambda each: each[:30],
)
def test_errors_name_the_file_and_the_line(content: str, error: str) -> None:
    with pytest.raises(files.ManifestError) as caught:
        files.parse(content, "x")
    assert str(caught.value).startswith(error)


def test_a_large_file_is_refused() -> None:
    with pytest.raises(text.UnreadableText, match="larger than 64 MiB"):
        text.read_stream(io.BytesIO(b" " * (text.BYTES_MAX + 1)))


def test_values_of_the_client_configuration_are_text_or_absent(tmp_path: Path) -> None:
    content = "current-context: n\ncontexts:\n  n:\n    server: 10:20\n    token: 0123\n    namespace:\n"
    (tmp_path / "config").write_text(content, encoding="utf-16")
    found = config.load(tmp_path / "config")
    assert (found.name, found.server, found.token, found.namespace) == ("n", "10:20", "0123", "default")
