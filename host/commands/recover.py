"""`steer recover`."""

from __future__ import annotations

import asyncio
import shlex
from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

import click
from steer.errors import USAGE, CommandError

from host.commands.errors import explained
from host.commands.setting_options import ipv6_address_option

if TYPE_CHECKING:
    from host.membership.join_token import JoinToken
    from host.recovery.accidents import Observation
    from host.recovery.new_store import Outcome
    from host.settings import MachineSettings


@click.command(
    epilog="""\b
Examples:
  steer recover                          after expired certificates or a changed address, or to join the store again
  steer recover --server 10.0.5.1        if the control planes have moved; this one is repaired already
  steer recover --new-cluster            on a survivor, if the majority of control planes is lost
  steer recover --from-backup monday.backup
"""
)
@click.option("--server", metavar="IP", help="New address of a control plane, or several separated by commas.")
@click.option("--address", metavar="IP", help="New address of this machine.  [default: as before, if it still has it]")
@ipv6_address_option
@click.option(
    "--new-cluster", is_flag=True, help="Make this control plane the only member of the store, with its data."
)
@click.option(
    "--from-backup",
    type=click.Path(path_type=Path, dir_okay=False, resolve_path=True),
    metavar="FILE",
    help="Make it the only member, with the objects that steer backup saved.",
)
@click.option("--yes", is_flag=True, help="Do not ask for confirmation.")
@click.pass_context
def recover(
    ctx: click.Context,
    server: str | None,
    address: str | None,
    ipv6_address: str | None,
    new_cluster: bool,
    from_backup: Path | None,
    yes: bool,
) -> None:
    """Repair this machine in place. Its volumes and images stay, and so do running containers.

    steer status names the accident and its command. --new-cluster and --from-backup ask first, and save a copy of the
    store; the other control planes then run steer recover. It can be run again after a failure or an interruption.
    """
    from steersman.server import logs

    from host import lock
    from host.commands import preflight
    from host.commands.start import complete_settings
    from host.recovery.accidents import FROM_BACKUP, NEW_CLUSTER

    with explained(), lock.exclusive("steer recover"):
        logs.configure("steer", level="error")
        if new_cluster and from_backup is not None:
            raise CommandError("--new-cluster and --from-backup exclude each other", USAGE)
        known = complete_settings()
        servers = parse_servers(server) if server is not None else []
        preflight.check_configuration()
        wanted = with_addresses(known, servers, address, ipv6_address)
        try:
            if new_cluster or from_backup is not None:
                command = f"{FROM_BACKUP} {shlex.quote(str(from_backup))}" if from_backup else NEW_CLUSTER
                _replace_store(ctx, known, wanted, from_backup, servers, command + _server_flag(servers), yes=yes)
            elif known.is_store_replaced:
                _replace_store(ctx, known, wanted, None, servers, known.recovery, yes=yes)
            else:
                repair(ctx, known, wanted, servers)
        except OSError as error:
            raise CommandError(f"{error}; resolve that, and repeat the command") from error


def parse_servers(text: str) -> list[str]:
    """Return the IPv4 addresses of the control planes that the user has named. Raises CommandError."""
    import socket

    try:
        hosts = [each.strip().removesuffix(":6443") for each in text.split(",")]
        return [str(socket.getaddrinfo(each, None, socket.AF_INET)[0][4][0]) for each in hosts]
    except (OSError, UnicodeError):
        raise CommandError(f"invalid control plane {text!r}; expected an address such as 10.0.0.1", USAGE) from None


def with_addresses(
    known: MachineSettings, servers: Sequence[str], address: str | None, address_ipv6: str | None
) -> MachineSettings:
    """Return the settings with the addresses that this machine has now. Raises CommandError."""
    from host import addresses
    from host.commands import preflight
    from host.plan.common_flags import APISERVER_PORT

    if address is None and not addresses.is_own(known.address):
        address = addresses.towards(servers[0], APISERVER_PORT) if servers else addresses.main_address()
        if not address:
            raise CommandError(f"this machine no longer has {known.address}; name its new address with --address")
    chosen = preflight.machine_address(address or known.address)
    if chosen != known.address:
        if not addresses.is_own(chosen):
            raise CommandError(f"this machine does not have the address {chosen}; see ip address")
        preflight.check_cluster_networks(chosen, known.cluster)
    if address_ipv6 is None and known.address_ipv6 in addresses.ipv6_beside(chosen):
        address_ipv6 = known.address_ipv6
    return replace(
        known, address=chosen, address_ipv6=preflight.machine_address_ipv6(chosen, address_ipv6, known.cluster)
    )


def repair(
    ctx: click.Context,
    known: MachineSettings,
    wanted: MachineSettings,
    servers: Sequence[str],
    token: JoinToken | None = None,
) -> None:
    """Repair this machine without a new store, and report the result."""
    from host.progress import Progress
    from host.recovery.accidents import FROM_BACKUP, NEW_CLUSTER, RECOVER
    from host.recovery.quorum import NoQuorum
    from host.recovery.repair import Repair

    progress = Progress()
    if known.recovery.startswith((FROM_BACKUP, NEW_CLUSTER)) and not known.is_store_replaced:
        progress.warn(f"cancelling {known.recovery}, which had not replaced the store")
    command = RECOVER + _server_flag(servers)
    command += f" --address {wanted.address}" if wanted.address != known.address else ""
    try:
        with asyncio.Runner() as runner:
            chosen = Repair(known, wanted, servers, command, progress, runner, token).run()
    except NoQuorum as error:
        raise CommandError(f"this machine runs at {wanted.address}, but {error}") from error
    finally:
        _update_context(ctx, known)
    if chosen is None:
        click.echo("This machine needs no repair.")
        return
    click.echo(f"\nThe node {chosen.name} ({chosen.address}) is ready in the cluster {chosen.cluster.name!r}.")
    if chosen.is_control_plane and chosen.address != known.address and not servers:
        click.echo(f"On machines that no longer find a control plane, run: {RECOVER} --server {chosen.address}")


def _server_flag(servers: Sequence[str]) -> str:
    return f" --server {','.join(servers)}" if servers else ""


def _replace_store(
    ctx: click.Context,
    known: MachineSettings,
    wanted: MachineSettings,
    file: Path | None,
    servers: Sequence[str],
    command: str,
    *,
    yes: bool,
) -> None:
    from host.progress import Progress
    from host.recovery.new_store import NewStore

    if not known.is_control_plane:
        raise CommandError("this machine is not a control plane; run the command on one")
    try:
        with asyncio.Runner() as runner:
            outcome = NewStore(known, wanted, file, servers, command, Progress(), runner).run(
                partial(_ask, known, file, yes)
            )
    finally:
        _update_context(ctx, known)
    _report(outcome)


def _ask(known: MachineSettings, file: Path | None, yes: bool, seen: Observation) -> None:
    from steer.output.confirmation import confirm

    if file is not None:
        effect = f"All objects of {known.cluster.name!r} return to their state in {file}. Volumes keep their data."
    elif seen.is_superseded:
        effect = f"All changes since the recovery on {seen.newest[1]}, which does not answer, are lost."
    else:
        effect = "Changes that only the other control planes have stored are lost."
    click.echo(f"{known.name} becomes the only control plane, after a copy of its store is saved. {effect}", err=True)
    confirm("Continue?", yes=yes)


def _report(outcome: Outcome) -> None:
    from host.membership.shared_keys import FILES
    from host.recovery.accidents import FROM_BACKUP, RECOVER
    from host.recovery.store_directory import BACKUP
    from host.settings import PKI

    chosen = outcome.settings
    click.echo(f"\nThe cluster {chosen.cluster.name!r} runs with the control plane {chosen.name}.")
    if (outcome.saved / BACKUP).exists():
        click.echo(f"To return to its former objects: {FROM_BACKUP} {outcome.saved / BACKUP}")
    elif (outcome.saved / "member").exists():
        click.echo(f"The files of its former store are in {outcome.saved}.")
    click.echo("Volumes that its objects do not know appear in steer get pv as orphan-ID.")
    click.echo(f"On each other control plane, run: {RECOVER} --server {chosen.address}")
    for name in outcome.former:
        click.echo(f"If {name} is lost for good, run: steer delete node {name}")
    problems = [
        f"the apiserver {each} still serves the former store, because it runs an earlier release or does not reach "
        f"this machine; run {RECOVER} --server {chosen.address} there, or switch it off"
        for each in outcome.unfenced
    ]
    problems += [
        f"the backup has another {name}; copy {PKI / name} to any other control plane before it joins again"
        for name in FILES
        if not name.endswith(".crt") and (outcome.saved / name).exists()
    ]
    if chosen.cluster.etcd and not (outcome.saved / BACKUP).exists():
        problems.append("the revision of etcd may have gone back; run steer restart on all other machines")
    if problems:
        raise CommandError("\n  ".join(["the store is replaced, so do not repeat this command; but", *problems]))


def _update_context(ctx: click.Context, before: MachineSettings) -> None:
    from host import settings
    from host.commands.admin import save_context

    chosen = settings.read()
    if chosen is not None and chosen.is_control_plane and chosen != before:
        save_context(ctx, chosen)
