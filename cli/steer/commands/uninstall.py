"""`steer uninstall`."""

from __future__ import annotations

import click
from steersman.client import Api

from steer import session
from steer.flags.params import DURATION, Command
from steer.output import printers
from steer.output.results import print_note

EPILOG = """\b
Examples:
  steer uninstall web
  steer uninstall web db -n shop --wait
"""


@click.command(cls=Command, epilog=EPILOG)
@click.argument("names", nargs=-1, required=True, metavar="NAME...")
@session.namespace_option
@click.option("--wait/--no-wait", default=False, help="Wait until the objects are deleted.")
@click.option(
    "--timeout",
    type=DURATION,
    default=300.0,
    metavar="DURATION",
    help="Time to wait for the deletion, and for each hook. (default: 5m)",
)
@click.option("--hooks/--no-hooks", default=True, help="Run the hooks of the chart.", show_default=True)
@click.option("--ignore-not-found", is_flag=True, help="Do not fail if the release does not exist.")
@click.pass_context
def command(
    ctx: click.Context,
    names: tuple[str, ...],
    namespace: str | None,
    wait: bool,
    timeout: float,
    hooks: bool,
    ignore_not_found: bool,
) -> None:
    """Delete releases with all their objects and revisions.

    Custom resource definitions stay, because all objects of their kinds would be deleted too. So do objects with the
    annotation helm.sh/resource-policy: keep.
    """
    from steer.helm import release_history
    from steer.helm.release import check_name
    from steer.helm.release_lock import lock
    from steer.helm.release_uninstaller import uninstall

    for name in names:
        check_name(name)

    async def work(api: Api) -> None:
        for name in names:
            async with lock(api, name) as held:
                history = await (release_history.read if ignore_not_found else release_history.require)(api, name)
                if not history:
                    print_note(f"release {name} not found")
                    continue
                await uninstall(api, held, history, run_hooks=hooks, wait=wait, timeout_s=timeout)
            printers.write(f"release {name} uninstalled")

    session.run(ctx, namespace, work)
