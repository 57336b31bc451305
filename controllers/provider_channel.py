"""Calls of the gRPC services that connect a cluster with other systems: clouds and monitoring."""

from __future__ import annotations

import argparse
from typing import Any, TypeVar

import grpc
from google.protobuf.message import Message
from steersman import errors
from steersman._base.transport import Channel, ChannelOptions, open_channel
from steersman.server import flags
from steersman.server.tls import client_context

M = TypeVar("M", bound=Message)


def connect(arguments: argparse.Namespace, address: str, server_name: str) -> Channel:
    """Return a channel to a provider, which presents this process' serving certificate.

    Args:
        arguments: values of the serving flags.
        address: "host:port" or "unix:/path".
        server_name: name in the provider's certificate; empty: the host of the address.
    """
    tls = flags.serving_tls(arguments)
    context = client_context(tls.authority, tls.certificate, tls.key) if tls is not None else None
    return open_channel(address, ChannelOptions(tls=context, server_name=server_name))


async def call(channel: Channel, path: str, request: Message, response: type[M], *, timeout_s: float) -> M:
    """Call a method, "/package.Service/Method", and return its response.

    Raises:
        ApiError: the call failed.
    """
    method: Any = channel.unary_unary(
        path, request_serializer=type(request).SerializeToString, response_deserializer=response.FromString
    )
    try:
        answer: M = await method(request, timeout=timeout_s)
    except grpc.aio.AioRpcError as error:
        raise errors.from_rpc(error) from error
    return answer
