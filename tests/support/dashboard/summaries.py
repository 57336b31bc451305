"""The summaries of objects that a dashboard lists."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

from steersman.manifests import files

from tests.support.dashboard.site import Site

DEFINITIONS = Path(__file__).parents[3] / "addons/ingress/gateway_api/definitions.yaml"
Summaries = dict[str, dict[str, Any]]


async def create(site: Site, text: str) -> None:
    for manifest in files.parse(text, "manifest"):
        await site.plane.api.resource(manifest.obj).create(manifest.obj)


async def summaries(site: Site, method: str, expected: Callable[[Summaries], bool], **request: str) -> Summaries:
    """Take the summaries of a page, by name, until they are as expected."""
    by_key: Summaries = {}
    async with site.socket() as socket:
        await socket.send(json.dumps({"call": 1, "method": method, "request": request}))
        while True:
            message = json.loads(await socket.recv())
            assert "response" in message, message
            response = message["response"]
            for field in ("workloads", "nodes", "services", "claims", "classes"):
                by_key |= {each.get("key", each.get("name")): each for each in response.get(field, ())}
            for key in response.get("removed", ()):
                del by_key[key]
            found = {each.get("object", each).get("name", ""): each for each in by_key.values()}
            if expected(found):
                return found
