"""Backup and restore of an installed cluster, on one of its control planes."""

from __future__ import annotations

import json
from pathlib import Path

from component_base import generations
from host import archive, backup_parts
from host.archive import BackupError
from host.backup_parts import Member, Places
from host.plan.cluster_settings import INIT, ClusterSettings
from host.settings import FILE, PKI, REGISTRIES, RESTORING, MachineSettings, check_format


def places(chosen: MachineSettings) -> Places:
    """Return the files of the cluster on this machine."""
    member = Member(chosen.name, chosen.address, chosen.machine.home / "store")
    return Places(FILE, PKI, [member], chosen.cluster.etcd, REGISTRIES)


def save(chosen: MachineSettings, file: Path) -> int:
    """Save a backup; return its size. Raises as `backup_parts.save`."""
    generation, server = generations.read_successor(PKI)
    if generation > chosen.generation:
        raise BackupError(
            f"the store of this machine is outdated, since a recovery on {server}; run steer recover first"
        )
    return backup_parts.save(places(chosen), file)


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
        return ClusterSettings.from_stored(content["cluster"], INIT)
    except (ValueError, KeyError, TypeError) as error:
        raise BackupError(f"{file} is not a backup of a cluster made by steer init") from error


def generations_in(file: Path) -> tuple[int, ...]:
    """Return the generations of the cluster in a backup. Raises as `describe`."""
    describe(file)
    return tuple(json.loads(archive.first_part(file, FILE.name)).get("generations", ()))


def unpack(file: Path, chosen: MachineSettings) -> None:
    """Write the keys and the store of a backup on a machine without a cluster. Raises as `backup_parts.restore`."""
    backup_parts.restore(file, places(chosen), RESTORING)
