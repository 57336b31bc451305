"""`steer scale`."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any

import click
from steersman.client import Api

from steer import session
from steer.edit.conditional_patch import ATTEMPTS
from steer.errors import CommandError
from steer.flags.params import DURATION, Command, dry_run_option, manager_option, result_option
from steer.output.progress import ProgressLine
from steer.output.results import ErrorCollector, Results
from steer.selection.resources import ResourceArgs, Target, resolve, resource_options

if TYPE_CHECKING:
    pass

EPILOG = """\b
Examples:
  steer scale deploy/web --replicas 5
  steer scale deployment web shop --replicas 0
  steer scale deploy -l app=web --replicas 3
  steer scale deploy/web --current-replicas 2 --replicas 3      only if the current size is 2
  steer scale deploy/web --replicas 5 --timeout 1m              wait for the replicas
"""


@click.command(cls=Command, epilog=EPILOG)
@click.argument("words", nargs=-1, metavar="KIND NAME... | KIND/NAME...")
@resource_options()
@session.namespace_option
@click.option("--replicas", type=click.IntRange(0), required=True, metavar="N", help="Desired number of replicas.")
@click.option(
    "--current-replicas",
    type=int,
    default=-1,
    metavar="N",
    help="Scale only if this is the current number of desired replicas.",
)
@click.option(
    "--resource-version", default="", metavar="VERSION", help="Scale only if the object has this resourceVersion."
)
@click.option(
    "--timeout", type=DURATION, default=0.0, metavar="DURATION", help="Time to wait for the replicas; 0 does not wait."
)
@manager_option
@dry_run_option
@result_option
@click.pass_context
def command(
    ctx: click.Context,
    words: tuple[str, ...],
    filenames: tuple[str, ...],
    recursive: bool,
    namespace: str | None,
    selector: str,
    field_selector: str,
    everything: bool,
    replicas: int,
    current_replicas: int,
    resource_version: str,
    timeout: float,
    manager: str,
    dry_run: str,
    fmt: str | None,
) -> None:
    """Set the number of replicas of a workload."""
    choice = ResourceArgs(words, filenames, recursive, selector, field_selector, everything)

    async def work(api: Api) -> int:
        results, failures = Results(fmt, dry_run), ErrorCollector()
        for target in await resolve(api, choice):
            with failures.collect():
                results.show(await scaled(api, target), "scaled")
                if timeout and dry_run == "none":
                    await _reached(api, target, replicas, timeout)
        results.close()
        return failures.code

    async def scaled(api: Api, target: Target) -> Any:
        from steersman import errors

        client = api.resource(target.kind)
        for attempt in range(ATTEMPTS):
            try:
                scale = await client.get_scale(target.name, namespace=target.namespace)
            except errors.Unsupported:
                raise CommandError(f"{target.kind.plural} cannot be scaled") from None
            if current_replicas >= 0 and scale.spec.replicas != current_replicas:
                raise CommandError(f"{target}: expected {current_replicas} replicas, found {scale.spec.replicas}")
            scale.spec.replicas = replicas
            if resource_version:
                scale.metadata.resource_version = resource_version
            elif current_replicas < 0:
                scale.metadata.ClearField("resource_version")
            if dry_run != "client":
                try:
                    await client.update_scale(scale, field_manager=manager, dry_run=dry_run == "server")
                except errors.Conflict:
                    if resource_version or attempt == ATTEMPTS - 1:
                        raise
                    continue
            obj = await target.fetch(api)
            if dry_run != "none":
                obj.spec.replicas = replicas
            return obj
        raise AssertionError("unreachable")

    raise SystemExit(session.run(ctx, namespace, work))


async def _reached(api: Api, target: Target, replicas: int, timeout_s: float) -> None:
    """Wait until the object has the desired number of replicas.

    Raises:
        CommandError: it does not within `timeout_s` seconds.
    """
    from steer.wait.resuming_watch import watch_resuming

    progress = ProgressLine()
    there = "?"
    try:
        async with asyncio.timeout(timeout_s):
            watch = watch_resuming(api.resource(target.kind), namespace=target.namespace, name=target.name)
            async for event in watch:
                if event.object is None:
                    continue
                status = event.object.status
                there = str(status.replicas)
                progress.show(f"{target}: {there} of {replicas}")
                seen = getattr(status, "observed_generation", 0) >= event.object.metadata.generation
                if seen and status.replicas == replicas:
                    return
    except TimeoutError:
        raise CommandError(f"{target}: timed out after {timeout_s:g} s with {there} of {replicas} replicas") from None
    finally:
        progress.clear()
