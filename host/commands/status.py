"""The part of `steer status` for a machine of a cluster."""

from __future__ import annotations

import time

import click


def show_services() -> bool:
    """Print the services of this machine; return False if it is not part of a cluster.

    Raises:
        SettingsError: its settings are damaged.
        SystemExit: a service does not run, the store has an alarm, or the address of the computer has changed.
    """
    from steer.columns import cells
    from steer.output import printers

    from host import address_change, settings, startup
    from host.membership.store_alarms import read_alarms
    from host.settings import PKI

    known = settings.read()
    if known is None:
        return False
    services = startup.service_manager(known)
    states = services.states()
    role = "control plane and node" if known.is_control_plane else "node"
    click.echo(
        f"{known.name} ({known.address}): {role} of the cluster {known.cluster.name!r}, run by {services.name}\n"
    )
    rows = [
        [
            state.name,
            state.state.upper(),
            cells.duration(max(0, int(time.time() - state.since))) if state.since else "-",
            services.logs_command(state.name),
        ]
        for state in states
    ]
    click.echo(printers.format_table(["SERVICE", "STATE", "FOR", "LOG"], rows))
    if problem := address_change.describe(known):
        click.echo(f"\nerror: {problem}", err=True)
        raise SystemExit(1)
    if known.is_control_plane and (alarms := read_alarms([known.address], PKI)):
        click.echo("\n" + "\n".join(alarms), err=True)
        raise SystemExit(1)
    if not states or not all(state.pid for state in states):
        click.echo("\nSome services are not running; steer start starts them.", err=True)
        raise SystemExit(1)
    return True
