"""Endpoints of Services."""

from __future__ import annotations

from typing import Any


def takes_requests(endpoint: Any) -> bool:
    """Return whether an endpoint of an EndpointSlice takes requests. Without the condition it does."""
    conditions = endpoint.conditions
    return bool(conditions.ready or not conditions.HasField("ready"))
