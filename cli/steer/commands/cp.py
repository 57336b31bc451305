"""`steer cp`."""

from __future__ import annotations

from pathlib import PurePath
from typing import NamedTuple

import click
from steersman.client import Api

from steer import session
from steer.errors import USAGE, CommandError
from steer.flags.params import Command
from steer.output.results import print_note
from steer.output.stream_writer import write_bytes
from steer.terminal.standard_input import read_input

EPILOG = """\b
Examples:
  steer cp index.html web-6n-x2x:/www                 into a directory of the pod
  steer cp web-6n-x2x:/var/log/app logs               from the pod, to a new name
  steer cp shop/web-6n-x2x:/etc/app.conf . -c app     from another namespace and a given container
  steer cp web-6n-x2x:/www - | tar tf -               to stdout, as a tar archive
  tar cf - *.html | steer cp - web-6n-x2x:/www        from stdin

\b
The container's image must contain tar. Symbolic links are copied as links; from a container, only those that point
to a copied file. Nothing is written outside the target directory.
"""
STREAM = "-"


class Remote(NamedTuple):
    """A path in a pod; an empty namespace is the current one."""

    namespace: str
    pod: str
    path: str


def remote(word: str) -> Remote | None:
    """Parse `[NAMESPACE/]POD:PATH`; return None for a local path.

    Raises:
        CommandError: the argument is malformed.
    """
    place, colon, path = word.partition(":")
    if not colon or place.startswith((".", "/")) or not place or PurePath(word).drive:
        return None
    namespace, slash, pod = place.rpartition("/")
    if "/" in namespace or (slash and not namespace) or not pod:
        raise CommandError(f"{word!r} is not [NAMESPACE/]POD:PATH; write ./{word} for a file of this name", USAGE)
    if not path:
        raise CommandError(f"{word!r} has no path after the colon", USAGE)
    return Remote(namespace, pod, path)


@click.command(cls=Command, epilog=EPILOG)
@click.argument("source", metavar="SOURCE")
@click.argument("target", metavar="TARGET")
@click.option("-c", "--container", default="", metavar="NAME", help="Container name (default: the first container).")
@click.option("--no-preserve", is_flag=True, help="Do not copy permissions.")
@session.namespace_option
@click.pass_context
def command(
    ctx: click.Context, source: str, target: str, container: str, no_preserve: bool, namespace: str | None
) -> None:
    """Copy files and directories to and from containers.

    Either SOURCE or TARGET is [NAMESPACE/]POD:PATH, the other is a local path.
    """
    start, end = remote(source), remote(target)
    if start is not None and end is not None:
        raise CommandError("cannot copy between pods: one side must be a local path", USAGE)
    if start is None and end is None:
        raise CommandError("one side must be [NAMESPACE/]POD:PATH", USAGE)

    async def work(api: Api) -> None:
        from steersman.streams import file_copy

        try:
            if end is not None:
                where = {"namespace": end.namespace, "container": container}
                if source == STREAM:
                    await file_copy.stream_to(api, end.pod, read_input(), end.path, **where)
                    return
                done = await file_copy.copy_to(api, end.pod, source, end.path, preserve=not no_preserve, **where)
                for text in done.left_out:
                    print_note(f"warning: {text}")
            elif start is not None:
                where = {"namespace": start.namespace, "container": container}
                if target == STREAM:
                    async for piece in file_copy.stream_from(api, start.pod, start.path, **where):
                        await write_bytes(piece)
                    return
                await file_copy.copy_from(
                    api, start.pod, start.path, target, preserve=not no_preserve, warn=_warn, **where
                )
        except file_copy.CopyError as error:
            raise CommandError(str(error)) from error

    session.run(ctx, namespace, work)


def _warn(text: str) -> None:
    print_note(f"warning: {text}")
