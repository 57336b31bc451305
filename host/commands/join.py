"""`steer join`."""

from __future__ import annotations

import asyncio
import sys
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING

import click
from steer.errors import CommandError

from host.commands.errors import explained
from host.commands.setting_options import data_dir_option, ipv6_address_option
from host.plan.cluster_settings import ClusterSettings

if TYPE_CHECKING:
    from host.membership.join_token import JoinToken
    from host.settings import MachineSettings


@click.command(
    epilog="""\b
Examples:
  steer join 10.0.0.1 abcdef.0123456789abcdef.A8Jk...     as steer init or steer token create printed it
  steer join 10.0.0.1 - <token           hidden from other users, who can see command lines
"""
)
@click.argument("server")
@click.argument("token")
@click.option("--name", metavar="NAME", help="Name of the node.  [default: the host name]")
@click.option(
    "--address", metavar="IP", help="Address for the other machines.  [default: the address of the route to SERVER]"
)
@ipv6_address_option
@data_dir_option()
@click.pass_context
def join(
    ctx: click.Context,
    server: str,
    token: str,
    name: str | None,
    address: str | None,
    ipv6_address: str | None,
    data_dir: Path | None,
) -> None:
    """Add this machine to the cluster of SERVER, the address of a control plane (or several, separated by commas).

    TOKEN decides whether it becomes a node or also a control plane; "-" reads it from standard input. Nothing is
    changed until the cluster has accepted it. It can be run again after a failure; steer reset undoes it.
    A node whose certificates have expired joins again in place, with its volumes.
    """
    from steersman.server import logs

    from host import lock, settings
    from host.commands import preflight
    from host.commands.admin import explain_sudo, save_context
    from host.data_directory import location
    from host.membership import join as joining
    from host.membership.join_token import JoinToken
    from host.progress import Progress

    with explained(), lock.exclusive("steer join"):
        logs.configure("steer", level="error")
        # Command lines are visible to other users of a computer.
        parsed = JoinToken.parse(sys.stdin.readline() if token == "-" else token)
        known = settings.read()
        data = location.choose_first(data_dir)
        if known is not None:
            location.attach(may_be_empty=not known.is_complete)
        if known is not None and known.is_complete:
            _join_again(ctx, known, server, parsed, name, address, ipv6_address)
            return
        servers = [each.strip().removesuffix(":6443") for each in server.split(",")]
        chosen = _settings(known, servers, parsed, name, address)
        preflight.check(
            chosen.address,
            is_control_plane=parsed.encryption is not None,
            is_running=known is not None,
            cluster=ClusterSettings(),
            data=data,
        )
        progress, now = Progress(), datetime.now(UTC)
        with asyncio.Runner() as runner:
            with progress.step(f"asking the cluster at {server}"):
                invitation = runner.run(
                    joining.inquire(chosen.servers, parsed, chosen.name, now, is_known=known is not None)
                )
            preflight.check_cluster_networks(chosen.address, invitation.cluster)
            preflight.check_settings(invitation.cluster, is_control_plane=bool(invitation.keys))
            second = preflight.machine_address_ipv6(chosen.address, ipv6_address, invitation.cluster)
            if invitation.keys and known is None:
                preflight.check_addons(chosen.address, invitation.addons)
            preflight.adopt_proxies()
            location.create(data)
            joining.join(replace(chosen, address_ipv6=second), invitation, parsed, progress, runner, now)
        click.echo(f"\nThe node {chosen.name} is ready in the cluster {invitation.cluster.name!r}.")
        final = settings.read()
        if final is not None and final.is_control_plane:
            click.echo(f"steer uses the cluster here too ({save_context(ctx, final)}).")
            explain_sudo()
            if len(final.members) % 2 == 0:
                click.echo(
                    f"It has {len(final.members)} control planes. An even number adds no fault tolerance, so the "
                    "newest one gets its vote when another one joins."
                )


def _join_again(
    ctx: click.Context,
    known: MachineSettings,
    server: str,
    token: JoinToken,
    name: str | None,
    address: str | None,
    address_ipv6: str | None,
) -> None:
    """Repair a machine that has lost its connection to the token's cluster."""
    from steersman.server.pki import write_private

    from host.commands import preflight, recover
    from host.membership import join as joining
    from host.recovery import observation
    from host.settings import PKI

    is_same = name in (None, known.name) and joining.is_of_own_cluster(token)
    is_promotion = token.encryption is not None and not known.is_control_plane
    if not is_same or is_promotion or not observation.describe(known):
        raise CommandError(
            f"this machine is a member of the cluster {known.cluster.name!r} already; steer reset removes it. "
            "After an accident it joins the same cluster again, with its name and a token for its role"
        )
    servers = recover.parse_servers(server)
    preflight.check_configuration()
    wanted = recover.with_addresses(known, servers, address, address_ipv6)
    named = replace(known, members={}, apiservers=tuple(servers)).servers
    invitation = asyncio.run(joining.inquire(named, token, known.name, datetime.now(UTC), is_known=True))
    # The CA may have been renewed meanwhile.
    write_private(PKI / "ca.crt", invitation.authority)
    recover.repair(ctx, known, wanted, servers, token)


def _settings(
    known: MachineSettings | None, servers: list[str], token: JoinToken, name: str | None, address: str | None
) -> MachineSettings:
    from host import addresses
    from host.commands.preflight import check_servers, machine_address, machine_name
    from host.membership.join import check_repetition
    from host.plan.common_flags import APISERVER_PORT
    from host.settings import MachineSettings

    if not all(servers):
        raise CommandError("SERVER is the address of a control plane, or several separated by commas")
    check_servers(servers)
    chosen = address or addresses.towards(servers[0], APISERVER_PORT)
    if not chosen:
        raise CommandError(
            f"this machine has no route to {servers[0]!r}; SERVER is an address or host name, without https:// or port"
        )
    wanted = MachineSettings(machine_name(name), machine_address(chosen), apiservers=tuple(servers))
    if known is not None:
        check_repetition(known, token)
    if known is not None and (known.name, known.address) != (wanted.name, wanted.address):
        raise CommandError(
            f"this machine has an unfinished steer join as {known.name} ({known.address}); repeat it, "
            "or run steer reset first"
        )
    return wanted
