"""Backups as archives: one compressed file that appears only when it was read back."""

from __future__ import annotations

import gzip
import hashlib
import json
import re
import shutil
import tarfile
import zlib
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

from steersman._base import atomic_file, formats

from host.errors import ClusterError
from host.membership.store_command import STEER_STORE, store_command
from host.requirements import RequirementsMissing
from host.subprocesses import run

SNAPSHOT_TIMEOUT_S = 600.0
# The version is a comment in the archive's global header, which tar and earlier releases skip.
VERSION_PREFIX = "steersman backup "


class BackupError(ClusterError):
    """A backup cannot be made or read; the message names the file."""


def check_new(file: Path) -> None:
    """Raise OSError if a file exists, or its directory does not."""
    if file.exists():
        raise FileExistsError(f"{file} already exists")
    if not file.absolute().parent.is_dir():
        raise FileNotFoundError(f"{file.parent} is not a directory")


def write(file: Path, parts: Mapping[str, Path], check: Callable[[Path], object]) -> int:
    """Write an archive; return its size. It appears under its name once `check` has read it.

    Args:
        file: a file that does not exist.
        parts: files by their names in the archive, in order.
        check: reads the archive at a path, and fails if it is damaged.

    Raises:
        OSError: the file cannot be written, or exists.
    """
    check_new(file)
    # It contains the keys of the cluster.
    with atomic_file.writing(file, mode=atomic_file.PRIVATE, replace=False) as output:
        header = {"comment": f"{VERSION_PREFIX}{formats.BACKUP.version}"}
        with tarfile.open(fileobj=output, mode="w:gz", compresslevel=3, pax_headers=header) as archive:
            for name, path in parts.items():
                archive.add(path, name)
        output.flush()
        check(Path(output.name))
        return output.tell()


@contextmanager
def _reading(file: Path) -> Iterator[tarfile.TarFile]:
    """Open a backup. All of it is read in the end, so that its checksum is checked."""
    try:
        with gzip.open(file) as content, tarfile.open(fileobj=content, mode="r:") as archive:
            comment = archive.pax_headers.get("comment", "")
            version = comment.removeprefix(VERSION_PREFIX) if comment.startswith(VERSION_PREFIX) else None
            formats.BACKUP.check(version, file)
            yield archive
            while content.read(1 << 20):
                pass
    except (tarfile.TarError, gzip.BadGzipFile, EOFError, zlib.error) as error:
        raise BackupError(f"{file} is not a backup, or is damaged: {error}") from error


def first_part(file: Path, name: str) -> str:
    """Return the text of the first part; empty if that has another name.

    Raises:
        BackupError: the file is no backup, or damaged.
        UnsupportedFormat: a newer release has written it.
        OSError: the file cannot be read.
    """
    with _reading(file) as archive:
        first = archive.next()
        content = archive.extractfile(first) if first is not None and first.name == name else None
        return content.read().decode(errors="replace") if content is not None else ""


def extract(file: Path, names: re.Pattern[str], folder: Path) -> None:
    """Extract an archive into a folder.

    Args:
        file: the archive.
        names: pattern of the names that it may contain.
        folder: an empty folder.

    Raises:
        BackupError: the file is no backup, damaged, or has other parts.
        UnsupportedFormat: a newer release has written it.
        OSError: a file cannot be read or written.
    """
    with _reading(file) as archive:
        for each in archive:
            content = archive.extractfile(each) if each.isreg() and names.fullmatch(each.name) else None
            if content is None:
                raise BackupError(f"{file}: unexpected entry {each.name!r} in the backup")
            path = folder / each.name
            atomic_file.make_directory(path.parent, 0o700)
            with atomic_file.writing(path, mode=atomic_file.PRIVATE, replace=False) as output:
                shutil.copyfileobj(content, output)


def snapshot_store(file: Path, address: str, pki: Path, *prefix: str) -> None:
    """Save a snapshot of the store to a file.

    Args:
        file: a file that does not exist.
        address: address of a member.
        pki: certificates of a control plane.
        prefix: command that runs the program elsewhere.

    Raises:
        CommandFailed: the member does not answer.
    """
    run(*prefix, *store_command(address, pki, "snapshot", file), timeout_s=SNAPSHOT_TIMEOUT_S)


def snapshot_stopped_store(file: Path, data: Path, *, is_etcd: bool) -> int:
    """Save a snapshot of a stopped member from its data directory; return its revision.

    Raises:
        CommandFailed: the data is damaged.
        RequirementsMissing: etcd's client is not installed.
        OSError: a file cannot be read or written.
    """
    if not is_etcd:
        return int(run(*STEER_STORE, "snapshot", f"--data-dir={data}", file, timeout_s=SNAPSHOT_TIMEOUT_S).split()[-1])
    # A snapshot of etcd is its database, followed by a checksum.
    shutil.copyfile(data / "member" / "snap" / "db", file)
    shown = run(_find_etcd_restorer(), "snapshot", "status", file, "--write-out=json", timeout_s=SNAPSHOT_TIMEOUT_S)
    with file.open("r+b") as content:
        content.write(hashlib.file_digest(content, "sha256").digest())
    return int(json.loads(shown)["revision"])


def restore_store(snapshot: Path, data: Path, name: str, members: str, *flags: str) -> None:
    """Create the data of a member of a new store.

    Args:
        snapshot: a snapshot.
        data: folder of the member, which does not exist.
        name: name of the member.
        members: all members, as `--initial-cluster` takes them.
        flags: further flags of the program.

    Raises:
        CommandFailed: the snapshot is damaged.
    """
    options = (f"--data-dir={data}", f"--name={name}", f"--initial-cluster={members}", *flags)
    run(*STEER_STORE, "restore", snapshot, *options, timeout_s=SNAPSHOT_TIMEOUT_S)


def _find_etcd_restorer() -> str:
    """Return the program that restores snapshots of etcd. Raises RequirementsMissing."""
    # etcdutl came with etcd 3.5, and etcdctl lost the command in 3.6.
    if program := shutil.which("etcdutl") or shutil.which("etcdctl"):
        return program
    raise RequirementsMissing(["etcdutl or etcdctl (Debian package etcd-client), to read a snapshot of etcd"])


def restore_etcd(snapshot: Path, data: Path, name: str, members: str, *flags: str) -> None:
    """Create the data of a member of a new etcd cluster, as `restore_store` does. Also raises RequirementsMissing."""
    peer_url = dict(each.split("=") for each in members.split(","))[name]
    options = (f"--data-dir={data}", f"--name={name}", f"--initial-cluster={members}", *flags)
    command = (_find_etcd_restorer(), "snapshot", "restore", str(snapshot), *options)
    run(*command, f"--initial-advertise-peer-urls={peer_url}", timeout_s=SNAPSHOT_TIMEOUT_S)
