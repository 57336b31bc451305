"""`steer list`."""

from __future__ import annotations

from datetime import UTC, datetime

import click
from steersman.client import Api

from steer import session
from steer.flags.params import Command
from steer.output import printers
from steer.output.results import print_note

EPILOG = """\b
Examples:
  steer list
  steer list -A
  steer get pods              list objects of a kind
"""


@click.command("list", cls=Command, epilog=EPILOG)
@session.namespace_option
@session.all_namespaces_option
@click.option("-o", "--output", "fmt", type=click.Choice(["json", "yaml", "name"]), help="Output format.")
@click.pass_context
def command(ctx: click.Context, namespace: str | None, all_namespaces: bool, fmt: str | None) -> None:
    """List releases: the charts that were installed with steer install."""
    from steer.helm import helm_releases, release_history
    from steer.helm.release import Release, columns_of, to_data

    async def work(api: Api) -> list[Release]:
        scope = "" if all_namespaces else api.namespace
        if of_helm := await helm_releases.names(api, scope):
            print_note(f"installed by helm, see helm list: {', '.join(map('/'.join, of_helm))}")
        return await release_history.newest(api, scope)

    found = session.run(ctx, namespace, work)
    if fmt == "name":
        for release in found:
            printers.write(release.name)
    elif fmt is not None:
        printers.write(printers.format_data([to_data(each) for each in found], fmt))
    elif not found:
        print_note("No releases found" + ("" if all_namespaces else "; see steer list -A"))
    else:
        now = datetime.now(UTC)
        headings = ["NAMESPACE", "NAME", "REVISION", "STATUS", "CHART", "APP VERSION", "AGE"]
        rows = [[each.namespace, each.name, *columns_of(each, now)] for each in found]
        start = 0 if all_namespaces else 1
        printers.write(printers.format_table(headings[start:], [row[start:] for row in rows]))
