"""`steer replace`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import click
from steersman.client import Api

from steer import session
from steer.apply.exports import portable_object
from steer.apply.recreate import recreate
from steer.errors import USAGE, CommandError
from steer.flags.cascade import POLICIES, cascade_option
from steer.flags.kubectl_flags import save_config_option, saves_config, validate_option
from steer.flags.params import DURATION, Command, dry_run_option, manager_option, result_option
from steer.output.results import ErrorCollector, Results
from steer.selection.resources import Target, read_manifests

if TYPE_CHECKING:
    pass

EPILOG = """\b
Examples:
  steer replace -f web.yaml                 fields missing from the manifest are removed
  steer get deploy web -o yaml | sed s/:1/:2/ | steer replace -f -
  steer replace --force -f pod.yaml         delete and recreate
"""


@click.command(cls=Command, epilog=EPILOG)
@session.file_options
@session.namespace_option
@click.option("--force", is_flag=True, help="Delete and recreate the objects.")
@cascade_option
@click.option(
    "--grace-period", type=int, default=-1, metavar="SECONDS", help="With --force: seconds to terminate gracefully."
)
@click.option(
    "--timeout",
    type=DURATION,
    default=0.0,
    metavar="DURATION",
    help="With --force: time to wait for the deletion; 0 means no limit.",
)
@manager_option
@dry_run_option
@result_option
@save_config_option
@validate_option
@click.pass_context
def command(
    ctx: click.Context,
    filenames: tuple[str, ...],
    recursive: bool,
    namespace: str | None,
    force: bool,
    cascade: str,
    grace_period: int,
    timeout: float,
    manager: str,
    dry_run: str,
    fmt: str | None,
) -> None:
    """Replace objects with manifests. Fields missing from a manifest are removed; the status is kept.

    If a manifest has a resourceVersion, only that version is replaced, so that no concurrent change is lost.
    """
    if not filenames:
        raise CommandError("nothing to replace: specify -f FILE", USAGE)
    if grace_period >= 0 and not force:
        raise CommandError("--grace-period requires --force", USAGE)

    async def work(api: Api) -> int:
        results, failures = Results(fmt, dry_run), ErrorCollector()
        for target in read_manifests(api, filenames, recursive=recursive, failures=failures):
            with failures.collect():
                results.show(await replaced(api, target), "replaced")
        results.close()
        return failures.code

    async def replaced(api: Api, target: Target) -> Any:
        client = api.resource(target.kind)
        if dry_run == "client":
            await target.fetch(api)
            return target.manifest
        if not force:
            return await client.update(
                target.manifest,
                field_manager=manager,
                declarative=saves_config(),
                dry_run=dry_run == "server",
                allow_missing=True,
            )
        if dry_run == "server":
            raise CommandError("--dry-run=server cannot be combined with --force", USAGE)
        return await recreate(
            api,
            target,
            lambda: client.create(portable_object(target.manifest), field_manager=manager, declarative=saves_config()),
            grace_period_s=grace_period,
            propagation_policy=POLICIES[cascade],
            timeout_s=timeout,
        )

    raise SystemExit(session.run(ctx, namespace, work))
