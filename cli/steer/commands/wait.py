"""`steer wait`."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any

import click

from steer import session
from steer.errors import FAILED, NOT_FOUND, CommandError, print_error
from steer.flags.output_flags import result_option
from steer.flags.params import DURATION, Command
from steer.output import printers
from steer.output.results import print_objects
from steer.selection.resources import ResourceArgs, Target, resolve, resource_options
from steer.wait.wait_conditions import CREATE, parse_condition

if TYPE_CHECKING:
    from steersman.client import Api
    from steersman.until import Until

EPILOG = """\b
Examples:
  steer wait pod/web-0 --for=condition=Ready --timeout=60s
  steer wait deploy/web --for=condition=Available
  steer wait pods -l app=web --for=condition=Ready=false
  steer wait pods --all --for=delete
  steer wait job/sum --for=condition=Complete --for=condition=Failed --any
  steer wait pod/web-0 --for=jsonpath='{.status.phase}'=Running
  steer wait cm/late --for=create
"""
# Show progress after this long.
PATIENCE_S = 2.0
WEEK_S = 7 * 86400.0


@click.command(cls=Command, epilog=EPILOG)
@click.argument("what", nargs=-1, metavar="KIND/NAME... | KIND NAME... | KIND -l SELECTOR | KIND --all")
@session.namespace_option
@resource_options(all_namespaces=True)
@click.option(
    "--for",
    "states",
    multiple=True,
    required=True,
    metavar="CONDITION",
    help="Condition to wait for: condition=NAME[=VALUE], delete, create, or jsonpath=PATH[=VALUE]; can be repeated.",
)
@click.option("--any", "any_state", is_flag=True, help="Wait until any of several conditions holds, instead of all.")
@click.option(
    "--timeout",
    type=DURATION,
    default=30.0,
    metavar="DURATION",
    help="Time to wait; 0 checks once, -1s waits for a week. (default: 30s)",
)
@result_option
@click.pass_context
def command(
    ctx: click.Context,
    what: tuple[str, ...],
    namespace: str | None,
    filenames: tuple[str, ...],
    recursive: bool,
    selector: str,
    field_selector: str,
    everything: bool,
    all_namespaces: bool,
    states: tuple[str, ...],
    any_state: bool,
    timeout: float,
    fmt: str | None,
) -> None:
    """Wait for a condition of one or more objects."""
    # Reject an invalid condition before waiting for the others.
    for state in states:
        parse_condition(state)
    choice = ResourceArgs(what, filenames, recursive, selector, field_selector, everything, all_namespaces)

    async def work(api: Api) -> int:
        targets = await resolve(api, choice)
        if not targets:
            if states == ("delete",):
                return 0
            raise CommandError("no matching objects found")
        timeout_s = WEEK_S if timeout < 0 else timeout
        waits = [_Wait(api, target, states, any_state, quiet=fmt is not None) for target in targets]
        codes = await _all(waits, timeout_s)
        objects = [wait.found for wait in waits if wait.found is not None]
        if fmt is not None and objects:
            print_objects(objects, fmt, as_list=len(waits) > 1)
        return max(codes)

    code = session.run(ctx, namespace, work)
    if code:
        raise SystemExit(code)


async def _all(waits: list[_Wait], timeout_s: float) -> list[int]:
    """Wait for all objects concurrently, with progress on a terminal."""
    from steer.output.progress import ProgressLine

    progress = ProgressLine()
    running = {asyncio.create_task(wait.run(timeout_s)): wait for wait in waits}
    pending = set(running)
    loop = asyncio.get_running_loop()
    begun = loop.time()
    codes: list[int] = []
    try:
        while pending:
            done, pending = await asyncio.wait(pending, timeout=0.5, return_when=asyncio.FIRST_COMPLETED)
            if done:
                progress.clear()
            for task in done:
                codes.append(running[task].report(task))
            waited = loop.time() - begun
            if pending and waited >= PATIENCE_S:
                names = [str(running[task].target) for task in pending]
                more = f" and {len(names) - 1} more" if len(names) > 1 else ""
                wanted = next(iter(running.values())).wanted
                progress.show(f"waiting for {min(names)}{more}: {wanted} ({waited:.0f} s of {timeout_s:g} s)")
    finally:
        progress.clear()
        for task in pending:
            task.cancel()
    return codes


class _Wait:
    """Waits for one object."""

    def __init__(self, api: Api, target: Target, states: tuple[str, ...], any_state: bool, *, quiet: bool) -> None:
        self._api = api
        self.target = target
        self._states = states
        self._any = any_state
        self._may_come = CREATE in states
        self._quiet = quiet
        self.wanted = ""
        self.found: Any = None

    def _until(self, uid: str) -> Until:
        from steersman import until

        states = [parse_condition(text, uid) for text in self._states]
        return until.any_of(*states) if self._any else until.all_of(*states)

    async def run(self, timeout_s: float) -> Any:
        from steersman import errors

        client = self._api.resource(self.target.kind)
        wanted = self._until("")
        self.wanted = wanted.text
        try:
            now = await self.target.fetch(self._api)
        except errors.NotFound:
            if not wanted(None) and not self._may_come:
                raise
            now = None
        if now is not None:
            wanted = self._until(now.metadata.uid)
        if wanted(now):
            return now
        return await client.wait(
            self.target.name, wanted, namespace=self.target.namespace, timeout_s=max(0.001, timeout_s)
        )

    def report(self, task: asyncio.Task[object]) -> int:
        """Print the outcome; return the exit code."""
        from steersman import errors
        from steersman.until import WaitTimeout

        try:
            self.found = task.result()
        except WaitTimeout as error:
            after = f"after {error.timeout_s:g} s"
            if error.last is None:
                print_error(f"{self.target}: not found {after}")
            else:
                about = f"{self.target.kind.singular}/{self.target.name}"
                print_error(
                    f"{self.target}: timed out {after} waiting for condition: {self.wanted} (see steer why {about})"
                )
            return FAILED
        except errors.NotFound as error:
            print_error(error.message)
            return NOT_FOUND
        if not self._quiet:
            printers.write(f"{self.target} condition met: {self.wanted}")
        return 0
