"""Snapshots of a stopped lab: copies of its folder, which go with the lab."""

from __future__ import annotations

import re
from pathlib import Path

from steersman._base import atomic_file, file_tree, formats

from host.subprocesses import CommandFailed, run
from lab import state_file
from lab.drivers.driver import DriverError

_NAME = re.compile(r"[A-Za-z0-9][-\w.]{0,62}", re.ASCII)
COPY_TIMEOUT_S = 3600.0


class Snapshots:
    """The snapshots of a lab."""

    def __init__(self, home: Path) -> None:
        """Keep the snapshots of a lab below its folder."""
        self._home = home
        self._folder = home / "snapshots"

    def names(self) -> list[str]:
        """Return the names of all snapshots."""
        return sorted(path.name for path in self._folder.glob("[!.]*"))

    def save(self, name: str) -> None:
        """Copy all files of the lab. A failure leaves nothing.

        Raises:
            DriverError: the name is invalid or taken.
            CommandFailed: the files could not be copied, for example because the disk is full.
        """
        if not _NAME.fullmatch(name):
            raise DriverError(f"{name!r} is not a name for a snapshot: letters, digits, '-', '_' and '.', at most 63")
        if name in self.names():
            raise DriverError(f"the snapshot {name!r} exists; choose another name, or delete it with --delete")
        self._copy([each for each in self._home.iterdir() if each != self._folder], self._folder / name)

    def restore(self, name: str) -> None:
        """Replace all files of the lab. Repeat it after an interruption.

        Raises:
            DriverError: there is no such snapshot.
            UnsupportedFormat: a newer release has saved it.
            CommandFailed: the files could not be copied. Then the lab has its old ones.
        """
        self._check(name)
        state_file.format_version(self._folder / name / "lab.json")
        formats.check_directory(self._folder / name, formats.VIRTUAL_LAB)
        copy = self._folder / ".restored"
        file_tree.remove(copy)
        self._copy(list((self._folder / name).iterdir()), copy)
        wanted = {each.name for each in copy.iterdir()}
        for old in self._home.iterdir():
            if old == self._folder:
                continue
            if old.is_dir():
                file_tree.remove(old)
            elif old.name not in wanted:
                old.unlink()
        # Files are replaced: without the state file, the lab would be unknown after an interruption.
        for new in copy.iterdir():
            atomic_file.rename(new, self._home / new.name)
        copy.rmdir()

    def delete(self, name: str) -> None:
        """Delete a snapshot. Raises DriverError if there is none."""
        self._check(name)
        file_tree.remove(self._folder / name)

    def _check(self, name: str) -> None:
        if name not in self.names():
            names = ", ".join(self.names()) or "none"
            raise DriverError(f"the lab has no snapshot {name!r}; snapshots: {names}")

    def _copy(self, files: list[Path], target: Path) -> None:
        """Copy files to a folder, which appears when it is complete."""
        fresh = target.with_name(f".{target.name}.new")
        file_tree.remove(fresh)
        fresh.mkdir(mode=0o700, parents=True)
        try:
            # Holes in disks stay holes.
            copy = ("cp", "--archive", "--reflink=auto", "--sparse=always", "--target-directory", fresh)
            run(*copy, *files, timeout_s=COPY_TIMEOUT_S)
            run("sync", "--file-system", fresh, timeout_s=COPY_TIMEOUT_S)
        except CommandFailed:
            file_tree.remove(fresh)
            raise
        atomic_file.rename(fresh, target)
