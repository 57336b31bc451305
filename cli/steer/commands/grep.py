"""`steer grep`."""

from __future__ import annotations

import re
import sys
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING

import click

from steer import session
from steer.errors import FAILED, USAGE, CommandError, report_errors
from steer.flags.params import DURATION, Command
from steer.output import color
from steer.output.results import print_note

if TYPE_CHECKING:
    from steersman.client import Api
    from steersman.core.v1 import PodLogLine, PodSearchLogsResponse

EPILOG = """\b
Examples:
  steer grep 'timeout.*payment' --since 6h -l app=shop
  steer grep error web-6n-x2x                  of one pod, also if it no longer exists
  steer grep -i 'out of memory' -A --limit 50  the 50 newest lines of all namespaces
  steer grep -F 'f(x) = [1]' -c worker         the text itself, not a regular expression
  steer grep '' --since 5m --until 4m          all that was logged in a minute

PATTERN is a regular expression in the syntax of RE2. It must match a part of the line.
"""
_COLOURS = ("cyan", "green", "yellow", "blue")


@click.command(cls=Command, epilog=EPILOG)
@click.argument("pattern", metavar="PATTERN")
@click.argument("pod", required=False, default="", metavar="[POD]")
@click.option("--since", type=DURATION, metavar="DURATION", help="Only lines newer than a duration such as 5m or 6h.")
@click.option("--until", type=DURATION, metavar="DURATION", help="Only lines older than a duration such as 5m or 6h.")
@click.option("-l", "--selector", default="", metavar="SELECTOR", help="Only pods whose labels match, such as app=web.")
@click.option("-c", "--container", default="", metavar="NAME", help="Only containers of this name.")
@click.option("-i", "--ignore-case", is_flag=True, help="Ignore the difference between upper and lower case.")
@click.option("-F", "--fixed-string", is_flag=True, help="PATTERN is text, not a regular expression.")
@click.option(
    "--limit",
    type=click.IntRange(1, 10_000),
    default=1000,
    show_default=True,
    metavar="N",
    help="Maximum number of lines; the newest ones are printed.",
)
@click.option("--no-prefix", is_flag=True, help="Print only the lines, without time, pod and container.")
@session.namespace_option
@session.all_namespaces_option
@click.pass_context
def command(
    ctx: click.Context,
    pattern: str,
    pod: str,
    since: float | None,
    until: float | None,
    selector: str,
    container: str,
    ignore_case: bool,
    fixed_string: bool,
    limit: int,
    no_prefix: bool,
    namespace: str | None,
    all_namespaces: bool,
) -> None:
    """Search the logs of all pods, including deleted ones.

    The lines are ordered by time. Nodes keep logs for 7 days, as far as the space allows.
    """
    if since is not None and until is not None and since <= until:
        raise CommandError("--since must be longer than --until", USAGE)
    if fixed_string:
        pattern = re.escape(pattern)
    if ignore_case:
        pattern = f"(?i){pattern}"

    async def work(api: Api) -> tuple[list[PodLogLine], PodSearchLogsResponse | None]:
        from steersman.core.v1.pod_log_search_pb2 import PodSearchLogsRequest

        request = PodSearchLogsRequest(
            namespace="" if all_namespaces else api.namespace,
            name=pod.removeprefix("pod/"),
            pattern=pattern,
            label_selector=selector,
            container=container,
            limit=limit,
        )
        now = datetime.now(UTC)
        if since is not None:
            request.since_time.FromDatetime(now - timedelta(seconds=since))
        if until is not None:
            request.until_time.FromDatetime(now - timedelta(seconds=until))
        lines: list[PodLogLine] = []
        last = None
        async for last in api.pods.rpc.search_logs(request):
            lines += last.lines
        return lines, last

    lines, last = session.run(ctx, namespace, work)
    # click would turn the end of the pipe's reader into a failure.
    with report_errors():
        _print(lines, with_prefix=not no_prefix, with_namespace=all_namespaces)
    if not lines:
        print_note("No matching lines found")
    if last is not None and last.has_older:
        print_note("note: older lines may match too; see them with --until or a higher --limit")
    for each in last.unanswered if last is not None else ():
        print_note(f"warning: logs of node {each.node} are missing: {each.reason}")
    if last is not None and last.unanswered:
        raise SystemExit(FAILED)


def _print(lines: list[PodLogLine], *, with_prefix: bool, with_namespace: bool) -> None:
    """Print lines, the oldest first. On a terminal, control characters are escaped."""
    is_terminal, in_colour = sys.stdout.isatty(), color.enabled(sys.stdout)
    colours: dict[str, str] = {}
    for line in reversed(lines):
        front = ""
        if with_prefix:
            source = (
                f"{line.namespace}/{line.pod}/{line.container}" if with_namespace else f"{line.pod}/{line.container}"
            )
            if in_colour:
                source = color.colored(source, colours.setdefault(source, _COLOURS[len(colours) % len(_COLOURS)]))
            milliseconds = line.time.nanos // 10**6
            front = f"{line.time.ToDatetime():%Y-%m-%dT%H:%M:%S}.{milliseconds:03}Z {source}  "
        if is_terminal:
            _write_safely(front, line.text)
        else:
            sys.stdout.buffer.write(front.encode() + line.text + b"\n")
    sys.stdout.flush()


def _write_safely(front: str, text: bytes) -> None:
    from steer.output import printers
    from steer.output.sanitizer import Sanitizer

    # A carriage return would overwrite the name of the pod.
    shown = Sanitizer().text(text.removesuffix(b"\r"), final=True).replace("\r", "\\r")
    # A line that sets a colour must not colour the next one.
    printers.write(front + shown + ("\x1b[0m" if "\x1b" in shown else ""))
