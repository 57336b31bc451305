"""`steer apply`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import click
from steersman.client import Api

from steer import session
from steer.apply import prune as pruning
from steer.apply.applier import Applier, delete_if_unchanged
from steer.errors import USAGE, CommandError
from steer.flags.cascade import POLICIES, cascade_option
from steer.flags.kubectl_flags import validate_option
from steer.flags.params import DURATION, Command, dry_run_option, everything_option, manager_option, result_option
from steer.output.results import ErrorCollector, Results
from steer.selection.resources import Target, read_manifests
from steer.wait.wait_deleted import require_deleted

if TYPE_CHECKING:
    from steersman.kinds import Kind

EPILOG = """\b
Examples:
  steer apply -f web.yaml
  steer apply -f manifests/ -R --dry-run
  cat web.yaml | steer apply -f -
  steer apply -f https://example.com/web.yaml
  steer apply -k overlays/production/
  steer apply -f manifests/ --prune -l app=shop       also delete objects missing from the manifests
"""


@click.command(cls=Command, epilog=EPILOG)
@session.file_options
@session.namespace_option
@click.option("-l", "--selector", default="", metavar="SELECTOR", help="Apply only objects whose labels match.")
@click.option(
    "--server-side/--no-server-side", help="Treat fields that other managers have updated as conflicts, and keep them."
)
@click.option("--overwrite/--no-overwrite", default=True, help="With --no-overwrite, the same as --server-side.")
@click.option("--force-conflicts", is_flag=True, help="Take ownership of fields that other managers own.")
@click.option("--force", is_flag=True, help="Delete and recreate objects whose change is refused as invalid.")
@click.option(
    "--grace-period", type=int, default=-1, metavar="SECONDS", help="With --force: seconds to terminate gracefully."
)
@click.option(
    "--subresource", type=click.Choice(["status", "scale"]), help="Apply this subresource instead of the object."
)
@click.option(
    "--prune", is_flag=True, help="Delete objects applied earlier that are not in the manifests. Requires -l or --all."
)
@everything_option
@click.option(
    "--prune-allowlist",
    "--prune-whitelist",
    "allowlist",
    multiple=True,
    metavar="GROUP/VERSION/KIND",
    help="Prune only objects of this kind, such as core/v1/ConfigMap; can be repeated.",
)
@cascade_option
@click.option("--wait/--no-wait", default=False, help="Wait until pruned objects are deleted.")
@click.option(
    "--timeout",
    type=DURATION,
    default=0.0,
    metavar="DURATION",
    help="Time to wait for deletions by --prune and --force; 0 means no limit.",
)
@manager_option
@dry_run_option
@result_option
@validate_option
@click.pass_context
def command(
    ctx: click.Context,
    filenames: tuple[str, ...],
    recursive: bool,
    namespace: str | None,
    selector: str,
    server_side: bool,
    overwrite: bool,
    force_conflicts: bool,
    force: bool,
    grace_period: int,
    subresource: str | None,
    prune: bool,
    everything: bool,
    allowlist: tuple[str, ...],
    cascade: str,
    wait: bool,
    timeout: float,
    manager: str,
    dry_run: str,
    fmt: str | None,
) -> None:
    """Apply manifests: create objects that do not exist and update the others.

    An object gets the values and the order of its manifest, and loses the fields that were taken out of it. Fields that
    others have added stay, and so do the replicas of an autoscaler.

    An invalid or rejected manifest does not stop the others; the exit code then is not 0.
    """
    if not filenames:
        raise CommandError("nothing to apply: specify -f FILE or -k DIRECTORY", USAGE)
    if prune and bool(selector) == everything:
        raise CommandError("--prune requires either -l SELECTOR or --all", USAGE)
    if allowlist and not prune:
        raise CommandError("--prune-allowlist requires --prune", USAGE)
    if subresource and (prune or force):
        raise CommandError("--subresource cannot be combined with --prune or --force", USAGE)
    if force and dry_run == "server":
        raise CommandError("--dry-run=server cannot be combined with --force", USAGE)

    async def apply(applier: Applier, target: Target) -> tuple[Any, str]:
        from steersman import errors

        from steer.apply.recreate import recreate

        try:
            return await applier.apply(target)
        except errors.Invalid:
            if not force:
                raise
        created, _ = await recreate(
            applier.api,
            target,
            lambda: applier.apply(target),
            grace_period_s=grace_period,
            propagation_policy=POLICIES[cascade],
            timeout_s=timeout,
        )
        return created, "configured"

    async def work(api: Api) -> int:
        from steersman.manifests import files
        from steersman.rules import selectors

        kinds_to_prune = pruning.parse_allowlist(allowlist)
        query = selectors.parse(selector)
        results, failures = Results(fmt, dry_run), ErrorCollector()
        applier = Applier(api, manager, dry_run, force_conflicts, overwrite and not server_side, subresource or "")
        applied: list[Any] = []
        found = files.read_all(filenames, recursive=recursive)
        if found.rejected:
            # Their definitions may be in the same manifests.
            await applier.define_kinds(found)
        targets = read_manifests(api, filenames, failures=failures, found=found)
        for target in targets:
            if query.matches(target.manifest.metadata.labels):
                with failures.collect():
                    obj, verb = await apply(applier, target)
                    applied.append(obj)
                    results.show(obj, verb)
        if prune and failures.code:
            # An object that failed to apply may exist, and would be pruned as if no manifest named it.
            raise CommandError("pruning skipped: some objects could not be applied")
        if prune:
            namespaces = sorted({target.namespace for target in targets if target.namespace})
            present = await _list(api, kinds_to_prune, namespaces, selector)
            pruned = []
            for obj in pruning.find_prunable(present, {obj.metadata.uid for obj in applied}, manager):
                deleted = obj if dry_run != "none" else await delete_if_unchanged(api, obj, POLICIES[cascade])
                if deleted is not None:
                    results.show(deleted, "pruned")
                    pruned.append(deleted)
            if wait and dry_run == "none":
                await require_deleted(api, pruned, timeout)
        results.close()
        return failures.code

    raise SystemExit(session.run(ctx, namespace, work))


async def _list(api: Api, kinds: list[Kind], namespaces: list[str], selector: str) -> list[Any]:
    found: list[Any] = []
    for kind in kinds:
        for namespace in namespaces if kind.namespaced else [""]:
            found += await api.resource(kind).list(namespace=namespace, label_selector=selector)
    return found
