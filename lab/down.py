"""Deletion of a lab, also after an incomplete start."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

from steersman import config
from steersman._base import file_tree

from host.subprocesses import CommandFailed
from lab import network
from lab.layout import Lab
from lab.machines import process_tree, volumes
from lab.virtual import process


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
