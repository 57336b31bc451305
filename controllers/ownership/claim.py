"""Ownership by selector: objects to adopt and to release, as Kubernetes' ControllerRefManager decides."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Generic, TypeVar

from steersman.core.v1.replication_controller_pb2 import ReplicationController
from steersman.rules.conditions import is_terminating
from steersman.rules.owners import controller_of
from steersman.rules.selectors import Selector, of_map, of_message

if TYPE_CHECKING:
    from controllers.ownership.kinds import Owned, Workload

M = TypeVar("M", bound="Owned")


@dataclass(frozen=True)
class PodClaim(Generic[M]):
    """Objects by the action of their owner.

    Attributes:
        owned: controlled by the owner, and matching.
        adopt: matching, without a controller.
        release: controlled by the owner, but no longer matching.
    """

    owned: list[M]
    adopt: list[M]
    release: list[M]


def selector_of(owner: Workload) -> Selector:
    """Return the selector of a workload."""
    if isinstance(owner, ReplicationController):
        return of_map(owner.spec.selector)
    return of_message(owner.spec.selector)


def claim(owner: Workload, objects: Iterable[M], *, may_adopt: Callable[[M], bool] = lambda _obj: True) -> PodClaim[M]:
    """Classify the objects in an owner's namespace. A terminating owner adopts and releases nothing.

    Args:
        owner: the workload.
        objects: candidates; those of other controllers are ignored.
        may_adopt: predicate on objects without a controller; terminating ones are never adopted.
    """
    selector, frozen = selector_of(owner), is_terminating(owner)
    result: PodClaim[M] = PodClaim([], [], [])
    for obj in objects:
        reference = controller_of(obj)
        matches = selector.matches(obj.metadata.labels)
        if reference is None:
            if matches and not frozen and not is_terminating(obj) and may_adopt(obj):
                result.adopt.append(obj)
        elif reference.uid == owner.metadata.uid:
            if matches:
                result.owned.append(obj)
            elif not frozen and not is_terminating(obj):
                result.release.append(obj)
    return result
