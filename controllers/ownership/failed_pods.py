"""Replaces the finished pods of DaemonSets and StatefulSets, whose places must not stay empty."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Generic, TypeVar

from steersman.controller.manager import Manager
from steersman.core.v1.pod_pb2 import Pod

from controllers.ownership.failure_backoff import FailureBackoff
from controllers.ownership.owned_objects import OwnedObjects

if TYPE_CHECKING:
    from controllers.ownership.kinds import RevisionOwner

O = TypeVar("O", bound="RevisionOwner")  # noqa: E741


class FailedPods(Generic[O]):
    """Deletes finished pods, so that the controller creates new ones; each less often the more of them fail."""

    def __init__(
        self, manager: Manager, pods: OwnedObjects[O, Pod], *, place_of: Callable[[Pod], str], reason: str
    ) -> None:
        """Create it.

        Args:
            manager: the manager.
            pods: the pods of the owners.
            place_of: returns the place that a pod shares with its predecessors: its node or its name.
            reason: reason of the owner's event.
        """
        self._clock = manager.clock
        self._recorder = manager.recorder
        self._pods = pods
        self._place_of = place_of
        self._reason = reason
        self._backoff = FailureBackoff()

    async def delete(self, owner: O, pods: Iterable[Pod]) -> float | None:
        """Delete the pods that are due; return the seconds until the next one.

        Raises:
            ApiError: a pod could not be deleted.
        """
        places = {(owner.metadata.uid, self._place_of(pod)): pod for pod in pods}
        due, wait_s = self._backoff.split(places, self._clock.monotonic())
        for pod in due:
            text = f"Replacing {pod.status.phase.lower()} pod {pod.metadata.name} on node {pod.spec.node_name}"
            self._recorder.event(owner, "Warning", self._reason, text)
        await self._pods.delete(owner, due)
        return wait_s
