"""Tables of validation tests: changes of a valid manifest, and the fields that are then invalid.

Everything here is pure: a kind's strategy without an apiserver around it, in the order in which the registry calls it.
"""

from __future__ import annotations

import copy
from functools import cache
from typing import Any

from steersman import kinds
from steersman.errors import FieldViolation
from steersman.kinds import Kind
from steersman.messages import codec
from steersman.rules.validation import meta, quantities

from apiserver import strategies
from apiserver.registry.strategy import Strategy
from tests.sdk import manifests

GONE = object()
"""Removes a value."""

Changes = dict[str, Any]


@cache
def _strategies() -> dict[str, Strategy]:
    return {kind.service: strategy for kind, strategy in strategies.discover()}


def strategy_of(kind: Kind) -> Strategy:
    """Return the strategy of a kind."""
    strategy: Strategy = _strategies()[kind.service]
    return strategy


def edited(document: dict[str, Any], changes: Changes) -> dict[str, Any]:
    """Return a manifest with values set or removed; paths are names and indexes separated by '/'."""
    data: Any = copy.deepcopy(document)
    for path, value in changes.items():
        *way, last = [int(part) if part.isdigit() else part for part in path.split("/")]
        here = data
        for part in way:
            here = here.setdefault(part, {}) if isinstance(here, dict) else here[part]
        if value is GONE:
            del here[last]
        elif isinstance(here, list) and last == len(here):
            here.append(value)
        else:
            here[last] = value
    return dict(data)


def created(api_version: str, kind: str, changes: Changes | None = None) -> Any:
    """Return the first manifest of a kind with changes, after the hooks of a create."""
    return prepared(codec.decode_object(edited(manifests.of(api_version, kind), changes or {})))


def prepared(obj: Any) -> Any:
    """Return an object after the hooks of a create."""
    found = kinds.of(obj)
    if found.namespaced and not obj.metadata.namespace:
        obj.metadata.namespace = "default"
    obj.metadata.uid = "u1"
    strategy = strategy_of(found)
    strategy.prepare_create(obj)
    strategy.default(obj)
    return obj


def violations(obj: Any) -> list[FieldViolation]:
    """Return the violations of a new object."""
    kind = kinds.of(obj)
    strategy = strategy_of(kind)
    found = meta.validate(obj.metadata, namespaced=kind.namespaced, name_rule=strategy.validate_name)
    return found + quantities.canonicalize(obj).violations + strategy.validate(obj) + strategy.validate_create(obj)


def refused(obj: Any) -> list[str]:
    """Return the invalid fields of a new object in order, without duplicates."""
    return list(dict.fromkeys(violation.field for violation in violations(obj)))


def refused_update(old: Any, changes: Changes) -> list[str]:
    """Return the invalid fields of an update."""
    kind = kinds.of(old)
    strategy = strategy_of(kind)
    new: Any = codec.decode_object(edited(codec.encode_object(old), changes))
    strategy.default(new)
    strategy.prepare_update(new, old)
    found = strategy.validate(new) + strategy.validate_update(new, old)
    return list(dict.fromkeys(violation.field for violation in found))


def refused_status(old: Any, changes: Changes) -> list[str]:
    """Return the invalid fields of a status update."""
    strategy = strategy_of(kinds.of(old))
    new: Any = codec.decode_object(edited(codec.encode_object(old), changes))
    strategy.prepare_status_update(new, old)
    return list(dict.fromkeys(violation.field for violation in strategy.validate_status_update(new, old)))
