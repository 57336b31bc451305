"""`steer install`."""

from __future__ import annotations

from contextlib import suppress
from typing import Any

import click
from steersman.client import Api

from steer import session
from steer.errors import CommandError
from steer.flags.params import Command
from steer.helm.chart_flags import chart_options, install_options

EPILOG = """\b
Examples:
  steer install web ./chart                        from a folder or an archive
  steer install web ./chart -f values.yaml --set image.tag=2 --wait
  steer install db oci://registry.example.com/charts/postgresql --version 16.1.0
  steer install db postgresql --repo https://charts.example.com -n shop --create-namespace
  steer install web ./chart --dry-run              run all checks and change nothing
"""


@click.command(cls=Command, epilog=EPILOG)
@click.argument("name")
@click.argument("chart", type=click.Path())
@session.namespace_option
@click.option("--create-namespace", is_flag=True, help="Create the namespace if it does not exist.")
@chart_options("-f", "--values")
@install_options()
@click.pass_context
def command(
    ctx: click.Context, /, name: str, chart: str, namespace: str | None, create_namespace: bool, **flags: Any
) -> None:
    """Install a Helm chart as a release.

    CHART is a directory, an archive, a URL, an oci:// reference, or a name with --repo. The program helm renders it and
    must be installed. Nothing is written unless the apiserver accepts all objects in a dry run.
    """
    from steer.helm import chart_change, release_history
    from steer.helm.helm import Helm
    from steer.helm.release import check_name, current
    from steer.helm.release_installer import Installer
    from steer.helm.release_lock import lock

    check_name(name)
    helm = Helm()

    async def work(api: Api) -> None:
        if create_namespace and not flags["dry_run"]:
            await _create_namespace(api)
        async with lock(api, name) as held:
            history = await release_history.read(api, name)
            deployed = current(history)
            if deployed is not None:
                raise CommandError(f"{deployed} exists, with {deployed.chart}; run steer upgrade {name} CHART")
            release = await chart_change.next_revision(api, helm, name, chart, history, flags)
            await Installer(api, held, chart_change.options_of(flags)).install(release, history, "install")

    session.run(ctx, namespace, work)


async def _create_namespace(api: Api) -> None:
    from steersman import errors
    from steersman.core.v1.namespace_pb2 import Namespace

    with suppress(errors.AlreadyExists):
        await api.namespaces.create(Namespace(metadata={"name": api.namespace}))
