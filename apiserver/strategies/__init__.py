"""The strategy of each kind. New files are discovered; a kind without a strategy gets the base class."""

from __future__ import annotations

import importlib
import inspect
import pkgutil
from collections.abc import Sequence

from steersman import kinds
from steersman.kinds import Kind
from steersman.rules.services.ip_families import IPV4

from apiserver.registry.strategy import Strategy


def discover(families: Sequence[str] = (IPV4,)) -> list[tuple[Kind, Strategy]]:
    """Return every kind with its strategy.

    Args:
        families: IP families of the cluster, the default one first.
    """
    found: dict[str, Strategy] = {}
    for module in pkgutil.iter_modules(__path__):
        members = inspect.getmembers(importlib.import_module(f"{__name__}.{module.name}"), inspect.isclass)
        for _, member in members:
            if issubclass(member, Strategy) and hasattr(member, "message"):
                found[kinds.of(member.message).service] = member(families)
    return [(kind, found.get(kind.service, Strategy(families))) for kind in kinds.built_in()]
