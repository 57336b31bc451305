"""Handlers for services of unary methods that users of the SDK implement as classes."""

from __future__ import annotations

import re
from collections.abc import Awaitable, Callable
from typing import Any

import grpc
from google.protobuf.descriptor import ServiceDescriptor
from google.protobuf.message import Message
from google.protobuf.message_factory import GetMessageClass

from steersman import errors
from steersman._base.log import get_logger

log = get_logger(__name__)


def handler_of(service: ServiceDescriptor, implementation: object) -> grpc.GenericRpcHandler:
    """Return the handler of a service, to add to a server.

    Args:
        service: the service, with unary methods only.
        implementation: has a method `get_instance(request)` for the rpc GetInstance. An `ApiError` that it raises
            becomes the status of the call. Without the method, the rpc is UNIMPLEMENTED.
    """
    methods = {}
    for method in service.methods:
        name = re.sub(r"(?<!^)(?=[A-Z])", "_", method.name).lower()
        if not hasattr(implementation, name):
            continue
        methods[method.name] = grpc.unary_unary_rpc_method_handler(
            _answering(service.name, getattr(implementation, name)),
            request_deserializer=GetMessageClass(method.input_type).FromString,
            response_serializer=GetMessageClass(method.output_type).SerializeToString,
        )
    return grpc.method_handlers_generic_handler(service.full_name, methods)


def _answering(
    service: str, method: Callable[[Message], Awaitable[Message]]
) -> Callable[[Any, Any], Awaitable[Message]]:
    async def answer(request: Message, context: grpc.aio.ServicerContext[Message, Message]) -> Message:
        try:
            return await method(request)
        except errors.ApiError as error:
            code, message = error.code, error.message
        except Exception:
            log.exception("method failed", service=service, method=method.__name__)
            code, message = grpc.StatusCode.INTERNAL, f"internal error of the {service}; see its log"
        await context.abort(code, message)
        raise AssertionError("abort raises")

    return answer
