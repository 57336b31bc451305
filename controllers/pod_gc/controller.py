"""Deletes the pods in the plan: checks all pods periodically, and those of out-of-service nodes at once."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass

import structlog
from steersman import errors
from steersman.clock import to_timestamp
from steersman.controller.indexes import BY_NODE, node_of
from steersman.controller.informer import Key
from steersman.controller.manager import Manager
from steersman.core.v1.node_pb2 import Node
from steersman.core.v1.pod_pb2 import Pod
from steersman.rules.conditions import FINISHED, is_terminating

from controllers.pod_gc import plan as planning
from controllers.pod_gc.plan import Removal

log = structlog.get_logger(__name__)

MANAGER = "pod-garbage-collector"
AT_ONCE = 20


@dataclass(frozen=True)
class PodGCSettings:
    """Settings of the pod garbage collector.

    Attributes:
        terminated_max: maximum number of finished pods; 0: no limit.
        period_s: interval of checks.
        quarantine_s: time for which a node must be missing before its pods are deleted. A running agent recreates its
            deleted Node object and keeps its pods.
    """

    terminated_max: int = 12_500
    period_s: float = 20.0
    quarantine_s: float = 40.0


class PodGarbageCollector:
    """Deletes pods without a grace period, which requires no confirmation by a node."""

    def __init__(self, manager: Manager, settings: PodGCSettings) -> None:
        self._api = manager.api
        self._recorder = manager.recorder
        self._clock = manager.clock
        self._pods = manager.informer(Pod)
        self._nodes = manager.informer(Node)
        self._settings = settings
        self._missing_since_s: dict[str, float] = {}
        self._pods.add_index(BY_NODE, node_of)
        manager.background(self.run)
        manager.reconciler(
            Node,
            watches={Pod: self._stuck},
            when=lambda _old, new: planning.is_out_of_service(new),
            name="out-of-service-pods",
        )(self.reconcile)

    def _stuck(self, _old: Pod | None, new: Pod | None) -> list[Key]:
        """Return the node of a terminating pod if it cannot confirm the deletion."""
        if new is None or not is_terminating(new):
            return []
        key = Key("", new.spec.node_name)
        return [key] if planning.is_out_of_service(self._nodes.shared.get(key)) else []

    async def reconcile(self, key: Key) -> None:
        """Delete the terminating pods of a node that is out of service, so that their replacements start at once."""
        node = self._nodes.get(key)
        if node is not None:
            pods = self._pods.shared.by_index(BY_NODE, key.name)
            await self._remove_all(planning.removals(pods, {key.name: node}, (), terminated_max=0))

    async def run(self) -> None:
        """Check periodically until cancelled."""
        while True:
            try:
                await self._collect()
            except errors.ApiError as error:
                log.warning("pod garbage collection failed", error=error.message)
            await self._clock.sleep(self._settings.period_s)

    async def _collect(self) -> None:
        pods = self._pods.shared.list()
        nodes = {node.metadata.name: node for node in self._nodes.shared.list()}
        gone = await self._gone_nodes({pod.spec.node_name for pod in pods} - nodes.keys() - {""})
        await self._remove_all(planning.removals(pods, nodes, gone, self._settings.terminated_max))

    async def _remove_all(self, found: Sequence[Removal]) -> None:
        for start in range(0, len(found), AT_ONCE):
            await asyncio.gather(*(self._remove(each) for each in found[start : start + AT_ONCE]))

    async def _gone_nodes(self, missing: set[str]) -> set[str]:
        """Return nodes that have been missing for long enough, confirmed by the apiserver."""
        now_s = self._clock.monotonic()
        self._missing_since_s = {name: self._missing_since_s.get(name, now_s) for name in missing}
        gone: set[str] = set()
        for name, since_s in self._missing_since_s.items():
            if now_s - since_s >= self._settings.quarantine_s:
                try:
                    await self._api.nodes.get(name)
                except errors.NotFound:
                    gone.add(name)
        return gone

    async def _remove(self, removal: Removal) -> None:
        """Delete a pod immediately, after setting the phase of an unfinished one to Failed for its controller."""
        metadata = removal.pod.metadata
        log.info("removing pod", pod=f"{metadata.namespace}/{metadata.name}", reason=removal.reason)
        try:
            if removal.pod.status.phase not in FINISHED:
                await self._fail(removal)
            await self._api.pods.delete(metadata.name, namespace=metadata.namespace, uid=metadata.uid, grace_period_s=0)
        except (errors.NotFound, errors.Conflict):
            return
        if not is_terminating(removal.pod):
            self._recorder.event(removal.pod, "Normal", "DeletedByPodGC", removal.reason)

    async def _fail(self, removal: Removal) -> None:
        changed = Pod()
        changed.CopyFrom(removal.pod)
        changed.status.phase = "Failed"
        if removal.orphaned:
            kept = [each for each in changed.status.conditions if each.type != "DisruptionTarget"]
            del changed.status.conditions[:]
            changed.status.conditions.extend(kept)
            changed.status.conditions.add(
                type="DisruptionTarget",
                status="True",
                reason="DeletionByPodGC",
                message=removal.reason,
                last_transition_time=to_timestamp(self._clock.now(), whole_seconds=True),
            )
        await self._api.pods.update_status(changed, field_manager=MANAGER)
