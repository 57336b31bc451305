"""The state file of a lab: its size and settings, from which later commands restore it."""

from __future__ import annotations

import fcntl
import json
import re
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path

from steersman._base import atomic_file, formats

from host.errors import ClusterError
from host.plan.cluster_settings import UP, ClusterSettings
from lab import network
from lab.layout import ROOT, Lab

VERSION_KEY = "format_version"
# Such labs had no way out, no cloud provider and no registry.
_SETTINGS_OF_VERSION_0 = {"offline": True, "cloud": False, "registry_port": 0}


class LabBusy(ClusterError):
    """Another command is starting or stopping this lab."""

    def __init__(self, lab: Lab) -> None:
        super().__init__(f"another command is at work on the cluster {lab.name!r}; try again when it is done")


@contextmanager
def locked(lab: Lab) -> Iterator[None]:
    """Lock the lab against concurrent commands.

    Raises:
        LabBusy: another command holds it.
    """
    lab.base.mkdir(mode=0o755, parents=True, exist_ok=True)
    path = lab.base / f".{lab.name}.lock"
    with path.open("w") as file:
        try:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError as error:
            raise LabBusy(lab) from error
        try:
            yield
        finally:
            path.unlink(missing_ok=True)
            for folder in (lab.base, ROOT.parent):
                # Stays unless it is empty: other labs may live there.
                with suppress(OSError):
                    folder.rmdir()


def write(lab: Lab, settings: ClusterSettings) -> None:
    """Write the size and settings of a lab."""
    size = {"name": lab.name, "nodes": lab.count, "control_planes": lab.control_planes}
    atomic_file.write(lab.state, json.dumps({VERSION_KEY: formats.LAB_STATE.version, **size, **settings.to_stored(UP)}))


def read(lab: Lab) -> tuple[Lab, ClusterSettings] | None:
    """Return the recorded lab with this name; None if there is none.

    Raises:
        UnsupportedFormat: a newer release has written it, or it is damaged.
    """
    try:
        recorded, settings = parse(lab.state.read_text(), lab.state)
        if format_version(lab.state) == 0:
            settings = _with_flags_of_version_0(lab, settings)
        return replace(recorded, name=lab.name, base=lab.base), settings
    except OSError:
        return None
    except ValueError as error:
        # With default settings the lab might start without some nodes, or on another store.
        reason = f"it is damaged ({error}). Repair it, or delete the lab and its data with steer down --name {lab.name}"
        raise formats.UnsupportedFormat(lab.state, reason) from error


def _with_flags_of_version_0(lab: Lab, settings: ClusterSettings) -> ClusterSettings:
    """Add the settings that version 0 recorded only in the command lines of its services."""
    try:
        commands = lab.control.supervisor_config.read_text()
    except FileNotFoundError:
        return settings
    grace = re.search(r" --node-monitor-grace-period=(\S+)", commands)
    level = re.search(r" -m apiserver .* --log-level=(\w+)", commands)
    return replace(
        settings,
        etcd=" -m store " not in commands and "[program:store]" in commands,
        node_grace_s=float(grace[1])
        if grace and float(grace[1]) != settings.timers.lease_grace_s
        else settings.node_grace_s,
        log_level=level[1] if level else settings.log_level,
    )


def format_version(file: Path) -> int | None:
    """Return the format version of a state file; None if it is missing or damaged. `write` makes it the current one.

    Raises:
        UnsupportedFormat: a newer release has written it.
    """
    try:
        return _check_version(json.loads(file.read_text()), file)
    except (OSError, ValueError):
        return None


def _check_version(content: object, where: Path | str) -> int:
    if not isinstance(content, dict):
        raise ValueError("not an object")
    # Only version 0 has this key.
    return formats.LAB_STATE.check(content.get(VERSION_KEY), where, unmarked=0 if "complete" in content else 1)


def parse(text: str, where: Path | str = "lab.json") -> tuple[Lab, ClusterSettings]:
    """Return the lab and the settings in a state file of this release or an earlier one; `where` names it.

    Raises:
        ValueError: it is damaged.
        UnsupportedFormat: a newer release has written it.
    """
    try:
        content = json.loads(text)
        if _check_version(content, where) == 0:
            content |= _SETTINGS_OF_VERSION_0
        # A lab from before this setting keeps its mode.
        settings = ClusterSettings.from_stored({"proxy_mode": "iptables", **content}, UP)
        controls = int(content.get("control_planes", 1))
        return Lab(content["name"], int(content["nodes"]), control_planes=controls), settings
    except (KeyError, TypeError) as error:
        raise ValueError(f"incomplete: {error}") from error


def has_remains(lab: Lab) -> bool:
    """Return whether files or network namespaces of a lab exist."""
    return lab.home.exists() or bool(network.namespaces(lab.namespace_prefix))
