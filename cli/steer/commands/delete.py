"""`steer delete`."""

from __future__ import annotations

from typing import Any

import click
from steersman.client import Api

from steer import session
from steer.errors import NOT_FOUND, USAGE, CommandError
from steer.flags.cascade import POLICIES, cascade_option
from steer.flags.params import DURATION, Command, dry_run_option
from steer.output.results import ErrorCollector, Results, print_note
from steer.selection.resources import ResourceArgs, Target, resolve, resource_options
from steer.wait.wait_deleted import require_deleted

EPILOG = """\b
Examples:
  steer delete pod web-6n-x2x
  steer delete -f web.yaml
  steer delete pods -l app=web
  steer delete pods --field-selector status.phase=Failed -A
  steer delete deploy/web --cascade orphan      keep its pods running
  steer delete pod stuck --force                remove it without waiting for its node
"""


@click.command(cls=Command, epilog=EPILOG)
@click.argument("what", nargs=-1, metavar="[KIND NAME... | KIND/NAME... | KIND -l SELECTOR | KIND --all]")
@resource_options(all_namespaces=True)
@session.namespace_option
@cascade_option
@click.option(
    "--grace-period",
    type=int,
    default=-1,
    metavar="SECONDS",
    help="Seconds to terminate gracefully; 0 deletes immediately, -1 uses the object's own grace period.",
)
@click.option("--now", is_flag=True, help="Same as --grace-period 1.")
@click.option(
    "--force",
    is_flag=True,
    help="Delete immediately, without waiting for confirmation that the containers have stopped.",
)
@click.option(
    "--ignore-not-found/--no-ignore-not-found", default=None, help="Do not fail if the object does not exist."
)
@click.option("--wait/--no-wait", default=True, help="Wait until the objects are deleted.", show_default=True)
@click.option(
    "--timeout", type=DURATION, default=0.0, metavar="DURATION", help="Time to wait for the deletion; 0 means no limit."
)
@click.option("-i", "--interactive", is_flag=True, help="List the objects and ask for confirmation.")
@dry_run_option
@click.option("-o", "--output", "fmt", type=click.Choice(["name"]), help="Output format.")
@click.pass_context
def command(
    ctx: click.Context,
    what: tuple[str, ...],
    filenames: tuple[str, ...],
    recursive: bool,
    namespace: str | None,
    selector: str,
    field_selector: str,
    everything: bool,
    all_namespaces: bool,
    cascade: str,
    grace_period: int,
    now: bool,
    force: bool,
    ignore_not_found: bool | None,
    wait: bool,
    timeout: float,
    interactive: bool,
    dry_run: str,
    fmt: str | None,
) -> None:
    """Delete objects by name, manifest or selector."""
    if now and grace_period >= 0:
        raise CommandError("--now cannot be combined with --grace-period", USAGE)
    if force and grace_period > 0:
        raise CommandError("--force requires --grace-period 0 or no --grace-period", USAGE)
    grace_s = 0 if force else 1 if now else None if grace_period < 0 else grace_period
    choice = ResourceArgs(what, filenames, recursive, selector, field_selector, everything, all_namespaces)
    # Objects that a selector just found may be deleted meanwhile, which is the wanted result.
    lenient = ignore_not_found if ignore_not_found is not None else everything or bool(selector or field_selector)

    async def work(api: Api) -> int:
        targets = await resolve(api, choice)
        if filenames:
            # Delete in reverse order, since later objects may depend on earlier ones.
            targets.reverse()
        if not targets:
            print_note("No resources found")
            return 0
        if interactive and not _confirmed(targets):
            print_note("Nothing was deleted.")
            return 0
        if force and dry_run == "none":
            print_note("warning: immediate deletion does not wait for confirmation that the containers have stopped")
        results, failures = Results(fmt, dry_run), ErrorCollector()
        going = []
        for target in targets:
            with failures.collect():
                deleted = await delete(api, target)
                if deleted is not None:
                    results.show(deleted, "deleted")
                    going.append(deleted)
        if wait and dry_run == "none":
            await require_deleted(api, going, timeout)
        return failures.code

    async def delete(api: Api, target: Target) -> Any:
        from steersman import errors

        try:
            if dry_run == "client":
                return await target.read(api)
            return await api.resource(target.kind).delete(
                target.name,
                namespace=target.namespace,
                grace_period_s=grace_s,
                propagation_policy=POLICIES[cascade],
                dry_run=dry_run == "server",
            )
        except errors.NotFound as error:
            if lenient:
                return None
            raise CommandError(error.message, NOT_FOUND) from error

    raise SystemExit(session.run(ctx, namespace, work))


def _confirmed(targets: list[Target]) -> bool:
    for target in targets:
        click.echo(f"  {target}" + (f"  in namespace {target.namespace}" if target.namespace else ""))
    return click.confirm(
        f"Delete {'this object' if len(targets) == 1 else f'these {len(targets)} objects'}?", default=False
    )
