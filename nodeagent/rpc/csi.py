"""Forwards csi.v1.Controller, csi.v1.Identity and the services of the local driver to a driver on this node.

The controllers provision, attach and resize volumes through them, so that drivers need no sidecars.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Any

import grpc
from csi import csi_pb2, deleted_volumes_pb2, volume_transfer_pb2

from nodeagent.plugins.channel import PluginError
from nodeagent.plugins.csi_drivers import CSIDrivers

_FORWARDED = (
    csi_pb2.DESCRIPTOR.services_by_name["Identity"],
    csi_pb2.DESCRIPTOR.services_by_name["Controller"],
    deleted_volumes_pb2.DESCRIPTOR.services_by_name["DeletedVolumes"],
    *volume_transfer_pb2.DESCRIPTOR.services_by_name.values(),
)
SERVICES: tuple[str, ...] = tuple(service.full_name for service in _FORWARDED)
DRIVER_KEY = "csi-driver"
# For callers without a deadline.
TIMEOUT_MAX_S = 600.0

Context = grpc.aio.ServicerContext[Any, Any]


def handlers(drivers: CSIDrivers) -> list[grpc.GenericRpcHandler]:
    """Return the handlers of the services. The metadata entry `csi-driver` of a call names its driver."""
    return [
        grpc.method_handlers_generic_handler(
            service.full_name,
            {
                # Without serializers: fields of a newer version of the specification pass, too.
                method.name: grpc.unary_unary_rpc_method_handler(
                    _forward(drivers, f"/{service.full_name}/{method.name}")
                )
                for method in service.methods
            },
        )
        for service in _FORWARDED
    ]


def _forward(drivers: CSIDrivers, method: str) -> Callable[[bytes, Context], Awaitable[bytes]]:
    async def answer(request: bytes, context: Context) -> bytes:
        name = str(dict(context.invocation_metadata() or ()).get(DRIVER_KEY, ""))
        if not name:
            await context.abort(
                grpc.StatusCode.INVALID_ARGUMENT, f"metadata {DRIVER_KEY} is missing: name a CSI driver"
            )
        driver = drivers.get(name)
        if driver is None:
            await context.abort(grpc.StatusCode.NOT_FOUND, f"CSI driver {name!r} is not registered on this node")
        remaining_s = context.time_remaining()
        timeout_s = TIMEOUT_MAX_S if remaining_s is None else min(remaining_s, TIMEOUT_MAX_S)
        try:
            return await driver.channel.forward(method, request, timeout_s=timeout_s)
        except PluginError as error:
            await context.abort(error.code, error.message)

    return answer
