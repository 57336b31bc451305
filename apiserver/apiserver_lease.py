"""The apiserver's lease: shows that this apiserver is alive, and the nodes whose heartbeats it receives.

In return, each apiserver removes the endpoints of failed ones from the Service `kubernetes`.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from contextlib import suppress

import steersman
import structlog
from steersman._base.running_time import RunningClock, boot_time
from steersman.clock import Clock, to_timestamp
from steersman.coordination.v1.lease_pb2 import Lease
from steersman.discovery.v1.endpoint_slice_pb2 import EndpointSlice
from steersman.meta.v1.options_pb2 import DeleteOptions
from steersman.meta.v1.requests_pb2 import WriteOptions
from steersman.rules.nodes import heartbeats
from steersman.rules.selectors import of_map

from apiserver import errors
from apiserver.authn.user import MASTERS, User
from apiserver.registry.registry import Registry
from apiserver.startup.system_objects import add_endpoint
from apiserver.watchcache.watcher import CacheEntry, WatchSelector

log = structlog.get_logger(__name__)

_USER = User("system:apiserver", (MASTERS,))
_OPTIONS = WriteOptions(field_manager="apiserver")
_LEASES = WatchSelector(heartbeats.NAMESPACE, labels=of_map({heartbeats.IDENTITY_LABEL: heartbeats.IDENTITY}))
_SLICES = WatchSelector("default", labels=of_map({"kubernetes.io/service-name": "kubernetes"}))
# Nodes that disconnect together, as after a failed switch, are written together.
BATCH_S = 0.05
# Minimum time between writes. A node that reconnects all the time must not keep the store busy.
PAUSE_S = 0.5
# A lost node that has not returned by then has been dealt with.
FORGET_LOST_S = 600.0
RETRY_S = 0.5
# An apiserver whose lease was not renewed for this long has failed.
FAILED_S = 30.0
# Apiservers up to 0.2.0 do not write this annotation.
VERSION = "steersman.io/version"


def unversioned_apiservers(leases: Registry) -> list[str]:
    """Return the addresses of the running apiservers of 0.2.0 and earlier."""
    found = (Lease.FromString(entry.data) for _, entry in leases.cache.select(_LEASES))
    return sorted({lease.spec.holder_identity for lease in found if VERSION not in lease.metadata.annotations})


def _is_of_apiserver(lease: CacheEntry) -> bool:
    return (
        lease.namespace == heartbeats.NAMESPACE and lease.labels.get(heartbeats.IDENTITY_LABEL) == heartbeats.IDENTITY
    )


class ApiserverLease:
    """Renews the lease of this apiserver."""

    def __init__(
        self,
        leases: Registry,
        slices: Registry,
        clock: Clock,
        *,
        identity: str,
        address: str,
        interval_s: int = heartbeats.INTERVAL_S,
    ) -> None:
        """Prepare the lease; `run` writes it.

        Args:
            leases: the registry of Leases.
            slices: the registry of EndpointSlices.
            clock: the clock.
            identity: distinguishes this process from all other apiservers.
            address: address of this apiserver in the Service `kubernetes`; empty if it has none.
            interval_s: interval of the nodes' heartbeats.
        """
        self._leases = leases
        self._slices = slices
        self._clock = clock
        self._name = f"apiserver-{identity}"
        self._address = address
        self._renew_s = heartbeats.scaled(heartbeats.RENEW_S, interval_s)
        self._expire_s = heartbeats.scaled(heartbeats.EXPIRE_S, interval_s)
        self._failed_s = heartbeats.scaled(FAILED_S, interval_s)
        self._connected: Counter[str] = Counter()
        self._lost: dict[str, float] = {}
        self._changed = asyncio.Event()
        self._renewed_at_s = float("-inf")
        # Runs while renewals of this apiserver arrive in its cache. Without them, no others can be expected there.
        self._observing_clock = RunningClock(clock.monotonic, self._renew_s)
        self._observed_s = 0.0
        # By name of an apiserver's lease: its last version, and when this apiserver saw that.
        self._others: dict[str, tuple[int, float]] = {}
        # By address in the Service `kubernetes` that has no lease: since when this apiserver has seen that.
        self._unleased: dict[str, float] = {}
        self._is_store_full = False
        # The lease that any apiserver wrote last, and the nodes that it lists as connected, once they are needed.
        self._last_written: CacheEntry | None = None
        self._last_connected: frozenset[str] | None = None
        leases.cache.observe(self._observe)

    def _observe(self, old: CacheEntry | None, new: CacheEntry | None) -> None:
        if new is not None and new.name == self._name:
            self._observed_s = self._observing_clock()
        last = self._last_written
        if new is None:
            if last is not None and old is not None and old.revision == last.revision:
                self._last_connected = frozenset()
        elif _is_of_apiserver(new) and (last is None or new.revision > last.revision):
            self._last_written, self._last_connected = new, None

    def connected(self, node: str) -> None:
        """Record a new heartbeat stream."""
        self._connected[node] += 1
        self._lost.pop(node, None)
        self._changed.set()

    def disconnected(self, node: str, *, is_silent: bool) -> None:
        """Record the end of a heartbeat stream.

        Args:
            node: the node.
            is_silent: heartbeats were missing. A node without power or network is silent; when only its agent has
                died, its kernel closes the connection, and the containers run on until the agent is back.
        """
        self._connected[node] -= 1
        if not self._connected[node]:
            del self._connected[node]
            if is_silent:
                self._lost[node] = boot_time(self._clock)
            self._changed.set()

    async def run(self) -> None:
        """Renew the lease regularly, and when a node connects or is lost, until cancelled."""
        while True:
            self._changed.clear()
            try:
                await self.renew()
                await self._add_own_endpoint()
                await self._remove_failed()
                await self._remove_unleased()
            except errors.ApiserverError as error:
                was_store_full, self._is_store_full = self._is_store_full, isinstance(error, errors.StorageFull)
                if not (was_store_full and self._is_store_full):
                    log.warning("cannot renew the apiserver's lease", error=str(error))
                await self._clock.sleep(RETRY_S)
                continue
            with suppress(TimeoutError):
                async with asyncio.timeout(self._renew_s):
                    await self._changed.wait()
                    since_s = boot_time(self._clock) - self._renewed_at_s
                    await self._clock.sleep(max(BATCH_S, PAUSE_S - since_s))

    def is_current(self) -> bool:
        """Return whether the lease was renewed in time.

        An apiserver that lost the store must not confirm heartbeats: the other apiservers take it for failed, and its
        nodes for lost.
        """
        return boot_time(self._clock) - self._renewed_at_s < self._expire_s

    async def may_confirm(self, node: str) -> bool:
        """Return whether a heartbeat that has just arrived may be confirmed.

        While the store is full no lease can be renewed, and the fenced pods of healthy nodes would stop. The node
        controller takes a node for lost only if it sees renewals by others after the lease that lists the node. So a
        heartbeat may also be confirmed if that lease is still the last one written, by a read after the heartbeat.
        """
        if self.is_current():
            return True
        if not self._is_store_full or not await self._leases.cache.catch_up() or self._last_written is None:
            return False
        if self._last_connected is None:
            self._last_connected = heartbeats.nodes_in(Lease.FromString(self._last_written.data), heartbeats.CONNECTED)
        return node in self._last_connected

    async def renew(self) -> None:
        """Write the lease once."""
        now_s = boot_time(self._clock)
        for node in [node for node, since_s in self._lost.items() if now_s - since_s > FORGET_LOST_S]:
            del self._lost[node]

        async def renewed(lease: Lease) -> Lease:
            lease.spec.renew_time.CopyFrom(to_timestamp(self._clock.now()))
            lease.metadata.annotations[heartbeats.CONNECTED] = heartbeats.to_annotation(self._connected)
            lease.metadata.annotations[heartbeats.LOST] = heartbeats.to_annotation(self._lost)
            return lease

        try:
            await self._leases.modify(_USER, heartbeats.NAMESPACE, self._name, renewed, _OPTIONS)
        except errors.ObjectNotFound:
            lease = Lease()
            lease.metadata.name, lease.metadata.namespace = self._name, heartbeats.NAMESPACE
            lease.metadata.labels[heartbeats.IDENTITY_LABEL] = heartbeats.IDENTITY
            lease.metadata.annotations[VERSION] = steersman.__version__
            lease.spec.holder_identity = self._address or self._name
            lease.spec.lease_duration_seconds = int(self._expire_s)
            await self._leases.create(_USER, await renewed(lease), _OPTIONS)
        self._renewed_at_s, self._is_store_full = now_s, False

    async def _add_own_endpoint(self) -> None:
        """Add the endpoint of this apiserver if others removed it, because they did not see its lease renewed."""
        if not self._address or self._address in self._listed_addresses():
            return

        async def add(endpoint_slice: EndpointSlice) -> EndpointSlice:
            add_endpoint(endpoint_slice, self._address)
            return endpoint_slice

        with suppress(errors.ObjectNotFound):
            await self._slices.modify(_USER, "default", "kubernetes", add, _OPTIONS)

    async def _remove_failed(self) -> None:
        """Delete the leases of failed apiservers, and their endpoints from the Service `kubernetes`."""
        now_s = self._observed_s
        entries = {entry.name: entry for _, entry in self._leases.cache.select(_LEASES)}
        known = {name: self._others.get(name, (0, now_s)) for name in entries}
        self._others = {
            name: (revision, seen_s) if (revision := entries[name].revision) == before else (revision, now_s)
            for name, (before, seen_s) in known.items()
        }
        failed = [name for name, (_, seen_s) in self._others.items() if now_s - seen_s > self._failed_s]
        if not failed:
            return
        addresses = {name: Lease.FromString(entry.data).spec.holder_identity for name, entry in entries.items()}
        await self._remove_endpoints(
            {addresses[name] for name in failed} - {addresses[name] for name in entries.keys() - failed}
        )
        for name in failed:
            log.warning("apiserver failed", lease=name, address=addresses[name])
            with suppress(errors.ObjectNotFound):
                await self._leases.delete(_USER, heartbeats.NAMESPACE, name, DeleteOptions())

    async def _remove_unleased(self) -> None:
        """Remove endpoints that have long had no lease, such as the endpoints of 0.1.0, which wrote none."""
        now_s = self._observed_s
        leased = {Lease.FromString(entry.data).spec.holder_identity for _, entry in self._leases.cache.select(_LEASES)}
        self._unleased = {each: self._unleased.get(each, now_s) for each in self._listed_addresses() - leased}
        if gone := {each for each, since_s in self._unleased.items() if now_s - since_s > self._failed_s}:
            await self._remove_endpoints(gone)

    def _listed_addresses(self) -> set[str]:
        """Return the addresses in the Service `kubernetes`."""
        known = [EndpointSlice.FromString(entry.data) for _, entry in self._slices.cache.select(_SLICES)]
        return {address for each in known for endpoint in each.endpoints for address in endpoint.addresses}

    async def _remove_endpoints(self, gone: set[str]) -> None:
        """Remove addresses from the Service `kubernetes`, but never all of them."""

        async def remove(endpoint_slice: EndpointSlice) -> EndpointSlice:
            if kept := [each for each in endpoint_slice.endpoints if gone.isdisjoint(each.addresses)]:
                del endpoint_slice.endpoints[:]
                endpoint_slice.endpoints.extend(kept)
            return endpoint_slice

        with suppress(errors.ObjectNotFound):
            await self._slices.modify(_USER, "default", "kubernetes", remove, _OPTIONS)

    async def release(self) -> None:
        """Delete the lease and the endpoint, as this apiserver stops."""
        others = {
            Lease.FromString(entry.data).spec.holder_identity
            for _, entry in self._leases.cache.select(_LEASES)
            if entry.name != self._name
        }
        with suppress(errors.ApiserverError):
            # Another worker process may serve the same address.
            await self._remove_endpoints({self._address} - others)
            await self._leases.delete(_USER, heartbeats.NAMESPACE, self._name, DeleteOptions())
