"""`steer rollout`: status, history, undo, pause, resume and restart of rollouts."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress
from datetime import UTC, datetime
from functools import partial
from typing import TYPE_CHECKING, Any, TypeVar

import click
from steersman.client import DELETED, Api
from steersman.rules.workloads.revisions import REVISION

from steer import session
from steer.edit import merge_patch
from steer.edit.conditional_patch import patch_if_unchanged
from steer.errors import FAILED, USAGE, CommandError
from steer.flags.params import DURATION, Command, Group, dry_run_option, manager_option, result_option
from steer.output import printers
from steer.output.progress import ProgressLine
from steer.output.results import ErrorCollector, Results
from steer.selection.resources import ResourceArgs, Target, resolve, resource_options
from steer.wait import rollout_status

if TYPE_CHECKING:
    from steersman.apps.v1 import Deployment
    from steersman.messages.types import Object

    from steer.objects import RolledOut

F = TypeVar("F", bound=Callable[..., Any])

EPILOG = """\b
Examples:
  steer rollout status deploy/web                    wait until the rollout has finished
  steer rollout history deploy/web                   list the revisions
  steer rollout undo deploy/web                      roll back to the previous revision
  steer rollout restart deploy/web                   replace all pods
  steer rollout pause deploy/web                     pause, make several changes,
  steer rollout resume deploy/web                    and roll them out together
"""
WITH_VERSIONS = ("Deployment", "DaemonSet", "StatefulSet")
PAUSE_S = 0.5


@click.group(cls=Group, epilog=EPILOG)
def command() -> None:
    """Manage the rollout of Deployments, DaemonSets and StatefulSets."""


WORDS = click.argument("words", nargs=-1, metavar="KIND NAME... | KIND/NAME...")


def _choosing(body: F) -> F:
    """Add the arguments and flags that select objects, and `-n`."""
    return WORDS(resource_options()(session.namespace_option(body)))


async def _targets(api: Api, options: dict[str, Any], verb: str, kinds: tuple[str, ...]) -> list[Target]:
    choice = ResourceArgs(
        options["words"],
        options["filenames"],
        options["recursive"],
        options["selector"],
        options["field_selector"],
        options["everything"],
    )
    targets = await resolve(api, choice, all_of_kind=verb == "status")
    for target in targets:
        if target.kind.kind not in kinds:
            raise CommandError(f"{target}: rollout {verb} does not support {target.kind.plural}", USAGE)
    return targets


# --- status ---------------------------------------------------------------------------------------------------------


@command.command(
    "status",
    cls=Command,
    epilog="""\b
Examples:
  steer rollout status deploy/web
  steer rollout status deploy/web --timeout 2m && echo "rolled out"
  steer rollout status deploy/web --watch=false      print the status once
""",
)
@_choosing
@click.option("-w", "--watch/--no-watch", default=True, show_default=True, help="Wait until the rollout has finished.")
@click.option(
    "--timeout",
    type=DURATION,
    default=0.0,
    metavar="DURATION",
    help="Time to wait before giving up, such as 90s or 5m; 0 means no limit.",
)
@click.option("--revision", type=int, default=0, metavar="N", help="Fail if the current revision is not this one.")
@click.pass_context
def status(ctx: click.Context, /, watch: bool, timeout: float, revision: int, **options: Any) -> None:
    """Show the status of a rollout until it has finished."""

    async def work(api: Api) -> int:
        failures = ErrorCollector()
        try:
            async with asyncio.timeout(timeout or None):
                for target in await _targets(api, options, "status", WITH_VERSIONS):
                    with failures.collect():
                        await follow(api, target)
        except TimeoutError:
            raise CommandError(f"timed out after {timeout:g} s waiting for the rollout") from None
        return failures.code

    async def follow(api: Api, target: Target) -> None:
        from steersman import errors

        line, said = ProgressLine(), ""
        try:
            obj = await target.fetch(api)
            while True:
                _check_revision(obj, target, revision)
                now = rollout_status.progress(obj, str(target))
                if now.text != said:
                    line.clear()
                    printers.write(now.text)
                    said = now.text
                if now.done or not watch:
                    return
                line.show(f"{target}: waiting")
                try:
                    obj = await _next(api, target, obj.metadata.resource_version)
                except (errors.Unavailable, errors.Expired, errors.Exhausted):
                    await asyncio.sleep(PAUSE_S)
                    with suppress(errors.Unavailable):
                        obj = await target.fetch(api)
        finally:
            line.clear()

    raise SystemExit(session.run(ctx, options["namespace"], work))


async def _next(api: Api, target: Target, version: str) -> Any:
    """Return the object after its next change.

    Raises:
        CommandError: the object was deleted.
    """
    async for event in api.resource(target.kind).watch(
        namespace=target.namespace, name=target.name, resource_version=version
    ):
        if event.type == DELETED:
            raise CommandError(f"{target} was deleted")
        if event.object is not None:
            return event.object
    raise AssertionError("a watch ends only by an error")


def _check_revision(obj: RolledOut, target: Target, revision: int) -> None:
    if not revision:
        return
    if target.kind.kind != "Deployment":
        raise CommandError("--revision is only supported for Deployments", USAGE)
    present = int(obj.metadata.annotations.get(REVISION, "0"))
    if present != revision:
        raise CommandError(f"{target} is at revision {present}, not {revision}")


# --- history and undo -----------------------------------------------------------------------------------------------


@command.command(
    "history",
    cls=Command,
    epilog="""\b
Examples:
  steer rollout history deploy/web
  steer rollout history deploy/web --revision 3      show the pod template of a revision
  steer annotate deploy/web kubernetes.io/change-cause="new logo" --overwrite
""",
)
@_choosing
@click.option(
    "--revision", type=click.IntRange(0), default=0, metavar="N", help="Show the pod template of this revision."
)
@result_option
@click.pass_context
def history(ctx: click.Context, /, revision: int, fmt: str | None, **options: Any) -> None:
    """List the revisions of a workload."""

    async def work(api: Api) -> int:
        failures, results = ErrorCollector(), Results(fmt)
        for target in await _targets(api, options, "history", WITH_VERSIONS):
            with failures.collect():
                found = await _versions(api, target, await target.read(api))
                if revision:
                    _show_version(rollout_status.find_revision(found, revision, str(target)), target, results, fmt)
                else:
                    _show_versions(found, target, results, fmt)
        results.close()
        return failures.code

    raise SystemExit(session.run(ctx, options["namespace"], work))


def _show_version(version: rollout_status.Revision, target: Target, results: Results, fmt: str | None) -> None:
    from steersman.manifests import files

    if fmt is not None:
        results.show(version.source, "")
        return
    text = files.yaml_of([version.template]).rstrip("\n")
    cause = f"\nchange cause: {version.cause}" if version.cause else ""
    printers.write(f"{target} revision {version.number}{cause}\n{text}")


def _show_versions(found: list[rollout_status.Revision], target: Target, results: Results, fmt: str | None) -> None:
    if fmt is not None:
        for version in found:
            results.show(version.source, "")
        return
    rows = [[str(version.number), version.cause or "<none>"] for version in found]
    printers.write(f"{target}\n{printers.format_table(['REVISION', 'CHANGE-CAUSE'], rows)}")


async def _versions(api: Api, target: Target, obj: RolledOut) -> list[rollout_status.Revision]:
    from steersman.rules import selectors

    client = api.replicasets if target.kind.kind == "Deployment" else api.controllerrevisions
    query = str(selectors.of_message(obj.spec.selector))
    return rollout_status.revisions_of(obj, await client.list(namespace=target.namespace, label_selector=query))


@command.command(
    "undo",
    cls=Command,
    epilog="""\b
Examples:
  steer rollout undo deploy/web
  steer rollout undo deploy/web --to-revision 3
""",
)
@_choosing
@click.option(
    "--to-revision",
    type=click.IntRange(0),
    default=0,
    metavar="N",
    help="Revision to roll back to; 0 is the previous one.",
)
@manager_option
@dry_run_option
@result_option
@click.pass_context
def undo(ctx: click.Context, /, to_revision: int, manager: str, dry_run: str, fmt: str | None, **options: Any) -> None:
    """Roll back to an earlier revision of the pod template. Other fields are not changed."""

    async def work(api: Api) -> int:
        failures, results = ErrorCollector(), Results(fmt, dry_run)
        for target in await _targets(api, options, "undo", WITH_VERSIONS):
            with failures.collect():
                await back(api, target, results)
        results.close()
        return failures.code

    async def back(api: Api, target: Target, results: Results) -> None:
        from steersman.messages import codec

        current = await target.fetch(api)
        version = rollout_status.find_revision(await _versions(api, target, current), to_revision, str(target))

        def decide(obj: Any) -> dict[str, Any]:
            if target.kind.kind == "Deployment" and obj.spec.paused:
                raise CommandError(f"{target} is paused; run steer rollout resume {target} first")
            present = codec.encode(obj)
            template = merge_patch.create_patch(present["spec"]["template"], version.template)
            if not template:
                return {}
            patch: dict[str, Any] = {"spec": {"template": template}}
            if target.kind.kind == "Deployment":
                notes = merge_patch.create_patch(_notes(present), _notes(codec.encode(version.source)))
                patch |= {"metadata": {"annotations": notes}} if notes else {}
            return patch

        # The old template comes from an old manifest, so the next apply removes the fields that its own lacks.
        applier = _template_applier(current)
        obj, was_changed = await patch_if_unchanged(
            api, target, decide, manager=applier or manager, dry_run=dry_run, declarative=bool(applier)
        )
        results.show(
            obj,
            "rolled back"
            if was_changed
            else f"skipped rollback (current template already matches revision {version.number})",
        )

    raise SystemExit(session.run(ctx, options["namespace"], work))


def _template_applier(obj: Object) -> str:
    """Return the manager whose declarative apply describes a workload; empty if there is none."""
    entries = (entry for entry in obj.metadata.managed_fields if entry.operation == "Apply")
    # Such an entry owns the object itself.
    return next((str(entry.manager) for entry in entries if entry.fields_v1.raw.startswith(b'{".":')), "")


def _notes(data: dict[str, Any]) -> dict[str, str]:
    """Return the annotations that belong to a revision."""
    annotations = data["metadata"].get("annotations", {})
    return {key: value for key, value in annotations.items() if key not in rollout_status.OWN_ANNOTATIONS}


# --- pause, resume, restart -----------------------------------------------------------------------------------------


def _change(
    name: str,
    kinds: tuple[str, ...],
    done: str,
    decide: Callable[[Target, Any], dict[str, Any]],
    help: str,
    examples: str,
) -> None:
    """Add a subcommand that patches each object as `decide` returns. `decide` may raise CommandError."""

    @command.command(name, cls=Command, help=help, epilog=f"\b\nExamples:\n{examples}")
    @_choosing
    @manager_option
    @dry_run_option
    @result_option
    @click.pass_context
    def body(ctx: click.Context, /, manager: str, dry_run: str, fmt: str | None, **options: Any) -> None:
        async def work(api: Api) -> int:
            failures, results = ErrorCollector(), Results(fmt, dry_run)
            for target in await _targets(api, options, name, kinds):
                with failures.collect():
                    decided = partial(decide, target)
                    obj, _ = await patch_if_unchanged(api, target, decided, manager=manager, dry_run=dry_run)
                    results.show(obj, done)
            results.close()
            return failures.code

        raise SystemExit(session.run(ctx, options["namespace"], work))


def _pause(target: Target, obj: Deployment) -> dict[str, Any]:
    if obj.spec.paused:
        raise CommandError(f"{target} is already paused", FAILED)
    return {"spec": {"paused": True}}


def _resume(target: Target, obj: Deployment) -> dict[str, Any]:
    if not obj.spec.paused:
        raise CommandError(f"{target} is not paused", FAILED)
    return {"spec": {"paused": None}}


def _restart(target: Target, obj: Any) -> dict[str, Any]:
    if target.kind.kind == "Deployment" and obj.spec.paused:
        raise CommandError(f"{target} is paused; run steer rollout resume {target} first")
    from steersman.resource import restart_patch

    return restart_patch(datetime.now(UTC))


_change(
    "pause",
    ("Deployment",),
    "paused",
    _pause,
    "Pause a rollout. Further changes to the Deployment are not rolled out until it is resumed.",
    "  steer rollout pause deploy/web\n",
)
_change(
    "resume",
    ("Deployment",),
    "resumed",
    _resume,
    "Resume a paused rollout.",
    "  steer rollout resume deploy/web\n",
)
_change(
    "restart",
    WITH_VERSIONS,
    "restarted",
    _restart,
    "Restart a workload. All its pods are replaced according to its update strategy.",
    "  steer rollout restart deploy/web\n  steer rollout restart deploy -l app=shop\n",
)
