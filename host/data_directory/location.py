"""The location of this machine's data. Links record it, so that a shell and `steer reset` need no settings."""

from __future__ import annotations

from pathlib import Path

from steersman._base import atomic_file, file_tree, mount_table

from host.errors import ClusterError
from host.settings import FILE, FOLDER, HOME, SOCKETS
from host.subprocesses import run

# The only entry that Steersman creates in the user's directory.
NAME = "steersman-machine"
CURRENT = FOLDER / "data-dir"
# During a move: the copy until it is complete, and the original until it is deleted.
NEXT = FOLDER / "data-dir.next"
PREVIOUS = FOLDER / "data-dir.previous"

# In a peer group of its own, or the mounts of pods would appear in the user's directory too.
_MOUNT = (
    f"test ! -L {CURRENT} || test {HOME} -ef {CURRENT} || {{ mkdir -p {HOME} && mount --bind {CURRENT}/ {HOME} && "
    f"mount --make-private {HOME} && mount --make-shared {HOME}; }}"
)
_LOCKED = ("flock", f"{SOCKETS}-data.lock", "sh", "-c")
# Runs before each service. It fails while the disk is missing, where services would create a new store and new volumes.
GUARD = (
    *_LOCKED,
    f"{{ {_MOUNT}; }} && ls {HOME}/ | grep -q . || "
    f"{{ echo 'the data in {HOME} is missing; see steer status'; sleep 2; exit 1; }}",
)


class DataDirectoryError(ClusterError):
    """The data of this machine cannot be used or moved; the message has the remedy."""


def read_link(link: Path) -> Path | None:
    """Return the directory that a link records. Raises DataDirectoryError if Steersman cannot have made it."""
    if not link.is_symlink():
        return None
    target = link.readlink()
    if not target.is_absolute() or (target.name != NAME and target != HOME):
        raise DataDirectoryError(f"{link} leads to {target}; expected an absolute path that ends with /{NAME}")
    return target


def write_link(link: Path, target: Path) -> None:
    """Record a directory durably."""
    atomic_file.make_directory(link.parent, 0o755)
    link.symlink_to(target)
    atomic_file.sync_directory(link.parent)


def current() -> Path:
    """Return the directory that has the data."""
    return read_link(CURRENT) or HOME


def choose(directory: Path | None) -> Path:
    """Return the place for the data in the user's directory. Raises DataDirectoryError if it cannot be there."""
    if directory is None or directory.resolve() == current().parent.resolve():
        return current()
    target = directory.resolve() / NAME
    for own in (HOME, current(), SOCKETS, FOLDER):
        if target.is_relative_to(own.resolve()):
            raise DataDirectoryError(f"--data-dir {directory} is inside of {own}; choose a directory outside")
    if target not in (read_link(NEXT), read_link(PREVIOUS)) and (target.is_symlink() or target.exists()):
        raise DataDirectoryError(f"{target} exists, and may have the data of another cluster; move or delete it")
    return target


def choose_first(directory: Path | None) -> Path:
    """Return `choose` for `steer init` and `join`, which move no data. Raises DataDirectoryError."""
    target = choose(directory)
    if target != current() and (CURRENT.is_symlink() or HOME.is_symlink() or any(HOME.glob("*"))):
        raise DataDirectoryError(
            f"this machine has data in {current()}; steer restart --data-dir {directory} moves it, and steer reset "
            "deletes it"
        )
    return target


def create(target: Path) -> None:
    """Create and mount the place of `choose_first`. Idempotent. Raises CommandFailed and DataDirectoryError."""
    # Once there are settings, a missing place means a missing disk.
    if target != HOME and not (CURRENT.is_symlink() and FILE.exists()):
        if not CURRENT.is_symlink():
            write_link(CURRENT, target)
        atomic_file.make_directory(target, 0o700)
    attach()


def find_problem(*, may_be_empty: bool = False) -> str:
    """Return the reason why no service may start, with the remedy; empty if there is none."""
    place = current()
    if NEXT.is_symlink() or PREVIOUS.is_symlink():
        wanted = (read_link(NEXT) or place).parent
        back = f", or cancel it with --data-dir {place.parent}" if NEXT.is_symlink() else ""
        return f"a move of the data has not finished; repeat steer restart --data-dir {wanted}{back}"
    return "" if may_be_empty and (place == HOME or place.is_dir()) else describe_absence()


def describe_absence() -> str:
    """Return a message if the data is not at its place."""
    if any(current().glob("*")):
        return ""
    return (
        f"the data of this machine is missing in {current()}; mount its disk, and run steer start. If the disk is lost "
        "for good, run steer reset, and then steer join or steer init --from-backup"
    )


def attach(*, may_be_empty: bool = True) -> None:
    """Mount the data. Idempotent. Raises DataDirectoryError with `find_problem`, and CommandFailed."""
    if problem := find_problem(may_be_empty=may_be_empty):
        raise DataDirectoryError(problem)
    mount_if_present()


def mount_if_present() -> None:
    """Mount the data if its disk is there. Idempotent. Raises CommandFailed."""
    if CURRENT.is_dir() and not is_mounted():
        run(*_LOCKED, _MOUNT)


def is_mounted() -> bool:
    """Return whether `HOME` is the mount of `--data-dir`."""
    return CURRENT.is_dir() and HOME.is_dir() and HOME.samefile(CURRENT)


def discard(link: Path) -> None:
    """Delete the directory that a link records, and the link. Idempotent. Raises OSError."""
    if target := read_link(link):
        file_tree.remove(target)
        atomic_file.remove(link)


def delete() -> list[str]:
    """Delete the data outside of `HOME`; return its place if the disk is missing. Idempotent. Raises OSError."""
    absent = [f"{current()}, whose disk is not mounted"] if CURRENT.is_symlink() and not CURRENT.exists() else []
    if CURRENT.is_symlink():
        mount_table.unmount_below(HOME)
    for link in (PREVIOUS, NEXT, CURRENT):
        discard(link)
    return absent
