"""Binds a pod's volumes before the pod itself: gives volumes to claims, requests provisioning, waits for both."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, field

import structlog
from steersman import errors
from steersman.client import Api
from steersman.clock import Clock
from steersman.core.v1 import PersistentVolumeClaim
from steersman.rules.volumes.persistent_volumes import (
    BOUND_BY_CONTROLLER,
    SELECTED_NODE,
    ClaimKey,
    Volume,
    VolumeClaim,
    claim_of,
    nodes_of_volume,
)

from scheduler.model.volumes import VolumePlan

log = structlog.get_logger(__name__)

ATTEMPTS_MAX = 5


class VolumeBindingError(Exception):
    """A volume plan cannot be carried out; the pod has to be scheduled again.

    Attributes:
        reason: the message for events and logs.
    """

    def __init__(self, reason: str) -> None:
        super().__init__(reason)
        self.reason = reason


@dataclass(eq=False)
class _ClaimWaiter:
    """Waits until the claims of one pod are bound.

    Attributes:
        unbound: claims that are not bound yet.
        provisioned_for: the node for which a claim's volume is provisioned, by claim.
        done: resolves when all claims are bound, fails with VolumeError when they cannot be.
    """

    unbound: set[ClaimKey]
    provisioned_for: dict[ClaimKey, str]
    done: asyncio.Future[None] = field(default_factory=asyncio.Future)

    def claim_changed(self, key: ClaimKey, claim: VolumeClaim | None) -> None:
        """Handle a changed or deleted (None) claim."""
        if key not in self.unbound or self.done.done():
            return
        namespace, name = key
        if claim is None or claim.deleting:
            self.done.set_exception(VolumeBindingError(f"claim {namespace}/{name} was deleted"))
        elif claim.bound:
            self.unbound.discard(key)
            if not self.unbound:
                self.done.set_result(None)
        elif key in self.provisioned_for and claim.selected_node != self.provisioned_for[key]:
            # Provisioners remove the annotation to reject the node.
            self.done.set_exception(
                VolumeBindingError(f"no volume can be made for claim {namespace}/{name} on this node")
            )


class VolumeBinder:
    """Carries out volume plans. The volume controllers complete the binding of each claim; this class waits for it."""

    def __init__(self, api: Api, clock: Clock) -> None:
        self._api = api
        self._clock = clock
        self._waiters: set[_ClaimWaiter] = set()

    def claim_changed(self, old: PersistentVolumeClaim | None, new: PersistentVolumeClaim | None) -> None:
        """Handle a claim event."""
        message = new or old
        if message is None or not self._waiters:
            return
        key = message.metadata.namespace, message.metadata.name
        claim = claim_of(new) if new is not None else None
        for waiter in [*self._waiters]:
            waiter.claim_changed(key, claim)

    async def bind(self, plan: VolumePlan, timeout_s: float) -> None:
        """Write a plan and return when all of its claims are bound to volumes that its node reaches.

        Raises:
            VolumeError: a step failed or the timeout passed. Volumes that were given to claims and are not bound yet
                are released; volumes being provisioned stay with their claims.
        """
        written: list[tuple[VolumeClaim, Volume]] = []
        claims = [*(claim for claim, _ in plan.bindings), *plan.provisions]
        waiter = _ClaimWaiter({claim.key for claim in claims}, {claim.key: plan.node for claim in plan.provisions})
        try:
            for claim, volume in plan.bindings:
                await self._reserve_volume(claim, volume)
                written.append((claim, volume))
            for claim in plan.provisions:
                await self._request_volume(claim, plan.node)
            self._waiters.add(waiter)
            for claim in claims:
                # Catch up with events from before the waiter was added.
                waiter.claim_changed(claim.key, claim_of(await self._read(claim)))
            await self._wait(waiter, timeout_s)
            await self._check_node_affinity(claims, plan.node)
        except (VolumeBindingError, errors.ApiError) as error:
            for claim, volume in written:
                if claim.key in waiter.unbound:
                    await self._release_volume(claim, volume)
            if isinstance(error, VolumeBindingError):
                raise
            raise VolumeBindingError(error.message) from error
        finally:
            self._waiters.discard(waiter)

    async def _check_node_affinity(self, claims: list[VolumeClaim], node_name: str) -> None:
        """Check the volumes of bound claims, which may not be the planned ones. Raises `VolumeBindingError`."""
        node = await self._api.nodes.get(node_name)
        for claim in claims:
            volume = await self._api.persistentvolumes.get((await self._read(claim)).spec.volume_name)
            if not nodes_of_volume(volume, [node]):
                raise VolumeBindingError(
                    f"claim {'/'.join(claim.key)} was bound to volume {volume.metadata.name}, "
                    f"whose nodeAffinity excludes node {node_name}"
                )

    async def _wait(self, waiter: _ClaimWaiter, timeout_s: float) -> None:
        timer = asyncio.ensure_future(self._clock.sleep(timeout_s))
        try:
            await asyncio.wait((waiter.done, timer), return_when=asyncio.FIRST_COMPLETED)
        finally:
            timer.cancel()
        if not waiter.done.done():
            names = ", ".join("/".join(key) for key in sorted(waiter.unbound))
            waiter.done.cancel()
            raise VolumeBindingError(f"claims {names} were not bound within {timeout_s:g} s")
        waiter.done.result()

    async def _read(self, claim: VolumeClaim) -> PersistentVolumeClaim:
        """Read the latest version of a claim.

        Raises:
            VolumeError: the claim was deleted or replaced.
        """
        namespace, name = claim.key
        try:
            present = await self._api.persistentvolumeclaims.get(name, namespace=namespace)
        except errors.NotFound as error:
            raise VolumeBindingError(f"claim {namespace}/{name} was deleted") from error
        if present.metadata.uid != claim.uid:
            raise VolumeBindingError(f"claim {namespace}/{name} is another one now")
        return present

    async def _reserve_volume(self, claim: VolumeClaim, volume: Volume) -> None:
        """Set a volume's claimRef. Idempotent.

        Raises:
            VolumeError: the volume belongs to another claim or was deleted.
        """
        namespace, name = claim.key
        for _ in range(ATTEMPTS_MAX):
            try:
                present = await self._api.persistentvolumes.get(volume.name)
            except errors.NotFound as error:
                raise VolumeBindingError(f"volume {volume.name} is gone") from error
            reference = present.spec.claim_ref
            if present.spec.HasField("claim_ref"):
                reserved = (reference.namespace, reference.name) == claim.key and reference.uid in ("", claim.uid)
                if not reserved:
                    raise VolumeBindingError(
                        f"volume {volume.name} was given to {reference.namespace}/{reference.name}"
                    )
                if reference.uid:
                    return
            else:
                present.metadata.annotations[BOUND_BY_CONTROLLER] = "yes"
            reference.api_version, reference.kind = "v1", "PersistentVolumeClaim"
            reference.namespace, reference.name, reference.uid = namespace, name, claim.uid
            try:
                await self._api.persistentvolumes.update(present)
            except errors.Conflict:
                continue
            return
        raise VolumeBindingError(f"volume {volume.name} changes too often")

    async def _release_volume(self, claim: VolumeClaim, volume: Volume) -> None:
        """Clear a volume's claimRef if `_reserve_volume` set it. The volume controller corrects what fails here."""
        try:
            present = await self._api.persistentvolumes.get(volume.name)
            if (
                present.status.phase == "Available"
                and present.spec.claim_ref.uid == claim.uid
                and BOUND_BY_CONTROLLER in present.metadata.annotations
            ):
                present.spec.ClearField("claim_ref")
                del present.metadata.annotations[BOUND_BY_CONTROLLER]
                await self._api.persistentvolumes.update(present)
        except errors.ApiError as error:
            log.info("cannot release volume", volume=volume.name, error=error.message)

    async def _request_volume(self, claim: VolumeClaim, node: str) -> None:
        """Request a volume that is usable on a node, by the selected-node annotation. Idempotent.

        Raises:
            VolumeError: a volume is being provisioned for another node.
        """
        for _ in range(ATTEMPTS_MAX):
            present = await self._read(claim)
            selected = present.metadata.annotations.get(SELECTED_NODE, "")
            if selected == node or claim_of(present).bound:
                return
            if selected:
                raise VolumeBindingError(f"a volume for claim {'/'.join(claim.key)} is being made for node {selected}")
            present.metadata.annotations[SELECTED_NODE] = node
            try:
                await self._api.persistentvolumeclaims.update(present)
            except errors.Conflict:
                continue
            return
        raise VolumeBindingError(f"claim {'/'.join(claim.key)} changes too often")
