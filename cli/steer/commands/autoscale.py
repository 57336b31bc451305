"""`steer autoscale`."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click
from steersman.client import Api

from steer import session
from steer.errors import USAGE, CommandError
from steer.flags.kubectl_flags import save_config_option, saves_config
from steer.flags.params import Command, dry_run_option, manager_option, result_option
from steer.generators import message, policies
from steer.output.results import ErrorCollector, Results
from steer.selection.resources import ResourceArgs, Target, resolve, resource_options

if TYPE_CHECKING:
    from steersman.autoscaling.v2 import HorizontalPodAutoscaler

EPILOG = """\b
Examples:
  steer autoscale deploy/web --min 2 --max 10 --cpu 70%
  steer autoscale deploy/web --max 5 --memory 500Mi --name web-memory
"""


@click.command(cls=Command, epilog=EPILOG)
@click.argument("words", nargs=-1, metavar="KIND NAME | KIND/NAME...")
@resource_options(everything=False)
@session.namespace_option
@click.option("--min", "least", type=click.IntRange(0), metavar="N", help="Minimum number of replicas (default: 1).")
@click.option("--max", "most", type=int, required=True, metavar="N", help="Maximum number of replicas.")
@click.option(
    "--cpu",
    default="",
    metavar="N%|AMOUNT",
    help="Target CPU usage: percentage of the request, as in 70%, or average per pod, as in 500m.",
)
@click.option("--cpu-percent", type=click.IntRange(1), metavar="N", help="Same as --cpu N%.")
@click.option(
    "--memory",
    default="",
    metavar="N%|AMOUNT",
    help="Target memory usage: percentage of the request, as in 80%, or average per pod, as in 500Mi.",
)
@click.option(
    "--name", default="", metavar="NAME", help="Name of the HorizontalPodAutoscaler (default: the name of the object)."
)
@manager_option
@dry_run_option
@result_option
@save_config_option
@click.pass_context
def command(
    ctx: click.Context,
    words: tuple[str, ...],
    filenames: tuple[str, ...],
    recursive: bool,
    namespace: str | None,
    selector: str,
    field_selector: str,
    least: int | None,
    most: int,
    cpu: str,
    cpu_percent: int | None,
    memory: str,
    name: str,
    manager: str,
    dry_run: str,
    fmt: str | None,
) -> None:
    """Create a HorizontalPodAutoscaler, which adjusts the number of replicas to the load."""
    if cpu and cpu_percent is not None:
        raise CommandError("--cpu cannot be combined with --cpu-percent", USAGE)
    share = f"{cpu_percent}%" if cpu_percent is not None else cpu

    async def work(api: Api) -> int:
        targets = await resolve(api, ResourceArgs(words, filenames, recursive, selector, field_selector))
        if name and len(targets) > 1:
            raise CommandError("--name requires a single object", USAGE)
        results, failures = Results(fmt, dry_run), ErrorCollector()
        for target in targets:
            with failures.collect():
                made = await autoscaler(api, target)
                if dry_run != "client":
                    client = api.resource(type(made))
                    made = await client.create(
                        made, field_manager=manager, declarative=saves_config(), dry_run=dry_run == "server"
                    )
                results.show(made, "autoscaled")
        results.close()
        return failures.code

    async def autoscaler(api: Api, target: Target) -> HorizontalPodAutoscaler:
        from steersman import errors
        from steersman.messages import codec

        try:
            await api.resource(target.kind).get_scale(target.name, namespace=target.namespace)
        except errors.Unsupported:
            raise CommandError(f"{target.kind.plural} cannot be scaled") from None
        data = codec.encode_object(await target.fetch(api))
        made: HorizontalPodAutoscaler = message(
            policies.autoscaler(name or target.name, data, least=least, most=most, cpu=share, memory=memory)
        )
        made.metadata.namespace = target.namespace
        return made

    raise SystemExit(session.run(ctx, namespace, work))
