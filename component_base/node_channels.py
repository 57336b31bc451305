"""Channels to node agents, for the components that call them: the apiserver, and the controllers of volumes."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from steersman._base.transport import Channel, ChannelOptions, open_channel
from steersman.server.tls import TLSFiles, client_context

if TYPE_CHECKING:
    import grpc
    from steersman.core.v1 import Node

# Metadata of a stream to a pod. The node may still run an earlier pod of the same name.
POD_UID_KEY = "steersman-pod-uid"

NodeChannel = Callable[[str, str], "Channel | grpc.aio.Channel"]
"""Opens a channel to a node agent, from the node's name and the agent's address."""

# A node that does not respond for this long has failed, and streams to it, such as followed logs, end.
NODE_TIMEOUT_S = 15


def address_of(node: Node) -> str:
    """Return the address that a node has reported for its agent; empty: none yet."""
    address = next((each.address for each in node.status.addresses if each.type == "InternalIP"), "")
    port = node.status.daemon_endpoints.kubelet_endpoint.port
    if not address or not port:
        return ""
    return f"[{address}]:{port}" if ":" in address else f"{address}:{port}"


def node_channels(tls: TLSFiles | None) -> NodeChannel:
    """Return a function that opens channels to node agents with the caller's certificate, and reuses them."""
    known: dict[tuple[str, str], Channel] = {}

    def channel_to(node: str, address: str) -> Channel:
        channel = known.get((node, address))
        if channel is None:
            identity = client_context(tls.authority, tls.certificate, tls.key) if tls is not None else None
            options = ChannelOptions(tls=identity, server_name=node, tcp_timeout_s=NODE_TIMEOUT_S)
            channel = known[(node, address)] = open_channel(address, options)
        return channel

    return channel_to
