"""Claims with their volumes and the pods that mount them, and storage classes."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Iterable, Mapping
from datetime import datetime
from typing import TYPE_CHECKING

from google.protobuf.message import Message
from steersman import errors, kinds, quantity
from steersman.client import Api
from steersman.dashboard.v1 import (
    ClaimSummary,
    ClassSummary,
    Health,
    ObjectRequest,
    Replica,
    StorageResponse,
    SummaryRequest,
    VolumeUsageResponse,
)
from steersman.rules.volumes.persistent_volumes import DEFAULT_CLASS, claims_in

from steer.dashboard.data import health, summaries
from steer.dashboard.data.groups import Groups, itself
from steer.dashboard.data.live_kinds import Changes, LiveKinds
from steer.dashboard.data.replicas import replica_of, replicas
from steer.describe.usage_reader import read_volume_usage
from steer.why.facts import Facts
from steer.why.registry import diagnose

if TYPE_CHECKING:
    from steersman.core.v1 import Event, PersistentVolume, Pod
    from steersman.messages.types import Object, Quantity

CLASSES, CAPACITIES = "storageclasses.storage.k8s.io", "csistoragecapacities.storage.k8s.io"
USAGE_S = 30.0


async def storage(live: LiveKinds, request: SummaryRequest) -> AsyncIterator[StorageResponse]:
    """Yield claims, volumes and classes, then those that change."""
    wanted = dict.fromkeys(("persistentvolumeclaims", "pods", "events"), request.namespace)
    wanted |= dict.fromkeys(("persistentvolumes", CLASSES, CAPACITIES), "")
    async with live.follow_readable(wanted) as followed:
        async for response in summaries.stream(
            followed,
            StorageSummaries(followed, request.namespace),
            lambda changed, removed: StorageResponse(
                claims=[each for each in changed if isinstance(each, ClaimSummary)],
                classes=[each for each in changed if isinstance(each, ClassSummary)],
                removed=removed,
            ),
            lambda: StorageResponse(complete=True),
        ):
            yield response


async def volume_usage(api: Api, request: SummaryRequest) -> AsyncIterator[VolumeUsageResponse]:
    """Yield how full volumes are, again and again. Ends without a database of metrics."""
    while True:
        try:
            found = await read_volume_usage(api, request.namespace)
        except errors.ApiError:
            return
        yield VolumeUsageResponse(used={f"{namespace}/{name}": used for (namespace, name), used in found.items()})
        await asyncio.sleep(USAGE_S)


def _class(name: str) -> str:
    return f"class {name}"


def _claim_key(volume: PersistentVolume) -> str:
    """Return the key of a volume's claim; that of the volume without a claim."""
    reference = volume.spec.claim_ref
    is_bound = reference.name and volume.status.phase not in ("Released", "Failed")
    return f"{reference.namespace}/{reference.name}" if is_bound else f"/{volume.metadata.name}"


class StorageSummaries:
    """Claims by namespace and name, volumes without a claim by name, and classes."""

    def __init__(self, followed: Mapping[str, Changes], namespace: str) -> None:
        self._namespace = namespace
        self._claims = Groups(
            followed.get("persistentvolumeclaims"),
            lambda obj: [f"{obj.metadata.namespace}/{obj.metadata.name}"],
            itself,
        )
        self._volumes = Groups(
            followed.get("persistentvolumes"),
            lambda obj: [_claim_key(obj), _class(obj.spec.storage_class_name)],
            itself,
        )
        self._classes = Groups(followed.get(CLASSES), lambda obj: [_class(obj.metadata.name)], itself)
        self._capacities = Groups(followed.get(CAPACITIES), lambda obj: [_class(obj.storage_class_name)], itself)
        self._events = Groups(followed.get("events"), lambda event: [event.involved_object.uid], itself)
        self._users = Groups(
            followed.get("pods"),
            lambda pod: [f"{pod.metadata.namespace}/{name}" for name in claims_in(pod)],
            _user,
        )
        self._all_classes = followed[CLASSES].objects if CLASSES in followed else None

    def update(self) -> Iterable[str]:
        """Take in the changes."""
        changed = self._events.update()
        about = {key for uid in changed for event in self._events[uid].values() for key in _claims_about(event)}
        groups = (self._claims, self._volumes, self._classes, self._capacities, self._users)
        return about.union(*(each.update() for each in groups))

    def summary(self, key: str, now: datetime) -> Message | None:
        """Return a claim, a volume or a class."""
        if key in self._claims:
            return self._claim(key, now)
        if key in self._classes:
            return self._storage_class(key)
        if key.startswith("/") and key in self._volumes:
            return self._volume(key)
        return None

    def _claim(self, key: str, now: datetime) -> ClaimSummary | None:
        [claim] = self._claims[key].values()
        if self._namespace and claim.metadata.namespace != self._namespace:
            return None
        users = self._users[key].values()
        level, text = health.of(claim)
        facts = Facts(
            claim,
            now,
            events=list(self._events[claim.metadata.uid].values()),
            pods=[pod for pod, _ in users],
            classes=self._all_classes.list() if self._all_classes is not None else [],
        )
        has = claim.status.capacity if "storage" in claim.status.capacity else claim.spec.resources.requests
        return ClaimSummary(
            key=key,
            object=_name("persistentvolumeclaims", claim),
            kind="PersistentVolumeClaim",
            health=level,
            text=text,
            problem=diagnose("PersistentVolumeClaim", facts).problem,
            size=_bytes(has),
            **{"class": claim.spec.storage_class_name},
            volume=claim.spec.volume_name,
            users=replicas(replica for _, replica in users),
            created=claim.metadata.creation_timestamp.seconds,
        )

    def _volume(self, key: str) -> ClaimSummary:
        volume = next(iter(self._volumes[key].values()))
        phase = volume.status.phase or "Pending"
        former = volume.spec.claim_ref
        was = f"its claim {former.namespace}/{former.name} was deleted" if phase == "Released" and former.name else ""
        return ClaimSummary(
            key=key,
            object=_name("persistentvolumes", volume),
            kind="PersistentVolume",
            health=Health.HEALTH_BAD if phase == "Failed" else Health.HEALTH_UNSPECIFIED,
            text=phase,
            problem=volume.status.message or was,
            size=_bytes(volume.spec.capacity),
            **{"class": volume.spec.storage_class_name},
            volume=volume.metadata.name,
            created=volume.metadata.creation_timestamp.seconds,
        )

    def _storage_class(self, key: str) -> ClassSummary:
        [found] = self._classes[key].values()
        volumes = self._volumes[key].values()
        free = [quantity.parse(each.capacity.value) for each in self._capacities[key].values() if each.capacity.value]
        summary = ClassSummary(
            key=key,
            name=found.metadata.name,
            default=found.metadata.annotations.get(DEFAULT_CLASS) == "true",
            provisioner=found.provisioner,
            properties=[
                "volumes can grow" if found.allow_volume_expansion else "volumes keep their size",
                "deleted with the claim" if found.reclaim_policy != "Retain" else "kept after the claim",
                *(["made for the first pod"] if found.volume_binding_mode == "WaitForFirstConsumer" else []),
            ],
            volumes=len(volumes),
            size=sum(_bytes(volume.spec.capacity) for volume in volumes),
        )
        if free:
            summary.free = float(max(free))
        return summary


def _claims_about(event: Event) -> list[str]:
    about = event.involved_object
    return [f"{about.namespace}/{about.name}"] if about.kind == "PersistentVolumeClaim" else []


def _user(pod: Pod) -> tuple[Pod, Replica]:
    return pod, replica_of(pod)


def _name(resource: str, obj: Object) -> ObjectRequest:
    return ObjectRequest(
        resource=kinds.by_name(resource).qualified_plural, namespace=obj.metadata.namespace, name=obj.metadata.name
    )


def _bytes(resources: Mapping[str, Quantity]) -> float:
    return float(quantity.parse(resources["storage"].value)) if "storage" in resources else 0.0
