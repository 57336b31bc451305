"""The apiservers of a node's services: the order in which they are tried, and those that join later."""

from __future__ import annotations

import socket
from collections.abc import Iterable, Sequence
from dataclasses import replace
from hashlib import sha256
from ipaddress import IPv4Address
from pathlib import Path

from steersman import config
from steersman._base import transport
from steersman._base.log import get_logger
from steersman.client import Api, connect
from steersman.config import Context
from steersman.discovery.v1 import EndpointSlice

from component_base import generations

log = get_logger(__name__)

NAMESPACE, NAME = "default", "kubernetes"
# More than a cluster has: users with rights in the namespace can write the EndpointSlice.
SERVERS_MAX = 16


def in_order_for(node: str, servers: Iterable[str]) -> list[str]:
    """Sort apiservers by rendezvous hashing, so that nodes spread evenly over them, even after one has failed."""
    return sorted(servers, key=lambda server: sha256(f"{node} {server}".encode()).digest())


def connect_from(node: str, context: Context) -> Api:
    """Return the client of a node's service. It prefers an apiserver on its own machine, and then `in_order_for`."""
    servers = [each.strip() for each in context.server.split(",")]
    if len(servers) > 1 and not _is_on_this_machine(servers[0]):
        context = replace(context, server=",".join(in_order_for(node, servers)))
    return connect(context)


def _is_on_this_machine(server: str) -> bool:
    if server.startswith("unix:"):
        return True
    try:
        with socket.socket(type=socket.SOCK_DGRAM) as probe:
            probe.bind((str(IPv4Address(server.rpartition(":")[0])), 0))
    except (OSError, ValueError):
        return False
    return True


class ApiserverAddresses:
    """Adds control planes that have joined later to a client, and to its configuration file.

    An apiserver that has failed leaves the Service, and comes back, so its address is removed only if there are more
    than `SERVERS_MAX`. After the first connection to a newer generation, the client rejects the earlier ones.
    """

    def __init__(self, api: Api, context: Context, path: Path | None) -> None:
        """Follow the Service `kubernetes`; `note` has to be called with changes of EndpointSlices.

        Args:
            api: the client.
            context: its configuration.
            path: file of the configuration; None: it is not written.
        """
        self._api = api
        self._context = context
        self._path = path
        transport.follow_server_name(api.channel, self._require_generation)

    def _require_generation(self, names: Sequence[str]) -> str:
        newest = generations.latest(generations.in_names(names))
        if newest > generations.latest(generations.in_names([self._context.server_name])):
            log.info("the cluster was recovered; rejecting its former apiservers", generation=newest)
            self._context = replace(self._context, server_name=generations.server_name(newest))
            self._save()
        return self._context.server_name

    def note(self, _old: EndpointSlice | None, new: EndpointSlice | None) -> None:
        """Handle a changed EndpointSlice."""
        if new is None or (new.metadata.namespace, new.metadata.name) != (NAMESPACE, NAME) or not new.ports:
            return
        known = self._context.server.split(",")
        if any(address.startswith("unix:") for address in known):
            return
        found = [_join(address, new.ports[0].port) for endpoint in new.endpoints for address in endpoint.addresses]
        added = [address for address in found if address not in known][: SERVERS_MAX - 1]
        if not added:
            return
        surplus = max(0, len(known) + len(added) - SERVERS_MAX)
        # The first one is not from the Service.
        removed = [address for address in known[1:] if address not in found][:surplus]
        kept = [address for address in known if address not in removed]
        added = added[: max(0, SERVERS_MAX - len(kept))]
        transport.add_servers(self._api.channel, added, removed)
        self._context = replace(self._context, server=",".join((*kept, *added)))
        log.info("new apiservers", addresses=added)
        self._save()

    def _save(self) -> None:
        if self._path is not None:
            try:
                # It syncs on the event loop, once for each new apiserver.
                config.save(self._path, self._context)
            except (OSError, config.ConfigError) as error:
                log.warning("cannot note new apiservers", file=str(self._path), error=str(error))


def _join(host: str, port: int) -> str:
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
