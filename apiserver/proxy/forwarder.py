"""Sends an authorized request to its server."""

from __future__ import annotations

import asyncio
import ssl
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass
from functools import lru_cache, partial
from urllib.parse import quote

from steersman.apiregistration.v1.api_service_pb2 import APIService
from steersman.core.v1 import ObjectReference
from steersman.discovery.v1.endpoint_slice_pb2 import Endpoint
from steersman.errors import ApiError
from steersman.proxy.v1.proxy_pb2 import ForwardRequest, ProxyOptions
from steersman.server.tls import ReloadingContext, TLSFiles

from apiserver import errors
from apiserver.admission.plugin import CONNECT, WriteAttributes
from apiserver.authn.user import User
from apiserver.proxy import tunnel
from apiserver.proxy.target import AggregatedTarget, PortTarget, parse
from apiserver.registry.registry import Registry
from apiserver.webhooks.addresses import NoServer, ServerFinder
from component_base import aggregation, http_client

API_SERVICES = "steersman.apiregistration.v1.APIServices"
# Until the head of the response. Its body may take any time, as a watch does.
HEAD_TIMEOUT_S = 60.0
HTTP_PORT = 80


@dataclass(frozen=True)
class _Route:
    """The way to a server: its endpoint, the name in its certificate, and the headers that name the caller."""

    endpoint: Endpoint
    port: int
    name: str
    tls: ssl.SSLContext | None
    identity: Sequence[tuple[str, str]] = ()


class Forwarder:
    """Forwards requests. Only the servers of APIServices get the apiserver's certificate and the caller's name."""

    def __init__(self, registries: Mapping[str, Registry], finder: ServerFinder, identity: TLSFiles | None) -> None:
        self._api_services = registries[API_SERVICES]
        self._pods = registries["steersman.core.v1.Pods"]
        self._services = registries["steersman.core.v1.Services"]
        self._finder = finder
        self._identity = identity

    @asynccontextmanager
    async def forward(self, user: User, request: ForwardRequest) -> AsyncIterator[http_client.ResponseStream]:
        """Send a request for a user, and yield the response as it arrives.

        Raises:
            BadRequest: the URL is invalid.
            ObjectNotFound: the pod, Service or APIService does not exist.
            ProxyFailed: the server does not respond, or its response is incomplete.
        """
        target = parse(request.method, request.url)
        if isinstance(target, AggregatedTarget):
            server = f"the server of APIService {target.api_service}"
        else:
            server = f"{target.attributes.resource}/{target.attributes.name}"
        try:
            async with AsyncExitStack() as stack:
                async with asyncio.timeout(HEAD_TIMEOUT_S):
                    response = await self._send(stack, await self._route(user, target), request, target.url)
                # Clients would follow it with their credentials.
                if isinstance(target, AggregatedTarget) and _is_redirect(response):
                    raise errors.ProxyFailed(f"{server} responded with a redirect, which is not passed on")
                yield response
        except TimeoutError:
            raise errors.ProxyFailed(f"{server} has not responded in time") from None
        except (OSError, ApiError, NoServer, http_client.RequestFailed) as error:
            raise errors.ProxyFailed(f"{server} is unavailable: {error}") from error

    async def _send(
        self, stack: AsyncExitStack, route: _Route, request: ForwardRequest, url: str
    ) -> http_client.ResponseStream:
        connected = None
        if route.endpoint.target_ref.kind == "Pod" and route.endpoint.node_name:
            connection = self._finder.dial(route.endpoint, route.port, "Connect")
            connected = await stack.enter_async_context(tunnel.as_socket(connection))
        server = http_client.Server(route.endpoint.addresses[0], route.port, route.name, route.tls, connected)
        given = ((each.name, each.value) for each in request.headers if each.name.lower() != "content-length")
        own = (("Host", route.name), ("Content-Length", str(len(request.body))), ("Connection", "close"))
        headers = [*own, *aggregation.forwarded(given), *route.identity]
        return await stack.enter_async_context(http_client.exchange(server, request.method, url, headers, request.body))

    async def _route(self, user: User, target: AggregatedTarget | PortTarget) -> _Route:
        if isinstance(target, AggregatedTarget):
            return self._to_api_service(user, target.api_service)
        namespace = target.attributes.namespace
        is_pod = target.attributes.resource == "pods"
        registry = self._pods if is_pod else self._services
        options = ProxyOptions(namespace=namespace, name=target.name, path=target.url)
        await registry.admit(WriteAttributes(registry.kind, CONNECT, user, options, subresource="proxy"))
        name, port = (target.name, target.port) if is_pod else await self._pod_of_service(target)
        # By name and namespace, not by an address: the writer of an EndpointSlice or a status could name any.
        pod, _ = await self._pods.get_object(namespace, name)
        if not pod.spec.node_name:
            raise NoServer(f"pod {name} is not bound to a node yet")
        ports = (each.container_port for container in pod.spec.containers for each in container.ports)
        port = port or str(next(ports, HTTP_PORT))
        if not (port.isdecimal() and len(port) <= 5 and 0 < int(port) < 65536):
            raise errors.BadRequest("url", f"invalid port {port!r}; expected a number from 1 to 65535")
        reference = ObjectReference(kind="Pod", namespace=namespace, name=name)
        endpoint = Endpoint(addresses=[pod.status.pod_ip], target_ref=reference, node_name=pod.spec.node_name)
        return _Route(endpoint, int(port), target.name, _tls_context(None, None) if target.is_tls else None)

    async def _pod_of_service(self, target: PortTarget) -> tuple[str, str]:
        namespace = target.attributes.namespace
        service, _ = await self._services.get_object(namespace, target.name)
        wanted = next((each for each in service.spec.ports if target.port in (each.name, str(each.port))), None)
        if wanted is None:
            raise NoServer(f"it has no port {target.port!r}; name one as in {target.name}:PORT")
        endpoint, port = self._finder.endpoint(namespace, target.name, wanted.port)
        if endpoint.target_ref.kind != "Pod":
            raise NoServer("its endpoint is not a pod")
        return endpoint.target_ref.name, str(port)

    def _to_api_service(self, user: User, name: str) -> _Route:
        entry = self._api_services.cache.get(self._api_services.key("", name))
        spec = APIService.FromString(entry.data if entry is not None else b"").spec
        if not spec.HasField("service"):
            raise errors.ObjectNotFound(self._api_services.resource, name)
        service = spec.service
        endpoint, port = self._finder.endpoint(service.namespace, service.name, service.port)
        tls = _tls_context(None if spec.insecure_skip_tls_verify else spec.ca_bundle, self._identity)
        return _Route(endpoint, port, f"{service.name}.{service.namespace}.svc", tls, _identity_headers(user))


def _is_redirect(response: http_client.ResponseStream) -> bool:
    return 300 <= response.status < 400 and "location" in dict(response.headers)


def _identity_headers(user: User) -> list[tuple[str, str]]:
    return [
        (aggregation.USER_HEADER, user.name),
        *([(aggregation.UID_HEADER, user.uid)] if user.uid else []),
        *((aggregation.GROUP_HEADER, group) for group in user.groups),
        *((aggregation.EXTRA_PREFIX + quote(key, safe=""), value) for key, values in user.extra for value in values),
    ]


@lru_cache(maxsize=64)
def _tls_context(authority: bytes | None, identity: TLSFiles | None) -> ssl.SSLContext:
    """Return a context that trusts some CAs (empty: the machine's; None: any server), and reloads its identity."""
    files = (identity.certificate, identity.key) if identity is not None else ()
    return ReloadingContext.of(ssl.PROTOCOL_TLS_CLIENT, files, partial(_load_context, authority, identity))


def _load_context(authority: bytes | None, identity: TLSFiles | None) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    # The authority may also be the server's own certificate.
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    if authority is None:
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
    elif authority:
        context.load_verify_locations(cadata=authority.decode("ascii", "ignore") or " ")
    else:
        context.load_default_certs()
    if identity is not None:
        context.load_cert_chain(identity.certificate, identity.key)
    return context
