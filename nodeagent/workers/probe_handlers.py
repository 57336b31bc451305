"""Handlers of probes and lifecycle hooks: commands, HTTP, TCP and gRPC."""

from __future__ import annotations

import asyncio
import contextlib
import ssl
from collections.abc import Awaitable, Mapping, Sequence
from dataclasses import dataclass
from urllib.parse import quote, urljoin, urlsplit

from steersman._base.running_time import RunningTimeout
from steersman.core.v1.container_pb2 import Container
from steersman.core.v1.probe_pb2 import HTTPGetAction, HTTPHeader, LifecycleHandler, ProbeHandler, TCPSocketAction
from steersman.meta.v1.values_pb2 import IntOrString

from component_base import http_client
from nodeagent.cri.runtime import RuntimeService
from nodeagent.errors import RuntimeFailedError
from nodeagent.pod.config.env import expand_probe_command

OUTPUT_CHARACTERS_MAX = 1024
REDIRECTS = frozenset({301, 302, 303, 307, 308})
REDIRECTS_MAX = 10
USER_AGENT = "kube-probe/1.34"
HOOK_USER_AGENT = "kube-lifecycle/1.34"
# Characters of a path that are sent as they are.
_UNESCAPED = "/%!$&'()*+,;=:@[]"
# The request has no body, so Go's client drops these headers.
_BODY_HEADERS = frozenset({"Content-Length", "Transfer-Encoding", "Trailer"})
_PROBE_HEADERS = {"User-Agent": USER_AGENT, "Accept": "*/*", "Connection": "close"}
_HOOK_HEADERS = {"User-Agent": HOOK_USER_AGENT, "Accept": "*/*", "Accept-Encoding": "gzip"}


@dataclass(frozen=True)
class ProbeResult:
    """Result of a probe or hook.

    Attributes:
        ok: True for success.
        message: output or error, for people.
        is_conclusive: False if the runtime could not be asked or the agent stalled, so that the result says nothing
            about the container.
    """

    ok: bool
    message: str = ""
    is_conclusive: bool = True


@dataclass(frozen=True)
class ProbeTarget:
    """Target of a probe or hook.

    Attributes:
        container: the container's spec, for the names of its ports.
        container_id: ID of the running container.
        pod_ip: address of its pod.
    """

    container: Container
    container_id: str
    pod_ip: str


def _port(value: IntOrString, container: Container) -> int:
    if value.type == 0:
        return value.int_val
    named = next((port.container_port for port in container.ports if port.name == value.str_val), 0)
    if named:
        return named
    return int(value.str_val) if value.str_val.isdigit() else 0


class ProbeHandlers:
    """Executes handlers; failures are results, not exceptions."""

    def __init__(self, runtime: RuntimeService) -> None:
        self._runtime = runtime

    async def probe(self, handler: ProbeHandler, target: ProbeTarget, timeout_s: float) -> ProbeResult:
        """Run a probe once; it fails after `timeout_s` seconds."""
        if handler.HasField("grpc"):
            service = handler.grpc.service
            return await self._within(timeout_s, _grpc(target.pod_ip, handler.grpc.port, service, timeout_s))
        if handler.HasField("exec"):
            command = expand_probe_command(handler.exec.command, target.container)
            return await self._within(timeout_s, self._exec(target.container_id, command, timeout_s))
        return await self._within(timeout_s, self._common(handler, target, timeout_s))

    async def hook(self, handler: LifecycleHandler, target: ProbeTarget, timeout_s: float) -> ProbeResult:
        """Run a hook; it fails after `timeout_s` seconds."""
        if handler.HasField("sleep"):
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(timeout_s):
                    await asyncio.sleep(handler.sleep.seconds)
            return ProbeResult(True)
        return await self._within(timeout_s, self._common(handler, target, timeout_s))

    @staticmethod
    async def _within(timeout_s: float, work: Awaitable[ProbeResult]) -> ProbeResult:
        timeout = RunningTimeout(timeout_s)
        try:
            async with timeout:
                result = await work
        except TimeoutError:
            result = ProbeResult(False, f"no answer within {timeout_s:g} s")
        except (OSError, ValueError) as error:
            result = ProbeResult(False, str(error) or type(error).__name__)
        if not result.ok and timeout.has_stalled:
            # The runtime, gRPC and the container have timeouts of their own, which ran on.
            return ProbeResult(False, f"{result.message} (the node agent stalled meanwhile)", is_conclusive=False)
        return result

    async def _common(
        self, handler: ProbeHandler | LifecycleHandler, target: ProbeTarget, timeout_s: float
    ) -> ProbeResult:
        if handler.HasField("exec"):
            return await self._exec(target.container_id, handler.exec.command, timeout_s)
        if handler.HasField("http_get"):
            is_hook = isinstance(handler, LifecycleHandler)
            return await _http(handler.http_get, target, is_hook=is_hook)
        if handler.HasField("tcp_socket"):
            return await _tcp(handler.tcp_socket, target)
        return ProbeResult(False, "the handler says nothing to do")

    async def _exec(self, container_id: str, command: Sequence[str], timeout_s: float) -> ProbeResult:
        try:
            result = await self._runtime.run_command(container_id, command, timeout_s)
        except RuntimeFailedError as error:
            return ProbeResult(False, error.message, is_conclusive=error.code != "UNAVAILABLE")
        output = result.output.decode(errors="replace").strip()[:OUTPUT_CHARACTERS_MAX]
        if result.exit_code == 0:
            return ProbeResult(True, output)
        return ProbeResult(False, output or f"the command ended with exit code {result.exit_code}")


async def _tcp(action: TCPSocketAction, target: ProbeTarget) -> ProbeResult:
    _, writer = await asyncio.open_connection(action.host or target.pod_ip, _port(action.port, target.container))
    writer.close()
    return ProbeResult(True)


async def _http(action: HTTPGetAction, target: ProbeTarget, *, is_hook: bool) -> ProbeResult:
    """Send a GET request over HTTP/1.1. Redirects within the same host are followed.

    A probe succeeds with the status 200-399; a hook with any status, as in Kubernetes.
    """
    host = action.host or target.pod_ip
    place = f"[{host}]" if ":" in host else host
    path = action.path if action.path.startswith("/") else f"/{action.path}"
    url = f"{(action.scheme or 'HTTP').lower()}://{place}:{_port(action.port, target.container)}{path}"
    for _ in range(REDIRECTS_MAX + 1):
        try:
            response = await _get(url, action.http_headers, _HOOK_HEADERS if is_hook else _PROBE_HEADERS)
        except http_client.RequestFailed as error:
            return ProbeResult(False, f"GET {url}: {error}")
        status = response.status
        location = response.headers.get("location", "") if status in REDIRECTS else ""
        following = urljoin(url, location)
        if not location or urlsplit(following).hostname != urlsplit(url).hostname:
            break
        url = following
    else:
        return ProbeResult(False, f"more than {REDIRECTS_MAX} redirects")
    if is_hook or 200 <= status < 400:
        return ProbeResult(True, f"HTTP {status}")
    return ProbeResult(False, f"HTTP probe failed with statuscode: {status}")


async def _get(url: str, given: Sequence[HTTPHeader], defaults: Mapping[str, str]) -> http_client.Response:
    """Return the response to a GET request, without reading its body."""
    parts = urlsplit(url)
    context: ssl.SSLContext | None = None
    if parts.scheme == "https":
        # Certificates are not verified, as in Kubernetes.
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
    own = [(each.name.title(), each.value.strip(" \t")) for each in given if each.name.title() not in _BODY_HEADERS]
    # A name may stand twice, and an empty value removes a default. Neither is true of the host.
    headers = [("Host", next((value for name, value in own if name == "Host" and value), parts.netloc))]
    headers += [(name, value) for name, value in defaults.items() if name not in dict(own)]
    headers += [(name, value) for name, value in own if name != "Host" and (value or name not in defaults)]
    path = quote(parts.path or "/", _UNESCAPED) + (f"?{quote(parts.query, _UNESCAPED + '?')}" if parts.query else "")
    port = parts.port if parts.port is not None else 443 if context is not None else 80
    server = http_client.Server(parts.hostname or "", port, parts.hostname or "", context)
    return await http_client.request(server, "GET", path, headers, bytes_max=None)


async def _grpc(ip: str, port: int, service: str, timeout_s: float) -> ProbeResult:
    import grpc
    from grpc_health.v1 import health_pb2

    host = f"[{ip}]" if ":" in ip else ip
    async with grpc.aio.insecure_channel(f"{host}:{port}", options=[("grpc.enable_http_proxy", 0)]) as channel:
        check = channel.unary_unary(
            "/grpc.health.v1.Health/Check",
            request_serializer=health_pb2.HealthCheckRequest.SerializeToString,
            response_deserializer=health_pb2.HealthCheckResponse.FromString,
        )
        try:
            answer = await check(health_pb2.HealthCheckRequest(service=service), timeout=timeout_s)
        except grpc.aio.AioRpcError as error:
            return ProbeResult(False, f"{error.code().name}: {error.details()}")
    if answer.status == health_pb2.HealthCheckResponse.SERVING:
        return ProbeResult(True, "SERVING")
    return ProbeResult(False, f"service unhealthy (responded with {answer.status})")
