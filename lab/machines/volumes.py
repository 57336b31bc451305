"""Volumes of stopped machines: what the kernel still holds of them."""

from __future__ import annotations

from pathlib import Path

from host.plan import common_flags
from host.subprocesses import run


def release(folder: Path, *, only_devices: bool = False) -> None:
    """Detach the volumes of all stopped machines below a folder, and wait until their files are complete.

    Args:
        folder: a lab's, or a machine's.
        only_devices: whether to leave out machines whose volumes are released without this, as the last mount ends.

    Raises:
        CommandFailed: volumes are still in use.
    """
    name = common_flags.BLOCK_DEVICES if only_devices else "pool.img"
    for found in (*folder.glob(f"volumes/{name}"), *folder.glob(f"machines/*/volumes/{name}")):
        run(*common_flags.volumes_cleanup(found.parent))
