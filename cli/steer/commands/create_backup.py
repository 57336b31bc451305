"""`steer create backup` and `steer create restore`: runs of the addon `backup`, followed until they end."""

from __future__ import annotations

from collections.abc import Callable

import click
from steersman.client import Api

from steer import session
from steer.flags.params import Command, dry_run_option, explicit_value, result_option
from steer.generators import Data, backups

REPOSITORY = click.option("--repository", default="", metavar="NAME", help="BackupRepository.  [default: the only one]")
WAIT = click.option(
    "--wait/--no-wait", default=True, help="Show the progress, and fail unless it completes.  [default: wait]"
)


@click.command(
    "backup",
    cls=Command,
    epilog="""\b
Examples:
  steer create backup                    all namespaces, named after the time
  steer create backup monday -n shop     one namespace
""",
)
@click.argument("name", required=False, metavar="[NAME]")
@click.option(
    "-n",
    "--namespace",
    "namespaces",
    multiple=True,
    metavar="NAME",
    help="Namespace to save; can be repeated.  [default: all]",
)
@REPOSITORY
@WAIT
@dry_run_option
@result_option
@click.pass_context
def backup(ctx: click.Context, /, namespaces: tuple[str, ...], repository: str, **_: object) -> None:
    """Back up objects and the data of their volumes. Needs the addon backup."""
    chosen = [*namespaces, *filter(None, [_outer_namespace(ctx)])]
    _run(ctx, repository, lambda name, found: backups.backup(name, found, chosen))


@click.command(
    "restore",
    cls=Command,
    epilog="""\b
Examples:
  steer create restore --from monday                              everything
  steer create restore --from monday -n shop --to-namespace copy  a namespace, under another name
  steer create restore --from monday -n shop --claim data=data-2  one claim, under another name
  steer create restore --from monday -n shop --in-place           the data of its claims, under their workloads
""",
)
@click.argument("name", required=False, metavar="[NAME]")
@click.option("--from", "source", required=True, metavar="BACKUP", help="Name of the backup in the repository.")
@click.option("-n", "--namespace", metavar="NAME", help="Namespace to restore.  [default: all]")
@click.option("--to-namespace", default="", metavar="NAME", help="New name of the namespace.")
@click.option(
    "--claim", "claims", multiple=True, metavar="NAME[=NEW]", help="Restore only this claim; can be repeated."
)
@click.option("--storage-class", default="", metavar="NAME", help="Class of the new claims.  [default: as before]")
@click.option("--node-selector", multiple=True, metavar="KEY=VALUE", help="Labels of the nodes for the new volumes.")
@click.option(
    "--size",
    "sizes",
    multiple=True,
    metavar="CLAIM=SIZE",
    help="Larger volume for a claim, such as data=20Gi; can be repeated.",
)
@click.option(
    "--in-place",
    is_flag=True,
    help="Replace the data of existing claims, and restart their pods. steer undo takes it back.",
)
@click.option("-y", "--yes", is_flag=True, help="With --in-place: do not ask for confirmation.")
@REPOSITORY
@WAIT
@dry_run_option
@result_option
@click.pass_context
def restore(
    ctx: click.Context,
    /,
    source: str,
    to_namespace: str,
    claims: tuple[str, ...],
    storage_class: str,
    node_selector: tuple[str, ...],
    sizes: tuple[str, ...],
    in_place: bool,
    repository: str,
    **_: object,
) -> None:
    """Restore objects and the data of their volumes from a backup. Only --in-place changes existing objects."""

    def make(name: str, found: str) -> Data:
        return backups.restore(
            name,
            found,
            source,
            namespace=explicit_value(ctx, "namespace") or "",
            target_namespace=to_namespace,
            claims=claims,
            storage_class=storage_class,
            node_selector=node_selector,
            sizes=sizes,
            in_place=in_place,
        )

    _run(ctx, repository, make)


def _outer_namespace(ctx: click.Context) -> str | None:
    """Return the namespace of `steer create -n NAME backup`."""
    return explicit_value(ctx.parent, "namespace") if ctx.parent else None


def _run(ctx: click.Context, repository: str, make: Callable[[str, str], Data]) -> None:
    """Create a Backup or Restore from its name and its repository, and wait for its end."""
    dry_run, fmt = explicit_value(ctx, "dry_run"), explicit_value(ctx, "fmt")

    async def work(api: Api) -> None:
        from steer.backups import runs

        run = make(
            ctx.params["name"] or runs.dated(str(ctx.command.name)), await runs.choose_repository(api, repository)
        )
        if run["spec"].get("inPlace"):
            from steer.backups import in_place

            run = await in_place.confirmed(api, run, yes=ctx.params["yes"] or dry_run != "none")
        await runs.create(api, run, fmt=fmt, dry_run=dry_run, waits=ctx.params["wait"])

    session.run(ctx, None, work)
