"""Follows the objects of the Gateway API while their kinds exist, and writes their status."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

import structlog
from google.protobuf.message import Message
from steersman import errors, kinds
from steersman._yaml.text import load_file
from steersman.apiextensions.v1 import CustomResourceDefinition
from steersman.client import Api
from steersman.clock import Clock, to_timestamp
from steersman.controller.informer import Informer, Key
from steersman.custom_resources import discovery
from steersman.custom_resources.kind import CustomKind
from steersman.messages import codec

from addons.ingress.gateway_api.attachment import KINDS, Attachments, GatewayObjects, attach
from addons.ingress.gateway_api.listeners import Gateway
from addons.ingress.gateway_api.references import GROUP
from addons.ingress.gateway_api.status import Condition, merged
from addons.ingress.routing.routes import Source
from addons.ingress.routing.routing_table import CONTROLLER

log = structlog.get_logger(__name__)

PLURALS = ("gatewayclasses", "gateways", "referencegrants", *KINDS)
CLASS = "steersman"
# Ingresses do not wait for longer.
START_S = 10.0
CREATE_AGAIN_S = 60.0
Refused = Mapping[tuple[Source, str], tuple[str, str]]


class GatewayFollower:
    """The Gateways and their routes."""

    def __init__(
        self, api: Api, addresses: Callable[[], list[str]], clock: Clock, on_change: Callable[[], None]
    ) -> None:
        """Create it.

        Args:
            api: the client.
            addresses: returns the addresses at which requests arrive. `refresh` has to be called after a change.
            clock: the clock.
            on_change: called when an object has changed.
        """
        self._api = api
        self._addresses = addresses
        self._clock = clock
        self._on_change = on_change
        self._definitions = Informer(api.resource(CustomResourceDefinition), clock=clock)
        self._namespaces = Informer(api.namespaces, clock=clock)
        # By plural: the informer that is read, and the one that runs for the present definition.
        self._informers: dict[str, Informer[Any]] = {}
        self._running: dict[str, tuple[str, asyncio.Task[None]]] = {}
        self._attachments: Attachments | None = None
        self._reported: tuple[Attachments, Refused] | None = None

    async def run(self) -> None:
        """Run until cancelled."""
        async with asyncio.TaskGroup() as group:
            self._namespaces.on_change(lambda _old, _new: self.refresh())
            self._definitions.on_change(lambda old, new: self._redefine(group, old, new))
            self._definitions.on_change(lambda _old, _new: self._on_change())
            group.create_task(self._namespaces.run())
            group.create_task(self._definitions.run())
            await self._definitions.synced()
            for each in _missing_definitions({each.metadata.name for each in self._definitions.shared.list()}):
                group.create_task(self._create(CustomResourceDefinition, each))

    def is_defined(self, name: str) -> bool:
        """Return whether the cluster has a CustomResourceDefinition."""
        return self._definitions.shared.get(Key("", name)) is not None

    async def started(self) -> None:
        """Wait for the objects that exist already, but not for ever."""
        with suppress(TimeoutError):
            async with asyncio.timeout(START_S):
                await self._definitions.synced()
                await self._namespaces.synced()
                while self._running.keys() != self._informers.keys():
                    await self._clock.sleep(0.05)

    def refresh(self) -> None:
        """Compute the attachments again: an object has changed, or one to which they refer."""
        self._attachments = None
        self._on_change()

    def attachments(self, exists: Callable[[str, str, str], bool]) -> Attachments:
        """Return the Gateways and their routes. For `exists` see `GatewayObjects`."""
        if self._attachments is None:
            objects = {
                plural: [codec.encode(each) for each in informer.shared.list()]
                for plural, informer in self._informers.items()
            }
            namespaces = {each.metadata.name: each.metadata.labels for each in self._namespaces.shared.list()}
            self._attachments = attach(GatewayObjects(objects, namespaces, exists, self._addresses()))
        return self._attachments

    def gateways(self, attachments: Attachments) -> Iterator[tuple[Any, Any]]:
        """Yield the Gateways of this controller, as messages and as plain data."""
        informer = self._informers.get("gateways")
        for obj in informer.shared.list() if informer is not None else ():
            if (obj.metadata.namespace, obj.metadata.name) in attachments.gateways:
                yield obj, codec.encode(obj)

    async def report(self, attachments: Attachments, refused: Refused) -> None:
        """Write the status of all objects where it has changed."""
        if self._reported is not None and self._reported[0] is attachments and self._reported[1] == refused:
            return
        is_complete = True
        for plural, informer in [*self._informers.items()]:
            for obj in informer.shared.list():
                data = codec.encode(obj)
                status = self._status(plural, data, attachments, refused)
                if status is not None:
                    is_complete &= await self._write(informer.kind, obj, {**data, "status": status})
        if is_complete:
            self._reported = attachments, refused

    def _status(self, plural: str, data: Any, attachments: Attachments, refused: Refused) -> dict[str, Any] | None:
        """Return the status of an object; None if it is not ours."""
        old, key = data.get("status", {}), (data["metadata"].get("namespace", ""), data["metadata"]["name"])
        if plural == "gatewayclasses" and data["spec"]["controllerName"] == CONTROLLER:
            return {**old, "conditions": self._conditions(data, old, [Condition("Accepted", True, "Accepted")])}
        if plural == "gateways" and key in attachments.gateways:
            return self._gateway_status(data, old, attachments.gateways[key])
        if plural not in KINDS:
            return None
        before = old.get("parents", [])
        ours = {str(each["parentRef"]): each for each in before if each.get("controllerName") == CONTROLLER}
        parents = [each for each in before if each.get("controllerName") != CONTROLLER]
        for parent in attachments.parents.get((KINDS[plural], *key), []):
            known = ours.get(str(parent.reference), {})
            conditions = self._conditions(data, known, parent.conditions_with(refused))
            parents.append({"parentRef": parent.reference, "controllerName": CONTROLLER, "conditions": conditions})
        return {**old, "parents": parents} if parents or before else None

    def _gateway_status(self, data: Any, old: Any, gateway: Gateway) -> dict[str, Any]:
        known = {each.get("name"): each for each in old.get("listeners", [])}
        return {
            **old,
            "addresses": [{"type": "IPAddress", "value": each} for each in self._addresses()],
            "conditions": self._conditions(data, old, gateway.conditions),
            "listeners": [
                {
                    "name": each.name,
                    "attachedRoutes": each.attached,
                    "supportedKinds": [{"group": GROUP, "kind": kind} for kind in each.kinds],
                    "conditions": self._conditions(data, known.get(each.name, {}), each.conditions),
                }
                for each in gateway.listeners
            ],
        }

    def _conditions(self, data: Any, old: Any, new: Iterable[Condition]) -> list[dict[str, Any]]:
        now = codec.show_time(to_timestamp(self._clock.now(), whole_seconds=True))
        return merged(old.get("conditions", []), new, now, data["metadata"].get("generation", 0))

    async def _write(self, kind: kinds.Kind, obj: Any, data: Any) -> bool:
        """Write a status if it differs; return whether it is done."""
        try:
            # Older and newer definitions may lack fields.
            changed: Any = codec.decode(type(obj), data, on_unknown=lambda _problem: None)
            if changed.status != obj.status:
                await self._api.resource(kind).update_status(changed)
        except (errors.Conflict, errors.NotFound):
            # The next version comes through the watch.
            return True
        except (errors.ApiError, codec.DecodeError) as error:
            log.warning("cannot write the status", kind=kind.kind, name=obj.metadata.name, error=str(error))
            return False
        return True

    def _redefine(
        self, group: asyncio.TaskGroup, old: CustomResourceDefinition | None, new: CustomResourceDefinition | None
    ) -> None:
        """Follow a kind when it is defined, and again when its fields change."""
        definition = new if new is not None else old
        assert definition is not None
        plural = definition.spec.names.plural
        if definition.spec.group != GROUP or plural not in PLURALS:
            return
        module, last = self._running.get(plural, ("", None))
        found = discovery.preferred_kinds(new)
        if found and found[0].module != module:
            self._running[plural] = found[0].module, group.create_task(self._follow(found[0], last))
        elif not found and last is not None:
            last.cancel()
            del self._running[plural]
            self._informers.pop(plural, None)
            self.refresh()

    async def _follow(self, kind: CustomKind, last: asyncio.Task[None] | None) -> None:
        """Follow a kind. The objects of its last definition count until those of the new one are known."""
        # Events about its objects name the kind.
        kinds.add(kind)
        informer: Informer[Any] = Informer(self._api.resource(kind), clock=self._clock)
        informer.on_change(lambda _old, _new: self.refresh())
        try:
            async with asyncio.TaskGroup() as group:
                group.create_task(informer.run())
                await informer.synced()
                self._informers[kind.plural] = informer
                self.refresh()
                if last is not None:
                    last.cancel()
                if kind.plural == "gatewayclasses" and informer.shared.get(Key("", CLASS)) is None:
                    await self._create(kind, {"metadata": {"name": CLASS}, "spec": {"controllerName": CONTROLLER}})
        finally:
            if last is not None:
                last.cancel()

    async def _create(self, kind: kinds.Kind | type[Message], data: Any) -> None:
        """Create an object of a kind or message class, unless it exists."""
        client = self._api.resource(kind)
        made = codec.decode(client.kind.message, data)
        while True:
            try:
                await client.create(made)
            except errors.AlreadyExists:
                return
            except errors.ApiError as error:
                log.warning("cannot create", kind=client.kind.kind, name=data["metadata"]["name"], error=error.message)
                await self._clock.sleep(CREATE_AGAIN_S)
            else:
                return


def _missing_definitions(present: set[str]) -> list[Any]:
    """Return the definitions of the kinds that a cluster lacks, as plain data."""
    if {f"{plural}.{GROUP}" for plural in PLURALS} <= present:
        return []
    items = load_file(Path(__file__).parent / "definitions.yaml")["items"]
    return [each for each in items if each["metadata"]["name"] not in present]
