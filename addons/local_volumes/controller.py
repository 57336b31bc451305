"""The service csi.v1.Controller: creates, deletes, clones and enlarges volumes, and takes snapshots."""

from __future__ import annotations

import os
import time
from collections.abc import Sequence
from pathlib import Path
from typing import TypeVar

import csi
from google.protobuf.timestamp_pb2 import Timestamp
from google.protobuf.wrappers_pb2 import Int64Value
from steersman.errors import AlreadyExists, Conflict, Exhausted, FailedPrecondition, Invalid
from steersman.rules.volumes.local_volumes import TEMPORARY, TOPOLOGY, VOLUME_MODE, is_temporary_id, temporary_id

from addons.local_volumes import file_systems, loop_devices, requests, temporary
from addons.local_volumes.file_systems import BLOCK, EXT4_BYTES_MIN
from addons.local_volumes.pool import Pool
from addons.local_volumes.records import Record, allocated_bytes, clone, id_of, is_id, read_origin, write_origin

T = TypeVar("T")

# Pods that are not root can write, as with the local-path provisioner of k3s and kind.
NEW_VOLUME_MODE = 0o777
_READER = csi.VolumeCapability.AccessMode.SINGLE_NODE_READER_ONLY
_RPC = csi.ControllerServiceCapability.RPC
_CAPABILITIES = (
    _RPC.CREATE_DELETE_VOLUME,
    _RPC.CREATE_DELETE_SNAPSHOT,
    _RPC.CLONE_VOLUME,
    _RPC.EXPAND_VOLUME,
    _RPC.GET_CAPACITY,
    _RPC.LIST_VOLUMES,
    _RPC.LIST_SNAPSHOTS,
    _RPC.SINGLE_NODE_MULTI_WRITER,
)


class Controller:
    """The service over one pool. Methods run in threads."""

    def __init__(self, pool: Pool, node_name: str) -> None:
        """Serve a pool on a node."""
        self._pool = pool
        self._node = node_name

    def controller_get_capabilities(
        self, _request: csi.ControllerGetCapabilitiesRequest
    ) -> csi.ControllerGetCapabilitiesResponse:
        """Return the optional calls that this service has. Volumes need no attaching."""
        return csi.ControllerGetCapabilitiesResponse(
            capabilities=[csi.ControllerServiceCapability(rpc=_RPC(type=each)) for each in _CAPABILITIES]
        )

    def create_volume(self, request: csi.CreateVolumeRequest) -> csi.CreateVolumeResponse:
        """Create a volume, or return the one that the same request has made."""
        requests.check_name(request.name)
        wanted = requests.kind(request.volume_capabilities)
        if not self._is_here(request.accessibility_requirements.requisite):
            raise Exhausted(f"volumes of this driver are on node {self._node}, which the topology excludes")
        with self._pool.lock:
            record = self._pool.volumes.get(_volume_id(request))
            if record is not None:
                _check_same(record, request, wanted)
            else:
                record = self._create(request, wanted)
        made = self._volume(record)
        if request.HasField("volume_content_source"):
            made.content_source.CopyFrom(request.volume_content_source)
        return csi.CreateVolumeResponse(volume=made)

    def _create(self, request: csi.CreateVolumeRequest, wanted: str) -> Record:
        source = self._source(request.volume_content_source)
        least = requests.bytes_min(wanted)
        if source is not None:
            least = max(least, source[0].bytes)
        size = requests.size(request.capacity_range, least)
        kind, made_for, origin = requests.kind_for(wanted, size), size, ""
        if source is not None:
            kind, made_for, origin = requests.kind_of_copy(wanted, source[0]), source[0].file_system_bytes, source[0].id
        identifier = _volume_id(request)
        is_copy = is_temporary_id(identifier)
        record = Record(identifier, request.name, size, kind, made_for, origin, time.time(), 0 if is_copy else size)
        if source is not None:
            temporary.check_intact(source[1], self._node)
        if not is_copy:
            self._pool.make_room(size, may_purge=request.parameters.get(TEMPORARY) != "true")

        def fill(image: Path) -> None:
            write_origin(image.parent, request.parameters)
            if source is not None:
                clone(source[1], image)
                temporary.check_intact(image, self._node)
            with image.open("ab") as file:
                file.truncate(size)
            if source is None:
                file_systems.make(kind, image, root_mode=NEW_VOLUME_MODE)
            elif is_copy:
                temporary.replay_journal(self._pool, record, image)

        self._pool.volumes.create(record, fill)
        return record

    def _source(self, source: csi.VolumeContentSource) -> tuple[Record, Path] | None:
        """Return the record and the image that a new volume begins with."""
        if source.HasField("snapshot"):
            found = requests.known(self._pool.snapshots, source.snapshot.snapshot_id, "snapshot")
            return found, self._pool.snapshots.image(found.id)
        if source.HasField("volume"):
            found = requests.known(self._pool.volumes, source.volume.volume_id, "volume")
            temporary.check_permanent(found)
            image = self._pool.volumes.image(found.id)
            loop_devices.flush(image)
            return found, image
        return None

    def _is_here(self, topologies: Sequence[csi.Topology]) -> bool:
        return not topologies or any(each.segments.get(TOPOLOGY, self._node) == self._node for each in topologies)

    def _volume(self, record: Record) -> csi.Volume:
        made = csi.Volume(volume_id=record.id, capacity_bytes=record.bytes)
        made.accessible_topology.add(segments={TOPOLOGY: self._node})
        return made

    def delete_volume(self, request: csi.DeleteVolumeRequest) -> csi.DeleteVolumeResponse:
        """Delete a volume that is not staged."""
        if not request.volume_id:
            raise Invalid("volume ID is missing")
        with self._pool.released(request.volume_id):
            self._pool.volumes.delete(request.volume_id)
        return csi.DeleteVolumeResponse()

    def validate_volume_capabilities(
        self, request: csi.ValidateVolumeCapabilitiesRequest
    ) -> csi.ValidateVolumeCapabilitiesResponse:
        """Return whether a volume can be used in some ways."""
        record = requests.known(self._pool.volumes, request.volume_id, "volume")
        if not request.volume_capabilities:
            raise Invalid("volume_capabilities are missing")
        answer = csi.ValidateVolumeCapabilitiesResponse()
        try:
            for each in request.volume_capabilities:
                requests.check_kind(record, each)
        except (Invalid, FailedPrecondition) as error:
            answer.message = error.message
        else:
            answer.confirmed.volume_capabilities.extend(request.volume_capabilities)
        return answer

    def get_capacity(self, request: csi.GetCapacityRequest) -> csi.GetCapacityResponse:
        """Return the space for new volumes."""
        here = not request.HasField("accessible_topology") or self._is_here([request.accessible_topology])
        free = self._pool.free_bytes() if here else 0
        return csi.GetCapacityResponse(
            available_capacity=free,
            maximum_volume_size=Int64Value(value=free),
            minimum_volume_size=Int64Value(value=EXT4_BYTES_MIN),
        )

    def list_volumes(self, request: csi.ListVolumesRequest) -> csi.ListVolumesResponse:
        """Return the volumes, ordered by ID."""
        page, token = _page(self._pool.volumes.every(), request.starting_token, request.max_entries)
        entries = [csi.ListVolumesResponse.Entry(volume=self._volume(each)) for each in page]
        for entry, record in zip(entries, page, strict=True):
            entry.volume.volume_context.update(read_origin(self._pool.volumes.image(record.id).parent))
            entry.volume.volume_context[VOLUME_MODE] = "Block" if record.kind == BLOCK else "Filesystem"
        return csi.ListVolumesResponse(entries=entries, next_token=token)

    def controller_expand_volume(
        self, request: csi.ControllerExpandVolumeRequest
    ) -> csi.ControllerExpandVolumeResponse:
        """Make an image larger; the node makes the device and its file system larger."""
        with self._pool.lock:
            record = requests.known(self._pool.volumes, request.volume_id, "volume")
            size = requests.size(request.capacity_range, record.bytes)
            if size > record.bytes:
                temporary.check_permanent(record)
                self._pool.check_unsealed(record.id)
                self._pool.make_room(size - record.bytes)
                # The image first: it may be larger than the record says, but never smaller.
                os.truncate(self._pool.volumes.image(record.id), size)
                self._pool.volumes.update(record.id, bytes=size, reserved_bytes=size)
        return csi.ControllerExpandVolumeResponse(capacity_bytes=size, node_expansion_required=True)

    def create_snapshot(self, request: csi.CreateSnapshotRequest) -> csi.CreateSnapshotResponse:
        """Take a snapshot in milliseconds, whatever the size of the volume is."""
        requests.check_name(request.name)
        if not request.source_volume_id:
            raise Invalid("source volume ID is missing")
        with self._pool.lock:
            snapshots = self._pool.snapshots
            record = snapshots.get(id_of(request.name)) or snapshots.get(temporary_id(request.name))
            if record is None:
                record = self._snapshot(request)
            elif record.source != request.source_volume_id:
                raise AlreadyExists(f"snapshot {request.name!r} exists with another volume as its source")
        return csi.CreateSnapshotResponse(snapshot=_snapshot(record))

    def _snapshot(self, request: csi.CreateSnapshotRequest) -> Record:
        volume = requests.known(self._pool.volumes, request.source_volume_id, "volume")
        temporary.check_permanent(volume)
        image = self._pool.volumes.image(volume.id)
        loop_devices.flush(image)
        # When the volume is written again, the snapshot keeps the old blocks.
        held = min(allocated_bytes(image), volume.bytes)
        is_temporary = request.parameters.get(TEMPORARY) == "true"
        if is_temporary:
            temporary.prepare_snapshot(self._pool, image, held)
        else:
            self._pool.make_room(held)
        record = Record(
            id=temporary_id(request.name) if is_temporary else id_of(request.name),
            name=request.name,
            bytes=volume.bytes,
            kind=volume.kind,
            file_system_bytes=volume.file_system_bytes,
            source=volume.id,
            created_s=time.time(),
            reserved_bytes=0 if is_temporary else held,
        )
        self._pool.snapshots.create(record, lambda copy: clone(image, copy))
        return record

    def delete_snapshot(self, request: csi.DeleteSnapshotRequest) -> csi.DeleteSnapshotResponse:
        """Delete a snapshot. Volumes that were made from it have their own data."""
        if not request.snapshot_id:
            raise Invalid("snapshot ID is missing")
        with self._pool.lock:
            if is_id(request.snapshot_id):
                self._pool.snapshots.delete(request.snapshot_id)
        return csi.DeleteSnapshotResponse()

    def list_snapshots(self, request: csi.ListSnapshotsRequest) -> csi.ListSnapshotsResponse:
        """Return the snapshots, ordered by ID; those of one volume, or one snapshot, if the request names it."""
        found = [
            each
            for each in self._pool.snapshots.every()
            if request.source_volume_id in ("", each.source) and request.snapshot_id in ("", each.id)
        ]
        page, token = _page(found, request.starting_token, request.max_entries)
        entries = [csi.ListSnapshotsResponse.Entry(snapshot=_snapshot(each)) for each in page]
        return csi.ListSnapshotsResponse(entries=entries, next_token=token)


def _volume_id(request: csi.CreateVolumeRequest) -> str:
    """Return the ID of a new volume, which is temporary if it only reads a temporary snapshot."""
    is_reader = all(each.access_mode.mode == _READER for each in request.volume_capabilities)
    is_copy = is_reader and is_temporary_id(request.volume_content_source.snapshot.snapshot_id)
    return temporary_id(request.name) if is_copy else id_of(request.name)


def _check_same(record: Record, request: csi.CreateVolumeRequest, wanted: str) -> None:
    """Check that an existing volume is what a request of its name asks for. Raises `AlreadyExists`."""
    source = request.volume_content_source
    origin = source.snapshot.snapshot_id or source.volume.volume_id
    limits = request.capacity_range
    fits = record.bytes >= limits.required_bytes and (not limits.limit_bytes or record.bytes <= limits.limit_bytes)
    same_use = wanted == record.kind or (not wanted and record.kind != BLOCK)
    if not fits or not same_use or record.source != origin:
        raise AlreadyExists(f"volume {request.name!r} exists with another size, file system or source")


def _snapshot(record: Record) -> csi.Snapshot:
    created = Timestamp()
    created.FromNanoseconds(int(record.created_s * 1e9))
    return csi.Snapshot(
        snapshot_id=record.id,
        source_volume_id=record.source,
        size_bytes=record.bytes,
        creation_time=created,
        ready_to_use=True,
    )


def _page(found: Sequence[Record], token: str, entries_max: int) -> tuple[Sequence[Record], str]:
    """Return a page that begins at a token, and the token of the next page."""
    if entries_max < 0:
        raise Invalid("max_entries must not be negative")
    if token and not is_id(token):
        # The code with which a client begins again.
        raise Conflict(f"starting_token {token!r} is invalid")
    left = [each for each in found if each.id >= token]
    page = left[:entries_max] if entries_max else left
    return page, left[len(page)].id if len(left) > len(page) else ""
