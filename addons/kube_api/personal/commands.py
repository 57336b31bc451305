"""`steer kubeconfig` and `steer proxy`."""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import TYPE_CHECKING

import click
from steer import session
from steer.errors import USAGE, CommandError
from steer.flags.params import Command
from steer.kubectl_config import self_contained

if TYPE_CHECKING:
    from steersman.client import Api

    from addons.kube_api.personal.grant import Grant

DURATION_MIN_S = 600


@click.command(
    cls=Command,
    epilog="""\b
Examples:
  steer kubeconfig && kubectl get pods
  steer kubeconfig --context shop --file shop.yaml
  steer kubeconfig --file -                  print it
  steer kubeconfig --for ci --clusterrole edit -n shop --file ci.yaml
  steer kubeconfig --for laptop --clusterrole cluster-admin -A --file laptop.yaml
""",
)
@click.option(
    "--file", metavar="FILE", help="The kubeconfig, or - to print one.  [default: $KUBECONFIG or ~/.kube/config]"
)
@click.option(
    "--for", "holder", metavar="NAME", help="Write a kubeconfig for another machine, which needs only kubectl."
)
@click.option("--clusterrole", default="", metavar="NAME", help="With --for: its ClusterRole, such as view or edit.")
@click.option("--role", default="", metavar="NAME", help="With --for: its Role.")
@session.namespace_option
@click.option("-A", "--all-namespaces", is_flag=True, help="With --for: grant the ClusterRole in the whole cluster.")
@click.option("--duration", default="", metavar="DURATION", help="With --for: its lifetime.  [default: until revoked]")
@click.option(
    "--server", default="", metavar="HOST[:PORT]", help="With --for: the address.  [default: a control plane]"
)
@click.pass_context
def kubeconfig(
    ctx: click.Context,
    *,
    file: str | None,
    holder: str | None,
    clusterrole: str,
    role: str,
    namespace: str | None,
    all_namespaces: bool,
    duration: str,
    server: str,
) -> None:
    """Let kubectl, helm, k9s and other clients of Kubernetes use this cluster, with your own permissions.

    It adds the context steersman-NAME to your kubeconfig, and makes it the current one. The clients talk to a server on
    your loopback, which starts when one of them needs it and ends when it has been idle for ten minutes.

    With --for it creates the service account kubeconfig-NAME with one role, and writes a new file with its token and
    the address of the addon kube-api. Deleting the binding kubeconfig-NAME revokes it.
    """
    if holder is None:
        if clusterrole or role or all_namespaces or duration or server:
            raise CommandError("--clusterrole, --role, -A, --duration and --server need --for NAME", USAGE)
        _write_own(ctx, file, namespace)
        return

    from steersman.rbac.v1 import RoleRef
    from steersman.rules.token_secrets import LIFETIME_S

    from addons.kube_api.personal.grant import Grant

    if bool(clusterrole) == bool(role):
        raise CommandError("--for needs either --clusterrole or --role, such as --clusterrole view", USAGE)
    if all_namespaces and (role or namespace):
        raise CommandError("-A cannot be combined with --role or --namespace", USAGE)
    if not file:
        raise CommandError("--for needs --file FILE, or --file - to print the kubeconfig", USAGE)
    if file != "-" and Path(file).exists():
        # Other credentials in it would travel along, or be lost.
        raise CommandError(f"{file} exists; remove it, or name a new file")
    lifetime_s = int(min(session.parse_duration(duration), LIFETIME_S)) if duration else LIFETIME_S
    if lifetime_s < DURATION_MIN_S:
        raise CommandError("--duration must be at least 10m", USAGE)
    reference = RoleRef(kind="Role" if role else "ClusterRole", name=role or clusterrole)
    scope = "" if all_namespaces else session.load_context(ctx, namespace).namespace
    _write_for_other(ctx, file, Grant(f"kubeconfig-{holder}", reference, scope, lifetime_s), server)


def _write_for_other(ctx: click.Context, file: str, grant: Grant, server: str) -> None:
    from steersman._yaml.text import dump

    from addons.kube_api.personal import address
    from addons.kube_api.personal import kubeconfig as files
    from addons.kube_api.personal.grant import granted

    context = session.load_context(ctx, grant.namespace or None)

    async def work(api: Api) -> None:
        authority = context.authority.read_bytes() if isinstance(context.authority, Path) else context.authority
        if not authority:
            raise CommandError(f"context {context.name} has no certificate authority; choose another with --context")
        url = f"https://{await address.find(api, context, authority, server)}"
        async with granted(api, grant) as token:
            content = self_contained(f"{grant.name}@{context.name}", url, authority, token, context.namespace)
            if file == "-":
                click.echo(dump([content]), nl=False)
            else:
                files.merge_into(Path(file), content)
        scope = f"the namespace {grant.namespace}" if grant.namespace else "the whole cluster"
        click.echo(f"{grant.name} has the role {grant.role.name} in {scope}, at {url}", err=True)
        click.echo(f"to revoke it: {grant.revocation}", err=True)

    session.run(ctx, grant.namespace or None, work)


def _write_own(ctx: click.Context, file: str | None, namespace: str | None) -> None:
    from steersman import config
    from steersman._yaml.text import dump

    from addons.kube_api.personal import kubeconfig as files

    flags = session.global_options_of(ctx)
    context = session.load_context(ctx, namespace)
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
