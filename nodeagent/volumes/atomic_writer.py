"""Atomic replacement of all files in a directory.

    volume/..2026_11_20_05_00_00.123456/key     the files
    volume/..data -> ..2026_11_20_05_00_00.123456
    volume/key -> ..data/key                    what containers read

A change writes a new directory and replaces `..data` by a rename, so readers see either all old or all new files. The
layout is Kubernetes', because programs watch `..data` for changes.
"""

from __future__ import annotations

import os
import stat
from collections.abc import Mapping
from contextlib import suppress
from datetime import datetime
from pathlib import Path

from steersman._base import file_tree

from nodeagent.container_files import read_head
from nodeagent.pod.config.volume_files import FileContent

DATA = "..data"
_FRESH = "..data_tmp"


def _holds(data: Path, wanted: Mapping[str, FileContent]) -> bool:
    """Return whether a directory has exactly these files."""
    if not data.is_dir():
        return not wanted
    found: set[str] = set()
    for folder, _, names in os.walk(data):
        for name in names:
            path = Path(folder, name)
            relative = str(path.relative_to(data))
            payload = wanted.get(relative)
            try:
                if payload is None or path.stat().st_mode & 0o7777 != payload.mode:
                    return False
                if read_head(path, len(payload.content) + 1) != payload.content:
                    return False
            except OSError:
                return False
            found.add(relative)
    return found == wanted.keys()


def _set_permissions(directory: Path, mode: int, group: int | None) -> None:
    if group is not None:
        os.chown(directory, -1, group)
        mode |= stat.S_ISGID
    directory.chmod(mode)


def write(volume: Path, files: Mapping[str, FileContent], now: datetime, *, group: int | None = None) -> bool:
    """Write exactly these files to the directory; return whether anything changed.

    Args:
        volume: an existing directory.
        files: files by relative path.
        now: time for the name of the new version.
        group: group that can read the files; None: root's.

    Raises:
        OSError: writing failed; readers still see the old files.
    """
    # Add read permission for the group, regardless of the mode.
    wanted = {
        path: FileContent(each.content, each.mode | 0o440 if group is not None else each.mode)
        for path, each in files.items()
    }
    link = volume / DATA
    if link.is_symlink() and _holds(link, wanted):
        return False
    old = str(link.readlink()) if link.is_symlink() else ""
    version = f"..{now:%Y_%m_%d_%H_%M_%S}.{now.microsecond:06d}"
    while (volume / version).exists():
        version += "0"
    fresh = volume / version
    fresh.mkdir(mode=0o755)
    for name, payload in sorted(wanted.items()):
        path = fresh / name
        path.parent.mkdir(mode=0o755, parents=True, exist_ok=True)
        descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
        with os.fdopen(descriptor, "wb") as file:
            file.write(payload.content)
            if group is not None:
                os.fchown(file.fileno(), -1, group)
            os.fchmod(file.fileno(), payload.mode)
    for directory, _, _ in os.walk(fresh):
        _set_permissions(Path(directory), 0o755, group)
    _set_permissions(volume, stat.S_IMODE(volume.stat().st_mode), group)
    (volume / _FRESH).unlink(missing_ok=True)
    (volume / _FRESH).symlink_to(version)
    (volume / _FRESH).rename(link)
    tops = {name.split("/", 1)[0] for name in wanted}
    for top in tops:
        visible = volume / top
        if not visible.is_symlink():
            visible.symlink_to(f"{DATA}/{top}")
    for entry in volume.iterdir():
        if entry.is_symlink() and not entry.name.startswith("..") and entry.name not in tops:
            entry.unlink()
    # Remove only folders of this volume, wherever the link points.
    if old.startswith("..") and "/" not in old and old not in ("..", version):
        with suppress(OSError):
            file_tree.remove(volume / old)
    return True
