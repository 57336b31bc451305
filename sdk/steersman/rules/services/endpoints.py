"""Endpoints of Services."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from steersman.discovery.v1 import Endpoint


def takes_requests(endpoint: Endpoint) -> bool:
    """Return whether an endpoint of an EndpointSlice takes requests. Without the condition it does."""
    conditions = endpoint.conditions
    return conditions.ready or not conditions.HasField("ready")
