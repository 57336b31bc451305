"""`steer history`."""

from __future__ import annotations

from datetime import UTC, datetime

import click
from steersman.client import Api

from steer import session
from steer.flags.params import Command
from steer.output import printers

EPILOG = """\b
Examples:
  steer history web
  steer history web --revision 3            the manifest of a revision
  steer history web -o yaml                 with the values that were given
  steer rollout history deploy/web          the revisions of a workload
"""


@click.command(cls=Command, epilog=EPILOG)
@click.argument("name")
@session.namespace_option
@click.option("--revision", type=click.IntRange(1), metavar="N", help="Print the manifest of this revision.")
@click.option("-o", "--output", "fmt", type=click.Choice(["json", "yaml"]), help="Output format.")
@click.pass_context
def command(ctx: click.Context, name: str, namespace: str | None, revision: int | None, fmt: str | None) -> None:
    """List the revisions of a release."""
    from steer.helm import release_history
    from steer.helm.release import Release, check_name, columns_of, find, to_data

    check_name(name)

    async def work(api: Api) -> list[Release]:
        return await release_history.require(api, name)

    found = session.run(ctx, namespace, work)
    if revision is not None:
        printers.write(find(found, revision).manifest, end="")
    elif fmt is not None:
        printers.write(printers.format_data([to_data(each) for each in found], fmt))
    else:
        now = datetime.now(UTC)
        rows = [[*columns_of(each, now), each.description] for each in found]
        headings = ["REVISION", "STATUS", "CHART", "APP VERSION", "AGE", "DESCRIPTION"]
        printers.write(printers.format_table(headings, rows))
