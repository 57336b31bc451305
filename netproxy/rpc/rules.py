"""`steersman.netproxy.v1.Rules`: the node's rules and the status of the last sync."""

from __future__ import annotations

from typing import TYPE_CHECKING

import grpc
from steersman.clock import to_timestamp
from steersman.netproxy.v1 import GetRulesRequest, RulesStatus, WaitSyncedRequest

from netproxy.proxier import Proxier, SyncStatus

if TYPE_CHECKING:
    from grpcwire.server.call_context import CallContext

SERVICE = "steersman.netproxy.v1.Rules"


class RulesService:
    """Read-only access to a `Proxier`."""

    def __init__(self, proxier: Proxier) -> None:
        self._proxier = proxier

    def handler(self) -> grpc.GenericRpcHandler:
        """Return the handler to add to a server."""
        return grpc.method_handlers_generic_handler(
            SERVICE,
            {
                "Get": grpc.unary_unary_rpc_method_handler(
                    self.get,
                    request_deserializer=GetRulesRequest.FromString,
                    response_serializer=RulesStatus.SerializeToString,
                ),
                "WaitSynced": grpc.unary_unary_rpc_method_handler(
                    self.wait_synced,
                    request_deserializer=WaitSyncedRequest.FromString,
                    response_serializer=RulesStatus.SerializeToString,
                ),
            },
        )

    async def get(self, request: GetRulesRequest, _context: CallContext) -> RulesStatus:
        """Handle an RPC; see rules.proto."""
        return self._answer(with_text=not request.without_text)

    async def wait_synced(self, request: WaitSyncedRequest, context: CallContext) -> RulesStatus:
        """Handle an RPC; see rules.proto."""
        try:
            services, slices = int(request.service_revision or 0), int(request.endpoint_slice_revision or 0)
        except ValueError:
            await context.abort(
                grpc.StatusCode.INVALID_ARGUMENT, "service_revision and endpoint_slice_revision must be revisions"
            )
            raise

        def is_satisfied(status: SyncStatus) -> bool:
            return (
                status.generation >= request.generation
                and int(status.service_revision or 0) >= services
                and int(status.endpoint_slice_revision or 0) >= slices
            )

        await self._proxier.wait_until(is_satisfied)
        return self._answer(with_text=False)

    def _answer(self, *, with_text: bool) -> RulesStatus:
        status = self._proxier.current()
        answer = RulesStatus(
            generation=status.generation,
            service_revision=status.service_revision,
            endpoint_slice_revision=status.endpoint_slice_revision,
            services=status.services,
            endpoints=status.endpoints,
            rules=status.rules,
            routes=status.routes,
            error=status.error,
            mode=self._proxier.mode,
        )
        if status.last_sync is not None:
            answer.last_sync_time.CopyFrom(to_timestamp(status.last_sync))
            answer.last_sync_duration.FromNanoseconds(int(status.duration_s * 1e9))
        if with_text:
            answer.text = self._proxier.rules_text()
        return answer
