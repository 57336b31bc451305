"""`Metrics/QueryRange`: the history of metrics, from a database that speaks PromQL."""

from __future__ import annotations

import asyncio
import json
import math
import re
import ssl
from urllib.parse import urlencode, urlsplit

import grpc
from steersman.metrics.v1 import metrics_pb2
from steersman.metrics.v1.metrics_pb2 import QueryRangeRequest, QueryRangeResponse

from apiserver import errors
from apiserver.admission.namespace_lifecycle import PROTECTED
from apiserver.authn.user import User
from apiserver.authz.attributes import Attributes
from apiserver.authz.authorizer import Authorizer
from apiserver.flowcontrol import CONTROL_PLANE
from apiserver.registry.registry import Registry
from apiserver.rpc.context import HandlerContext
from apiserver.rpc.pipeline import RequestPipeline
from component_base import http_client
from component_base.tenant_metrics import UID_LABEL, has_earlier_samples

SERVICE: str = metrics_pb2.DESCRIPTOR.services_by_name["Metrics"].full_name
RESOURCE = "metrics.metrics.k8s.io"
# Prometheus has the same limit.
STEPS_MAX = 11_000
QUERY_CHARACTERS_MAX = 10_000
RESPONSE_BYTES_MAX = 16 * 1024 * 1024
VALUES_MAX = 2_000_000
TIMEOUT_S = 20.0
_NAMESPACE = re.compile(r"[a-z0-9]([-a-z0-9]*[a-z0-9])?")
# VictoriaMetrics sends this header with each response. Other databases ignore the filter that keeps namespaces apart.
_ENGINE_HEADER = "x-server-hostname"
_IN_ALL_NAMESPACES = Attributes("get", "metrics", "metrics.k8s.io")
_PORTS = {"http": 80, "https": 443}


class MetricsHistory:
    """Passes queries of authorized users to the database."""

    def __init__(self, url: str, namespaces: Registry, authorizer: Authorizer) -> None:
        """Use the database at a URL; empty: there is none.

        Raises:
            ValueError: the URL is invalid.
        """
        self._url = url
        self._namespaces = namespaces
        self._authorizer = authorizer
        parts = urlsplit(url)
        if url and (parts.scheme not in _PORTS or not parts.hostname or parts.username is not None):
            raise ValueError(f"{url!r} is not a URL such as http://127.0.0.1:8428")
        tls = ssl.create_default_context() if parts.scheme == "https" else None
        host = parts.hostname or ""
        self._server = http_client.Server(host, parts.port or _PORTS.get(parts.scheme, 0), host, tls)
        self._root = parts.path.rstrip("/")
        self._path = f"{self._root}/api/v1/query_range"

    def handler(self, pipeline: RequestPipeline) -> grpc.GenericRpcHandler:
        """Return the handler of the service."""
        return grpc.method_handlers_generic_handler(
            SERVICE,
            {
                "QueryRange": grpc.unary_unary_rpc_method_handler(
                    pipeline.unary(RESOURCE, "queryrange", self.query_range),
                    request_deserializer=QueryRangeRequest.FromString,
                    response_serializer=QueryRangeResponse.SerializeToString,
                )
            },
        )

    async def query_range(self, user: User, request: QueryRangeRequest, context: HandlerContext) -> QueryRangeResponse:
        """Metrics/QueryRange."""
        if not self._url:
            raise errors.FailedPrecondition("the apiserver has no database of metrics; --metrics-url names one")
        steps = _steps(request)
        try:
            async with asyncio.timeout(TIMEOUT_S):
                uid = await self._required_uid(user, request.namespace)
                body = urlencode(_parameters(request, uid)).encode()
                response = await http_client.post(
                    self._server, self._path, body, "application/x-www-form-urlencoded", bytes_max=RESPONSE_BYTES_MAX
                )
        except http_client.RequestFailed as error:
            if (reason := _error_of(error.body)) is not None:
                raise errors.BadRequest("query", reason) from error
            raise errors.MetricsUnavailable(f"the database of metrics at {self._url} fails: {error}") from error
        except (OSError, TimeoutError) as error:
            raise errors.MetricsUnavailable(
                f"the database of metrics at {self._url} does not respond; in a local cluster, "
                "steer addons enable metrics starts it"
            ) from error
        if request.namespace and _ENGINE_HEADER not in response.headers:
            raise errors.FailedPrecondition(
                f"the database at {self._url} cannot keep namespaces apart; query all of them, or use VictoriaMetrics"
            )
        try:
            return await asyncio.to_thread(_decode, response.body, request, steps)
        except (KeyError, TypeError, ValueError, AttributeError) as error:
            raise errors.MetricsUnavailable(f"the response of {self._url} is not that of a PromQL database") from error

    async def _required_uid(self, user: User, name: str) -> str:
        """Return the UID of the namespace that series must be labelled with; empty: its name is enough."""
        # The controllers ask for autoscalers, whose status shows the answer to the tenant.
        sees_all = user.name not in CONTROL_PLANE and self._authorizer.decide(user, _IN_ALL_NAMESPACES) is not None
        if not name or name in PROTECTED or sees_all:
            return ""
        metadata = (await self._namespaces.get_object("", name))[0].metadata
        try:
            is_reused = await has_earlier_samples(self._server, self._root, name, metadata.creation_timestamp.seconds)
        except http_client.RequestFailed as error:
            raise errors.FailedPrecondition(
                f"the database at {self._url} cannot keep namespaces apart, because /api/v1/export fails: {error}; "
                "query all of them, or use VictoriaMetrics"
            ) from error
        return str(metadata.uid) if is_reused else ""


def _steps(request: QueryRangeRequest) -> int:
    """Return the number of values of each series.

    Raises:
        BadRequest: the request is invalid.
    """
    if not request.query or len(request.query) > QUERY_CHARACTERS_MAX:
        raise errors.BadRequest("query", f"required, with at most {QUERY_CHARACTERS_MAX} characters")
    if request.namespace and not _NAMESPACE.fullmatch(request.namespace):
        raise errors.BadRequest("namespace", "is not the name of a namespace")
    step_ms = request.step.ToMilliseconds()
    if step_ms <= 0:
        raise errors.BadRequest("step", "must be a millisecond or more")
    length_ms = request.end_time.ToMilliseconds() - request.start_time.ToMilliseconds()
    steps = length_ms // step_ms + 1
    if length_ms < 0 or steps > STEPS_MAX:
        raise errors.BadRequest("endTime", f"must be after the start, by at most {STEPS_MAX} steps")
    return int(steps)


def _parameters(request: QueryRangeRequest, uid: str) -> dict[str, str]:
    found = {
        "query": request.query,
        "start": f"{request.start_time.ToMilliseconds() / 1000:.3f}",
        "end": f"{request.end_time.ToMilliseconds() / 1000:.3f}",
        "step": f"{request.step.ToMilliseconds() / 1000:.3f}",
        # Otherwise VictoriaMetrics moves the start to a multiple of the step.
        "nocache": "1",
    }
    if request.namespace:
        of_tenant = f',{UID_LABEL}="{uid}"' if uid else ""
        found["extra_filters[]"] = f'{{namespace="{request.namespace}"{of_tenant}}}'
    return found


def _error_of(body: bytes) -> str | None:
    """Return the database's reason for the rejection of an expression; None if there is none."""
    try:
        answer = json.loads(body)
        return str(answer["error"]) if answer["errorType"] in ("bad_data", "422", "400") else None
    except (ValueError, KeyError, TypeError):
        return None


def _decode(body: bytes, request: QueryRangeRequest, steps: int) -> QueryRangeResponse:
    start_s, step_s = request.start_time.ToMilliseconds() / 1000, request.step.ToMilliseconds() / 1000
    response = QueryRangeResponse()
    series = json.loads(body)["data"]["result"]
    if len(series) * steps > VALUES_MAX:
        raise errors.BadRequest(
            "query", f"returns {len(series)} series of {steps} values: aggregate, or take longer steps"
        )
    for found in series:
        values = [math.nan] * steps
        for time_s, value in found["values"]:
            index = round((time_s - start_s) / step_s)
            if 0 <= index < steps:
                values[index] = float(value)
        response.series.add(labels=found["metric"], values=values)
    return response
