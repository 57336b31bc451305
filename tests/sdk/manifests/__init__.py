"""Manifests of every kind, as plain data."""

from __future__ import annotations

import copy
import functools
from pathlib import Path
from typing import Any

from steersman._yaml import text

FOLDER = Path(__file__).resolve().parent


@functools.cache
def _all() -> tuple[dict[str, Any], ...]:
    texts = [path.read_text() for path in sorted(FOLDER.glob("*.yaml"))]
    return tuple(document.data for content in texts for document in text.documents(content))


def documents() -> list[dict[str, Any]]:
    """Return copies of all manifests."""
    return copy.deepcopy(list(_all()))


def of(api_version: str, kind: str) -> dict[str, Any]:
    """Return a copy of the first manifest of a kind."""
    return copy.deepcopy(next(each for each in _all() if (each["apiVersion"], each["kind"]) == (api_version, kind)))


def label(document: dict[str, Any]) -> str:
    """Return kind and name, for test ids."""
    return f"{document['apiVersion']}/{document['kind']}/{document['metadata']['name']}"
