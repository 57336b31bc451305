"""Cross-origin resource sharing, as the router reads it."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from typing import Any

_ORIGIN = re.compile(r"(https?://)(\*\.)?([a-z0-9][-a-z0-9.]{0,252}(?::[0-9]{1,5})?)", re.IGNORECASE)
_TOKEN = re.compile(r"\*|[A-Za-z0-9_-]{1,256}")
AGE_S = 5


def cors_rules(given: Mapping[str, Any]) -> str:
    """Return the origins that may read responses, and the headers for their browsers, as JSON.

    The value "*" of a header stands for that which the browser asks for.

    Args:
        given: the fields of the filter CORS of HTTPRoutes.

    Raises:
        ValueError: a value is invalid.
    """
    exact: dict[str, bool] = {}
    wildcards: list[list[str]] = []
    origins = given.get("allowOrigins", [])
    for origin in origins:
        found = _ORIGIN.fullmatch(origin)
        if found is not None and found[2]:
            wildcards.append([found[1].lower(), f".{found[3].lower()}"])
        elif found is not None:
            exact[origin.lower()] = True
        elif origin != "*":
            raise ValueError(
                f"invalid origin {origin[:100]!r}; expected e.g. https://example.com or https://*.example.com"
            )
    preflight = {
        "Access-Control-Allow-Methods": _listed(given, "allowMethods"),
        "Access-Control-Allow-Headers": _listed(given, "allowHeaders"),
        "Access-Control-Max-Age": str(int(given.get("maxAge", AGE_S))),
    }
    response = {"Access-Control-Expose-Headers": _listed(given, "exposeHeaders")}
    if given.get("allowCredentials"):
        response["Access-Control-Allow-Credentials"] = "true"
    rules = {
        "any": "*" in origins,
        "exact": exact,
        "wildcards": wildcards,
        "preflight": {name: value for name, value in (preflight | response).items() if value},
        "response": {name: value for name, value in response.items() if value},
    }
    return json.dumps(rules)


def _listed(given: Mapping[str, Any], field: str) -> str:
    values: list[str] = given.get(field, [])
    for each in values:
        if not _TOKEN.fullmatch(each):
            raise ValueError(f"{field}: invalid name {each[:100]!r}")
    return "*" if "*" in values else ", ".join(values)
