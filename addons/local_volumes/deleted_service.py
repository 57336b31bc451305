"""The service localvolumes.v1.DeletedVolumes: keeps, recovers and purges the data of deleted volumes."""

from __future__ import annotations

import time
from dataclasses import replace

import csi
from steersman.errors import FailedPrecondition, NotFound
from steersman.rules.volumes.local_volumes import is_temporary_id

from addons.local_volumes import deleted, requests, temporary
from addons.local_volumes.file_systems import BLOCK
from addons.local_volumes.pool import Pool
from addons.local_volumes.records import Record, id_of


class DeletedVolumesService:
    """The service over one pool. Methods run in threads."""

    def __init__(self, pool: Pool) -> None:
        """Serve a pool."""
        self._pool = pool

    def keep(self, request: csi.KeepRequest) -> csi.KeepResponse:
        """Delete a volume that is not staged, and keep its data."""
        origin, identifier = request.origin, request.volume_id
        with self._pool.released(identifier):
            if (
                self._pool.volumes.get(identifier) is not None
                and request.keep_seconds > 0
                and not is_temporary_id(identifier)
            ):
                self._pool.deleted.keep(
                    identifier,
                    origin.namespace,
                    origin.name,
                    origin.uid,
                    now_s=time.time(),
                    keep_s=request.keep_seconds,
                    namespace_uid=request.namespace_uid,
                )
            else:
                self._pool.volumes.delete(identifier)
        return csi.KeepResponse()

    def recover(self, request: csi.RecoverRequest) -> csi.RecoverResponse:
        """Make a volume of kept data, or return the one that the same request has made."""
        requests.check_name(request.name)
        key = deleted.key_of(request.origin.namespace, request.origin.uid)
        with self._pool.lock:
            record = self._pool.volumes.get(id_of(request.name))
            if record is None:
                record = self._recover(key, request)
            elif record.source != key:
                raise NotFound(f"volume {request.name!r} exists with other data")
        return csi.RecoverResponse(volume_id=record.id, capacity_bytes=record.bytes)

    def _recover(self, key: str, request: csi.RecoverRequest) -> Record:
        kept = self._pool.deleted.record(key)
        if kept is None or (request.HasField("tenant") and not self._pool.deleted.belongs_to(key, request.tenant)):
            raise NotFound("this node does not have the data")
        if request.is_block != (kept.kind == BLOCK):
            mode = "Block" if kept.kind == BLOCK else "Filesystem"
            raise FailedPrecondition(f"the deleted volume has volumeMode {mode}: create the claim with that mode")
        size = requests.size(csi.CapacityRange(required_bytes=max(1, request.required_bytes)), kept.bytes)
        self._pool.make_room(size, recovered=key)
        record = replace(kept, id=id_of(request.name), name=request.name, source=key, bytes=size, reserved_bytes=size)
        self._pool.deleted.recover(key, record)
        return record

    def purge(self, request: csi.PurgeRequest) -> csi.PurgeResponse:
        """Delete the kept data of all claims, of a namespace, or of one claim."""
        with self._pool.lock:
            found = [
                each
                for each in self._pool.deleted.oldest_first()
                if request.namespace in ("", each.namespace) and request.name in ("", each.name)
            ]
            for each in found:
                self._pool.deleted.purge(each, "requested")
        return csi.PurgeResponse(volumes=len(found))

    def free_disk(self, request: csi.FreeDiskRequest) -> csi.PurgeResponse:
        """Evict a temporary snapshot, or else the oldest kept data, if it is on the disk that is short of space."""
        if requests.path(request.path, "path").stat().st_dev != self._pool.root.stat().st_dev:
            return csi.PurgeResponse()
        if temporary.evict_one(self._pool, "disk pressure"):
            self._pool.trim()
            return csi.PurgeResponse(volumes=1)
        with self._pool.lock:
            found = self._pool.deleted.oldest_first()[:1]
            for each in found:
                self._pool.deleted.purge(each, "disk pressure")
        if found:
            self._pool.trim()
        return csi.PurgeResponse(volumes=len(found))

    def expire(self) -> None:
        """Delete kept data whose time is over, or whose space volumes may need since other files fill the disk."""
        with self._pool.lock:
            for each in self._pool.deleted.oldest_first():
                if each.expires_s <= time.time():
                    self._pool.deleted.purge(each, "expired")
            self._pool.make_room(0)
