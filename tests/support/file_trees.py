"""Random trees of files, and a comparison that shares no code with the backups."""

# Paths are bytes and relative, because they are not UTF-8 and nearly as long as PATH_MAX.
# ruff: noqa: PTH101, PTH102, PTH103, PTH115, PTH123, PTH211

from __future__ import annotations

import errno
import hashlib
import itertools
import os
import stat
import struct
import subprocess
from collections.abc import Iterator
from contextlib import chdir, contextmanager
from pathlib import Path
from random import Random

PAGE = 4096
MIB = 1 << 20
Description = dict[bytes, dict[str, object]]

_NAMES = (b"a", b"a.b", b"a b", b"-x", b"*[?", b'"\\', b"\n\t", b"\xff\xfe", "é\u2028😀".encode(), b"n" * 250)
_ANYONE = 0xFFFFFFFF
_CAPABILITY = struct.pack("<5I", 0x02000001, 1 << 10, 0, 0, 0)
_KINDS = ("file", "file", "file", "directory", "sparse", "comb", "reserved", "link", "symlink", "special", "clone")


def acl(user: int) -> bytes:
    rows = ((1, 7, _ANYONE), (2, 5, user), (4, 4, _ANYONE), (16, 7, _ANYONE), (32, 0, _ANYONE))
    return struct.pack("<I", 2) + b"".join(struct.pack("<HHI", *row) for row in rows)


@contextmanager
def until_full() -> Iterator[None]:
    try:
        yield
    except OSError as error:
        if error.errno != errno.ENOSPC:
            raise


def populate(root: Path, chance: Random, count: int = 60, *, is_plain: bool = False) -> None:
    """Add files of all kinds, as far as they fit. A plain tree has only what restic 0.14 can store. Needs root."""
    directories = [b"."]
    others: list[bytes] = []
    with chdir(root):
        with until_full():
            deep = b"/".join([b"%0200d" % chance.getrandbits(64)] * chance.choice((1, 2, 19)))
            os.makedirs(deep)
            directories.append(deep)
        for number in range(count):
            path = b"%s/%s%d" % (chance.choice(directories), chance.choice(_NAMES), number)
            kind = chance.choice(_KINDS)
            if len(path) < 4080 and not os.path.lexists(path):
                with until_full():
                    _create(path, kind, chance, others, is_plain)
                    (directories if kind == "directory" else others).append(path)
        for path in (*others, *directories):
            with until_full():
                _decorate(path, chance, is_plain)


def _create(path: bytes, kind: str, chance: Random, others: list[bytes], is_plain: bool) -> None:
    files = [each for each in others if stat.S_ISREG(os.lstat(each).st_mode)]
    if kind == "directory":
        os.mkdir(path)
    elif kind == "link" and files:
        os.link(chance.choice(files if is_plain else others), path, follow_symlinks=False)
    elif kind == "symlink":
        os.symlink(chance.choice((b"..", b"/nowhere", b"t" * 1000, b"a//b/" if is_plain else b"\xff\x80")), path)
    elif kind == "special":
        file_type = chance.choice((stat.S_IFIFO, stat.S_IFCHR, stat.S_IFBLK, *(() if is_plain else (stat.S_IFSOCK,))))
        # This major number is reserved for experiments.
        os.mknod(path, file_type, os.makedev(60, chance.randrange(1000)))
    else:
        with open(path, "xb", buffering=0) as file:
            if kind == "sparse":
                size = chance.randrange(1, 8 * MIB)
                file.truncate(size)
                for _ in range(chance.randrange(4)):
                    os.pwrite(file.fileno(), chance.randbytes(chance.randrange(9000)), chance.randrange(size))
            elif kind == "comb":
                for page in range(chance.randrange(200)):
                    os.pwrite(file.fileno(), chance.randbytes(9), 2 * page * PAGE)
            elif kind == "reserved":
                os.posix_fallocate(file.fileno(), 0, chance.randrange(1, MIB // 2))
            elif kind == "clone" and files:
                with open(chance.choice(files), "rb") as original:
                    os.copy_file_range(original.fileno(), file.fileno(), MIB)
            else:
                file.write(chance.randbytes(chance.choice((0, 1, 511, 512, PAGE, chance.randrange(MIB)))))


def _decorate(path: bytes, chance: Random, is_plain: bool) -> None:
    mode = os.lstat(path).st_mode
    os.lchown(path, chance.choice((0, 70, 4_000_000_000)), chance.choice((0, 71, 3_000_000)))
    attributes = {} if is_plain and stat.S_ISLNK(mode) else {b"trusted.overlay.opaque": b"y"}
    if not stat.S_ISLNK(mode):
        os.chmod(path, chance.randrange(0o10000))
        attributes[b"system.posix_acl_access"] = acl(chance.randrange(99_999))
    if stat.S_ISDIR(mode):
        attributes |= {b"system.posix_acl_default": acl(5), b"user.empty": b""}
    if stat.S_ISREG(mode):
        value = chance.randbytes(chance.choice((1, 300, 3000)))
        attributes |= {b"security.capability": _CAPABILITY, b"user.a" if is_plain else b"user.\xff": value}
    for name, value in attributes.items():
        if chance.random() < 0.3:
            os.setxattr(path, name, value, follow_symlinks=False)
    os.utime(path, ns=(0, chance.randrange(-(10**18), 4 * 10**18)), follow_symlinks=False)


def fill(root: Path, chance: Random, file_bytes: int) -> None:
    """Add files of one size until the volume has no space or no inodes."""
    content = chance.randbytes(file_bytes)
    with until_full():
        for number in itertools.count():
            (root / f"filler{number // 1000}").mkdir(exist_ok=True)
            (root / f"filler{number // 1000}" / str(number)).write_bytes(content)


def describe(root: Path) -> Description:
    """Return everything that a copy of a directory has to keep."""
    found: Description = {}
    first_names: dict[int, bytes] = {}
    with chdir(root):
        for path in sorted(subprocess.check_output(["find", ".", "-print0"]).split(b"\0")[:-1]):
            status = os.lstat(path)
            names = [each for each in os.listxattr(path, follow_symlinks=False) if "SGI_ACL" not in each]
            found[path] = {
                "mode": oct(status.st_mode),
                "owner": (status.st_uid, status.st_gid),
                "time": status.st_mtime_ns,
                "device": status.st_rdev,
                "first name": first_names.setdefault(status.st_ino, path),
                **{name: os.getxattr(path, name, follow_symlinks=False) for name in names},
            }
            if stat.S_ISLNK(status.st_mode):
                found[path]["target"] = os.readlink(path)
            elif stat.S_ISREG(status.st_mode):
                with open(path, "rb") as file:
                    found[path]["content"] = hashlib.file_digest(file, "sha1").hexdigest()
    return found


def assert_equal(root: Path, expected: Description) -> None:
    found = describe(root)
    for path in sorted({*found, *expected}):
        differing = found.get(path, {}).items() ^ expected.get(path, {}).items()
        assert not differing, f"{path[-100:]!r} differs: {str(differing)[:500]}"
