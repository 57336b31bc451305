"""The pods behind a workload, a Service or a claim, as a picture."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from typing import Any

from steersman.dashboard.v1 import Health, Replica, Replicas

from steer.dashboard.data import health

# A picture of more is only a bar.
EACH_MAX = 60


def replica_of(obj: Any) -> Replica:
    """Return a pod or a Job as a part of the picture."""
    level, text = health.of(obj)
    if level == Health.HEALTH_PROGRESSING and health.is_unschedulable(obj):
        level = Health.HEALTH_BAD
    return Replica(name=obj.metadata.name, health=level, text="" if level == Health.HEALTH_GOOD else text)


def replicas(found: Iterable[Replica], wanted: int = 0, resource: str = "pods") -> Replicas:
    """Return the picture.

    Args:
        found: the replicas that exist.
        wanted: the number of replicas that should exist.
        resource: plural of their kind with its group.
    """
    every = sorted(found, key=lambda each: (each.outdated, each.name))
    count = Counter(each.health for each in every)
    return Replicas(
        resource=resource,
        each=every if len(every) <= EACH_MAX else (),
        good=count[Health.HEALTH_GOOD] + count[Health.HEALTH_UNSPECIFIED],
        progressing=count[Health.HEALTH_PROGRESSING],
        bad=count[Health.HEALTH_BAD],
        missing=max(0, wanted - len(every)),
    )
