"""Decides for how long the data of a deleted local volume is kept."""

from __future__ import annotations

from typing import TYPE_CHECKING

import csi
from steersman.rules.volumes.local_volumes import keep_hours

from controllers.persistent_volume import tenants

if TYPE_CHECKING:
    from steersman.core.v1 import PersistentVolume, PersistentVolumeClaim
    from steersman.storage.v1 import StorageClass

# Owners of temporary claims, whose data would only displace the data of other claims.
_TEMPORARY = frozenset({("v1", "Pod"), ("backup.steersman.io/v1", "Backup")})


def is_temporary(claim: PersistentVolumeClaim) -> bool:
    """Return whether a claim is an ephemeral volume, or the copy that a backup reads."""
    return any((each.api_version, each.kind) in _TEMPORARY for each in claim.metadata.owner_references)


def keep_request(volume: PersistentVolume, storage_class: StorageClass | None) -> tuple[csi.KeepRequest, str]:
    """Return the request that deletes a volume, and a warning if its time is invalid. The default applies then."""
    hours, warning = keep_hours(volume, storage_class)
    claim = volume.spec.claim_ref
    request = csi.KeepRequest(
        volume_id=volume.spec.persistent_volume_source.csi.volume_handle,
        origin=csi.Origin(namespace=claim.namespace, name=claim.name, uid=claim.uid or volume.metadata.uid),
        namespace_uid=tenants.namespace_uid(volume),
        keep_seconds=hours * 3600,
    )
    return request, warning
