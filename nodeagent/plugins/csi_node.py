"""Publishes the drivers of this node: in its CSINode object, and their topology as labels of the Node."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Sequence

import structlog
from steersman._base.retry import Backoff
from steersman.client import Api
from steersman.clock import Clock
from steersman.core.v1.node_pb2 import Node
from steersman.errors import AlreadyExists, ApiError, Conflict, NotFound
from steersman.rules.volumes.csi_volumes import WITH_SIDECARS, with_sidecars
from steersman.storage.v1.csi_node_pb2 import CSINode, CSINodeDriver

from nodeagent.plugins.csi_drivers import CSIDriver, CSIDrivers

log = structlog.get_logger(__name__)

# Someone may have deleted or changed the objects.
CHECK_EVERY_S = 60.0
# After a restart of the agent, a driver that has not registered again within this time is gone.
REGISTRATION_S = 30.0


def desired(current: CSINode, drivers: Sequence[CSIDriver], kept: Collection[str]) -> CSINode:
    """Return the CSINode with exactly these drivers.

    A driver whose ID or topology changed is removed first, because entries are immutable: call it again afterwards.

    Args:
        current: the CSINode as it is.
        drivers: the registered drivers.
        kept: names of other drivers whose entries stay.
    """
    wanted = {driver.name: driver.entry for driver in drivers}
    made = CSINode()
    made.CopyFrom(current)
    del made.spec.drivers[:]
    for entry in current.spec.drivers:
        if entry.name not in wanted:
            if entry.name in kept:
                made.spec.drivers.append(entry)
        elif _identity(entry) == _identity(wanted[entry.name]):
            made.spec.drivers.append(wanted[entry.name])
    present = {entry.name for entry in current.spec.drivers}
    made.spec.drivers.extend(entry for name, entry in wanted.items() if name not in present)
    marked = (with_sidecars(current) - wanted.keys()) | {driver.name for driver in drivers if driver.has_sidecars}
    made.metadata.annotations.pop(WITH_SIDECARS, None)
    if names := [entry.name for entry in made.spec.drivers if entry.name in marked]:
        made.metadata.annotations[WITH_SIDECARS] = ",".join(names)
    return made


def _identity(entry: CSINodeDriver) -> tuple[str, tuple[str, ...]]:
    return entry.node_id, tuple(entry.topology_keys)


class CSINodePublisher:
    """Keeps the objects of one node in step with its drivers."""

    def __init__(self, api: Api, node: Callable[[], Node | None], drivers: CSIDrivers, clock: Clock) -> None:
        """Create a publisher.

        Args:
            api: the apiserver.
            node: returns the Node object as last seen; None before its registration.
            drivers: the registered drivers.
            clock: the clock.
        """
        self._api = api
        self._node = node
        self._drivers = drivers
        self._clock = clock
        self._wake = asyncio.Event()
        self._trusted_at = clock.monotonic() + REGISTRATION_S
        drivers.changed = self._wake.set

    async def run(self) -> None:
        """Publish every change until cancelled."""
        backoff = Backoff(base_s=0.1, limit_s=10.0)
        while True:
            self._wake.clear()
            wait_s = CHECK_EVERY_S
            try:
                await self._publish()
                backoff.reset()
            except ApiError as error:
                wait_s = backoff.next_s()
                if not isinstance(error, Conflict | AlreadyExists):
                    log.warning("cannot publish the CSI drivers of this node, retrying", error=error.message)
            timer = asyncio.create_task(self._clock.sleep(wait_s))
            waiter = asyncio.create_task(self._wake.wait())
            try:
                await asyncio.wait((timer, waiter), return_when=asyncio.FIRST_COMPLETED)
            finally:
                timer.cancel()
                waiter.cancel()

    async def _publish(self) -> None:
        seen = self._node()
        if seen is None:
            raise NotFound("the node is not registered yet")
        drivers = [driver for driver in self._drivers.every() if await self._label(seen.metadata.name, driver)]
        while True:
            try:
                current = await self._api.csinodes.get(seen.metadata.name)
            except NotFound:
                current = CSINode()
                current.metadata.name = seen.metadata.name
            kept: set[str] = set()
            if self._clock.monotonic() < self._trusted_at:
                kept = {entry.name for entry in current.spec.drivers} - self._drivers.deregistered
            made = desired(current, drivers, kept)
            del made.metadata.owner_references[:]
            made.metadata.owner_references.add(
                api_version="v1", kind="Node", name=seen.metadata.name, uid=seen.metadata.uid
            )
            if not current.metadata.uid:
                await self._api.csinodes.create(made)
            elif made != current:
                await self._api.csinodes.update(made)
            if desired(made, drivers, kept) == made:
                return

    async def _label(self, node_name: str, driver: CSIDriver) -> bool:
        """Set the topology of a driver as labels; return False if it contradicts the node's labels."""
        if not driver.topology:
            return True
        node = await self._api.nodes.get(node_name)
        labels = node.metadata.labels
        for key, value in driver.topology.items():
            if labels.get(key, value) != value:
                log.error(
                    "CSI driver cannot be used: its topology contradicts a label of the node",
                    driver=driver.name, label=key, value=labels[key], topology=value,
                )  # fmt: skip
                return False
        if any(key not in labels for key in driver.topology):
            labels.update(driver.topology)
            try:
                await self._api.nodes.update(node)
            except Conflict:
                raise
            except ApiError as error:
                log.error(
                    "CSI driver cannot be used: its topology is rejected", driver=driver.name, error=error.message
                )
                return False
        return True
