"""Follows Ingresses, Gateways and what they name, updates nginx, and reports addresses and problems."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from typing import Any, Protocol

import structlog
from steersman import errors
from steersman.client import Api
from steersman.clock import Clock
from steersman.controller.event_recorder import EventRecorder
from steersman.controller.informer import Informer, Key
from steersman.core.v1.service_pb2 import Service
from steersman.networking.v1 import Ingress, IngressClass
from steersman.rules.services import kube_api

from addons.ingress.acme.certificate_requests import CERT_MANAGER, Requests, requests_of, without_acme
from addons.ingress.backends import Backends
from addons.ingress.engine import EngineError
from addons.ingress.gateway_api.attachment import Attachments
from addons.ingress.gateway_api.follower import GatewayFollower
from addons.ingress.gateway_api.references import TLS_TYPE
from addons.ingress.problem_events import REPORT_AGAIN_S, ProblemEvents
from addons.ingress.routing.certificates import Certificates
from addons.ingress.routing.password_files import PasswordFiles
from addons.ingress.routing.routes import Route, SecretName, owner_label
from addons.ingress.routing.routing_table import CONTROLLER, DEFAULT_CLASS, RoutingTable, compile_table, is_ours

log = structlog.get_logger(__name__)

# The second one is for manifests that were written for ingress-nginx.
CLASSES = ("steersman", "nginx")
RETRY_S = 1.0


class Receiver(Protocol):
    """Takes the entries that requests are routed by."""

    on_start: Callable[[], None]
    """Called when it has lost its entries."""

    async def give(self, entries: Mapping[str, str]) -> None:
        """Replace all entries; raises `EngineError`."""


class IngressController:
    """Keeps nginx and the status of Ingresses current.

    Attributes:
        on_service_routes: called with the routes for gRPC clients within the cluster, by Service.
        request_certificates: called with the requests for certificates; returns `RoutingTable.challenges`.
        secrets: the Secrets with certificates.
    """

    def __init__(
        self,
        api: Api,
        engine: Receiver,
        backends: Backends,
        addresses: Callable[[], list[str]],
        recorder: EventRecorder,
        clock: Clock,
    ) -> None:
        """Create the controller.

        Args:
            api: the client.
            engine: routes the requests.
            backends: the Services. The controller runs their informers.
            addresses: returns the addresses at which requests arrive, for the status.
            recorder: reports problems.
            clock: the clock.
        """
        self._api = api
        self._engine = engine
        self._addresses = addresses
        self._known_addresses: list[str] = []
        self._clock = clock
        self._changed = asyncio.Event()
        self._has_news = asyncio.Event()
        self._table = RoutingTable()
        self._gateways = GatewayFollower(api, addresses, clock, self._changed.set)
        self._attachments = Attachments()
        engine.on_start = self._changed.set
        self.on_service_routes: Callable[[Mapping[Key, Sequence[Route]]], None] = lambda _: None
        self.request_certificates: Callable[[Requests], dict[str, str]] = lambda _: {}
        self._events = ProblemEvents(recorder, clock)
        self._ingresses = Informer(api.ingresses, clock=clock)
        self._classes = Informer(api.ingressclasses, clock=clock)
        self._backends = backends
        self.secrets = Informer(api.secrets, field_selector=f"type={TLS_TYPE}", clock=clock)
        self._certificates = Certificates(self.secrets, clock)
        self._passwords = PasswordFiles(api, clock, self._changed.set)

    async def run(self) -> None:
        """Run until cancelled."""
        try:
            await self._run()
        finally:
            self._passwords.close()

    def _has_cert_manager(self) -> bool:
        """Return whether cert-manager is installed and can run; it reads the same annotations."""
        kubernetes = self._backends.services.shared.get(Key(kube_api.NAMESPACE, kube_api.SERVICE))
        return kube_api.is_enabled(kubernetes) and self._gateways.is_defined(CERT_MANAGER)

    async def _run(self) -> None:
        services = self._backends.services
        informers: list[Informer[Any]] = [
            self._ingresses,
            self._classes,
            services,
            self._backends.slices,
            self.secrets,
        ]
        async with asyncio.TaskGroup() as group:
            for informer in informers:
                informer.on_change(lambda _old, _new: self._changed.set())
                group.create_task(informer.run())
            for source in (services, self._backends.slices):
                source.on_change(lambda _old, _new: self._note_addresses())
            services.on_change(self._refer)
            self.secrets.on_change(lambda _old, _new: self._gateways.refresh())
            group.create_task(self._gateways.run())
            for informer in informers:
                await informer.synced()
            await self._gateways.started()
            await self._create_classes()
            group.create_task(self._report())
            while True:
                self._changed.clear()
                attachments = self._gateways.attachments(self._exists)
                self.on_service_routes(attachments.services)
                ingresses = self._ours()
                table = compile_table(ingresses, attachments.hosts)
                gateways = self._gateways.gateways(attachments)
                self._passwords.follow({*table.passwords.values()})
                requests = requests_of(ingresses, gateways, table.owners)
                table.challenges = self.request_certificates(
                    without_acme(requests) if self._has_cert_manager() else requests
                )
                try:
                    await self._engine.give(self._entries(table))
                except EngineError as error:
                    log.error("cannot update routes, keeping the previous ones", error=str(error))
                    await self._clock.sleep(RETRY_S)
                    continue
                self._table, self._attachments = table, attachments
                self._has_news.set()
                await self._changed.wait()

    def refresh(self) -> None:
        """Update nginx: something has changed that the controller does not follow."""
        self._changed.set()

    def route_labels(self) -> set[str]:
        """Return the labels under which requests are counted. For any thread."""
        routes = [route for found in self._table.hosts.values() for route in found]
        return {owner_label(route.ingress, backend) for route in routes for backend in route.backends}

    def _ours(self) -> list[Ingress]:
        classes = {each.metadata.name: each for each in self._classes.shared.list()}
        return [each for each in self._ingresses.shared.list() if is_ours(each, classes)]

    def _refer(self, old: Service | None, new: Service | None) -> None:
        if old is None or new is None:
            self._gateways.refresh()

    def _note_addresses(self) -> None:
        if self._addresses() != self._known_addresses:
            self._known_addresses = self._addresses()
            self._gateways.refresh()

    def _exists(self, kind: str, namespace: str, name: str) -> bool:
        """Return whether there is a Service or a Secret with a certificate."""
        if kind == "Secret":
            return self._certificates.is_valid(SecretName(namespace, name))
        return self._backends.services.shared.get(Key(namespace, name)) is not None

    def _entries(self, table: RoutingTable) -> dict[str, str]:
        """Return what the router needs, and note what is missing."""
        entries = {"routes": json.dumps(table.as_data())}
        for backend in table.backends:
            entries[f"backend {backend}"] = " ".join(self._backends.addresses(backend))
        entries.update(self._certificates.entries({*table.certificates.values()}))
        entries.update(self._passwords.entries())
        return entries

    async def _report(self) -> None:
        """Write addresses into the status, and problems as events, while requests are routed already."""
        while True:
            with suppress(TimeoutError):
                async with asyncio.timeout(REPORT_AGAIN_S / 2):
                    await self._has_news.wait()
            self._has_news.clear()
            ingresses = self._ours()
            found: list[tuple[Any, list[tuple[str, str]]]] = [(each, self._problems(each)) for each in ingresses]
            for gateway, data in self._gateways.gateways(self._attachments):
                found.append((gateway, [*self._certificates.problems_of_gateway(data)]))
            self._events.report(found)
            for ingress in ingresses:
                if [each.ip for each in ingress.status.load_balancer.ingress] != self._addresses():
                    await self._write_status(ingress)
            await self._gateways.report(self._attachments, self._table.refused)

    def _problems(self, ingress: Ingress) -> list[tuple[str, str]]:
        key = ingress.metadata.namespace, ingress.metadata.name
        found = [*self._table.problems.get(key, []), *self._certificates.problems_of_ingress(ingress)]
        secret = self._table.passwords.get(key)
        if secret is not None and (problem := self._passwords.problem(secret)):
            found.append(("NoPasswords", problem))
        return found

    async def _write_status(self, ingress: Ingress) -> None:
        written = Ingress()
        written.CopyFrom(ingress)
        written.status.load_balancer.Clear()
        for address in self._addresses():
            written.status.load_balancer.ingress.add(ip=address)
        try:
            await self._api.ingresses.update_status(written)
        except (errors.Conflict, errors.NotFound):
            # The next version comes through the watch.
            return
        except errors.ApiError as error:
            log.warning("cannot write the status", ingress=written.metadata.name, error=error.message)

    async def _create_classes(self) -> None:
        for name in CLASSES:
            if self._classes.shared.get(Key("", name)) is not None:
                continue
            made = IngressClass(metadata={"name": name}, spec={"controller": CONTROLLER})
            if name == CLASSES[0]:
                made.metadata.annotations[DEFAULT_CLASS] = "true"
            try:
                await self._api.ingressclasses.create(made)
            except errors.AlreadyExists:
                continue
