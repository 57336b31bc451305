"""A running dashboard, and the workloads that it shows."""

from __future__ import annotations

import asyncio
import json
import ssl
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass
from http.client import HTTPSConnection
from typing import Any

import pytest
from steersman import auth_reviews, testing
from steersman.core.v1 import Namespace, ServiceAccount
from steersman.manifests import files
from steersman.testing import ControlPlane
from websockets.asyncio.client import connect

SECRET = "only-for-me"
MANIFEST = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: %(name)s, namespace: shop}
spec:
  replicas: 2
  selector: {matchLabels: {app: %(name)s}}
  template:
    metadata: {labels: {app: %(name)s}}
    spec:
      containers:
      - {name: main, image: "web:1", resources: {requests: {cpu: %(cpu)s}}}
"""


@dataclass
class Site:
    """A running dashboard.

    Attributes:
        plane: its cluster. The Deployment `web` runs, `large` fits on no node.
        port: its port on this computer.
    """

    plane: ControlPlane
    port: int

    async def call(self, method: str, **request: Any) -> dict[str, Any]:
        """Return the first response of a call.

        Raises:
            AssertionError: with the error of the call.
        """
        async with self.socket() as socket:
            await socket.send(json.dumps({"call": 1, "method": method, "request": request}))
            message = json.loads(await socket.recv())
        assert "error" not in message, message["error"]
        response: dict[str, Any] = message["response"]
        return response

    @asynccontextmanager
    async def socket(self, *, secret: str = SECRET, origin: str = "") -> AsyncIterator[Any]:
        """Open a WebSocket as a page does."""
        address = f"127.0.0.1:{self.port}"
        site: Any = origin or f"http://{address}"
        async with connect(f"ws://{address}/calls", origin=site) as found:
            await found.send(secret)
            yield found


@pytest.fixture
async def plane() -> AsyncIterator[ControlPlane]:
    """A cluster with two nodes, a Deployment that runs and one that does not."""
    async with testing.control_plane() as plane:
        for name in ("n1", "n2"):
            await plane.node(name)
        await plane.api.namespaces.create(Namespace(metadata={"name": "shop"}))
        for name, cpu in (("web", "100m"), ("large", "64")):
            [found] = files.parse(MANIFEST % {"name": name, "cpu": cpu}, "manifest")
            await plane.api.deployments.create(found.obj)
        yield plane


RIGHTS = """
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: %(name)s, namespace: %(namespace)s}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}
subjects: [{kind: ServiceAccount, name: %(name)s, namespace: shop}]
"""


@dataclass
class Answer:
    status: int
    headers: dict[str, str]
    text: str


@dataclass
class Shared:
    """A dashboard with logins.

    Attributes:
        plane: its cluster.
        port: its port on this computer.
        tls: context of a client that trusts it.
    """

    plane: ControlPlane
    port: int
    tls: ssl.SSLContext

    @property
    def address(self) -> str:
        return f"https://localhost:{self.port}"

    async def token(self, name: str, namespace: str = "shop") -> str:
        """Return a token of a new account that may read a namespace."""
        await self.plane.api.serviceaccounts.create(ServiceAccount(metadata={"name": name, "namespace": "shop"}))
        [binding] = files.parse(RIGHTS % {"name": name, "namespace": namespace}, "manifest")
        await self.plane.api.resource(binding.obj).create(binding.obj)
        return (await auth_reviews.create_token(self.plane.api, name, namespace="shop")).status.token

    async def post(self, path: str, bearer: str, **headers: str) -> Answer:
        def ask() -> Answer:
            connection = HTTPSConnection("localhost", self.port, context=self.tls, timeout=30)
            given = {"Origin": self.address, "Authorization": f"Bearer {bearer}", **headers}
            try:
                connection.request("POST", path, headers=given)
                response = connection.getresponse()
                return Answer(response.status, dict(response.getheaders()), response.read().decode())
            finally:
                connection.close()

        return await asyncio.to_thread(ask)

    async def log_in(self, token: str) -> tuple[str, str]:
        """Return the cookie and the key of a new session."""
        answer = await self.post("/login", token)
        assert answer.status == 200, answer.text
        return answer.headers["Set-Cookie"].partition(";")[0], json.loads(answer.text)["key"]

    @asynccontextmanager
    async def page(self, cookie: str, key: str, origin: str = "") -> AsyncIterator[Any]:
        """Open a WebSocket as a page does."""
        site: Any = origin or self.address
        address = f"wss://localhost:{self.port}/calls"
        async with connect(address, ssl=self.tls, origin=site, additional_headers={"Cookie": cookie}) as socket:
            await socket.send(key)
            yield socket

    async def call(self, session: tuple[str, str], method: str, **request: Any) -> dict[str, Any]:
        """Return the first message that answers a call."""
        async with self.page(*session) as socket:
            await socket.send(json.dumps({"call": 1, "method": method, "request": request}))
            message: dict[str, Any] = json.loads(await socket.recv())
            return message
