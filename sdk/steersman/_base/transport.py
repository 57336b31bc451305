"""The gRPC transport of this process: grpcwire, or stock grpcio if the environment has STEER_TRANSPORT=grpcio.

Every client opens its channels here, and `steersman.server.grpc_server` makes the same choice for servers. Both speak
gRPC over HTTP/2, so processes with different transports understand each other. docs/design/0005 compares them.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any, cast

from grpcwire.client.channel import Channel, ChannelOptions

from steersman.server.tls import ClientContext, channel_credentials

if TYPE_CHECKING:
    import grpc

__all__ = [
    "GRPCIO",
    "GRPCWIRE",
    "Channel",
    "ChannelOptions",
    "UnknownTransportError",
    "add_servers",
    "leave_server",
    "open_channel",
    "selected",
]

VARIABLE = "STEER_TRANSPORT"
GRPCWIRE, GRPCIO = "grpcwire", "grpcio"


class UnknownTransportError(Exception):
    """The environment names a transport that does not exist."""


def selected() -> str:
    """Return the transport that the environment selects: `GRPCWIRE` or `GRPCIO`.

    Raises:
        UnknownTransportError: the variable has another value.
    """
    value = os.environ.get(VARIABLE) or GRPCWIRE
    if value not in (GRPCWIRE, GRPCIO):
        raise UnknownTransportError(f"{VARIABLE}={value}: must be {GRPCWIRE} or {GRPCIO}")
    return value


def open_channel(address: str, options: ChannelOptions) -> Channel:
    """Open a channel to "host:port", "unix:/path", or to several of them separated by commas.

    A channel of grpcio has the same methods as one of grpcwire, and is returned as such. `options.tls` must come from
    `steersman.server.tls.client_context`.

    Raises:
        UnknownTransportError: see `selected`.
    """
    if selected() == GRPCWIRE:
        return Channel(address, options)
    return cast(Channel, _grpcio_channel(address, options))


def add_servers(channel: Channel | grpc.aio.Channel, addresses: Sequence[str], removed: Sequence[str] = ()) -> None:
    """Also connect to these servers when the others do not respond, and no more to the removed ones.

    grpcio keeps to the ones it was opened with.
    """
    if isinstance(channel, Channel):
        channel.add_servers(addresses, removed)


def follow_server_name(channel: Channel | grpc.aio.Channel, choose: Callable[[Sequence[str]], str]) -> None:
    """Derive the name that later servers need from each server's certificate. grpcio keeps its first name."""
    if isinstance(channel, Channel):
        channel.follow_server_name(choose)


def leave_server(channel: Channel | grpc.aio.Channel) -> None:
    """Use another server for new calls, because this one does not respond. grpcio leaves after a keepalive timeout."""
    if isinstance(channel, Channel):
        channel.leave_server()


def _grpcio_channel(address: str, options: ChannelOptions) -> grpc.aio.Channel:
    import grpc

    arguments: list[tuple[str, Any]] = [
        ("grpc.max_receive_message_length", options.message_bytes),
        ("grpc.max_send_message_length", -1),
        ("grpc.primary_user_agent", options.user_agent),
        ("grpc.initial_reconnect_backoff_ms", int(options.backoff_min_s * 1000)),
        ("grpc.min_reconnect_backoff_ms", int(options.backoff_max_s * 1000)),
        ("grpc.max_reconnect_backoff_ms", int(options.backoff_max_s * 1000)),
        # Give each channel its own connection, as with grpcwire. By default, channels with equal options share one.
        ("grpc.use_local_subchannel_pool", 1),
        ("grpc.enable_http_proxy", 0),
    ]
    if options.tcp_timeout_s:
        arguments += [
            ("grpc.keepalive_time_ms", options.tcp_timeout_s * 500),
            ("grpc.keepalive_timeout_ms", options.tcp_timeout_s * 500),
        ]
    addresses = [one.strip() for one in address.split(",")]
    target = _target(addresses)
    if options.tls is None:
        return grpc.aio.insecure_channel(target, options=arguments)
    if not isinstance(options.tls, ClientContext):
        raise TypeError("grpcio needs a context of steersman.server.tls.client_context")
    name = options.server_name or ("localhost" if addresses[0].startswith("unix:") else "")
    if not name and len(addresses) > 1:
        name = addresses[0].rpartition(":")[0].strip("[]")
    if name:
        arguments.append(("grpc.ssl_target_name_override", name))
    return grpc.aio.secure_channel(target, channel_credentials(*options.tls.sources), options=arguments)


def _target(addresses: list[str]) -> str:
    """Return addresses as one target of grpcio, which supports several IP addresses, but only one host name or path."""
    import ipaddress

    try:
        versions = {ipaddress.ip_address(one.rpartition(":")[0].strip("[]")).version for one in addresses}
    except ValueError:
        return addresses[0]
    return f"ipv{versions.pop()}:{','.join(addresses)}" if len(versions) == 1 else addresses[0]
