"""Plans the next step towards a bound claim.

claim                        volumes                       step
new                          a matching one                Bind(volume)
new                          none, class provisions        Provision(provisioner)
new, WaitForFirstConsumer    -                             Wait until the scheduler has chosen a node
new, undoes a deletion       none is reserved for it       Wait until the deleted data is recovered
bound                        its volume was deleted        Lose
bound                        its node lacks the data       Lose, until the data is back
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from steersman.rules.volumes.persistent_volumes import StorageClass, Volume, VolumeClaim


@dataclass(frozen=True)
class Bind:
    """Bind the claim to the volume of this name, or complete their binding."""

    volume: str


@dataclass(frozen=True)
class Provision:
    """Request a volume from the provisioner of this name."""

    provisioner: str


@dataclass(frozen=True)
class Wait:
    """Leave the claim pending. The reason and the message are those of its event."""

    reason: str
    message: str
    is_problem: bool = False


@dataclass(frozen=True)
class Lose:
    """Mark the claim as lost: the volume with its data is gone."""

    reason: str
    message: str


Step = Bind | Provision | Wait | Lose


def plan(
    claim: VolumeClaim, named: Volume | None, volumes: Iterable[Volume], storage_class: StorageClass | None
) -> Step:
    """Return the next step.

    Args:
        claim: the claim.
        named: the volume that it names; None: it names none, or the volume does not exist.
        volumes: the volumes that belong to it by their claimRef or are offered to it.
        storage_class: its class; None: it has none, or the class does not exist.
    """
    if claim.bound or claim.lost:
        return _keep(claim, named)
    if claim.volume:
        return _bind_named(claim, named)
    found = list(volumes)
    if claim.undo_of:
        recovered = next((volume for volume in found if volume.claim_uid == claim.uid), None)
        if recovered is not None:
            return Bind(recovered.name)
        return Wait("WaitForDeletedData", f"waiting for the data of the deleted claim {claim.undo_of}")
    reserved = [volume for volume in found if volume.belongs_to(claim) and volume.suffices(claim)]
    is_delayed = storage_class is not None and storage_class.delayed
    # With WaitForFirstConsumer the scheduler chooses among the volumes, since it knows which nodes reach them.
    offered = [] if is_delayed else [volume for volume in found if volume.is_offered_to(claim)]
    candidates = reserved or offered
    if candidates:
        return Bind(min(candidates, key=lambda volume: (volume.size, volume.name)).name)
    if not claim.class_name:
        return Wait("FailedBinding", "no persistent volumes available for this claim and no storage class is set")
    if storage_class is None:
        return Wait("ProvisioningFailed", f'storageclass.storage.k8s.io "{claim.class_name}" not found', True)
    if is_delayed and not claim.selected_node:
        return Wait("WaitForFirstConsumer", "waiting for first consumer to be created before binding")
    if not storage_class.provisions:
        return Wait(
            "ProvisioningFailed",
            f"no persistent volumes available for this claim, and storage class {claim.class_name} provisions none",
            True,
        )
    if claim.selector is not None:
        return Wait("ProvisioningFailed", "claim.spec.selector is not supported for dynamic provisioning", True)
    return Provision(storage_class.provisioner)


def _keep(claim: VolumeClaim, volume: Volume | None) -> Step:
    if not claim.volume:
        return Lose("ClaimLost", "Bound claim has lost reference to its PersistentVolume; its data is not accessible")
    if volume is None:
        return Lose("ClaimLost", f"Bound claim has lost its PersistentVolume {claim.volume}; its data is lost")
    if volume.claim is not None and not volume.belongs_to(claim):
        return Lose("ClaimMisbound", f"PersistentVolume {claim.volume} belongs to another claim")
    if volume.missing_on:
        return Lose("ClaimLost", f"node {volume.missing_on} does not have the data of PersistentVolume {claim.volume}")
    return Bind(volume.name)


def _bind_named(claim: VolumeClaim, volume: Volume | None) -> Step:
    """Plan for a claim whose volume was chosen by its author."""
    if volume is None:
        return Wait("FailedBinding", f'persistentvolume "{claim.volume}" not found', True)
    if volume.belongs_to(claim):
        return Bind(volume.name)
    if volume.claim is not None:
        owner = "/".join(volume.claim)
        return Wait("FailedBinding", f'volume "{volume.name}" is already bound to the claim {owner}', True)
    problem = mismatch(claim, volume)
    if problem:
        return Wait("VolumeMismatch", f'Cannot bind to requested volume "{volume.name}": {problem}', True)
    return Bind(volume.name)


def mismatch(claim: VolumeClaim, volume: Volume) -> str:
    """Return why a free volume does not suit a claim; empty: it does."""
    if volume.deleting:
        return "it is being deleted"
    if volume.size < claim.size:
        return "requested PV is too small"
    if volume.class_name != claim.class_name:
        return f"storageClassName does not match: {volume.class_name or 'none'}, not {claim.class_name or 'none'}"
    if volume.volume_mode != claim.volume_mode:
        return f"incompatible volumeMode {volume.volume_mode}"
    if not claim.modes <= volume.modes:
        return f"incompatible accessMode: it offers {', '.join(sorted(volume.modes))}"
    if volume.attributes_class != claim.attributes_class:
        return "volumeAttributesClassName does not match"
    if claim.selector is not None and not claim.selector.matches(dict(volume.labels)):
        return "its labels do not match the selector"
    return ""
