"""Names and annotations of the driver for volumes on the disk of a node."""

from __future__ import annotations

import math
from hashlib import sha256
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from steersman.core.v1 import PersistentVolume
    from steersman.storage.v1 import StorageClass

DRIVER = "local.steersman"
# The label of a node by which its volumes select it.
TOPOLOGY = "topology.local.steersman/node"
# On a storage class or a volume: for how many hours the data is kept after the deletion of the volume.
KEEP_HOURS = "steersman.io/keep-deleted-hours"
DEFAULT_KEEP_HOURS = 24.0
# On a node: a request to delete kept data. The value is "*", NAMESPACE or NAMESPACE/CLAIM.
PURGE = "steersman.io/purge-deleted-volumes"
# On a VolumeSnapshot, with the value "true": it reserves no space, and is destroyed if the volumes need its space.
# On a claim: its volume takes no space from the kept data of deleted volumes.
TEMPORARY = "steersman.io/temporary"
# On a node: a request to create PersistentVolumes for its volumes that have none.
ADOPT = "steersman.io/adopt-volumes"
# The driver notes the first two parameters of a new volume, NAMESPACE/NAME and the class, and lists all three.
CLAIM = "steersman.io/claim"
CLASS = "steersman.io/storage-class"
VOLUME_MODE = "steersman.io/volume-mode"
_TEMPORARY_PREFIX = "0" * 16


def id_of(name: str) -> str:
    """Return the driver's ID for a name, so that a repeated request finds what the first one made."""
    return sha256(name.encode()).hexdigest()[:32]


def temporary_id(name: str) -> str:
    """Return the driver's ID for a temporary snapshot or copy. CSI's lists have no other field to tell them by."""
    return _TEMPORARY_PREFIX + sha256(name.encode()).hexdigest()[:16]


def is_temporary_id(identifier: str) -> bool:
    """Return whether an ID of the driver belongs to a temporary snapshot or copy."""
    return identifier.startswith(_TEMPORARY_PREFIX)


def keep_hours(volume: PersistentVolume, storage_class: StorageClass | None) -> tuple[float, str]:
    """Return for how long the data of a deleted volume is kept, and a warning if the setting is invalid."""
    of_class = storage_class.metadata.annotations.get(KEEP_HOURS) if storage_class is not None else None
    text = volume.metadata.annotations.get(KEEP_HOURS, of_class)
    try:
        hours = DEFAULT_KEEP_HOURS if text is None else float(text)
    except ValueError:
        hours = math.nan
    if 0 <= hours * 3600 < math.inf:
        return hours, ""
    return DEFAULT_KEEP_HOURS, f"{KEEP_HOURS} is {text!r}, not a number of hours; keeping the data for a day"
