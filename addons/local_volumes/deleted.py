"""The data of deleted volumes, which is kept until it expires or its space is needed."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass
from pathlib import Path

import csi
from steersman._base import atomic_file, file_tree
from steersman._base.log import get_logger

from addons.local_volumes.records import Record, Records, allocated_bytes, id_of, is_id, remove_tree

log = get_logger(__name__)

VOLUMES_MAX = 1000
_TOMBSTONE = "tombstone"
# A file of its own, because earlier releases reject a tombstone with another field.
_NAMESPACE_UID = "namespace-uid"


@dataclass(frozen=True)
class Tombstone:
    """The origin of kept data.

    Attributes:
        namespace: namespace of its claim.
        name: name of its claim.
        uid: the UID by which it is recovered.
        deleted_s: when the volume was deleted, in seconds since the epoch.
        expires_s: when the data is deleted at the latest.
        allocated_bytes: its space in the pool, including blocks that it shares.
    """

    namespace: str
    name: str
    uid: str
    deleted_s: float
    expires_s: float
    allocated_bytes: int

    @property
    def key(self) -> str:
        """The name of its directory."""
        return key_of(self.namespace, self.uid)


def key_of(namespace: str, uid: str) -> str:
    """Return the key of kept data. It contains the namespace, so a claim of another one finds nothing."""
    return id_of(f"{namespace}/{uid}")


class DeletedVolumes:
    """The kept data in one directory. A volume enters and leaves it by one rename. Callers hold the pool's lock."""

    def __init__(self, folder: Path, volumes: Records) -> None:
        """Read the tombstones, and remove what a killed driver left unfinished."""
        self._folder = folder
        self._volumes = volumes
        self._known: dict[str, Tombstone] = {}
        atomic_file.make_directory(folder, 0o700)
        for path in folder.iterdir():
            if not is_id(path.name):
                file_tree.remove(path)
                continue
            try:
                self._known[path.name] = Tombstone(**json.loads((path / _TOMBSTONE).read_text()))
            except (OSError, ValueError, TypeError) as error:
                log.error("cannot read the tombstone of a volume, leaving its data", path=str(path), error=str(error))

    def oldest_first(self) -> list[Tombstone]:
        """Return all tombstones."""
        return sorted(self._known.copy().values(), key=lambda each: each.deleted_s)

    def record(self, key: str) -> Record | None:
        """Return the record that a volume had; None if its data is not kept."""
        return Record.read(self._folder / key) if key in self._known else None

    def _namespace_uid(self, key: str) -> str:
        """Return the UID of the namespace that kept data belongs to; empty: it was not recorded."""
        try:
            return (self._folder / key / _NAMESPACE_UID).read_text()
        except FileNotFoundError:
            return ""

    def belongs_to(self, key: str, tenant: csi.Tenant) -> bool:
        """Return whether kept data is a tenant's. Without a recorded UID, the creation of its volume decides."""
        if uid := self._namespace_uid(key):
            return uid in tenant.namespace_uids
        return Record.read(self._folder / key).created_s >= tenant.since_seconds

    def keep(
        self,
        identifier: str,
        namespace: str,
        name: str,
        uid: str,
        *,
        now_s: float,
        keep_s: float,
        namespace_uid: str = "",
    ) -> None:
        """Delete a volume, and keep its data. It replaces earlier data of the same key."""
        image = self._volumes.image(identifier)
        tombstone = Tombstone(namespace, name, uid, now_s, now_s + keep_s, allocated_bytes(image))
        atomic_file.write(image.with_name(_NAMESPACE_UID), namespace_uid)
        atomic_file.write(image.with_name(_TOMBSTONE), json.dumps(asdict(tombstone)))
        if tombstone.key in self._known:
            self.purge(self._known[tombstone.key], "replaced")
        self._volumes.move_out(identifier, self._folder / tombstone.key)
        self._known[tombstone.key] = tombstone
        log.info("keeping the data of a deleted volume", claim=f"{namespace}/{name}", uid=uid, hours=keep_s / 3600)
        for each in self.oldest_first()[:-VOLUMES_MAX]:
            self.purge(each, f"more than {VOLUMES_MAX} deleted volumes")

    def recover(self, key: str, record: Record) -> None:
        """Make a volume of kept data."""
        self._volumes.move_in(self._folder / key, record)
        del self._known[key]

    def purge(self, tombstone: Tombstone, reason: str) -> None:
        """Delete kept data."""
        remove_tree(self._folder / tombstone.key)
        del self._known[tombstone.key]
        log.info("purged a deleted volume", claim=f"{tombstone.namespace}/{tombstone.name}", reason=reason)
