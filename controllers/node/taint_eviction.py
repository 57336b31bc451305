"""Deletes the pods that do not tolerate a NoExecute taint of their node, or no longer."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress

from steersman import errors
from steersman.clock import from_timestamp
from steersman.controller.manager import Manager
from steersman.core.v1 import Node, Pod, Taint
from steersman.rules.conditions import is_active, set_condition
from steersman.rules.nodes.failover import NOT_READY, UNREACHABLE

from controllers.node import lifecycle

# Time for the informers to catch up.
CATCH_UP_S = 0.5


class TaintEviction:
    """Measures the age of taints, and evicts pods."""

    def __init__(self, manager: Manager, field_manager: str, has_unseen_news: Callable[[str], Awaitable[bool]]) -> None:
        """Use the manager's client.

        Args:
            manager: the manager.
            field_manager: the controller's name, for field ownership.
            has_unseen_news: asks the store whether a node has given a sign of life that the informers lack.
        """
        self._api = manager.api
        self._recorder = manager.recorder
        self._clock = manager.clock
        self._field_manager = field_manager
        self._has_unseen_news = has_unseen_news
        # Time from which each node's taints count, on the monotonic clock.
        self._tainted: dict[str, dict[bytes, float]] = {}

    def forget(self, node: str) -> None:
        """Drop a deleted node."""
        self._tainted.pop(node, None)

    async def evict(self, node: Node, pods: Sequence[Pod]) -> float:
        """Delete the pods of a node whose toleration has expired; return the seconds until the next expiry."""
        age_s = self._taint_ages(node)
        taints = [taint for taint in node.spec.taints if taint.effect == "NoExecute"]
        active = [pod for pod in pods if is_active(pod)] if taints else []
        times = [(pod, taint, lifecycle.evict_in_s(pod, [taint], age_s)) for pod in active for taint in taints]
        next_s = min((due_s + 0.01 for _, _, due_s in times if due_s), default=float("inf"))
        due = [(pod, taint) for pod, taint, due_s in times if due_s == 0]
        # A toleration may have run out while this controller could not hear the node's return.
        if any(taint.key == UNREACHABLE for _, taint in due) and await self._has_unseen_news(node.metadata.name):
            due, next_s = [(pod, taint) for pod, taint in due if taint.key != UNREACHABLE], CATCH_UP_S
        for pod, taint in {pod.metadata.uid: (pod, taint) for pod, taint in due}.values():
            with suppress(errors.NotFound, errors.Conflict):
                await self._delete(pod, lifecycle.eviction_cause(node, taint, age_s(taint)))
        return next_s

    def _taint_ages(self, node: Node) -> Callable[[Taint], float]:
        """Return the age of a taint, measured with the monotonic clock since it was first observed."""
        now, now_s = self._clock.now(), self._clock.monotonic()
        known = self._tainted.get(node.metadata.name, {})
        since: dict[bytes, float] = {}
        for taint in node.spec.taints:
            age_s = 0.0
            # A new leader whose clock is ahead must not end the wait for a node early.
            if taint.HasField("time_added") and taint.key not in (NOT_READY, UNREACHABLE):
                age_s = max(0.0, (now - from_timestamp(taint.time_added)).total_seconds())
            which = taint.SerializeToString(deterministic=True)
            since[which] = known.get(which, now_s - age_s)
        self._tainted[node.metadata.name] = since
        return lambda taint: now_s - since[taint.SerializeToString(deterministic=True)]

    async def _delete(self, pod: Pod, cause: str) -> None:
        """Set the condition DisruptionTarget, which a Job's failure policy may ignore, and delete the pod."""
        metadata, now = pod.metadata, self._clock.now()
        text = f"Marking for deletion Pod {metadata.namespace}/{metadata.name}"
        self._recorder.event(pod, "Normal", "TaintManagerEviction", text)

        def change(found: Pod) -> None:
            set_condition(found.status, "DisruptionTarget", "True", "DeletionByTaintManager", cause, now)

        await self._api.pods.modify(
            metadata.name, change, namespace=metadata.namespace, status=True, field_manager=self._field_manager
        )
        await self._api.pods.delete(metadata.name, namespace=metadata.namespace, uid=metadata.uid)
