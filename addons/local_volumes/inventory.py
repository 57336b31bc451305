"""The contents of a pool as text, whether its driver runs or not."""

from __future__ import annotations

from pathlib import Path

from steersman import quantity
from steersman.rules.volumes.local_volumes import CLAIM, is_temporary_id

from addons.local_volumes.pool import Pool, clean_up
from addons.local_volumes.records import Record, is_id, read_origin
from component_base import mounts

_KINDS = {"volumes": "volume", "snapshots": "snapshot", "deleted": "deleted volume"}


def describe(root: Path) -> list[str]:
    """Return a line for each volume and snapshot. Raises PoolError, UnsupportedFormat and OSError."""
    if not (root / "pool.img").exists():
        return []
    if mounts.is_mount(root / "pool"):
        return _lines(root / "pool")
    pool = Pool(root, 0)
    try:
        return _lines(root / "pool")
    finally:
        pool.close()
        clean_up(root)


def _lines(top: Path) -> list[str]:
    return [
        f"{kind} {_summary(folder)}"
        for name, kind in _KINDS.items()
        for folder in sorted((top / name).glob("*"))
        if is_id(folder.name) and not is_temporary_id(folder.name)
    ]


def _summary(folder: Path) -> str:
    try:
        record = Record.read(folder)
    except (OSError, ValueError, TypeError):
        return f"{folder.name}, whose record cannot be read"
    claim = read_origin(folder).get(CLAIM)
    return f"{record.name}, {quantity.show(record.bytes, binary=True)}" + (f", of the claim {claim}" if claim else "")
