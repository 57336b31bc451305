"""`steer kubeconfig` and `steer proxy`."""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import TYPE_CHECKING

import click
from steer import session
from steer.errors import USAGE, CommandError
from steer.flags.params import Command

if TYPE_CHECKING:
    from steersman.client import Api


@click.command(
    cls=Command,
    epilog="""\b
Examples:
  steer kubeconfig && kubectl get pods
  steer kubeconfig --context shop --file shop.yaml
  steer kubeconfig --file -                  print it
""",
)
@click.option(
    "--file", metavar="FILE", help="The kubeconfig, or - to print one.  [default: $KUBECONFIG or ~/.kube/config]"
)
@click.pass_context
def kubeconfig(ctx: click.Context, file: str | None) -> None:
    """Let kubectl, helm, k9s and other clients of Kubernetes use this cluster, with your own permissions.

    It adds the context steersman-NAME to your kubeconfig, and makes it the current one. The clients talk to a server on
    your loopback, which starts when one of them needs it and ends when it has been idle for ten minutes. The addon
    kube-api is needed only for programs in pods.
    """
    from steersman import config
    from steersman._yaml.text import dump

    from addons.kube_api.personal import kubeconfig as files

    flags, context = session.global_options_of(ctx), session.load_context(ctx, None)
    if flags.impersonation:
        raise CommandError("a kubeconfig has your own identity; give --as to kubectl instead", USAGE)
    own = files.entries(files.ensure_profile(flags.config or config.default_path(), context.name), context)
    if file == "-":
        click.echo(dump([own]), nl=False)
        return
    path = Path(file) if file else files.default_path()
    files.merge_into(path, own)
    click.echo(f"context {own['current-context']} is now the current one of {path}")


@click.command(
    cls=Command,
    epilog="""\b
Examples:
  steer proxy &
  curl http://127.0.0.1:8001/api/v1/namespaces/default/pods
  curl http://127.0.0.1:8001/api/v1/namespaces/default/services/web:80/proxy/
""",
)
@click.argument("words", nargs=-1, metavar="")
@click.option(
    "-p", "--port", type=click.IntRange(0, 65535), default=8001, show_default=True, help="Port; 0: any free one."
)
@click.pass_context
def proxy(ctx: click.Context, words: tuple[str, ...], port: int) -> None:
    """Serve Kubernetes' REST API on 127.0.0.1 in plain HTTP, with your permissions.

    Only your own processes may connect: not other users of this machine, and not web pages.
    """
    if words:
        raise CommandError(f"unexpected argument {words[0]!r}; to reach a Service, use steer port-forward", USAGE)

    async def work(api: Api) -> None:
        from steersman._client import versions
        from steersman.server import logs
        from steersman.server.run import StartError

        from addons.kube_api import bootstrap, listener
        from addons.kube_api.personal.owner import Owner, is_of_same_user
        from addons.kube_api.personal.profile import HOST

        logs.configure("steer", level="warning")
        await versions.of_server(api)
        try:
            listening = listener.bind(f"{HOST}:{port}")
        except StartError as error:
            raise CommandError(f"{error}; choose another port with --port") from error
        async with bootstrap.serving(api, Owner(api), listening, tls=None, admits=is_of_same_user):
            click.echo(f"Starting to serve on {HOST}:{listening.getsockname()[1]}")
            await asyncio.Event().wait()

    session.run(ctx, None, work)
