"""`/var/log/pods` and `/var/log/containers`: read-only mounts of two directories of the node agent.

The files stay below the agent's root, where running containers write and the archive takes them by a rename. A link
would not do, because a collector mounts only `/var/log`.
"""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

from steersman._base import mount_table

from component_base import mounts

DIRECTORY = Path("/var/log")
LOGS = "logs"
LINKS = "log-links"
_TARGETS = {LOGS: "pods", LINKS: "containers"}


def mount(root: Path, directory: Path) -> None:
    """Show the logs of the agent with this root in a directory. Idempotent. Raises OSError."""
    for name, shown in _TARGETS.items():
        source = root / name
        target = directory / shown
        source.mkdir(exist_ok=True)
        source.chmod(0o750 if name == LOGS else 0o755)
        target.mkdir(0o755, parents=True, exist_ok=True)
        if not target.samefile(source):
            _unmount(source, target)
            mounts.bind(str(source), target, read_only=True)


def unmount(root: Path, directory: Path) -> None:
    """Undo `mount`. Files and mounts of other programs stay. Idempotent. Raises OSError."""
    for name, shown in _TARGETS.items():
        _unmount(root / name, directory / shown)
        with suppress(OSError):
            (directory / shown).rmdir()


def _unmount(source: Path, target: Path) -> None:
    """Remove the mount of a source, even if the source has been moved aside or deleted since."""
    target = target.resolve()
    roots = [each.root.removesuffix("//deleted") for each in mount_table.entries() if each.target == str(target)]
    if roots and (Path(roots[-1]).parts[-2:] == source.parts[-2:] or (source.exists() and target.samefile(source))):
        mount_table.unmount(target)
