"""`steer rollback`."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import click
from steersman.client import Api

from steer import session
from steer.flags.params import Command
from steer.helm.chart_flags import install_options

EPILOG = """\b
Examples:
  steer rollback web            to the last successful revision before the newest
  steer rollback web 3          to revision 3 of steer history web
"""


@click.command(cls=Command, epilog=EPILOG)
@click.argument("name")
@click.argument("revision", type=click.IntRange(0), default=0)
@session.namespace_option
@install_options()
@click.pass_context
def command(ctx: click.Context, /, name: str, revision: int, namespace: str | None, **flags: Any) -> None:
    """Roll back a release to an earlier revision, which becomes its newest one."""
    from steer.helm import chart_change, release_history
    from steer.helm.release import PENDING, check_name, find
    from steer.helm.release_installer import Installer
    from steer.helm.release_lock import lock

    check_name(name)

    async def work(api: Api) -> None:
        async with lock(api, name) as held:
            history = await release_history.require(api, name)
            chosen = find(history, revision)
            release = replace(
                chosen,
                revision=history[-1].revision + 1,
                status=PENDING,
                description=f"rolled back to revision {chosen.revision}",
            )
            await Installer(api, held, chart_change.options_of(flags)).install(release, history, "rollback")

    session.run(ctx, namespace, work)
