"""`steer upgrade`."""

from __future__ import annotations

from typing import Any

import click
from steersman.client import Api

from steer import session
from steer.errors import NOT_FOUND, CommandError
from steer.flags.params import Command
from steer.helm.chart_flags import chart_options, former_values_options, install_options

EPILOG = """\b
Examples:
  steer upgrade web ./chart                        keeps the values of the release
  steer upgrade web ./chart --reuse-values --set image.tag=3
  steer upgrade web ./chart --install --wait       install the release if it does not exist
  steer diff web ./chart                           show the changes first
"""


@click.command(cls=Command, epilog=EPILOG)
@click.argument("name")
@click.argument("chart", type=click.Path())
@session.namespace_option
@click.option("-i", "--install", is_flag=True, help="Install the release if it does not exist.")
@chart_options("-f", "--values")
@former_values_options()
@install_options()
@click.pass_context
def command(
    ctx: click.Context,
    /,
    name: str,
    chart: str,
    namespace: str | None,
    install: bool,
    **flags: Any,
) -> None:
    """Upgrade a release to another version of its chart, or to other values.

    Given values replace the release's values; without any, the release keeps its own. Objects that the new version
    lacks are deleted.
    """
    from steer.helm import chart_change, release_history
    from steer.helm.helm import Helm
    from steer.helm.release import check_name, current
    from steer.helm.release_installer import Installer
    from steer.helm.release_lock import lock

    check_name(name)
    helm = Helm()

    async def work(api: Api) -> None:
        async with lock(api, name) as held:
            history = await release_history.read(api, name)
            if not history and not install:
                raise CommandError(
                    f"release {name} not found; install it with steer install, or add --install", NOT_FOUND
                )
            verb = "install" if current(history) is None else "upgrade"
            release = await chart_change.next_revision(api, helm, name, chart, history, flags)
            await Installer(api, held, chart_change.options_of(flags)).install(release, history, verb)

    session.run(ctx, namespace, work)
