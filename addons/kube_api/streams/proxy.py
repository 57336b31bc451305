"""The subresource `proxy` of pods and Services.

A caller that may forward ports gets a connection to the pod, and a body of any size. For a caller with the permission
for `proxy` alone, the apiserver sends the request.
"""

from __future__ import annotations

import asyncio
import random
import socket
import ssl
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager, closing, suppress
from urllib.parse import quote

import aiohttp
from aiohttp import web
from aiohttp.client_proto import ResponseHandler
from steersman import errors, kinds
from steersman.core.v1 import Pod, Service
from steersman.discovery.v1 import EndpointSlice, EndpointSliceList
from steersman.meta.v1.requests_pb2 import GetRequest, ListRequest
from typing_extensions import override
from yarl import URL

from addons.kube_api.encoding.status import BadRequest, Failure
from addons.kube_api.rest import aggregated
from addons.kube_api.rest.call import Call
from addons.kube_api.streams import links
from addons.kube_api.streams.pod_port import PodPort
from addons.kube_api.streams.port_forward import parse_port
from component_base.aggregation import forwarded
from component_base.http_client import ResponseStream

CHUNK_BYTES = 64 * 1024


async def forward(call: Call) -> web.StreamResponse:
    """Pass a request to a pod, or to a ready pod of a Service, named `[SCHEME:]NAME[:PORT]`."""
    request = call.request
    parts = call.target.name.split(":")
    scheme, name, port = parts if len(parts) == 3 else ("http", *parts, "")[:3]
    if len(parts) > 3 or scheme not in ("", "http", "https"):
        raise BadRequest(f"invalid name {call.target.name!r}; expected [http:|https:]NAME[:PORT]")
    if "Upgrade" in request.headers:
        raise BadRequest("the proxy passes on no upgrades, such as WebSockets; use port-forward")
    prefix = quote(f"/api/v1/namespaces/{call.target.namespace}/{call.kind.plural}/{call.target.name}/proxy", safe="/:")
    headers = [*forwarded(request.headers.items()), ("X-Forwarded-Uri", request.rel_url.raw_path)]
    if "text/html" in request.headers.get("Accept", ""):
        # The links of a compressed page are not rewritten.
        headers = [each for each in headers if each[0].lower() != "accept-encoding"]
    async with AsyncExitStack() as stack:
        try:
            response = await stack.enter_async_context(_through_port(call, scheme or "http", name, port, headers))
        except (errors.Forbidden, errors.Unavailable):
            # Nothing was sent. The apiserver also reaches a server that does not listen on its pod's loopback.
            response = await stack.enter_async_context(aggregated.exchange(request, call.caller, headers))
        return await aggregated.relay(request, links.rewritten(response, prefix, name))


@asynccontextmanager
async def _through_port(
    call: Call, scheme: str, name: str, port: str, headers: list[tuple[str, str]]
) -> AsyncIterator[ResponseStream]:
    """Send the request through a forwarded port. Raises ApiError before anything is sent, and Failure."""
    request = call.request
    pod, number = await (_of_pod if call.kind.kind == "Pod" else _of_service)(call, name, port)
    path = "/" + "/".join(request.rel_url.raw_parts[len(request.rel_url.raw_parts) - call.target.rest :])
    url = URL.build(scheme=scheme, host=name, path=path, query_string=request.rel_url.raw_query_string, encoded=True)
    body = request.content if request.can_read_body else None
    try:
        async with (
            _connected(call, pod, number) as session,
            session.request(request.method, url, headers=headers, data=body, allow_redirects=False) as answer,
        ):
            received = [(key.lower(), value) for key, value in answer.headers.items()]
            yield ResponseStream(answer.status, received, answer.content.iter_any())
    except (aiohttp.ClientError, OSError) as error:
        raise Failure(
            503, "ServiceUnavailable", f"port {number} of pod {pod} did not answer in HTTP: {error}"
        ) from error


async def _of_pod(call: Call, name: str, port: str) -> tuple[str, int]:
    if port:
        return name, parse_port(port)
    pod = Pod.FromString(await call.rpc("Get", GetRequest(namespace=call.target.namespace, name=name)))
    return name, next((each.container_port for container in pod.spec.containers for each in container.ports), 80)


async def _of_service(call: Call, name: str, port: str) -> tuple[str, int]:
    namespace = call.target.namespace
    service = Service.FromString(await call.rpc("Get", GetRequest(namespace=namespace, name=name)))
    wanted = next((each for each in service.spec.ports if port in (each.name, str(each.port))), None)
    if wanted is None:
        raise Failure(503, "ServiceUnavailable", f"service {name} has no port {port!r}; name one as in {name}:PORT")
    selection = ListRequest(namespace=namespace, label_selector=f"kubernetes.io/service-name={name}")
    slices = EndpointSliceList.FromString(await call.rpc("List", selection, kinds.of(EndpointSlice).service))
    ready = [
        (endpoint.target_ref.name, each.port)
        for found in slices.items
        for each in found.ports
        for endpoint in found.endpoints
        if each.name == wanted.name and endpoint.conditions.ready and endpoint.target_ref.kind == "Pod"
    ]
    if not ready:
        raise Failure(503, "ServiceUnavailable", f"service {name} has no ready pod; steer why service/{name}")
    return random.choice(ready)


class _SocketConnector(aiohttp.BaseConnector):
    """Gives the HTTP client a socket that is connected already."""

    def __init__(self, connected: socket.socket) -> None:
        super().__init__(force_close=True)
        self._socket = connected

    @override
    async def _create_connection(self, req: aiohttp.ClientRequest, *_: object, **__: object) -> ResponseHandler:
        # As in Kubernetes, the certificate of a pod is not checked: the apiserver has chosen the pod.
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT) if req.is_ssl() else None
        if tls is not None:
            tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
        loop, name = asyncio.get_running_loop(), req.host if tls is not None else None
        _transport, protocol = await loop.create_connection(
            self._factory, sock=self._socket, ssl=tls, server_hostname=name
        )
        return protocol


@asynccontextmanager
async def _connected(call: Call, pod: str, port: int) -> AsyncIterator[aiohttp.ClientSession]:
    """Yield an HTTP client whose one connection leads to a port of a pod. Raises ApiError."""
    near, far = socket.socketpair()
    with near, far, closing(PodPort(call, pod, port)) as remote:
        await remote.connect()
        reader, writer = await asyncio.open_connection(sock=far.dup())

        async def write(data: bytes) -> None:
            writer.write(data)
            await writer.drain()

        async def relay() -> None:
            # The HTTP client reports a connection that ends early.
            with closing(writer), suppress(errors.ApiError, ConnectionError):
                await remote.relay(lambda: reader.read(CHUNK_BYTES), write)

        far.close()
        relaying = asyncio.create_task(relay())
        try:
            async with aiohttp.ClientSession(
                connector=_SocketConnector(near),
                timeout=aiohttp.ClientTimeout(),
                auto_decompress=False,
                skip_auto_headers=("Accept", "Accept-Encoding", "Content-Type", "User-Agent"),
            ) as session:
                yield session
        finally:
            relaying.cancel()
            await asyncio.gather(relaying, return_exceptions=True)
