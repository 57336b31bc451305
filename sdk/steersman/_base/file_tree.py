"""Removal of directory trees, for all components. The linter bans the other ways.

A tree may hold mounts of a user's files, and a container may nest directories beyond every limit on paths, recursion
and descriptors, or replace one with a link at any time. So the walk holds one directory open, opens the next one
relative to it, and compares their mounts. Device numbers would not do: a bind mount of the same disk has the same one.
"""

from __future__ import annotations

import errno
import os
import shutil
import stat
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path

from steersman._base import mount_table
from steersman._base.mount_table import StillMounted

# Subdirectories of one directory that are held in memory. It is listed again for the rest.
PENDING_MAX = 50_000
# NFS and macOS may skip entries of a directory that shrinks between two reads. One read has at least so many.
_ENTRIES_PER_READ = 8


def remove(path: Path, *, dir_fd: int | None = None) -> None:
    """Delete a directory with its content, or a file. A missing one is not an error.

    Links above the path are resolved. Links at and below it are deleted and never followed. Mounts at and below it are
    unmounted first, and never entered.

    Args:
        path: the tree.
        dir_fd: a directory to which the path is relative. Nothing is unmounted then.

    Raises:
        StillMounted: a mount cannot be unmounted. Its files are untouched.
        OSError: the first file that cannot be deleted, with its path.
    """
    if path.name in ("", ".."):
        raise OSError(errno.EINVAL, "a tree to delete needs a name", str(path))
    if os.name == "nt" or not hasattr(os, "O_NOFOLLOW"):
        _remove_on_windows(path)
        return
    if dir_fd is None:
        mount_table.unmount_below(path)
    try:
        parent = os.open(path.parent, getattr(os, "O_PATH", os.O_RDONLY) | os.O_DIRECTORY, dir_fd=dir_fd)
    except FileNotFoundError:
        return
    _Removal(parent, path).run()


@contextmanager
def temporary_directory(*, prefix: str | None = None, parent: Path | None = None) -> Iterator[str]:
    """Yield a new private directory, and `remove` it afterwards."""
    name = tempfile.mkdtemp(prefix=prefix, dir=parent)
    try:
        yield name
    finally:
        remove(Path(name))


@dataclass(slots=True)
class _Level:
    """A directory between the tree's parent and the open directory."""

    name: str
    identity: tuple[int, int]
    pending: list[str] = field(default_factory=list)
    needs_listing: bool = True
    has_failure: bool = False


class _Removal:
    """One walk, depth first. It goes on past files that cannot be deleted, to free the space of the others."""

    def __init__(self, parent: int, path: Path) -> None:
        self._open = parent
        self._levels = [_Level(str(path.parent), _identity(parent), [path.name], needs_listing=False)]
        self._failure: OSError | None = None

    def run(self) -> None:
        try:
            mount = _mount_of(self._open)
            while (level := self._levels[-1]).pending or len(self._levels) > 1:
                if level.pending:
                    name = level.pending.pop()
                    with self._noting_failure(name):
                        self._delete_or_enter(name, mount)
                elif level.needs_listing and not level.has_failure:
                    with self._noting_failure(""):
                        self._delete_files(level)
                else:
                    self._leave()
        finally:
            os.close(self._open)
        if self._failure is not None:
            raise self._failure

    def _delete_or_enter(self, name: str, mount: int) -> None:
        try:
            # A mount point fails with EBUSY, without a request to its file system.
            os.rmdir(name, dir_fd=self._open)
        except NotADirectoryError:
            os.unlink(name, dir_fd=self._open)
        except OSError as error:
            if error.errno not in (errno.ENOTEMPTY, errno.EEXIST):
                raise
            self._enter(name, mount)

    def _enter(self, name: str, mount: int) -> None:
        child = os.open(name, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW, dir_fd=self._open)
        try:
            if _mount_of(child) != mount:
                raise StillMounted(errno.EBUSY, "it was mounted during the deletion", self._path(name))
            if os.fstat(child).st_mode & stat.S_IRWXU != stat.S_IRWXU:
                os.fchmod(child, stat.S_IRWXU)
            self._levels.append(_Level(name, _identity(child)))
        except BaseException:
            os.close(child)
            raise
        self._move_to(child)

    def _delete_files(self, level: _Level) -> None:
        level.needs_listing = False
        with os.scandir(self._open) as entries:
            for count, entry in enumerate(entries, 1):
                level.needs_listing = count >= _ENTRIES_PER_READ
                with self._noting_failure(entry.name):
                    if entry.is_dir(follow_symlinks=False):
                        level.pending.append(entry.name)
                    else:
                        os.unlink(entry.name, dir_fd=self._open)
                if len(level.pending) >= PENDING_MAX:
                    return

    def _leave(self) -> None:
        name = self._levels.pop().name
        access = getattr(os, "O_PATH", os.O_RDONLY) if len(self._levels) == 1 else os.O_RDONLY
        self._move_to(os.open("..", access | os.O_DIRECTORY, dir_fd=self._open))
        if _identity(self._open) != self._levels[-1].identity:
            raise OSError(errno.ESTALE, "the directory was moved during its deletion; retry", self._path(name))
        with self._noting_failure(name):
            os.rmdir(name, dir_fd=self._open)

    def _move_to(self, directory: int) -> None:
        os.close(self._open)
        self._open = directory

    @contextmanager
    def _noting_failure(self, name: str) -> Iterator[None]:
        try:
            yield
        except FileNotFoundError:
            pass
        except StillMounted:
            raise
        except OSError as error:
            self._levels[-1].has_failure = True
            if self._failure is None:
                self._failure = OSError(error.errno, error.strerror, self._path(name))

    def _path(self, name: str) -> str:
        return str(Path(*(level.name for level in self._levels), name))


def _identity(directory: int) -> tuple[int, int]:
    status = os.fstat(directory)
    return status.st_dev, status.st_ino


def _mount_of(directory: int) -> int:
    """Return the ID of a directory's mount; its device on a system that has no such IDs."""
    with suppress(FileNotFoundError):
        for line in Path(f"/proc/self/fdinfo/{directory}").read_bytes().splitlines():
            if line.startswith(b"mnt_id:"):
                return int(line.split()[1])
    return os.fstat(directory).st_dev


def _remove_on_windows(path: Path) -> None:
    """Remove a tree by paths. Mount points are junctions there, which rmtree does not enter."""

    def delete_read_only(_function: object, name: str, _error: object) -> None:
        found = Path(name)
        with suppress(FileNotFoundError):
            if not found.is_symlink():
                found.chmod(stat.S_IRWXU)
            if stat.S_ISDIR(found.lstat().st_mode):
                found.rmdir()
            else:
                found.unlink()

    shutil.rmtree(path, onerror=delete_read_only)  # noqa: TID251
