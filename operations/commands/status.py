"""`steer status`."""

from __future__ import annotations

import click

from host.commands.errors import explained
from operations.choice import Effect
from operations.commands.options import name_option
from operations.resolution import resolve


@click.command(epilog="\b\nExamples:\n  steer status\n  steer status --name second")
@name_option()
@click.pass_context
def status(ctx: click.Context, name: str | None) -> None:
    """Show the services of a lab, or of this machine in an installed cluster, with their states and logs.

    Alarms of the store, such as a full disk, follow. The exit code is 1 if a service is down or there is an alarm.
    """
    with explained():
        if not resolve(ctx, name, Effect.READS).show_status():
            raise SystemExit(1)
