"""`steer create backup` and `steer create restore`: runs of the addon `backup`, followed until they end."""

from __future__ import annotations

import sys
from collections.abc import Callable
from contextlib import aclosing
from datetime import UTC, datetime
from typing import Any

import click
from steersman.client import DELETED, Api

from steer import session
from steer.errors import CommandError
from steer.flags.params import Command, dry_run_option, explicit_value, result_option
from steer.generators import Data, backups, message
from steer.output.progress import ProgressLine
from steer.output.results import Results, print_note

SETUP = "docs/backups.md shows the setup"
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
def backup(ctx: click.Context, /, name: str | None, namespaces: tuple[str, ...], repository: str, **_: object) -> None:
    """Back up objects and the data of their volumes. Needs the addon backup."""
    chosen = [*namespaces, *filter(None, [_outer_namespace(ctx)])]
    _run(ctx, repository, lambda found: backups.backup(name or _dated("backup"), found, chosen))


@click.command(
    "restore",
    cls=Command,
    epilog="""\b
Examples:
  steer create restore --from monday                              everything
  steer create restore --from monday -n shop --to-namespace copy  a namespace, under another name
  steer create restore --from monday -n shop --claim data=data-2  one claim, under another name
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
@REPOSITORY
@WAIT
@dry_run_option
@result_option
@click.pass_context
def restore(
    ctx: click.Context,
    /,
    name: str | None,
    source: str,
    to_namespace: str,
    claims: tuple[str, ...],
    storage_class: str,
    node_selector: tuple[str, ...],
    repository: str,
    **_: object,
) -> None:
    """Restore objects and the data of their volumes from a backup. Existing objects are never overwritten."""

    def make(found: str) -> Data:
        return backups.restore(
            name or _dated("restore"),
            found,
            source,
            namespace=explicit_value(ctx, "namespace") or "",
            target_namespace=to_namespace,
            claims=claims,
            storage_class=storage_class,
            node_selector=node_selector,
        )

    _run(ctx, repository, make)


def _outer_namespace(ctx: click.Context) -> str | None:
    """Return the namespace of `steer create -n NAME backup`."""
    return explicit_value(ctx.parent, "namespace") if ctx.parent else None


def _dated(prefix: str) -> str:
    return f"{prefix}-{datetime.now(UTC):%Y%m%d-%H%M%S}"


def _run(ctx: click.Context, repository: str, make: Callable[[str], Data]) -> None:
    """Create a Backup or Restore for a repository, and wait for its end."""
    dry_run, fmt = explicit_value(ctx, "dry_run"), explicit_value(ctx, "fmt")

    async def work(api: Api) -> None:
        obj = message(make(await _choose_repository(api, repository)))
        if dry_run != "client":
            obj = await api.resource(type(obj)).create(obj, dry_run=dry_run == "server")
        results = Results(fmt, dry_run)
        results.show(obj, "created")
        results.close()
        sys.stdout.flush()
        if ctx.params["wait"] and dry_run == "none":
            status = await _follow(api, obj)
            if status["phase"] != "Failed":
                print_note("\n".join(backups.summary(status)))
            if status["phase"] != "Completed":
                raise CommandError(status["message"])

    session.run(ctx, None, work)


async def _choose_repository(api: Api, name: str) -> str:
    """Return the named or the only repository. Raises CommandError, also if the addon would never act."""
    from steersman.custom_resources import discovery

    kind = next(
        (it for it in await discovery.load(api) if it.qualified_plural == f"backuprepositories.{backups.GROUP}"), None
    )
    if kind is None or not await api.deployments.list(namespace="kube-system", field_selector="metadata.name=backup"):
        raise CommandError(f"the addon backup is not enabled; run steer addons enable backup ({SETUP})")
    known: list[str] = [each.metadata.name for each in await api.resource(kind).list()]
    if not known:
        raise CommandError(f"there is no BackupRepository; {SETUP}")
    if name in known or (not name and len(known) == 1):
        return name or known[0]
    raise CommandError(f"choose a --repository among {', '.join(known)}")


async def _follow(api: Api, obj: Any) -> Data:
    """Show the progress of a run; return its final status. Without a terminal, each step gets one line."""
    from steersman.messages import codec

    from steer.wait.resuming_watch import watch_resuming

    line, step = ProgressLine(), ""
    try:
        async with aclosing(watch_resuming(api.resource(type(obj)), name=obj.metadata.name)) as events:
            async for event in events:
                if event.type == DELETED:
                    break
                status: Data = codec.encode(event.object).get("status", {}) if event.object is not None else {}
                if "completionTime" in status:
                    return status
                if text := status.get("message"):
                    line.show(text)
                    if not sys.stderr.isatty() and not text.startswith(
                        ("waiting for the pod", "running ", step or "\n")
                    ):
                        print_note(text)
                        step = text.partition(":")[0]
    finally:
        line.clear()
    raise CommandError(f"{obj.metadata.name} was deleted before it ended")
