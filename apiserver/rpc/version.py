"""The version service. Like health, it needs no authentication."""

from __future__ import annotations

import platform

import grpc
import steersman
from steersman.meta.v1.version_pb2 import Version, VersionRequest

from apiserver.rpc.context import HandlerContext

SERVICE = "steersman.meta.v1.Versions"


def handler() -> grpc.GenericRpcHandler:
    """Return the handler of the service."""
    response = Version(
        version=steersman.__version__,
        python_version=platform.python_version(),
        platform=f"{platform.system().lower()}/{platform.machine()}",
    )

    async def get(_request: VersionRequest, _context: HandlerContext) -> Version:
        return response

    return grpc.method_handlers_generic_handler(
        SERVICE,
        {
            "Get": grpc.unary_unary_rpc_method_handler(
                get,
                request_deserializer=VersionRequest.FromString,
                response_serializer=Version.SerializeToString,
            )
        },
    )
