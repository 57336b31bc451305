"""The way of every request: identify the caller, find the verb, and turn errors into a Status."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from functools import partial

import orjson
import structlog
from aiohttp import web
from steersman import errors

from addons.kube_api.callers import Caller, Callers
from addons.kube_api.encoding import status
from addons.kube_api.encoding.bodies import JSON
from addons.kube_api.encoding.status import Failure, Status
from addons.kube_api.openapi.v2 import DocumentCache
from addons.kube_api.rest import aggregated, metadata_paths, paths, reads, writes
from addons.kube_api.rest.call import REQUEST_TIMEOUT_S, Call, read_body
from addons.kube_api.rest.definitions import Definitions
from addons.kube_api.rest.paths import Target
from addons.kube_api.rest.resources import METRICS
from addons.kube_api.rest.watch import EventCache, watch
from addons.kube_api.streams import logs, port_forward, proxy, remote_command

log = structlog.get_logger(__name__)

Verb = Callable[[Call], Awaitable[web.StreamResponse]]
_STREAMS: dict[str, Verb] = {
    "log": logs.read,
    "exec": remote_command.execute,
    "attach": remote_command.attach,
    "portforward": port_forward.forward,
    "proxy": proxy.forward,
}
_OF_SUBRESOURCES: dict[tuple[str, str], Verb] = {
    ("get", "scale"): writes.get_scale,
    ("update", "scale"): writes.update_scale,
    ("create", "binding"): writes.bind,
    ("create", "eviction"): writes.evict,
    ("create", "token"): writes.create_token,
}
_VERBS: dict[str, Verb] = {
    "get": reads.get,
    "list": reads.read_list,
    "create": writes.create,
    "update": writes.update,
    "patch": writes.patch,
    "delete": writes.delete,
    "deletecollection": writes.delete_collection,
}
_OF_COLLECTIONS = {"GET": "list", "POST": "create", "DELETE": "deletecollection"}
_OF_OBJECTS = {"GET": "get", "PUT": "update", "PATCH": "patch", "DELETE": "delete"}


class Router:
    """Handles the requests of a server."""

    def __init__(self, callers: Callers, definitions: Definitions) -> None:
        self._callers = callers
        self._definitions = definitions
        self._watch = partial(watch, cache=EventCache())
        self._openapi = DocumentCache()

    async def handle(self, request: web.BaseRequest) -> web.StreamResponse:
        """Answer a request."""
        if request.path in ("/healthz", "/livez", "/readyz"):
            return web.Response(text="ok")
        kind = ""
        try:
            caller = await self._callers.identify(request.headers)
            with caller.session.in_use():
                found = await self._route(request, caller)
                if not isinstance(found, Call):
                    return found
                kind = found.kind.kind
                return await self._serve(found, caller)
        except Failure as error:
            failed = error.status
        except errors.ApiError as error:
            failed = status.of_error(error, kind)
        except TimeoutError:
            failed = Status(504, "Timeout", "the request took too long; a write may or may not have been applied")
        except ConnectionError:
            failed = Status(503, "ServiceUnavailable", "the connection was closed")
        except Exception:
            log.exception("request failed", method=request.method, path=request.path)
            failed = Status(500, "InternalError", "internal error; the log of the addon kube-api says more")
        log.debug("request refused", method=request.method, path=request.path, code=failed.code, error=failed.message)
        return _failure(request, failed)

    async def _route(self, request: web.BaseRequest, caller: Caller) -> web.StreamResponse | Call:
        """Return the response for a path that names no resource of ours, or else the call."""
        groups = await self._definitions.groups()
        path = list(request.rel_url.parts[1:]) or [""]
        if len(path) > 1 and not path[-1] and "proxy" not in path:
            path.pop()
        if aggregated.may_serve(groups, path) and (forwarded := await aggregated.answer(request, caller)) is not None:
            return forwarded
        answer = (
            await metadata_paths.answer(request, path, groups, caller, self._openapi)
            if request.method == "GET"
            else None
        )
        return answer if answer is not None else Call(request, paths.parse(groups, path), caller)

    async def _serve(self, call: Call, caller: Caller) -> web.StreamResponse:
        request, target, verb = call.request, call.target, _verb_of(call)
        if verb == "watch" or target.subresource in _STREAMS:
            return await _STREAMS.get(target.subresource, self._watch)(call)
        async with caller.session.seats, asyncio.timeout(REQUEST_TIMEOUT_S):
            call.body = await read_body(request)
            response = await _handler_of(verb, target)(call)
            # Written here, so that a client that does not read keeps only its own seats.
            await response.prepare(request)
            await response.write_eof()
            return response


def _verb_of(call: Call) -> str:
    """Return the verb of a request. Raises Failure if its target lacks it."""
    target, method = call.target, call.request.method
    if target.subresource == "proxy":
        return method.lower()
    if target.subresource:
        verb, verbs = (
            {**_OF_OBJECTS, "POST": "create"}.get(method),
            target.resource.subresources[target.subresource].verbs,
        )
    else:
        verb, verbs = (_OF_OBJECTS if target.name else _OF_COLLECTIONS).get(method), target.resource.verbs
        if method == "GET" and (target.is_watch or call.flag("watch")):
            verb = "watch"
    needs_namespace = verb in ("create", "deletecollection") and call.kind.namespaced
    if verb is None or verb not in verbs or (needs_namespace and not target.namespace):
        raise Failure(
            405, "MethodNotAllowed", f"{method} is not supported at this path of {call.kind.qualified_plural}"
        )
    return verb


def _handler_of(verb: str, target: Target) -> Verb:
    kind = target.resource.kind
    if not kind.service:
        return reads.read_absent
    if kind.group == METRICS and not target.resource.is_stored:
        return reads.read_metrics
    return _OF_SUBRESOURCES.get((verb, target.subresource)) or _VERBS[verb]


def _failure(request: web.BaseRequest, failed: Status) -> web.Response:
    """Return the response for an error, which every client can read in JSON."""
    if request.writer.output_size and request.transport is not None:
        # The response has begun. Its end would make the client take it for complete.
        request.transport.abort()
    headers = {"Content-Type": JSON, **({"Retry-After": str(failed.retry_after_s)} if failed.retry_after_s else {})}
    return web.Response(body=orjson.dumps(failed.as_document()), status=failed.code, headers=headers)
