"""Wires the ingress controller."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import structlog
from prometheus_client import CollectorRegistry
from steersman.client import Api, connect
from steersman.clock import Clock, RealClock
from steersman.config import ConfigError, load
from steersman.controller.event_recorder import EventRecorder
from steersman.controller.informer import Informer
from steersman.server.grpc_server import BindError, GrpcServer
from steersman.server.run import StartError
from steersman.server.tls import TLSFileError, TLSFiles

from addons.ingress import node_routes
from addons.ingress.acme.controller import CertificateController
from addons.ingress.backends import Backends
from addons.ingress.controller import IngressController
from addons.ingress.engine import Engine
from addons.ingress.metrics import RequestMetrics
from addons.ingress.nginx_config import EngineSettings
from addons.ingress.xds import service
from addons.ingress.xds.cache import ResourceCache
from addons.ingress.xds.callers import authenticator
from addons.ingress.xds.registration import Registration
from component_base.apiserver_addresses import ApiserverAddresses
from component_base.metrics import MetricsServer

log = structlog.get_logger(__name__)


@dataclass(frozen=True)
class IngressSettings:
    """Settings, from flags.

    Attributes:
        config: client configuration file; None: the default one.
        engine: settings of nginx.
        addresses: addresses at which requests arrive; empty: those of the load balancer or the control planes.
        sets_routes: whether to keep routes to the pods.
        metrics_address: "host:port" for Prometheus; empty: none.
        xds_address: "host:port" for gRPC clients with xDS; empty: none.
        tls: identity of these two servers.
    """

    config: Path | None
    engine: EngineSettings
    addresses: Sequence[str]
    sets_routes: bool
    metrics_address: str
    xds_address: str
    tls: TLSFiles | None


async def serve(settings: IngressSettings, stop: asyncio.Event) -> None:
    """Serve until `stop` is set.

    Raises:
        StartError: the configuration is invalid, or an address cannot be bound.
    """
    try:
        context = load(settings.config)
    except ConfigError as error:
        raise StartError(str(error)) from error
    clock = RealClock()
    engine = Engine(settings.engine, clock)
    registry = CollectorRegistry()
    metrics = RequestMetrics(engine.read_counters)
    registry.register(metrics)
    try:
        MetricsServer.start(settings.metrics_address, settings.tls, registry)
    except (BindError, TLSFileError) as error:
        raise StartError(str(error)) from error
    async with connect(context) as api:
        recorder = EventRecorder(api, "ingress", clock=clock)
        backends = Backends(api, clock)
        backends.slices.on_change(ApiserverAddresses(api, context, None).note)

        def addresses() -> list[str]:
            return [*settings.addresses] or backends.balancer() or backends.control_planes()

        def controllers() -> list[str]:
            return [*settings.addresses] or backends.control_planes()

        def answering() -> list[tuple[str, int]]:
            return [(each, settings.engine.http_port) for each in controllers()]

        controller = IngressController(api, engine, backends, addresses, recorder, clock)
        metrics.labels = controller.route_labels
        certificates = CertificateController(api, controller.secrets, answering, recorder, clock)
        controller.request_certificates = certificates.request
        certificates.on_change = controller.refresh
        resources = ResourceCache(backends)
        controller.on_service_routes = resources.set_routes
        discovery = _discovery_server(settings, api, resources, clock) if settings.xds_address else None
        async with asyncio.TaskGroup() as group:
            running = [recorder.run(), engine.run(), controller.run(), certificates.run()]
            if discovery is not None:
                server, port = discovery
                registration = Registration(api, controllers, port, clock)
                backends.slices.on_change(lambda _old, _new: registration.refresh())
                running.append(_serve_xds(settings.xds_address, resources, server, registration))
            if settings.sets_routes:
                nodes = Informer(api.nodes, clock=clock)
                running += [nodes.run(), _keep_routes(nodes)]
            tasks = [group.create_task(each) for each in running]
            await stop.wait()
            for task in tasks:
                task.cancel()


def _discovery_server(
    settings: IngressSettings, api: Api, resources: ResourceCache, clock: Clock
) -> tuple[GrpcServer, int]:
    """Return a server for gRPC clients and its port."""
    discovery = service.DiscoveryService(resources, authenticator(api), clock)
    server = GrpcServer([discovery.handler()], services=[service.NAME], message_bytes_max=service.REQUEST_BYTES_MAX)
    try:
        return server, server.listen(settings.xds_address, settings.tls, require_client=False)
    except (BindError, TLSFileError) as error:
        raise StartError(str(error)) from error


async def _serve_xds(address: str, resources: ResourceCache, server: GrpcServer, registration: Registration) -> None:
    """Serve gRPC clients until cancelled."""
    # Not before all Services are known: clients would take the others for deleted.
    await resources.synced()
    await server.start()
    await server.set_serving(True)
    log.info("serving xDS", address=address)
    try:
        await registration.run()
    finally:
        await server.stop()


async def _keep_routes(nodes: Informer) -> None:  # type: ignore[type-arg]
    changed = asyncio.Event()
    nodes.on_change(lambda _old, _new: changed.set())
    await nodes.synced()
    present: dict[str, str] = {}
    while True:
        changed.clear()
        wanted = node_routes.routes(nodes.shared.list())
        await node_routes.apply(wanted, present)
        present = wanted
        await changed.wait()
