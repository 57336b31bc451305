"""Backup of a cluster of several machines, in one file, from one of its control planes.

    machine.json        settings of the control plane, with those of the cluster
    registries.yaml     mirrors and credentials of image registries, if there are any
    pki/ca.key, ...     the keys that all control planes share
    store               a snapshot of the store

Volumes and images are not part of it.
"""

from __future__ import annotations

import json
import re
import shutil
import tempfile
from pathlib import Path

from steersman._base import atomic_file
from steersman.server.pki import Authority, AuthorityError, write_private

from host import archive
from host.archive import BackupError
from host.certificates import CLUSTER_AUTHORITY, STORE_AUTHORITY
from host.membership.shared_keys import FILES
from host.services.command_lines import initial_cluster
from host.settings import FILE, PKI, REGISTRIES, RESTORING, ClusterSettings, MachineSettings, check_format
from host.subprocesses import CommandFailed

STORE = "store"
_NAMES = re.compile("|".join((r"machine\.json|registries\.yaml|store", *(re.escape(f"pki/{name}") for name in FILES))))


def save(chosen: MachineSettings, file: Path) -> int:
    """Save a backup; return its size. The file appears once the backup was read back.

    Raises:
        BackupError: the backup could not be read back.
        CommandFailed: the store does not answer.
        OSError: the file cannot be written, or exists.
    """
    with tempfile.TemporaryDirectory(prefix="sb") as folder:
        parts = {FILE.name: FILE}
        if REGISTRIES.exists():
            parts[REGISTRIES.name] = REGISTRIES
        parts |= {f"pki/{name}": PKI / name for name in FILES}
        parts[STORE] = Path(folder) / STORE
        archive.snapshot_store(parts[STORE], chosen.address, PKI)
        return archive.write(file, parts, lambda path: _check(path, chosen, Path(folder)))


def _check(file: Path, chosen: MachineSettings, folder: Path) -> None:
    place = folder / "read"
    place.mkdir()
    _extract(file, place)
    _restore_store(file, place / STORE, folder / "member", chosen)


def _extract(file: Path, folder: Path) -> None:
    """Extract a backup into an empty folder, and check that it is complete."""
    archive.extract(file, _NAMES, folder)
    for name in (FILE.name, STORE, *(f"pki/{each}" for each in FILES)):
        if not (folder / name).exists():
            raise BackupError(f"{file} is not a complete backup: {name} is missing")
    try:
        for name in (CLUSTER_AUTHORITY, STORE_AUTHORITY):
            Authority.read(folder / "pki" / f"{name}.crt", folder / "pki" / f"{name}.key")
    except AuthorityError as error:
        raise BackupError(f"{file} is damaged: {error}") from error


def _restore_store(file: Path, snapshot: Path, data: Path, chosen: MachineSettings) -> None:
    try:
        archive.restore_store(snapshot, data, chosen.name, initial_cluster(chosen.control_plane.members))
    except CommandFailed as error:
        raise BackupError(f"{file}: the store cannot be restored: {error.output.strip()}") from error


def describe(file: Path) -> ClusterSettings:
    """Return the settings of the cluster in a backup.

    Raises:
        BackupError: the file is no backup of such a cluster, or damaged.
        UnsupportedFormat: a newer release has written it.
        OSError: the file cannot be read.
    """
    try:
        content = json.loads(archive.first_part(file, FILE.name))
        check_format(content, file)
        return ClusterSettings.parse(json.dumps(content["cluster"]))
    except (ValueError, KeyError, TypeError) as error:
        raise BackupError(f"{file} is not a backup of a cluster made by steer init") from error


def unpack(file: Path, chosen: MachineSettings) -> None:
    """Write the keys and the store of a backup on a machine without a cluster. Nothing is started.

    Raises:
        BackupError: the file is damaged. Then nothing was written.
        OSError: a file cannot be read or written.
    """
    home, folder = chosen.machine.home, RESTORING
    if folder.exists():
        shutil.rmtree(folder)
    folder.mkdir(mode=0o700, parents=True)
    try:
        _extract(file, folder)
        _restore_store(file, folder / STORE, folder / "member", chosen)
        atomic_file.make_directory(PKI, 0o700)
        for each in FILES:
            write_private(PKI / each, (folder / "pki" / each).read_bytes())
        if (folder / REGISTRIES.name).exists():
            write_private(REGISTRIES, (folder / REGISTRIES.name).read_bytes())
        atomic_file.make_directory(home, 0o700)
        shutil.move(folder / "member", home / "store")
        # The move is a copy if the machine has a disk of its own.
        atomic_file.sync_tree(home / "store")
        atomic_file.sync_directory(home)
    finally:
        shutil.rmtree(folder)
