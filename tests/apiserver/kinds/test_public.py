"""Public manifests: every object of a served kind survives encoding and is valid, with a few exceptions.

STEERSMAN_MANIFESTS names folders (separated by ':'), each a checkout of a public collection such as
kubernetes/examples; the default is our own examples/. `tests/sdk/manifests/refused.txt` lists the refused ones.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from steersman import kinds
from steersman._yaml import text
from steersman.manifests import files
from steersman.messages import codec

from tests.apiserver.kinds.cases import prepared, violations
from tests.sdk.manifests import FOLDER
from tests.sdk.manifests.loss import lost, way_and_back

PLACES = [Path(place) for place in os.environ.get("STEERSMAN_MANIFESTS", "").split(os.pathsep) if place]
PLACES = PLACES or [Path(__file__).parents[3] / "examples"]

pytestmark = pytest.mark.long


def expected() -> list[tuple[str, str]]:
    lines = (FOLDER / "refused.txt").read_text().splitlines()
    rows = [line.partition(" | ") for line in lines if line and not line.startswith("#")]
    return [(path, words) for path, _, words in rows]


def sources(place: Path) -> Iterator[Path]:
    """Yield the manifests of a collection; Helm renders folders named `templates` first."""
    for path in sorted(place.rglob("*")):
        if path.suffix in files.SUFFIXES and path.is_file() and "templates" not in path.parts:
            yield path


def objects(path: Path) -> Iterator[dict[str, Any]]:
    """Return the objects of served kinds in a file, in their current version."""
    for document in text.documents(path.read_text()):
        data = document.data
        items = data.get("items") if isinstance(data, dict) and data.get("kind") == "List" else [data]
        for item in items or ():
            if not isinstance(item, dict):
                continue
            try:
                kinds.by_api(str(item.get("apiVersion")), str(item.get("kind")))
            except kinds.UnknownKindError:
                continue
            yield item


def problems(path: Path) -> Iterator[str]:
    """Return the violations of all objects in a file."""
    try:
        for data in objects(path):
            try:
                obj, again = way_and_back(data)
            except codec.DecodeError as error:
                yield str(error)
                continue
            assert lost(data, again) == [], path
            obj.metadata.name = obj.metadata.name or obj.metadata.generate_name + "x"
            yield from map(str, violations(prepared(obj)))
    except text.SyntaxProblem as error:
        yield f"not YAML: {error.reason}"


@pytest.mark.parametrize("place", PLACES, ids=lambda place: place.name)
def test_manifests_of_public_projects_are_accepted(place: Path) -> None:
    known = expected()
    unexpected = []
    seen = 0
    for path in sources(place):
        relative = path.relative_to(place).as_posix()
        words = [reason for where, reason in known if where == relative]
        found = list(problems(path))
        seen += 1
        if bool(found) != bool(words) or any(not any(word in each for each in found) for word in words):
            unexpected += [f"{relative}: {each}" for each in found or ["is accepted"]]
    assert seen, f"{place} holds no manifest"
    assert not unexpected, "\n".join(unexpected)
