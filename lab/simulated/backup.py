"""Backup and restore of a simulated cluster."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from steersman._base import file_tree

from host import archive, backup_parts
from host.archive import BackupError
from host.backup_parts import Member, Places
from host.plan.common_flags import STORE_PORT
from host.progress import Progress
from lab.simulated import ports, state, up
from lab.simulated.state import Simulation


def _places(simulation: Simulation) -> Places:
    lab = simulation.lab
    member = Member("store", ports.address(simulation, STORE_PORT), lab.home / "store")
    return Places(lab.home / state.FILE, lab.pki, [member], is_etcd=False)


def save(simulation: Simulation, file: Path) -> int:
    """Save a backup of a running cluster; return its size. Raises as `backup_parts.save`."""
    return backup_parts.save(_places(simulation), file)


def describe(file: Path, name: str | None) -> Simulation | None:
    """Return the cluster that a backup becomes, under its own name by default; None if it is of another kind.

    Raises:
        BackupError: the file is not a backup, or damaged.
    """
    text = archive.first_part(file, state.FILE)
    if not text:
        return None
    lab = state.locate(name) if name else None
    try:
        saved = state.parse(text, file, lab)
    except ValueError as error:
        raise BackupError(f"{file} is damaged: {state.FILE}: {error}") from error
    return replace(saved, first_port=0, stopped=frozenset(), isolated=frozenset())


def restore(file: Path, new: Simulation, config: Path, progress: Progress) -> None:
    """Create a cluster from a backup, and start it.

    Raises:
        ClusterError: the cluster exists, the backup is damaged, or the cluster did not start.
    """
    lab = new.lab
    with up.locked(lab):
        if lab.home.exists():
            raise BackupError(f"the cluster {lab.name!r} exists; choose another --name, or delete it with steer down")
        up.check_context_is_free(lab, config)
        lab.home.mkdir(mode=0o700)
        try:
            with progress.step("reading the backup"):
                backup_parts.restore(file, _places(new), lab.home / "restoring")
        except BaseException:
            file_tree.remove(lab.home)
            raise
        up.bring_up(new, config, progress)
