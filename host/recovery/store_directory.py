"""The data directory of the store during a recovery. It may be a disk of its own, so all renames stay inside it.

member/                     the data in use
staged-GENERATION/          the keys and the member of a new store, until the settings name its generation
saved-TIME/cluster.backup   the former state, as `steer backup` saves it
saved-TIME/member/          the former data as it was, even if it cannot be read
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from datetime import UTC, datetime
from pathlib import Path

from steersman._base import atomic_file, file_tree
from steersman.server.pki import write_private

from host import archive, backup, backup_parts
from host.membership.shared_keys import FILES
from host.settings import MEMBER_MARKER, PKI, MachineSettings

BACKUP = "cluster.backup"


@dataclass(frozen=True)
class SavedCopy:
    """A backup of the stopped member, with its revision."""

    file: Path
    revision: int


def _top(chosen: MachineSettings) -> Path:
    return chosen.machine.home / "store"


def has_data(chosen: MachineSettings) -> bool:
    """Return whether the member has a log."""
    return any((_top(chosen) / "member" / "wal").glob("*.wal"))


def saved(chosen: MachineSettings, time_s: int) -> Path:
    """Return the directory for the state before a recovery."""
    return _top(chosen) / f"saved-{datetime.fromtimestamp(time_s, UTC):%Y%m%d-%H%M%S}"


def staged(chosen: MachineSettings) -> Path:
    """Return the directory in which the store of the settings' generation is prepared."""
    return _top(chosen) / f"staged-{chosen.generation}"


def save_copy(chosen: MachineSettings, directory: Path) -> SavedCopy:
    """Save the stopped member with the keys and settings. Raises ClusterError or OSError if they cannot be read."""
    atomic_file.make_directory(directory, 0o700)
    (directory / BACKUP).unlink(missing_ok=True)
    with file_tree.temporary_directory(prefix="staged-copy", parent=_top(chosen)) as scratch:
        snapshot = Path(scratch, "store")
        revision = archive.snapshot_stopped_store(snapshot, _top(chosen), is_etcd=chosen.cluster.etcd)
        backup_parts.save(replace(backup.places(chosen), snapshot=snapshot), directory / BACKUP)
    return SavedCopy(directory / BACKUP, revision)


def set_aside(chosen: MachineSettings, directory: Path) -> None:
    """Move the data of the stopped member into a directory of `saved`."""
    if (member := _top(chosen) / "member").exists():
        atomic_file.make_directory(directory, 0o700)
        atomic_file.rename(member, directory / "member")
    MEMBER_MARKER.unlink(missing_ok=True)


def install_staged(chosen: MachineSettings) -> None:
    """Put the store of the settings' generation in place, and delete all other staged files. Idempotent."""
    if (member := staged(chosen) / "store" / "member").exists():
        former = saved(chosen, chosen.generation)
        for name in FILES:
            _replace_key(name, (staged(chosen) / "pki" / name).read_bytes(), former)
        set_aside(chosen, former)
        atomic_file.rename(member, _top(chosen) / "member")
    for directory in _top(chosen).glob("staged-*"):
        file_tree.remove(directory)


def _replace_key(name: str, content: bytes, former: Path) -> None:
    if (file := PKI / name).exists():
        if file.read_bytes() == content:
            return
        atomic_file.make_directory(former, 0o700)
        write_private(former / name, file.read_bytes())
    atomic_file.make_directory(PKI, 0o700)
    atomic_file.write(file, content, mode=0o644 if name.endswith(".crt") else atomic_file.PRIVATE)
