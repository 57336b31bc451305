"""Files that are replaced as a whole: readers see the old or the new content, even after a power cut.

The content goes to `.NAME.new` beside the file, is synced and renamed, and then the directory is synced. Its writer
holds a lock on `.NAME.new`, so concurrent writers take turns, and the next one deletes the leftover of a killed one.

A sync can take seconds on a busy disk. Services call these functions in a thread, unless the write is rare.
"""

from __future__ import annotations

import errno
import os
import stat
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import BinaryIO

try:
    import fcntl
except ImportError:
    # Windows has no locks of this kind and needs none: it refuses to rename or delete a file that is open.
    _IS_POSIX = False
else:
    _IS_POSIX = True

PRIVATE = 0o600
UNFINISHED = ".new"


def write(path: Path, content: bytes | str, *, mode: int | None = None, sync: bool = True) -> None:
    """Create or replace a file; text is encoded as UTF-8. See `writing` for the arguments. Raises OSError."""
    with writing(path, mode=mode, sync=sync) as file:
        file.write(content.encode() if isinstance(content, str) else content)


@contextmanager
def writing(path: Path, *, mode: int | None = None, sync: bool = True, replace: bool = True) -> Iterator[BinaryIO]:
    """Yield an empty file that becomes `path` when the block ends. After an error in the block, nothing has changed.

    Args:
        path: the file, in a directory that exists.
        mode: its permissions, which it has before any content; None: as the replaced file has, or by the umask.
        sync: whether it survives a power cut. Without that it may be empty afterwards, and its reader has to cope.
        replace: whether an existing file is replaced; otherwise FileExistsError is raised.

    Raises:
        OSError: the file cannot be written.
    """
    if mode is None:
        with suppress(FileNotFoundError):
            mode = stat.S_IMODE(path.stat().st_mode)
    unfinished = _unfinished(path)
    file = _create(unfinished, mode)
    try:
        yield file
        file.flush()
        if sync:
            _sync(file.fileno())
        if not _IS_POSIX:
            file.close()
        if replace:
            unfinished.replace(path)
        else:
            _rename_exclusively(unfinished, path)
    except BaseException:
        with suppress(OSError):
            if not _IS_POSIX:
                file.close()
        with suppress(OSError):
            unfinished.unlink()
        raise
    finally:
        # After a failed write, closing would report the same error again.
        with suppress(OSError):
            file.close()
    if sync:
        sync_directory(path.parent)


def publish(finished: Path, path: Path) -> None:
    """Sync a file, or a directory with its content, that other code has written, and rename it. Raises OSError."""
    sync_tree(finished)
    rename(finished, path)


def rename(source: Path, path: Path) -> None:
    """Rename a file or directory whose content is synced, durably. An existing file is replaced. Raises OSError."""
    source.replace(path)
    for directory in {source.parent, path.parent}:
        sync_directory(directory)


def remove(path: Path, *, sync: bool = True) -> None:
    """Delete a file, and the leftover of an interrupted write. Idempotent. Raises OSError."""
    _remove_leftover(_unfinished(path))
    with suppress(FileNotFoundError):
        path.unlink()
        if sync:
            sync_directory(path.parent)


def make_directory(path: Path, mode: int = 0o777) -> None:
    """Create a directory and its parents durably, unless they exist. `mode` applies to the last. Raises OSError."""
    missing = [each for each in (path, *path.parents) if not each.exists()]
    path.mkdir(mode, parents=True, exist_ok=True)
    for each in missing:
        sync_directory(each.parent)


def sync_tree(path: Path) -> None:
    """Make the content of a file durable, or of a directory with all that is below it. Raises OSError."""
    kind = path.lstat().st_mode
    if stat.S_ISDIR(kind):
        for each in path.iterdir():
            sync_tree(each)
        sync_directory(path)
    elif stat.S_ISREG(kind):
        with path.open("rb" if _IS_POSIX else "r+b") as file:
            _sync(file.fileno())


def sync_directory(path: Path) -> None:
    """Make new names, renames and removals in a directory durable, where the system can. Raises OSError."""
    if not _IS_POSIX:
        return
    try:
        descriptor = os.open(path, os.O_RDONLY | os.O_DIRECTORY)
    except PermissionError:
        # A directory may be writable without being readable.
        return
    try:
        _sync(descriptor)
    except OSError as error:
        # Some network file systems cannot sync directories.
        if error.errno not in (errno.EINVAL, errno.ENOTSUP):
            raise
    finally:
        os.close(descriptor)


def _sync(descriptor: int) -> None:
    if _IS_POSIX and hasattr(fcntl, "F_FULLFSYNC"):
        # On macOS, fsync leaves the data in the cache of the drive. Not all file systems know this call.
        with suppress(OSError):
            fcntl.fcntl(descriptor, fcntl.F_FULLFSYNC)
            return
    os.fsync(descriptor)


def _unfinished(path: Path) -> Path:
    return path.with_name(f".{path.name}{UNFINISHED}")


def _create(unfinished: Path, mode: int | None) -> BinaryIO:
    """Return a new, locked file. An existing one is never used: in a shared directory it may be another user's."""

    def opener(name: str, flags: int) -> int:
        return os.open(name, flags, 0o666 if mode is None else mode)

    while True:
        try:
            file = open(unfinished, "xb", opener=opener)  # noqa: SIM115
        except FileExistsError:
            _remove_leftover(unfinished)
            continue
        if _lock(file, unfinished):
            break
        file.close()
    if mode is not None and _IS_POSIX:
        # This only adds what the umask took away. File systems without permissions refuse it.
        with suppress(OSError):
            os.fchmod(file.fileno(), mode)
    return file


def _remove_leftover(unfinished: Path) -> None:
    """Wait for the writer of an unfinished file, and delete the file if it is still there."""
    with suppress(FileNotFoundError):
        status = unfinished.lstat()
        if not _IS_POSIX or not stat.S_ISREG(status.st_mode) or status.st_uid != os.geteuid():
            unfinished.unlink()
            return
        with unfinished.open("rb") as file:
            if _lock(file, unfinished):
                unfinished.unlink()


def _lock(file: BinaryIO, path: Path) -> bool:
    """Lock an open file until it is closed; return whether it is still the one at `path`."""
    if not _IS_POSIX:
        return True
    # Not all network file systems have locks.
    with suppress(OSError):
        fcntl.flock(file, fcntl.LOCK_EX)
    try:
        return os.path.samestat(os.fstat(file.fileno()), path.lstat())
    except FileNotFoundError:
        return False


def _rename_exclusively(source: Path, path: Path) -> None:
    try:
        os.link(source, path)
    except OSError:
        # Some file systems of removable disks and network shares have no hard links.
        if os.path.lexists(path):
            raise FileExistsError(errno.EEXIST, os.strerror(errno.EEXIST), str(path)) from None
        source.rename(path)
    else:
        source.unlink()
