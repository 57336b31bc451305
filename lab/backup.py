"""Backup and restore of a lab."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from steersman._base import file_tree

from host import archive, backup_parts
from host.archive import BackupError
from host.backup_parts import Member, Places
from host.plan.cluster_settings import ClusterSettings
from lab import network, services, state_file
from lab.layout import Lab

FIRST = "lab.json"


def _places(lab: Lab, settings: ClusterSettings) -> Places:
    members = [
        Member(name, address, control.home / "store", ("nsenter", f"--net={network.NAMESPACES / control.namespace}"))
        for (name, address), control in zip(services.store_members(lab).items(), lab.controls, strict=True)
    ]
    return Places(lab.state, lab.pki, members, settings.etcd)


def save(lab: Lab, settings: ClusterSettings, file: Path) -> int:
    """Save a backup of a running lab; return its size. Raises as `backup_parts.save`."""
    return backup_parts.save(_places(lab, settings), file)


def describe(file: Path) -> tuple[Lab, ClusterSettings]:
    """Return the lab in a backup, and its settings.

    Raises:
        BackupError: the file is no backup, or damaged.
        UnsupportedFormat: a newer release has written it.
        OSError: the file cannot be read.
    """
    try:
        return state_file.parse(archive.first_part(file, FIRST), file)
    except ValueError as error:
        raise BackupError(f"{file}: its first part is no {FIRST}: {error}") from error


def unpack(file: Path, new: Lab) -> tuple[Lab, ClusterSettings]:
    """Create the files of a lab from a backup; return the lab with its size, and its settings. Nothing is started.

    Args:
        file: the backup.
        new: a lab without files, of which only the name and the folder count.

    Raises:
        BackupError: the file is not a backup, or damaged. Then there are no files.
        OSError: a file cannot be read or written.
    """
    recorded, settings = describe(file)
    lab = replace(recorded, name=new.name, base=new.base)
    lab.home.mkdir(mode=0o700, parents=True)
    try:
        backup_parts.restore(file, _places(lab, settings), lab.home / "restoring")
        state_file.write(lab, settings)
    except BaseException:
        file_tree.remove(lab.home)
        raise
    return lab, settings
