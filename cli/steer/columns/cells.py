"""Columns, and cells shared by many kinds."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from datetime import datetime
from typing import TYPE_CHECKING, Any, NamedTuple

from steersman.clock import from_timestamp

if TYPE_CHECKING:
    from steersman.core.v1 import PodSpec
    from steersman.messages.types import Time
    from steersman.meta.v1 import LabelSelector


class Column(NamedTuple):
    """A table column: heading, function that formats a cell, and whether it needs `-o wide`."""

    heading: str
    cell: Callable[[Any, datetime], str]
    wide: bool = False


def age(moment: Time, now: datetime) -> str:
    """Format the age of a timestamp in one or two units: "45s", "3m12s", "5h", "12d"."""
    if not moment.seconds:
        return "<unknown>"
    return duration(max(0, int((now - from_timestamp(moment)).total_seconds())))


def duration(seconds: int) -> str:
    """Format a duration in seconds as kubectl does."""
    minutes, hours, days = seconds // 60, seconds // 3600, seconds // 86400
    if seconds < 120:
        return f"{seconds}s"
    if minutes < 10:
        return f"{minutes}m{seconds % 60}s" if seconds % 60 else f"{minutes}m"
    if hours < 3:
        return f"{minutes}m"
    if hours < 8:
        return f"{hours}h{minutes % 60}m" if minutes % 60 else f"{hours}h"
    if hours < 48:
        return f"{hours}h"
    if days < 8:
        return f"{days}d{hours % 24}h" if hours % 24 else f"{days}d"
    return f"{days}d" if days < 730 else f"{days // 365}y"


def pairs(labels: Mapping[str, str]) -> str:
    """Format labels as `a=b,c=d`."""
    return ",".join(f"{key}={value}" for key, value in sorted(labels.items())) or "<none>"


def label_selector(message: LabelSelector) -> str:
    """Format a `LabelSelector` as `a=b,c in (d,e)`."""
    from steersman.rules import selectors

    expressions = selectors.of_message(type(message)(match_expressions=message.match_expressions))
    parts = [pairs(message.match_labels) if message.match_labels else "", str(expressions)]
    return ",".join(filter(None, parts)) or "<none>"


def containers(spec: PodSpec) -> str:
    """Return the container names of a pod spec."""
    return ",".join(container.name for container in spec.containers)


def images(spec: PodSpec) -> str:
    """Return the container images of a pod spec."""
    return ",".join(container.image for container in spec.containers)


NAME = Column("NAME", lambda obj, _: str(obj.metadata.name))
SELECTOR = Column("SELECTOR", lambda obj, _: label_selector(obj.spec.selector), wide=True)
AGE = Column("AGE", lambda obj, now: age(obj.metadata.creation_timestamp, now))
