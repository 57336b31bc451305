"""Backup of a cluster in one file.

    lab.json               its size and settings
    store                  a snapshot of the store
    pki/ca.key, ...        certificates and keys of the control plane; nodes get new ones
    load-balancers.json    the addresses that load balancers have

Volumes, images and logs are not part of it.
"""

from __future__ import annotations

import re
import shutil
import tempfile
from pathlib import Path

from host import archive
from host.archive import BackupError
from host.services import command_lines
from host.subprocesses import CommandFailed
from lab import network, services, state_file
from lab.layout import Lab
from lab.state_file import LabSettings

STORE, FIRST = "store", "lab.json"
_NAMES = re.compile(r"lab\.json|store|load-balancers(-ipv6)?\.json|pki/[\w.-]{1,100}")


def save(lab: Lab, file: Path) -> int:
    """Save a backup of a running lab; return its size. The file appears once the backup was read back.

    Args:
        lab: the lab.
        file: a file that does not exist.

    Raises:
        BackupError: no member of the store answers, or the backup could not be read back.
        OSError: the file cannot be written, or exists.
    """
    with tempfile.TemporaryDirectory(prefix="sb") as folder:
        snapshot = Path(folder) / STORE
        # Its name is needed before everything else.
        parts = {FIRST: lab.state, **{each.name: each for each in sorted(lab.home.glob("load-balancers*.json"))}}
        for each in sorted(lab.pki.iterdir()):
            # Client configurations name files of this computer, and are written at each start.
            if each.suffix != ".config" and each.is_file():
                parts[f"pki/{each.name}"] = each
        _take_snapshot(lab, snapshot)
        parts[STORE] = snapshot
        return archive.write(file, parts, lambda path: unpack(path, Lab(lab.name, base=Path(folder))))


def _take_snapshot(lab: Lab, file: Path) -> None:
    failures = []
    for control in lab.controls:
        inside = ("nsenter", f"--net={network.NAMESPACES / control.namespace}")
        try:
            archive.snapshot_store(file, str(control.address), lab.pki, *inside)
            return
        except CommandFailed as error:
            failures.append(f"{control.name}: {error.output.strip()}")
    raise BackupError("no member of the store answers:\n" + "\n".join(f"  {each}" for each in failures))


def describe(file: Path) -> tuple[Lab, LabSettings]:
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


def unpack(file: Path, new: Lab) -> tuple[Lab, LabSettings]:
    """Create the files of a lab from a backup; return the lab with its size, and its settings. Nothing is started.

    Args:
        file: the backup.
        new: a lab without files, of which only the name and the folder count.

    Raises:
        BackupError: the file is no backup, or damaged. Then there are no files.
        OSError: a file cannot be read or written.
    """
    new.home.mkdir(mode=0o700, parents=True)
    try:
        archive.extract(file, _NAMES, new.home)
        known = state_file.read(new)
        if known is None:
            raise BackupError(f"{file}: {FIRST} is missing, or damaged")
        lab, _ = known
        members = services.store_members(lab)
        for name, control in zip(members, lab.controls, strict=True):
            archive.restore_store(
                new.home / STORE, control.home / "store", name, command_lines.initial_cluster(members)
            )
        (new.home / STORE).unlink()
        return known
    except BaseException as error:
        shutil.rmtree(new.home)
        if isinstance(error, CommandFailed):
            raise BackupError(f"{file}: the store cannot be restored: {error.output.strip()}") from error
        raise
