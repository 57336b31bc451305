"""What is known about the data of claims, before and after they are restored."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import TYPE_CHECKING

from steersman import errors
from steersman.rules.recreation.manifest import annotations_of
from steersman.rules.volumes.local_volumes import DRIVER
from steersman.rules.volumes.persistent_volumes import PROVISIONER, UNDO_OF

from steer.columns.cells import duration
from steer.undo.plan import Step
from steer.undo.selection import CLAIMS

if TYPE_CHECKING:
    from steersman.client import Api
    from steersman.core.v1 import PersistentVolume

DAY_S = 86400
CHECK_EVERY_S = 0.2


def expects_data(step: Step) -> bool:
    """Return whether a step is about a claim that is to get its data back."""
    return step.key.resource == CLAIMS and bool(step.wanted) and UNDO_OF in annotations_of(step.wanted)


def forecast(step: Step, volume: PersistentVolume | None, driver: str, now_s: float) -> str:
    """Say whether a claim will get its data. `volume` is the one that it had, if that exists and can be read."""
    if not expects_data(step):
        return "it had no volume yet"
    deleted, age_s = step.past.before, max(0, int(now_s) - step.past.change.time.seconds)
    if volume is not None and volume.spec.claim_ref.uid != annotations_of(step.wanted)[UNDO_OF]:
        return f"NO DATA: its volume {volume.metadata.name} was given away, so the claim stays Pending"
    if volume is not None and volume.spec.persistent_volume_reclaim_policy == "Retain":
        return f"with its data: volume {volume.metadata.name} was retained"
    if driver != DRIVER and "volumeName" in deleted["spec"]:
        return "NO DATA, unless its volume was retained: only local volumes are kept; the claim then stays Pending"
    if age_s > DAY_S:
        return f"PROBABLY NO DATA: deleted {duration(age_s)} ago, and nodes keep data for a day by default"
    return f"with its data, unless its node needed the space (deleted {duration(age_s)} ago)"


async def read_volume(api: Api, step: Step) -> PersistentVolume | None:
    """Return the volume that a deleted claim had; None if it is gone, or the user may not read it."""
    if name := step.past.before["spec"].get("volumeName"):
        with suppress(errors.NotFound, errors.Forbidden):
            return await api.persistentvolumes.get(name)
    return None


async def read_driver(api: Api, step: Step) -> str:
    """Return the driver of a deleted claim; empty if unknown. A restored claim never asked one for its volume."""
    deleted = step.past.before
    if PROVISIONER not in annotations_of(deleted) and (name := deleted["spec"].get("storageClassName")):
        with suppress(errors.NotFound, errors.Forbidden):
            return (await api.storageclasses.get(name)).provisioner
    return annotations_of(deleted).get(PROVISIONER, "")


async def outcome(api: Api, step: Step, deadline_s: float) -> tuple[bool, str]:
    """Wait until a claim is bound or has a warning, up to a time of the event loop. Return success and a text."""
    key, loop = step.key, asyncio.get_running_loop()
    while True:
        claim = await api.persistentvolumeclaims.get(key.name, namespace=key.namespace)
        if claim.status.phase == "Bound":
            if UNDO_OF not in claim.metadata.annotations:
                return True, f"is bound to {claim.spec.volume_name}"
            return True, f"has its data, in volume {claim.spec.volume_name}"
        warnings = []
        with suppress(errors.Forbidden):
            selector = f"involvedObject.uid={claim.metadata.uid},type=Warning"
            warnings = await api.events.list(namespace=key.namespace, field_selector=selector)
        is_late = loop.time() >= deadline_s
        if warnings:
            message = max(warnings, key=lambda event: event.last_timestamp.seconds).message
            if is_late or "retrying" not in message:
                return False, f"has no data: {message}"
        if is_late:
            return False, f"has no data yet; steer why pvc/{key.name} -n {key.namespace} says why"
        await asyncio.sleep(CHECK_EVERY_S)
