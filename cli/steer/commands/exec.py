"""`steer exec`."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

import click

from steer import session
from steer.errors import USAGE, CommandError
from steer.flags.params import Command, pod_timeout_option, quiet_option

if TYPE_CHECKING:
    from steersman.client import Api

EPILOG = """\b
Examples:
  steer exec web-6n-x2x -- ls -l /www
  steer exec -it deploy/web -- sh
  steer exec web-6n-x2x -c sidecar -- date
  echo hello | steer exec -i web-6n-x2x -- cat
"""


@click.command(cls=Command, epilog=EPILOG)
@click.argument("what", metavar="POD | KIND/NAME")
@click.argument("words", nargs=-1, metavar="-- COMMAND [ARGUMENT]...")
@click.option("-c", "--container", default="", metavar="NAME", help="Container name (default: the first container).")
@click.option("-i", "--stdin", is_flag=True, help="Pass stdin to the container.")
@click.option("-t", "--tty", is_flag=True, help="Allocate a TTY for the command.")
@session.namespace_option
@pod_timeout_option
@quiet_option
@click.pass_context
def command(
    ctx: click.Context,
    what: str,
    words: tuple[str, ...],
    container: str,
    stdin: bool,
    tty: bool,
    namespace: str | None,
) -> None:
    """Execute a command in a container. Exits with the command's exit code."""
    if not words:
        raise CommandError(f"no command given: steer exec {what} -- COMMAND", USAGE)
    if tty and not (sys.stdin.isatty() and stdin):
        why = "-t requires -i" if not stdin else "stdin is not a terminal"
        click.echo(f"warning: no TTY allocated: {why}", err=True)
        tty = False

    async def work(api: Api) -> int:
        from steersman.core.v1.pod_pb2 import PodExecRequest, PodExecStart

        from steer.selection import pods
        from steer.terminal.session import raw_terminal, run_session

        pod = await pods.find_pod(api, what)
        start = PodExecStart(
            namespace=api.namespace,
            name=pod.metadata.name,
            container=pods.choose_container(pod, container),
            command=words,
            stdin=stdin,
            tty=tty,
        )
        with raw_terminal(enabled=tty):
            return await run_session(api.pods.rpc.exec, PodExecRequest, start, stdin=stdin, tty=tty)

    raise SystemExit(session.run(ctx, namespace, work))
