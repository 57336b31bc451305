"""The snapshotter of a node's containerd: overlayfs, or `native` on a file system that overlayfs cannot write to.

Unpacked images and containers belong to one snapshotter, so a node keeps the one that it began with.
"""

from __future__ import annotations

import tomllib
from contextlib import suppress
from pathlib import Path

from host.runtime import toml_settings, trial

OVERLAY = "overlayfs"
NATIVE = "native"


def configured(home: Path) -> str:
    """Return the snapshotter in the configuration in a node's directory; empty if there is none."""
    with suppress(FileNotFoundError, tomllib.TOMLDecodeError):
        return str(toml_settings.parse((home / "containerd.toml").read_text()).get(trial.SNAPSHOTTER, ""))
    return ""


def choose(home: Path) -> str:
    """Return the snapshotter for a node's directory, which need not exist. Raises OSError."""
    # Any other one is from a drop-in, and ends with it.
    if (known := configured(home)) in (OVERLAY, NATIVE):
        return known
    root = home / "containerd"
    for name in (NATIVE, OVERLAY):
        if any(root.glob(f"io.containerd.snapshotter.v1.{name}/snapshots/*")):
            return name
    return OVERLAY if trial.can_mount_overlay(root) else NATIVE
