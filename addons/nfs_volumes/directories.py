"""Creates and deletes the directories of volumes, through a short-lived mount of their export."""

from __future__ import annotations

import os
import socket
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from steersman._base import atomic_file, file_tree
from steersman.core.v1.volume_pb2 import NFSVolumeSource

from addons.nfs_volumes.volume import Volume
from component_base import mounts, nfs

NFS_PORT = 2049
# Together less than the controllers wait for a call, so that their event has the cause.
CONNECT_TIMEOUT_S, MOUNT_TIMEOUT_S = 5.0, 30.0
# With the default, "hard", a server that goes away would block a thread for good.
_OWN_OPTIONS = ("soft", "timeo=100", "retrans=2")
# With "bg", mount.nfs reports success before anything is mounted.
_REPLACED_OPTIONS = frozenset(("ro", "bg", "hard", "soft", "softerr", "timeo", "retrans"))
_WITHOUT_TCP = frozenset(("udp", "rdma", "proto=udp", "proto=udp6", "proto=rdma", "proto=rdma6", "port=0"))
_PERMISSIONS = "export the share with the options rw and no_root_squash"


class Directories:
    """The directories on all servers. Methods block, and raise `OSError` with the cause and the remedy."""

    def __init__(self, mount_points: Path) -> None:
        """Use a directory for mount points, and remove those that a killed driver has left there."""
        self._mount_points = mount_points
        # A failure here must not stop the driver of local volumes, which shares the process.
        with suppress(OSError):
            for target in mounts.below(mount_points):
                mounts.unmount(target)
            for target in mount_points.glob("*"):
                target.rmdir()

    def create(self, volume: Volume, mode: int) -> None:
        """Create the directory of a volume; mode 0 leaves the default. Idempotent."""
        with self._opened(volume) as export:
            try:
                with suppress(FileExistsError):
                    os.mkdir(volume.directory, 0o755, dir_fd=export)
                # A symbolic link of this name would lead to the files of this node.
                made = os.open(volume.directory, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW, dir_fd=export)
                try:
                    if mode:
                        os.fchmod(made, mode)
                finally:
                    os.close(made)
            except OSError as error:
                raise OSError(
                    f"cannot create the directory {volume.directory} in {volume.export}: {error.strerror}; "
                    f"check the server's free space, and {_PERMISSIONS}"
                ) from error

    def delete(self, volume: Volume) -> None:
        """Delete the directory of a volume with its files. Symbolic links are not followed. Idempotent."""
        with self._opened(volume) as export:
            try:
                file_tree.remove(Path(volume.directory), dir_fd=export)
            except OSError as error:
                raise OSError(
                    f"cannot delete the directory {volume.directory} in {volume.export}: {str(error)[:500]}; "
                    f"{_PERMISSIONS}, or delete the directory on the server"
                ) from error

    @contextmanager
    def _opened(self, volume: Volume) -> Iterator[int]:
        """Yield a descriptor of a volume's export.

        The mount is detached at once. It ends with the descriptor, even if the driver is killed, and no program that
        deletes the files of this node can descend into the server's.
        """
        _check_server(volume.export.server, volume.options)
        options = [each for each in volume.options if each.partition("=")[0] not in _REPLACED_OPTIONS]
        source = NFSVolumeSource(server=volume.export.server, path=volume.export.share)
        atomic_file.make_directory(self._mount_points, 0o700)
        target = Path(tempfile.mkdtemp(dir=self._mount_points))
        try:
            nfs.mount(source, target, [*options, *_OWN_OPTIONS], timeout_s=MOUNT_TIMEOUT_S)
            descriptor = os.open(target, os.O_PATH | os.O_DIRECTORY)
        finally:
            mounts.unmount(target)
            target.rmdir()
        try:
            yield descriptor
        finally:
            os.close(descriptor)


def _check_server(server: str, options: Sequence[str]) -> None:
    """Check that a server accepts connections. The kernel would retry for minutes, and not name the cause."""
    if _WITHOUT_TCP.intersection(options):
        return
    ports = [each.removeprefix("port=") for each in options if each.startswith("port=")]
    port = ports[-1] if ports else str(NFS_PORT)
    if not (port.isascii() and port.isdigit() and len(port) <= 5 and int(port) <= 65535):
        raise OSError(f"mount option port={port} is not a port: correct the mountOptions of the storage class")
    try:
        socket.create_connection((server, int(port)), CONNECT_TIMEOUT_S).close()
    except OSError as error:
        raise OSError(
            f"cannot reach NFS server {server} at port {port}: {error}; check the parameter server of the storage "
            "class, that the server runs, and that its firewall admits the nodes"
        ) from error
