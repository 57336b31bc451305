"""The part of `steer status` for a machine of a cluster."""

from __future__ import annotations

import time

import click
from steer.columns import cells
from steer.output import printers

from host import startup
from host.membership.store_alarms import read_alarms
from host.recovery import observation
from host.settings import PKI, MachineSettings


def show_services(known: MachineSettings) -> bool:
    """Print the services of this machine, and its problems with their remedies; return whether it is healthy."""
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
    if problem := observation.describe(known):
        click.echo(f"\nerror: {problem}", err=True)
        return False
    if known.is_control_plane and (alarms := read_alarms([known.address], PKI)):
        click.echo("\n" + "\n".join(alarms), err=True)
        return False
    if not states or not all(state.pid for state in states):
        click.echo("\nSome services are not running; steer start starts them.", err=True)
        return False
    return True
