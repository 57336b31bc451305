"""`steer logs`."""

from __future__ import annotations

import asyncio
import sys
from collections.abc import AsyncIterator
from datetime import datetime
from typing import TYPE_CHECKING

import click

from steer import session
from steer.errors import FAILED, NOT_FOUND, USAGE, CommandError, describe_api_error, print_error
from steer.flags.params import DURATION, Command, pod_timeout_option
from steer.output import color
from steer.output.stream_writer import write_bytes, write_text

if TYPE_CHECKING:
    from steersman.client import Api
    from steersman.core.v1 import Pod, PodLogsRequest

EPILOG = """\b
Examples:
  steer logs web-6n-x2x
  steer logs web-6n-x2x -c sidecar --tail 20 -f
  steer logs deploy/web --since 5m
  steer logs deploy/web --all-pods --prefix      of all pods of a deployment
  steer logs -l app=web --all-containers -f      of all matching pods
  steer logs web-6n-x2x --previous               of the previous container instance
"""
# Default number of lines per container with a selector, as in kubectl.
SELECTED_TAIL = 10
_COLOURS = ("cyan", "green", "yellow", "blue")


@click.command(cls=Command, epilog=EPILOG)
@click.argument("what", required=False, metavar="[POD | KIND/NAME]")
@click.argument("container_word", required=False, metavar="[CONTAINER]")
@click.option("-c", "--container", default="", metavar="NAME", help="Container name (default: the first container).")
@click.option("--all-containers", is_flag=True, help="Print the logs of all containers in the pods.")
@click.option("--all-pods", is_flag=True, help="Print the logs of all pods of the object, not just one.")
@click.option("-l", "--selector", default="", metavar="SELECTOR", help="Print the logs of all pods whose labels match.")
@click.option("-f", "--follow", is_flag=True, help="Stream new log lines.")
@click.option("-p", "--previous", is_flag=True, help="Print the logs of the previous instance of the container.")
@click.option(
    "--tail",
    type=click.IntRange(-1),
    metavar="N",
    help="Number of most recent lines to print; -1 prints all. (default: -1, or 10 with -l)",
)
@click.option(
    "--since", type=DURATION, metavar="DURATION", help="Only lines newer than a duration such as 90s, 5m or 2h."
)
@click.option("--since-time", metavar="TIME", help="Only lines after a time such as 2026-05-01T12:00:00Z.")
@click.option("--limit-bytes", type=click.IntRange(1), metavar="N", help="Maximum number of bytes to print.")
@click.option("--timestamps", is_flag=True, help="Include a timestamp on each line.")
@click.option("--prefix", is_flag=True, help="Prefix each line with its pod and container.")
@click.option(
    "--max-log-requests",
    type=click.IntRange(1),
    default=50,
    metavar="N",
    help="Maximum number of logs to follow concurrently.",
)
@click.option("--ignore-errors", is_flag=True, help="Continue if one of several logs cannot be read.")
@session.namespace_option
@pod_timeout_option
@click.pass_context
def command(
    ctx: click.Context,
    what: str | None,
    container_word: str | None,
    container: str,
    all_containers: bool,
    all_pods: bool,
    selector: str,
    follow: bool,
    previous: bool,
    tail: int | None,
    since: float | None,
    since_time: str | None,
    limit_bytes: int | None,
    timestamps: bool,
    prefix: bool,
    max_log_requests: int,
    ignore_errors: bool,
    namespace: str | None,
) -> None:
    """Print the logs of containers."""
    container = container or container_word or ""
    if bool(what) == bool(selector):
        raise CommandError("specify a pod, KIND/NAME, or -l SELECTOR", USAGE)
    if container and all_containers:
        raise CommandError("-c cannot be combined with --all-containers", USAGE)
    if since is not None and since_time:
        raise CommandError("--since cannot be combined with --since-time", USAGE)
    moment = _moment(since_time) if since_time else None
    if tail is None and selector:
        tail = SELECTED_TAIL

    async def work(api: Api) -> int:
        from steersman.core.v1.pod_pb2 import PodLogsRequest

        pods = await _find_pods(api, what or "", selector, every=all_pods)
        if not pods:
            click.echo(f"No resources found in namespace {api.namespace}", err=True)
            return 0
        sources = [(pod.metadata.name, name) for pod in pods for name in _containers(pod, container, all_containers)]
        if follow and len(sources) > max_log_requests:
            raise CommandError(
                f"cannot follow {len(sources)} logs at once; raise --max-log-requests (currently {max_log_requests})"
            )
        requests = [
            PodLogsRequest(
                namespace=api.namespace,
                name=pod,
                container=name,
                follow=follow,
                previous=previous,
                timestamps=timestamps,
                tail_lines=None if tail in (None, -1) else tail,
                limit_bytes=limit_bytes,
                since_seconds=max(1, round(since)) if since is not None else None,
            )
            for pod, name in sources
        ]
        for request in requests:
            if moment is not None:
                request.since_time.FromDatetime(moment)
        if len(requests) == 1 and not prefix:
            await _plain(api, requests[0])
            return 0
        return await _several(api, requests, follow=follow, prefix=prefix, ignore_errors=ignore_errors)

    code = session.run(ctx, namespace, work)
    if code:
        raise SystemExit(code)


async def _find_pods(api: Api, what: str, selector: str, *, every: bool) -> list[Pod]:
    from steersman import errors

    from steer.selection import pods

    if selector:
        return list(await api.pods.list(namespace=api.namespace, label_selector=selector))
    try:
        return await pods.find_pods(api, what) if every else [await pods.find_pod(api, what)]
    except errors.NotFound as error:
        name = what.removeprefix("pod/")
        if "/" in name:
            raise
        raise CommandError(f"{error.message}; for logs of a removed pod: steer grep '' {name}", NOT_FOUND) from error


def _containers(pod: Pod, container: str, every: bool) -> list[str]:
    from steer.selection import pods

    return pods.container_names(pod) if every else [pods.choose_container(pod, container)]


def _moment(text: str) -> datetime:
    try:
        moment = datetime.fromisoformat(text)
    except ValueError:
        moment = None
    if moment is None or moment.tzinfo is None:
        raise CommandError(f"--since-time {text}: expected an RFC 3339 time such as 2026-05-01T12:00:00Z", USAGE)
    return moment


async def _plain(api: Api, request: PodLogsRequest) -> None:
    """Copy one log to standard output; on a terminal, control characters are escaped."""
    if not sys.stdout.isatty():
        async for piece in api.pods.rpc.logs(request):
            await write_bytes(piece)
        return
    from steer.output.sanitizer import Sanitizer

    harmless = Sanitizer()
    async for piece in api.pods.rpc.logs(request):
        await write_text(harmless.text(piece))
    await write_text(harmless.text(b"", final=True))


async def _several(api: Api, requests: list[PodLogsRequest], *, follow: bool, prefix: bool, ignore_errors: bool) -> int:
    """Print several logs line by line: one after the other, or interleaved when following."""
    from steersman import errors

    in_colour = color.enabled(sys.stdout)
    code = 0

    async def show(number: int, request: PodLogsRequest) -> None:
        nonlocal code
        name = f"[pod/{request.name}/{request.container}] " if prefix else ""
        front = (color.colored(name, _COLOURS[number % len(_COLOURS)]) if in_colour else name) if name else ""
        try:
            async for lines in _lines(api, request):
                if sys.stdout.isatty():
                    from steer.output.sanitizer import Sanitizer

                    await write_text("".join(front + Sanitizer().text(line, final=True) for line in lines))
                else:
                    await write_bytes(b"".join(front.encode() + line for line in lines))
        except errors.ApiError as error:
            if isinstance(error, (errors.Unauthenticated, errors.Forbidden)) or (
                isinstance(error, errors.Unavailable) and not error.reason
            ):
                raise
            print_error(f"pod/{request.name}, container {request.container}: {describe_api_error(error)[0]}")
            if not ignore_errors:
                code = FAILED

    if follow:
        await asyncio.gather(*(show(number, request) for number, request in enumerate(requests)))
    else:
        for number, request in enumerate(requests):
            await show(number, request)
    return code


async def _lines(api: Api, request: PodLogsRequest) -> AsyncIterator[list[bytes]]:
    """Yield the complete lines of a log as they arrive; a newline is added to the last one if missing.

    A line is broken when it exceeds `LINE_BYTES_MAX`.
    """
    from steersman.streams.lines import LINE_BYTES_MAX

    rest = b""
    async for piece in api.pods.rpc.logs(request):
        *whole, rest = (rest + piece).split(b"\n")
        if len(rest) > LINE_BYTES_MAX:
            whole.append(rest[:LINE_BYTES_MAX])
            rest = rest[LINE_BYTES_MAX:]
        if whole:
            yield [line + b"\n" for line in whole]
    if rest:
        yield [rest + b"\n"]
