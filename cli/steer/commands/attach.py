"""`steer attach`."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

import click

from steer import session
from steer.flags.params import Command, pod_timeout_option, quiet_option

if TYPE_CHECKING:
    from steersman.client import Api

EPILOG = """\b
Examples:
  steer attach web-6n-x2x
  steer attach -it deploy/shell -c main
"""


@click.command(cls=Command, epilog=EPILOG)
@click.argument("what", metavar="POD | KIND/NAME")
@click.option(
    "-c",
    "--container",
    default="",
    metavar="NAME",
    help="Container name; required if the default container is not the right one.",
)
@click.option("-i", "--stdin", is_flag=True, help="Pass stdin to the container.")
@click.option("-t", "--tty", is_flag=True, help="Stdin is a terminal.")
@session.namespace_option
@pod_timeout_option
@quiet_option
@click.pass_context
def command(ctx: click.Context, what: str, container: str, stdin: bool, tty: bool, namespace: str | None) -> None:
    """Attach to a process that is already running inside a container."""
    tty = tty and sys.stdin.isatty()

    async def work(api: Api) -> None:
        from steersman.core.v1.pod_pb2 import PodAttachRequest, PodAttachStart

        from steer.selection import pods
        from steer.terminal.session import raw_terminal, run_session

        pod = await pods.find_pod(api, what)
        start = PodAttachStart(
            namespace=api.namespace,
            name=pod.metadata.name,
            container=pods.choose_container(pod, container),
            stdin=stdin,
        )
        if tty and stdin:
            pods.print_note("If you don't see a command prompt, try pressing enter.")
        with raw_terminal(enabled=tty):
            await run_session(api.pods.rpc.attach, PodAttachRequest, start, stdin=stdin, tty=tty)

    session.run(ctx, namespace, work)
