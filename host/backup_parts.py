"""The parts of a backup. One list drives saving, verifying and restoring, for labs and installed clusters.

Volumes, images and logs are not part of it.
"""

from __future__ import annotations

import re
import shutil
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from steersman._base import atomic_file, file_tree
from steersman.server.pki import Authority, AuthorityError, write_private
from typing_extensions import override

from host import archive
from host.archive import BackupError
from host.membership.shared_keys import FILES
from host.membership.store_command import client_endpoint
from host.membership.store_members import read_statuses
from host.plan.common_flags import initial_cluster
from host.plan.identities import CLUSTER_AUTHORITY, STORE_AUTHORITY
from host.subprocesses import CommandFailed

ELECTION_S = 5.0


@dataclass(frozen=True)
class Member:
    """A member of the store on this computer.

    Attributes:
        name: its name.
        address: its address, with the port for clients if that is not the usual one.
        data: its data directory.
        prefix: the command that runs a program in its network.
    """

    name: str
    address: str
    data: Path
    prefix: Sequence[str] = ()


@dataclass(frozen=True)
class Places:
    """The files of a cluster on this computer.

    Attributes:
        settings: the file of settings.
        pki: directory of the keys.
        members: the members of the store.
        is_etcd: whether the store is etcd.
        registries: the configuration of registries; None: it is in the settings.
        snapshot: a snapshot to save, in place of one from a running member.
        cluster_token: distinguishes the stores that are restored from one backup.
        revision_min: lowest revision of a restored store; etcd ignores it.
    """

    settings: Path
    pki: Path
    members: Sequence[Member]
    is_etcd: bool
    registries: Path | None = None
    snapshot: Path | None = None
    cluster_token: str = "etcd-cluster"
    revision_min: int = 0


class Part:
    """A part of a backup.

    Attributes:
        names: pattern of its names in the archive.
        required: the names that a complete backup has.
    """

    names: str
    required: Sequence[str] = ()

    def collect(self, places: Places, scratch: Path) -> Mapping[str, Path]:
        """Return its files by their names in the archive. New files go into `scratch`."""
        return {}

    def prepare(self, places: Places, extracted: Path) -> None:
        """Check and convert its extracted files, and change nothing outside of `extracted`. Raises BackupError."""

    def install(self, places: Places, extracted: Path) -> None:
        """Move its prepared files to their places."""


class Settings(Part):
    """The settings come first, because a restore needs them before all else. It writes them anew."""

    names = r"lab\.json|machine\.json|simulated\.json"

    @override
    def collect(self, places: Places, scratch: Path) -> Mapping[str, Path]:
        return {places.settings.name: places.settings}


class Registries(Part):
    """Mirrors and credentials of image registries, if there are any."""

    names = r"registries\.yaml"

    @override
    def collect(self, places: Places, scratch: Path) -> Mapping[str, Path]:
        return {"registries.yaml": places.registries} if places.registries and places.registries.exists() else {}

    @override
    def install(self, places: Places, extracted: Path) -> None:
        if places.registries and (extracted / "registries.yaml").exists():
            write_private(places.registries, (extracted / "registries.yaml").read_bytes())


class Keys(Part):
    """The keys that all control planes share. A start issues all identities anew, even if the backup has some."""

    names = r"pki/[\w.-]{1,100}"
    required = tuple(f"pki/{name}" for name in FILES)

    @override
    def collect(self, places: Places, scratch: Path) -> Mapping[str, Path]:
        return {f"pki/{name}": places.pki / name for name in FILES}

    @override
    def prepare(self, places: Places, extracted: Path) -> None:
        try:
            for name in (CLUSTER_AUTHORITY, STORE_AUTHORITY):
                Authority.read(extracted / "pki" / f"{name}.crt", extracted / "pki" / f"{name}.key")
        except AuthorityError as error:
            raise BackupError(str(error)) from error

    @override
    def install(self, places: Places, extracted: Path) -> None:
        atomic_file.make_directory(places.pki, 0o700)
        for name in FILES:
            write_private(places.pki / name, (extracted / "pki" / name).read_bytes())


class Store(Part):
    """A snapshot of the store, with all objects. Labs of earlier releases also saved the Services' addresses apart."""

    names = r"store|load-balancers(-ipv6)?\.json"
    required = ("store",)

    @override
    def collect(self, places: Places, scratch: Path) -> Mapping[str, Path]:
        if places.snapshot is not None:
            return {"store": places.snapshot}
        failures = []
        for member in places.members:
            try:
                archive.snapshot_store(scratch / "store", member.address, places.pki, *member.prefix)
                return {"store": scratch / "store"}
            except CommandFailed as error:
                failures.append(f"\n  {member.name}: {error.output.strip()}")
        raise BackupError(f"no member of the store answers:{''.join(failures)}")

    @override
    def prepare(self, places: Places, extracted: Path) -> None:
        cluster = initial_cluster({member.name: client_endpoint(member.address)[0] for member in places.members})
        restore = archive.restore_etcd if places.is_etcd else archive.restore_store
        flags = [f"--initial-cluster-token={places.cluster_token}"]
        flags += [] if places.is_etcd else [f"--min-revision={places.revision_min}"]
        try:
            for member in places.members:
                restore(extracted / "store", extracted / f"member-{member.name}", member.name, cluster, *flags)
        except CommandFailed as error:
            raise BackupError(f"the store cannot be restored: {error.output.strip()}") from error

    @override
    def install(self, places: Places, extracted: Path) -> None:
        for member in places.members:
            atomic_file.make_directory(member.data.parent, 0o700)
            # A copy, because the machine may have a disk of its own.
            shutil.copytree(extracted / f"member-{member.name}", member.data)
            atomic_file.sync_tree(member.data)
            atomic_file.sync_directory(member.data.parent)


PARTS = (Settings(), Registries(), Keys(), Store())


def save(places: Places, file: Path) -> int:
    """Save a backup of a running cluster; return its size. The file appears once the backup was read back.

    Raises:
        BackupError: the store does not answer, or the backup could not be read back. Also after saving the file,
            if no member has a leader.
        OSError: the file cannot be written, or exists.
    """
    current = places.members if places.snapshot is not None else _with_leader(places)
    size = _save(replace(places, members=current or places.members), file)
    if not current:
        raise BackupError(
            f"{file} was saved, but the store has no quorum here, so the file may lack later changes; see steer status"
        )
    return size


def _with_leader(places: Places) -> list[Member]:
    """Return the members that have a leader, after waiting for an election that may be running."""
    ends_s = time.monotonic() + ELECTION_S
    while True:
        answers = [
            (each, read_statuses([each.address], places.pki, each.prefix).get(each.address)) for each in places.members
        ]
        found = [member for member, status in answers if status is not None and status.has_leader]
        if found or not any(status for _, status in answers) or time.monotonic() > ends_s:
            return found


def _save(places: Places, file: Path) -> int:
    with file_tree.temporary_directory(prefix="sb") as directory:
        scratch = Path(directory)
        files = {name: path for part in PARTS for name, path in part.collect(places, scratch).items()}
        return archive.write(file, files, lambda written: _prepare(written, places, scratch / "read"))


def restore(file: Path, places: Places, scratch: Path) -> None:
    """Write the files of a backup on a computer that lacks the cluster. Nothing is started.

    Args:
        file: the backup.
        places: where its parts go.
        scratch: a directory for this function alone, which is emptied first and deleted last.

    Raises:
        BackupError: the file is not a backup, or damaged. Then nothing was written.
        OSError: a file cannot be read or written.
    """
    file_tree.remove(scratch)
    try:
        _prepare(file, places, scratch)
        for part in PARTS:
            part.install(places, scratch)
    finally:
        file_tree.remove(scratch)


def _prepare(file: Path, places: Places, extracted: Path) -> None:
    extracted.mkdir(mode=0o700, parents=True)
    archive.extract(file, re.compile("|".join(part.names for part in PARTS)), extracted)
    for name in (places.settings.name, *(name for part in PARTS for name in part.required)):
        if not (extracted / name).exists():
            raise BackupError(f"{file} is not a complete backup: {name} is missing")
    try:
        for part in PARTS:
            part.prepare(places, extracted)
    except BackupError as error:
        raise BackupError(f"{file} is damaged: {error}") from error
