"""Authorization by client certificate for whole services."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import grpc
from typing_extensions import override

from steersman.server.tls import CallerRule, identity_of

_BEHAVIOURS = ("unary_unary", "unary_stream", "stream_unary", "stream_stream")


class RestrictedHandler(grpc.GenericRpcHandler):
    """Wraps a handler. Callers that the rule does not admit get PERMISSION_DENIED."""

    def __init__(self, handler: grpc.GenericRpcHandler, rule: CallerRule) -> None:
        """Restrict `handler` to the callers that `rule` admits."""
        self._handler = handler
        self._rule = rule

    @override
    def service(self, handler_call_details: grpc.HandlerCallDetails) -> Any:
        found: Any = self._handler.service(handler_call_details)
        if found is None:
            return None
        restricted = {name: self._checked(getattr(found, name)) for name in _BEHAVIOURS if getattr(found, name)}
        return found._replace(**restricted)

    def _checked(self, behaviour: Callable[[Any, Any], Any]) -> Callable[[Any, Any], Any]:
        def serve(request: object, context: Any) -> Any:
            if self._rule.admits(identity_of(context.auth_context())):
                return behaviour(request, context)
            return context.abort(grpc.StatusCode.PERMISSION_DENIED, f"callers must be {self._rule}")

        return serve
