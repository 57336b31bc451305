"""Wires the cluster DNS of a node."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass
from ipaddress import IPv4Network, IPv6Network
from pathlib import Path

import structlog
from steersman.clock import RealClock
from steersman.config import ConfigError, load
from steersman.controller.informer import Informer
from steersman.server.run import StartError

from addons.dns import interface, resolv_conf
from addons.dns.forwarder import Forwarder
from addons.dns.records import ClusterRecords
from addons.dns.resolver import Resolver
from addons.dns.server import DnsServer
from addons.dns.zone import Zone
from component_base.apiserver_addresses import ApiserverAddresses, connect_from
from component_base.certificates.certificate_manager import API_CLIENT, CertificateManager, identity_file, renewing
from component_base.watch_relay.client import through_relay

log = structlog.get_logger(__name__)


@dataclass(frozen=True)
class DnsSettings:
    """Settings, from flags.

    Attributes:
        config: client configuration file; None: the default one.
        node_name: name of this node.
        address: address to listen on, which is added to this node.
        port: port to listen on.
        domain: the cluster's domain.
        resolvers: addresses of other resolvers, for names outside the cluster.
        resolv_conf: file whose name servers replace them whenever it changes; None: they are fixed.
        watch_relay_dir: directory of the sockets of the node's watch relays; None: watches are not shared.
        networks: networks of pods and Services.
    """

    config: Path | None
    node_name: str
    address: str
    port: int
    domain: str
    resolvers: Sequence[str]
    resolv_conf: Path | None = None
    watch_relay_dir: Path | None = None
    networks: Sequence[IPv4Network | IPv6Network] = ()


async def serve(settings: DnsSettings, stop: asyncio.Event) -> None:
    """Serve until `stop` is set.

    Raises:
        StartError: the configuration is invalid, or the address cannot be bound.
    """
    try:
        context = load(settings.config)
    except ConfigError as error:
        raise StartError(str(error)) from error
    await interface.add_address(settings.address)
    clock = RealClock()
    async with connect_from(settings.node_name, context) as api:
        relays = settings.watch_relay_dir
        informers = (
            Informer(through_relay(api.services, relays), clock=clock),
            Informer(through_relay(api.endpointslices, relays), clock=clock),
        )
        informers[1].on_change(ApiserverAddresses(api, context, settings.config).note)
        zone = Zone(settings.domain, settings.networks)
        ClusterRecords(zone, *informers)
        forwarder = Forwarder(settings.resolvers, clock)
        server = DnsServer(Resolver(zone, forwarder))
        identity = identity_file(context.certificate, context.key)
        managers = [CertificateManager(api, clock, identity, API_CLIENT)] if identity is not None else []
        async with asyncio.TaskGroup() as group, renewing(*managers):
            tasks = [group.create_task(informer.run()) for informer in informers]
            if settings.resolv_conf is not None:
                following = resolv_conf.follow(settings.resolv_conf, settings.address, forwarder.use, clock)
                tasks.append(group.create_task(following))
            for informer in informers:
                await informer.synced()
            # Not before all records are known: a missing name would be cached by clients.
            await server.listen(settings.address, settings.port)
            log.info("serving", address=settings.address, domain=settings.domain)
            await stop.wait()
            for task in tasks:
                task.cancel()
            await server.close()
