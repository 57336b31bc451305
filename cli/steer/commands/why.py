"""`steer why`."""

from __future__ import annotations

import sys
from datetime import UTC, datetime
from typing import TYPE_CHECKING

import click

from steer import session
from steer.errors import NOT_FOUND
from steer.flags.params import Command
from steer.output import color, printers

if TYPE_CHECKING:
    from steersman.client import Api

    from steer.why.facts import Explanation

EPILOG = """\b
Examples:
  steer why pod/web-6n-x2x        pending, restarting, not ready, stuck terminating, deleted
  steer why deploy/web            problems of its pods
  steer why service/web           missing endpoints, selectors, ports
  steer why hpa/web               the calculation of its replicas
  steer why node/n2
  steer why pvc/data
  steer why pod/huge --scheduler 10.0.0.1:10259      include the scheduler's verdict on each node
"""


@click.command(cls=Command, epilog=EPILOG)
@click.argument("what", nargs=-1, required=True, metavar="KIND/NAME...")
@session.namespace_option
@click.option(
    "--scheduler",
    envvar="STEER_SCHEDULER",
    metavar="HOST:PORT",
    help="Address of the scheduler to query (default: from the context).",
)
@click.option("-o", "--output", "fmt", type=click.Choice(["yaml", "json"]), help="Output format.")
@click.pass_context
def command(
    ctx: click.Context, what: tuple[str, ...], namespace: str | None, scheduler: str | None, fmt: str | None
) -> None:
    """Explain why objects are pending, failing or not ready, and suggest what to do.

    For a pod that was deleted within the last hour, say who deleted it and why; the exit code is then 4.
    """
    missing: list[str | None] = []

    async def work(api: Api) -> None:
        from steersman import errors

        from steer.why.fact_reader import explain_deleted_pod, gather
        from steer.why.registry import diagnose

        named = session.parse_names(what)
        if any(item.name is None for item in named):
            named = [session.parse_one_name(what)]
        diagnoses = []
        channel = session.scheduler_channel(ctx, namespace, scheduler)
        try:
            for item in named:
                try:
                    obj = await api.resource(item.kind).get(item.name or "", namespace=api.namespace)
                except errors.NotFound:
                    is_pod = item.kind.kind == "Pod"
                    deleted = await explain_deleted_pod(api, item.name or "", datetime.now(UTC)) if is_pod else None
                    if deleted is None:
                        raise
                    diagnoses.append(deleted)
                    missing.append(item.name)
                    continue
                facts = await gather(api, item.kind, obj, datetime.now(UTC), channel)
                diagnoses.append(diagnose(item.kind.kind, facts))
        finally:
            if channel is not None:
                await channel.close()
        if fmt is not None:
            data = [each.as_data() for each in diagnoses]
            printers.write(printers.format_data(data[0] if len(data) == 1 else data, fmt))
        else:
            printers.write(
                "\n\n".join("\n".join(lines(each, in_colour=color.enabled(sys.stdout))) for each in diagnoses)
            )

    session.run(ctx, namespace, work)
    if missing:
        ctx.exit(NOT_FOUND)


def lines(answer: Explanation, *, in_colour: bool) -> list[str]:
    """Format a diagnosis for the terminal."""

    def paint(text: str, name: str) -> str:
        return color.colored(text, name) if in_colour else text

    found = [paint(printers.escape_controls(answer.headline), "green" if answer.good else "yellow")]
    for finding in answer.findings:
        mark = paint("-", "green") if finding.good else paint("!", "red")
        found.append(f"  {mark} {printers.escape_controls(finding.text)}")
        found += [f"      {printers.escape_controls(detail)}" for detail in finding.details]
    advice = list(dict.fromkeys(each for finding in answer.findings if not finding.good for each in finding.advice))
    if advice:
        found.append("Suggestions:")
        found += [f"  {paint(printers.escape_controls(each), 'cyan')}" for each in advice]
    return found
