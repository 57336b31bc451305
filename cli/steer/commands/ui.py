"""`steer ui`."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

import click

from steer import session
from steer.errors import CommandError
from steer.flags.params import Command

if TYPE_CHECKING:
    from steersman.client import Api

EPILOG = """\b
Examples:
  steer ui
  steer ui deploy -n shop
\b
The keys follow k9s:
  :  another kind     /  filter      Enter  pods of the object   Escape  back
  w  why              t  tree        y  manifest                 ctrl-d  delete
  l  logs             s  shell       0  all namespaces           q       quit
"""


@click.command(cls=Command, epilog=EPILOG)
@click.argument("kind", default="pods")
@session.namespace_option
@click.pass_context
def command(ctx: click.Context, kind: str, namespace: str | None) -> None:
    """Show the cluster in the terminal, live and by keys."""

    async def work(api: Api) -> None:
        try:
            from steer.ui.app import ClusterApp, own_command
        except ModuleNotFoundError as error:
            if error.name != "textual":
                raise
            raise CommandError(
                f"this needs the Python package textual: {sys.executable} -m pip install textual"
            ) from None
        from steersman._client import versions

        from steer.dashboard.data.live_kinds import LiveKinds

        await versions.of_server(api)
        api.wait_for_server = True
        given = session.global_options_of(ctx)
        flags = [
            *(["--config", str(given.config)] if given.config else []),
            *(["--context", given.context] if given.context else []),
        ]
        live = LiveKinds(api)
        try:
            await ClusterApp(api, live, kind, api.namespace, own_command(flags)).run_async()
        finally:
            await live.close()

    session.run(ctx, namespace, work)
