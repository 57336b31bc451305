"""Deletion of a lab, also after an incomplete start."""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path

from steersman import config
from steersman._base import file_tree

from host.errors import ClusterError
from host.progress import Progress
from host.subprocesses import CommandFailed
from lab import network, state_file
from lab.layout import Lab
from lab.machines import process_tree, volumes
from lab.simulated import processes, state
from lab.simulated import up as simulated
from lab.virtual import process


def has_anything(name: str) -> bool:
    """Return whether this machine has a lab with a name, or its remains."""
    own = state.locate(name)
    if os.geteuid() != 0:
        return _is_simulated(own) or any(os.access(each.home, os.F_OK) for each in (own, Lab(name)))
    return _is_simulated(own) or state_file.has_remains(Lab(name))


def refuse_cluster_of_sudo_user(name: str) -> None:
    """Raise ClusterError if the user who ran sudo has a simulated cluster with a name."""
    user = os.environ.get("SUDO_USER", "")
    # pathlib raises an error for a user without a home directory.
    if user and os.access(os.path.expanduser(f"~{user}/.steer/lab/{name}/{state.FILE}"), os.F_OK):  # noqa: PTH111
        raise ClusterError(f"the cluster {name!r} is a simulated one of the user {user}; run the command without sudo")


def _is_simulated(lab: Lab) -> bool:
    # Its processes outlive the removal of its directory.
    return state.exists(lab) or processes.is_supervised(lab)


def delete(name: str, client_config: Path) -> None:
    """Lock and delete the lab with a name, whatever its driver is.

    Raises:
        ClusterError: the user may not delete it, or another command works on it.
    """
    own = state.locate(name)
    step = Progress().step(f"deleting the cluster {name!r}")
    if _is_simulated(own):
        with simulated.locked(own), step:
            simulated.take_down(own, client_config)
    elif os.geteuid() != 0:
        raise ClusterError(f"the cluster {name!r} is not simulated, so steer down must run as root; try sudo")
    else:
        with state_file.locked(Lab(name)), step:
            take_down(Lab(name), client_config)


def take_down(lab: Lab, client_config: Path, *, grace_s: float = 5.0) -> bool:
    """End all processes of a lab and remove its namespaces, mounts, cgroups, files and client configuration.

    Goes by what is there and not by what was written down, so that it also works after a crash at any point.
    Idempotent.

    Args:
        lab: the lab; only its name counts.
        client_config: the person's configuration file, from which the lab is taken.
        grace_s: seconds that services get to stop by themselves.

    Returns:
        Whether there was anything.
    """
    found = network.namespaces(lab.namespace_prefix)
    something = bool(found) or lab.home.exists()
    process_tree.end_lab(lab, grace_s=grace_s)
    # The uplink of virtual machines is in none of the namespaces.
    process.cut(lab.uplink)
    for namespace in found:
        network.remove(namespace)
    with suppress(CommandFailed):
        volumes.release(lab.home, only_devices=True)
    process_tree.remove_cgroups(lab.cgroup)
    file_tree.remove(lab.home)
    with suppress(config.ConfigError):
        config.remove(client_config, lab.name)
    return something
