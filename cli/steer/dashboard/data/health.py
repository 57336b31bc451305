"""Health of objects, as the pages show it."""

from __future__ import annotations

from typing import TYPE_CHECKING

from steersman.dashboard.v1 import Health
from steersman.rules.conditions import condition

from steer.describe import owner_tree

if TYPE_CHECKING:
    from google.protobuf.message import Message
    from steersman.core.v1 import Pod

_LEVELS = {
    owner_tree.GOOD: Health.HEALTH_GOOD,
    owner_tree.PROGRESSING: Health.HEALTH_PROGRESSING,
    owner_tree.BAD: Health.HEALTH_BAD,
    owner_tree.NEUTRAL: Health.HEALTH_UNSPECIFIED,
}


def level(found: owner_tree.Health) -> Health:
    """Return the health of a tree's node."""
    return _LEVELS[found.level]


def of(obj: Message) -> tuple[Health, str]:
    """Return the health of an object, and its state in words."""
    found = owner_tree.health_of(obj)
    return level(found), found.text


def is_unschedulable(pod: Pod) -> bool:
    """Return whether no node is suitable for a pod."""
    found = condition(pod, "PodScheduled")
    return found is not None and found.status == "False" and found.reason == "Unschedulable"
