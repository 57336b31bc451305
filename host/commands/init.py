"""`steer init`."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING

import click
from steer.errors import CommandError

from host.commands.errors import explained
from host.commands.setting_options import data_dir_option, given, ipv6_address_option, setting_options
from host.plan.cluster_settings import FLAGS, INIT, ClusterSettings

if TYPE_CHECKING:
    from host.settings import MachineSettings

RESTORED = "Its objects are as they were saved. The backup has no data of volumes: steer get pvc -A shows lost claims."


def _addons(_context: click.Context, parameter: click.Parameter, value: str | None) -> tuple[str, ...]:
    from host.addons import catalog

    names = tuple(sorted({each.strip() for each in value.split(",")})) if value else ()
    try:
        catalog.check_names(names)
    except catalog.AddonError as error:
        raise click.BadParameter(str(error), param=parameter) from None
    return names


@click.command(
    epilog="""\b
Examples:
  steer init                             make this machine the first of a cluster
  steer init --address 10.0.0.1          if it has several addresses
  steer init --cluster-name production
  steer init --patient                   on a Raspberry Pi, or an emulated machine
  steer init --addons ingress,metrics    steer addons list shows them, and changes them later
  steer init --from-backup monday.backup  restore a cluster whose control planes are lost
"""
)
@click.option("--name", "node_name", metavar="NAME", help="Name of the node.  [default: the host name]")
@click.option(
    "--address",
    metavar="IP",
    help="Address for the other machines.  [default: the default route's; on Vagrant, the private network's]",
)
@ipv6_address_option
@data_dir_option()
@setting_options(INIT)
@click.option(
    "--addons",
    metavar="NAME,...",
    callback=_addons,
    help="Addons to enable on all control planes, such as ingress.  [default: none]",
)
@click.option(
    "--from-backup",
    type=click.Path(path_type=Path, dir_okay=False, exists=True),
    metavar="FILE",
    help="Restore the cluster that steer backup saved. Its other machines have to join again.",
)
@click.pass_context
def init(
    ctx: click.Context,
    /,
    node_name: str | None,
    address: str | None,
    ipv6_address: str | None,
    data_dir: Path | None,
    addons: tuple[str, ...],
    from_backup: Path | None,
    **values: object,
) -> None:
    """Make this machine the first of a cluster: a control plane that also runs pods.

    It prints the steer join commands that add more machines. It can be run again after a failure,
    and restarts stopped services. steer reset undoes it. On a control plane, --patient, --node-grace-period,
    --tls-san, --log-level, --log-export-url, --nfs, --pod-routing, --load-balancers and --history-size change the
    running cluster; the others stay.
    """
    from steersman.server import logs

    from host import backup, lock, settings
    from host import init as first_machine
    from host.addons import cluster as addon_cluster
    from host.commands import addons as addon_commands
    from host.commands import preflight
    from host.commands.admin import explain_sudo, save_context, steer_command
    from host.commands.start import start_member
    from host.commands.token import print_join_commands
    from host.data_directory import location
    from host.progress import Progress
    from host.recovery import new_store

    with explained(), lock.exclusive("steer init"):
        logs.configure("steer", level="error")
        known, cluster = settings.read(), given(values)
        data = location.choose_first(data_dir)
        if known is not None:
            location.attach(may_be_empty=not known.is_complete)
        if from_backup is not None:
            if known is not None or cluster:
                raise CommandError(
                    "--from-backup restores all settings, on a machine without a cluster; steer init alone continues "
                    "after a failure, and steer recover --from-backup restores over the cluster here"
                )
            cluster = backup.describe(from_backup).values_of(INIT)
        changes = {key: value for key, value in cluster.items() if FLAGS[key].is_changeable}
        chosen = _settings(known, node_name, address, ipv6_address, cluster)
        preflight.check(
            chosen.address,
            is_control_plane=True,
            is_running=known is not None,
            cluster=chosen.cluster,
            addons=addons,
            data=data,
        )
        location.create(data)
        if known is None or not known.is_complete:
            preflight.adopt_proxies()
        progress = Progress()
        if from_backup is not None:
            with progress.step(f"reading {from_backup}"):
                chosen = replace(chosen, generations=backup.generations_in(from_backup))
                backup.unpack(from_backup, chosen)
        with asyncio.Runner() as runner:
            changed = start_member(chosen, progress) if chosen.is_complete else []
            changed += first_machine.init(chosen, progress, runner, datetime.now(UTC))
            if addons:
                addon_commands.apply(chosen, progress, runner, enable=addons)
            if from_backup is not None:
                new_store.detach_copy(replace(chosen, is_complete=True), progress, runner)
                click.echo(RESTORED, err=True)
                # Their packages may be missing on this machine.
                addon_commands.warn(runner.run(addon_cluster.wait(chosen)))
            config = save_context(ctx, chosen)
            if known is not None and known.is_complete:
                what = f"restarted {', '.join(dict.fromkeys(changed))}" if changed else "nothing was changed"
                if changes:
                    runner.run(first_machine.change_settings(chosen, changes))
                    what = "run steer restart on each machine to apply the settings"
                click.echo(f"This machine is a control plane of the cluster {chosen.cluster.name!r}; {what}.")
                return
            click.echo(f"\nThe cluster {chosen.cluster.name!r} is up. steer uses it ({config}):\n")
            click.echo(f"  {steer_command()} get nodes\n")
            explain_sudo()
            runner.run(print_join_commands(chosen))


def _settings(
    known: MachineSettings | None,
    name: str | None,
    address: str | None,
    address_ipv6: str | None,
    cluster: dict[str, object],
) -> MachineSettings:
    """Return the settings of this machine: what it has, or what the flags say."""
    from host import addresses
    from host.commands.preflight import (
        check_new_networks,
        default_address,
        machine_address,
        machine_address_ipv6,
        machine_name,
    )
    from host.recovery import observation
    from host.settings import MachineSettings

    if known is not None:
        if known.is_joining and not known.is_complete:
            raise CommandError("this machine has an unfinished steer join; repeat it, or run steer reset first")
        if not known.is_control_plane:
            raise CommandError(f"this machine is a node of the cluster {known.cluster.name!r}; steer reset removes it")
        fixed = {key: value for key, value in cluster.items() if not FLAGS[key].is_changeable}
        wanted = replace(
            known,
            name=name or known.name,
            address=address or known.address,
            address_ipv6=address_ipv6 or known.address_ipv6,
            cluster=known.cluster.changed(fixed),
        )
        if known.is_complete:
            observation.check_local(known)
        elif not addresses.is_own(known.address):
            raise CommandError(
                f"this machine has an unfinished steer init at {known.address}, which it no longer has; "
                "run steer reset first"
            )
        _check_balancers(known.cluster, known.cluster.changed(cluster))
        if wanted != known:
            raise CommandError(
                f"this machine is a control plane of the cluster {known.cluster.name!r}, and keeps its settings; "
                "steer reset deletes them, with all data"
            )
        return known if known.is_complete else replace(known, cluster=known.cluster.changed(cluster))
    chosen = machine_address(address or default_address())
    settings = ClusterSettings().changed(cluster)
    check_new_networks(chosen, settings, cluster)
    own = machine_name(name)
    return MachineSettings(
        own, chosen, settings, members={own: chosen}, address_ipv6=machine_address_ipv6(chosen, address_ipv6, settings)
    )


def _check_balancers(before: ClusterSettings, after: ClusterSettings) -> None:
    """Refuse to add or remove a network of load balancers: the services and addons of a cluster depend on them."""
    if before.load_balancers.count("/") != after.load_balancers.count("/"):
        raise CommandError(
            f"--load-balancers can replace the networks of this cluster ({before.load_balancers or 'none'}), "
            "but not add or remove one"
        )
