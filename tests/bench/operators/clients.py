"""REST clients that do what controller-runtime does at rest: discovery, informers, and leader election."""

from __future__ import annotations

import asyncio
import json
import ssl
from collections.abc import Sequence
from datetime import UTC, datetime
from pathlib import Path

import aiohttp

from addons.kube_api.encoding import wire
from addons.kube_api.rest.discovery import AGGREGATED
from tests.bench.cluster.planes import PATIENCE_S, path_of

RENEW_S = 2
RETRY_S = 0.2
BUILT_IN = ("/api/v1/pods", "/api/v1/secrets", "/api/v1/configmaps", "/api/v1/services", "/apis/apps/v1/deployments")
_JSON = "application/json"
_PROTOBUF_OR_JSON = f"application/vnd.kubernetes.protobuf,{_JSON}"
# A server that has just started may not know a role or a kind yet.
_RETRIED = (401, 403, 404, 429, 500, 503, 504)


class Client:
    """The connections of one service account."""

    def __init__(self, port: int, authority: Path, name: str, token: str) -> None:
        self._name = name
        self.session = aiohttp.ClientSession(
            f"https://127.0.0.1:{port}",
            connector=aiohttp.TCPConnector(ssl=ssl.create_default_context(cafile=authority), limit=0),
            headers={"Authorization": f"Bearer {token}", "Accept-Encoding": "identity"},
            timeout=aiohttp.ClientTimeout(),
        )

    async def _open(self, method: str, path: str, headers: dict[str, str], body: dict | None = None):
        async with asyncio.timeout(PATIENCE_S):
            while True:
                try:
                    response = await self.session.request(method, path, headers=headers, data=body and json.dumps(body))
                    if response.ok:
                        return response
                    text = await response.text(errors="replace")
                    assert response.status in _RETRIED, f"{method} {path}: {text}"
                except aiohttp.ClientConnectionError:
                    pass
                await asyncio.sleep(RETRY_S)

    async def _send(self, method: str, path: str, headers: dict[str, str], body: dict | None = None) -> dict:
        async with await self._open(method, path, headers, body) as response:
            return json.loads(await response.read())

    async def apply(self, manifest: dict) -> dict:
        path = f"{path_of(manifest)}/{manifest['metadata']['name']}?fieldManager={self._name}&force=true"
        return await self._send("PATCH", path, {"Content-Type": "application/apply-patch+yaml"}, manifest)

    async def start_operator(self, paths: Sequence[str], group: asyncio.TaskGroup) -> list[asyncio.Task[None]]:
        """Return when all informers have synced and the lease is held. The tasks go on until they are cancelled."""
        for path in ("/api", "/apis"):
            await self._send("GET", path, {"Accept": f"{_JSON};{AGGREGATED}"})
        watches = await asyncio.gather(*map(self._list_and_watch, (*BUILT_IN, *paths)))
        lease = {
            "apiVersion": "coordination.k8s.io/v1",
            "kind": "Lease",
            "metadata": {"name": self._name, "namespace": "default"},
            "spec": {"holderIdentity": self._name, "leaseDurationSeconds": 15},
        }
        return [group.create_task(each) for each in (self._renew(await self.apply(lease)), *map(_read, watches))]

    async def _list_and_watch(self, path: str) -> aiohttp.ClientResponse:
        headers = {"Accept": _PROTOBUF_OR_JSON}
        async with await self._open("GET", f"{path}?resourceVersion=0", headers) as response:
            version = _version_of(await response.read())
        return await self._open("GET", f"{path}?watch=1&allowWatchBookmarks=true&resourceVersion={version}", headers)

    async def _renew(self, lease: dict) -> None:
        while True:
            await asyncio.sleep(RENEW_S)
            lease["spec"]["renewTime"] = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
            lease = await self._send("PUT", f"{path_of(lease)}/{self._name}", {"Content-Type": _JSON}, lease)


def _version_of(listed: bytes) -> str:
    if listed.startswith(b"{"):
        return json.loads(listed)["metadata"]["resourceVersion"]
    # The envelope's `raw`, the list's `metadata`, and its `resourceVersion`.
    return wire.first(wire.first(wire.first(listed.removeprefix(b"k8s\0"), 2), 1), 2).decode()


async def _read(watch: aiohttp.ClientResponse) -> None:
    async with watch:
        async for _ in watch.content.iter_any():
            pass
    raise AssertionError(f"the watch {watch.url.path} has ended")
