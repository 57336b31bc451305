"""The ConfigMaps or the Secrets that the pods of this node refer to.

One watch delivers all that exist; the apiserver sends an object when a pod that needs it is bound. An object that this
watch lacks is watched by name. Only that shows that it does not exist, and older apiservers have no other watch.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import aclosing
from copy import deepcopy
from dataclasses import dataclass, field
from typing import Generic, TypeVar

import structlog
from steersman import errors
from steersman._base.retry import Backoff
from steersman.client import BOOKMARK, DELETED, ResourceClient
from steersman.clock import Clock
from steersman.controller.informer import Informer, Key, key_of
from steersman.core.v1.config_map_pb2 import ConfigMap
from steersman.core.v1.secret_pb2 import Secret
from steersman.rules.nodes.used_objects import selector_for

log = structlog.get_logger(__name__)

M = TypeVar("M", ConfigMap, Secret)

# These watches ask for a bookmark only every minute. Keepalive pings and heartbeats notice a broken connection.
SILENCE_MAX_S = 360.0
REFUSED_PAUSE_S = 300.0


@dataclass
class _Used(Generic[M]):
    """An object that pods need.

    Attributes:
        users: by the uid of a pod, whether `obj` was current at any time since the pod came.
        obj: the last known version; None: it does not exist.
    """

    users: dict[str, asyncio.Event] = field(default_factory=dict)
    obj: M | None = None
    is_read_by_name: bool = False
    watch_by_name: asyncio.Task[None] | None = None

    def stop_watch_by_name(self) -> None:
        if self.watch_by_name is not None:
            self.watch_by_name.cancel()
            self.watch_by_name, self.is_read_by_name = None, False


class UsedObjects(Generic[M]):
    """Follows objects of one kind while pods need them. `on_change(uid)` is called for the pods of a changed one."""

    def __init__(self, client: ResourceClient[M], clock: Clock, on_change: Callable[[str], None]) -> None:
        self._client: ResourceClient[M] = client
        self._clock = clock
        self._on_change = on_change
        self._used: dict[Key, _Used[M]] = {}
        self._delivered: dict[Key, M] = {}
        # While the watch is broken, a delivered object may be older than a new pod.
        self._is_current = False
        self._watch: asyncio.Task[None] | None = None

    def add(self, key: Key, uid: str, node: str) -> None:
        """Follow an object for a pod on this node."""
        if self._watch is None:
            self._watch = asyncio.create_task(self._watch_node(node), name=f"follow {self._client.kind.plural}")
        used = self._used.setdefault(key, _Used())
        is_delivered = self._is_current and key in self._delivered
        if is_delivered:
            self._set(used, self._delivered[key])
        elif used.watch_by_name is None:
            self._start_watch_by_name(key, used)
        used.users[uid] = asyncio.Event()
        if is_delivered or used.is_read_by_name:
            used.users[uid].set()

    def remove(self, key: Key, uid: str) -> None:
        """Stop following an object, unless other pods need it."""
        used = self._used[key]
        # A pod that waits for the object does not need it any more.
        used.users.pop(uid).set()
        if not used.users:
            used.stop_watch_by_name()
            del self._used[key]

    async def read(self, key: Key, uid: str) -> None:
        """Wait until an object of a pod, or its absence, is known."""
        if key in self._used and uid in self._used[key].users:
            await self._used[key].users[uid].wait()

    def get(self, key: Key) -> M | None:
        """Return a copy of an object that is followed; None if it does not exist."""
        return deepcopy(self._used[key].obj) if key in self._used else None

    def close(self) -> None:
        """Stop all watches."""
        if self._watch is not None:
            self._watch.cancel()
        for used in self._used.values():
            used.stop_watch_by_name()

    def _set(self, used: _Used[M], obj: M | None) -> None:
        has_changed, used.obj = used.obj != obj, obj
        for uid, is_read in used.users.items():
            is_read.set()
            if has_changed:
                self._on_change(uid)

    def _start_watch_by_name(self, key: Key, used: _Used[M]) -> None:
        informer = Informer(
            self._client,
            namespace=key.namespace,
            field_selector=f"metadata.name={key.name}",
            clock=self._clock,
            silence_max_s=SILENCE_MAX_S,
        )

        def changed(_old: M | None, new: M | None) -> None:
            # A cancelled informer may still take one event.
            if used.watch_by_name is task:
                self._set(used, new)

        async def watch() -> None:
            async with asyncio.TaskGroup() as group:
                group.create_task(informer.run())
                await informer.synced()
                used.is_read_by_name = True
                self._set(used, informer.get(key))

        informer.on_change(changed)
        task: asyncio.Task[None] = asyncio.create_task(watch(), name=f"follow {self._client.kind.kind} {key}")
        used.watch_by_name = task

    async def _watch_node(self, node: str) -> None:
        kind, backoff = self._client.kind.kind, Backoff(base_s=0.05, limit_s=2.0)
        while True:
            try:
                try:
                    await self._receive(node, backoff)
                finally:
                    self._is_current = False
            except (errors.Forbidden, errors.Invalid) as error:
                log.info("apiserver refuses one watch for the node, watching by name", kind=kind, error=error.message)
                self._keep_only(set())
                await self._clock.sleep(REFUSED_PAUSE_S)
            except errors.ApiError as error:
                log.warning("watch failed, retrying", kind=kind, error=error.message, code=error.code.name)
                await self._clock.sleep(backoff.next_s())

    async def _receive(self, node: str, backoff: Backoff) -> None:
        """Apply the events of one watch; raises the error that ends it."""
        listed: set[Key] | None = set()
        watch = self._client.watch(field_selector=selector_for(node), silence_max_s=SILENCE_MAX_S, wait_for_ready=True)
        async with aclosing(watch) as events:
            async for event in events:
                if event.type == BOOKMARK or event.object is None:
                    if event.initial_state_end and listed is not None:
                        self._keep_only(listed)
                        listed, self._is_current = None, True
                        backoff.reset()
                    continue
                key = key_of(event.object)
                if event.type != DELETED:
                    self._deliver(key, event.object)
                    if listed is not None:
                        listed.add(key)
                elif event.object.metadata.uid:
                    self._withdraw(key)
                else:
                    # Its pods are finished or deleted. Their containers keep the last version while they stop.
                    self._delivered.pop(key, None)

    def _deliver(self, key: Key, obj: M) -> None:
        self._delivered[key] = obj
        if key in self._used:
            self._used[key].stop_watch_by_name()
            self._set(self._used[key], obj)

    def _keep_only(self, keys: set[Key]) -> None:
        for key in self._delivered.keys() - keys:
            self._withdraw(key)

    def _withdraw(self, key: Key) -> None:
        self._delivered.pop(key, None)
        if key in self._used and self._used[key].watch_by_name is None:
            self._start_watch_by_name(key, self._used[key])
