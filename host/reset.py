"""`steer reset`: makes this computer forget its cluster, with all data of it."""

from __future__ import annotations

import sys
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from steersman import config, errors
from steersman._base import file_tree, mount_table
from steersman._base.formats import UnsupportedFormat
from steersman.client import connect
from steersman.config import ConfigError

from component_base import log_mounts
from host import settings, startup
from host.data_directory import location
from host.errors import ClusterError
from host.membership.store_members import StoreMembers
from host.plan import common_flags
from host.plan.common_flags import DNS_ADDRESS
from host.recovery import observation, volumes
from host.services import http_proxy, manager
from host.settings import FILE, HOME, MANIFESTS, PKI, REGISTRIES, RESTORING, SHUTDOWN, SOCKETS, MachineSettings
from host.subprocesses import CommandFailed, run

ELECTION_S = 15.0
# The bridge of the pods, and the address of the node's DNS server. netproxy removes the rest.
_LINKS = (("link", "delete", "steer0"), ("address", "delete", f"{DNS_ADDRESS}/32", "dev", "lo"))


def has_control_plane_keys() -> bool:
    """Return whether this computer may change the store. Its control plane may be unfinished."""
    return all((PKI / name).exists() for name in ("store-ca.crt", "apiserver-store-client.pem", "admin.pem"))


def other_control_planes(chosen: MachineSettings) -> tuple[str, ...]:
    """Return the addresses of the other control planes.

    The settings have only those that existed when this machine joined.
    """
    known = list(chosen.apiservers)
    with suppress(ConfigError):
        known += [each.rpartition(":")[0] for each in config.load(PKI / "nodeagent.config").server.split(",")]
    others = [address for address in dict.fromkeys(known) if address != chosen.address]
    if working := _working_members([chosen.address, *others]):
        with suppress(CommandFailed):
            members = StoreMembers(working, PKI).all()
            others = [member.address for member in members if member.name not in ("", chosen.name)]
    return tuple(others)


def _working_members(servers: Sequence[str]) -> list[str]:
    """Return the members that have a leader. Requests to the others would be retried for a minute."""
    ends_s = time.monotonic() + ELECTION_S
    while True:
        answers = observation.ask_stores(servers)
        working = [address for address, each in answers.items() if each.has_leader]
        if working or len(answers) < 2 or time.monotonic() > ends_s:
            return working


def leave_store(chosen: MachineSettings, others: Sequence[str]) -> list[str]:
    """Remove the member of this computer from the store; return warnings.

    Args:
        chosen: the settings of this computer.
        others: addresses of the other control planes. Without any, the store ends with this computer.
    """
    if not others:
        return []
    # Its own member first: the others may be learners, which refuse requests.
    if not (working := _working_members([chosen.address, *others])):
        return [f"the store has no quorum, and keeps the member {chosen.address}; see steer status on a control plane"]
    members = StoreMembers(working, PKI)
    try:
        # By name, because another member may have the former address of this machine.
        for each in members.all():
            if each.name == chosen.name or (not each.name and each.address == chosen.address):
                members.remove(each.address)
        members.promote()
        voters = sum(member.is_voter for member in members.all())
    except CommandFailed as error:
        return [
            f"the store may keep the member {chosen.address} ({error.output.strip()}); on another control plane, "
            f"{StoreMembers(others, PKI).command('list')} shows its ID; remove it with member remove ID in place of "
            "member list"
        ]
    if voters % 2 == 0:
        return [f"{voters} control planes are left; an even number adds no fault tolerance, so add or reset one"]
    return []


def stop(chosen: MachineSettings | None) -> None:
    """Stop all services and containers. Idempotent.

    Raises:
        CommandFailed: a service did not stop.
    """
    machine = (chosen or MachineSettings("", "127.0.0.1")).machine
    services = manager.of_computer(machine, SHUTDOWN) if chosen is None else startup.service_manager(chosen)
    # Files of a newer release do not prevent a reset.
    with suppress(UnsupportedFormat):
        if chosen is not None and any(state.pid for state in services.states()):
            # The node agent would start the containers again.
            runtime = [program for program in chosen.node_programs if program.name == "containerd"]
            services.apply(runtime, log_level=chosen.cluster.log_level)
            _delete_containers(machine.containerd_socket)
    services.remove()
    log_mounts.unmount(machine.home / "nodeagent", log_mounts.DIRECTORY)


async def delete_node(chosen: MachineSettings, others: Sequence[str]) -> list[str]:
    """Delete the node from the cluster, if this computer may; return warnings.

    Args:
        chosen: the settings of this computer.
        others: addresses of the other control planes. Without any, the cluster ends with this computer.
    """
    by_hand = f"the node is still registered; as an administrator, run steer delete node {chosen.name}"
    if not has_control_plane_keys():
        return [by_hand]
    if not others:
        return []
    remaining = MachineSettings(chosen.name, chosen.address, chosen.cluster, tuple(others))
    async with connect(remaining.client("admin")) as api:
        api.wait_for_server = False
        try:
            await api.nodes.delete(chosen.name)
        except errors.NotFound:
            return []
        except errors.ApiError as error:
            return [f"{by_hand} ({error.message})"]
    return []


def delete_data(*, keep_volumes: bool = False) -> list[str]:
    """Delete files, rules and devices; return the places behind links and mounts whose files stay. Idempotent.

    Raises:
        OSError: a mount or a file cannot be removed.
    """
    with suppress(CommandFailed):
        run(*common_flags.volumes_cleanup(volumes.FOLDER))
    if keep_volumes:
        kept = _delete_beside_volumes()
    else:
        kept = [*_release_relocated([PKI, HOME, *sorted(HOME.glob("*"))]), *location.delete()]
        file_tree.remove(HOME)
    with suppress(CommandFailed):
        run(sys.executable, "-m", "netproxy", "--cleanup")
    for words in _LINKS:
        with suppress(CommandFailed):
            run("ip", *words)
    for folder in (RESTORING, SHUTDOWN, SOCKETS, PKI):
        file_tree.remove(folder)
    for file in (FILE, REGISTRIES, http_proxy.FILE):
        file.unlink(missing_ok=True)
    for folder in (MANIFESTS, FILE.parent, HOME.parent):
        # They stay if there is anything else in them.
        with suppress(OSError):
            folder.rmdir()
    return kept


def _delete_beside_volumes() -> list[str]:
    others = [each for each in sorted(HOME.glob("*")) if each != volumes.FOLDER]
    kept = _release_relocated([PKI, *others])
    for path in others:
        file_tree.remove(path)
    # The mounts of pods are gone now, so the volumes' file systems can be written out.
    run(*common_flags.volumes_cleanup(volumes.FOLDER))
    return kept


def check_volumes_can_stay() -> None:
    """Raise ClusterError if the data beside the volumes cannot be deleted."""
    location.attach()
    if _is_relocated(HOME):
        raise ClusterError(
            f"{HOME} is a link or a mount, behind which steer reset deletes nothing; run it without --keep-volumes, "
            f"and then put the directory volumes back at {volumes.FOLDER}"
        )


def _is_relocated(folder: Path) -> bool:
    if folder.is_symlink():
        return folder.is_dir()
    return folder.resolve() in mount_table.below(folder) and not (folder == HOME and location.is_mounted())


def _release_relocated(folders: Sequence[Path]) -> list[str]:
    """Return the data directories that a link or a mount has replaced. They may hold other files too."""
    places = [
        str(folder.resolve()) if folder.is_symlink() else f"the file system that was mounted at {folder}"
        for folder in folders
        if _is_relocated(folder)
    ]
    # The user will delete these places with rm, which would enter the mounts of pods.
    for folder in (*HOME.glob("nodeagent/*"), *HOME.glob("containerd-state/*")):
        mount_table.unmount_below(folder)
    return places


def _delete_containers(socket: Path) -> None:
    ctr = ("ctr", "--address", socket, "--namespace", "k8s.io")
    with suppress(CommandFailed):
        for task in run(*ctr, "task", "list", "--quiet").split():
            with suppress(CommandFailed):
                run(*ctr, "task", "delete", "--force", task)


def has_remains() -> bool:
    """Return whether files of a machine are here."""
    return location.CURRENT.is_symlink() or any(path.exists() for path in (FILE, PKI, HOME, RESTORING))


def read_settings() -> MachineSettings | None:
    """Return the settings of this computer; None even if they are damaged or too new: reset has to work then."""
    try:
        return settings.read()
    except (settings.SettingsError, UnsupportedFormat):
        return None
