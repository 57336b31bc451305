"""The cause of an object's problem, as `steer why` and the pages of its kind name it."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterable, Mapping
from contextlib import asynccontextmanager
from datetime import datetime

from google.protobuf.message import Message
from steersman.core.v1 import Node, PersistentVolumeClaim, Pod
from steersman.dashboard.v1 import ClaimSummary

from steer.dashboard.data import storage, workloads
from steer.dashboard.data.groups import Groups, itself
from steer.dashboard.data.live_kinds import Changes, LiveKinds
from steer.why.facts import Facts
from steer.why.registry import diagnose


class Causes:
    """Causes for pods, nodes, claims and workloads.

    Attributes:
        followed: the objects that causes depend on.
    """

    def __init__(
        self,
        events: Mapping[str, Changes],
        of_workloads: Mapping[str, Changes],
        of_storage: Mapping[str, Changes],
        namespace: str,
    ) -> None:
        self._events = Groups(events.get("events"), lambda event: [event.involved_object.uid], itself)
        self._workloads = workloads.WorkloadSummaries(of_workloads, namespace)
        self._storage = storage.StorageSummaries(of_storage, namespace)
        self._knows_classes = storage.CLASSES in of_storage
        self.followed: Iterable[Changes] = [*events.values(), *of_workloads.values(), *of_storage.values()]

    def update(self) -> None:
        """Take in the changes."""
        self._events.update()
        self._workloads.update()
        self._storage.update()

    def of(self, obj: Message, uid: str, now: datetime) -> str:
        """Return the first cause of an object's problem; empty if none is known."""
        if isinstance(obj, Pod | Node):
            facts = Facts(obj, now, events=list(self._events[uid].values()))
            return diagnose(obj.DESCRIPTOR.name, facts).problem
        if isinstance(obj, PersistentVolumeClaim):
            claim = self._storage.summary(f"{obj.metadata.namespace}/{obj.metadata.name}", now)
            return claim.problem if isinstance(claim, ClaimSummary) and self._knows_classes else ""
        workload = self._workloads.summary(uid, now)
        return workload.problem if workload is not None else ""


@asynccontextmanager
async def follow_causes(live: LiveKinds, namespace: str) -> AsyncIterator[Causes]:
    """Follow the objects that explain the problems of a namespace; empty: of all namespaces."""
    of_claims = dict.fromkeys(("persistentvolumeclaims", "pods", "events"), namespace) | {storage.CLASSES: ""}
    # A change is taken once, so each reader follows for itself. The watches are shared.
    async with (
        live.follow_readable({"events": namespace}) as events,
        live.follow_readable(dict.fromkeys((*workloads.RESOURCES, "pods", "events"), namespace)) as of_workloads,
        live.follow_readable(of_claims) as of_storage,
    ):
        yield Causes(events, of_workloads, of_storage, namespace)
