"""Makes a listing from restic's own records, for backups of the release 0.2.0.

Only `restic cat blob` prints hard links, devices and exact attributes, so each directory takes a call of restic.
"""

from __future__ import annotations

import base64
import json
import re
import stat
from collections.abc import Iterator
from datetime import datetime
from typing import Required, TypedDict

from addons.backup.mover.files.listing import Entry
from addons.backup.mover.files.tree import ACL_COPIES
from addons.backup.mover.restic import Restic

_TYPES = {
    "file": stat.S_IFREG,
    "dir": stat.S_IFDIR,
    "symlink": stat.S_IFLNK,
    "dev": stat.S_IFBLK,
    "chardev": stat.S_IFCHR,
    "fifo": stat.S_IFIFO,
    "socket": stat.S_IFSOCK,
}
# Bits of Go's os.FileMode.
_SPECIAL_BITS = {1 << 23: stat.S_ISUID, 1 << 22: stat.S_ISGID, 1 << 20: stat.S_ISVTX}
_ESCAPE = re.compile(rb"\\(x..|u.{4}|U.{8}|.)")


class _Attribute(TypedDict):
    name: str
    value: str | None


class _Node(TypedDict, total=False):
    name: Required[str]
    type: Required[str]
    mtime: Required[str]
    uid: Required[int]
    gid: Required[int]
    mode: int
    size: int
    links: int
    inode: int
    device_id: int
    device: int
    linktarget: str
    linktarget_raw: str
    extended_attributes: list[_Attribute]
    subtree: str


def count_directories(restic: Restic, snapshot: str) -> int:
    """Return the number of directories in a snapshot. Raises StepFailed."""
    with restic.stream("ls", "--json", "--no-lock", snapshot) as lines:
        return sum(json.loads(line).get("type") == "dir" for line in lines)


def entries(restic: Restic, snapshot: str) -> Iterator[Entry]:
    """Yield the listing of the one directory in a snapshot. Raises StepFailed."""

    def load(tree: str) -> list[_Node]:
        return json.loads(restic.run("cat", "--no-lock", "blob", tree))["nodes"] or []

    pending = [(b"", load(json.loads(restic.run("cat", "--no-lock", "snapshot", snapshot))["tree"])[0])]
    while pending:
        path, node = pending.pop()
        yield _to_entry(path, node)
        if node["type"] == "dir":
            prefix = path + b"/" if path else b""
            pending += ((prefix + _unquote(each["name"]), each) for each in reversed(load(node["subtree"])))


def _to_entry(path: bytes, node: _Node) -> Entry:
    mode = node.get("mode", 0)
    pairs = node.get("extended_attributes", ())
    attributes = sorted((each["name"].encode(), base64.b64decode(each["value"] or "")) for each in pairs)
    fraction = re.search(r"\.(\d+)", node["mtime"])
    seconds = int(datetime.fromisoformat(node["mtime"]).replace(microsecond=0).timestamp())
    return Entry(
        path=path,
        target=base64.b64decode(node.get("linktarget_raw", "")) or node.get("linktarget", "").encode(),
        attributes=tuple(each for each in attributes if each[0] not in ACL_COPIES),
        mode=_TYPES[node["type"]] | mode & 0o777 | sum(bit for flag, bit in _SPECIAL_BITS.items() if mode & flag),
        uid=node["uid"],
        gid=node["gid"],
        mtime_ns=seconds * 10**9 + (int(fraction[1].ljust(9, "0")) if fraction else 0),
        size=node.get("size", 0),
        device=node.get("device", 0),
        link_group=f"{node.get('device_id')}:{node.get('inode')}" if node.get("links", 1) > 1 else "",
    )


def _unquote(name: str) -> bytes:
    """Undo Go's strconv.Quote."""
    return _ESCAPE.sub(
        lambda found: found[0].decode("unicode_escape").encode("latin-1" if found[1][:1] == b"x" else "utf-8"),
        name.encode(),
    )
