"""Decides which namespace may recover the data of a volume. Its claimRef has only a name, which can change hands."""

from __future__ import annotations

from typing import TYPE_CHECKING

import csi
from steersman.rules.tenants import BOUND_IN, earlier_uids

if TYPE_CHECKING:
    from steersman.core.v1 import Namespace, PersistentVolume


def record(volume: PersistentVolume, namespace: Namespace) -> None:
    """Record the namespace of the claim that a volume's claimRef names."""
    volume.metadata.annotations[BOUND_IN] = f"{namespace.metadata.uid}/{volume.spec.claim_ref.uid}"


def namespace_uid(volume: PersistentVolume) -> str:
    """Return the UID of the namespace of a volume's claim; empty: it was not recorded."""
    namespace, _, claim = volume.metadata.annotations.get(BOUND_IN, "").partition("/")
    return namespace if claim == volume.spec.claim_ref.uid else ""


def tenant_of(namespace: Namespace) -> csi.Tenant:
    """Return the tenant of a namespace. A restored one does not know when its tenant began."""
    earlier = earlier_uids(namespace)
    since_s = 0 if earlier else namespace.metadata.creation_timestamp.seconds
    return csi.Tenant(namespace_uids=[*earlier, namespace.metadata.uid], since_seconds=since_s)


def owns(tenant: csi.Tenant, volume: PersistentVolume) -> bool:
    """Return whether a volume is a tenant's. Without a recorded UID, the time of its binding or release decides."""
    if uid := namespace_uid(volume):
        return uid in tenant.namespace_uids
    return volume.status.last_phase_transition_time.seconds > tenant.since_seconds
