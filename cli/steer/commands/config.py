"""`steer config`."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeVar

import click

from steer import session
from steer.errors import USAGE, CommandError
from steer.flags.params import Command, Group
from steer.output import printers

EPILOG = """\b
Examples:
  steer config get-contexts
  steer config use-context lab
  steer config set-context --current --namespace shop
  steer config set-context prod --server 10.0.0.1:6443 --certificate-authority ca.crt
  steer config set-credentials prod --client-certificate me.crt --client-key me.key --embed-certs
  steer config view --minify
"""
F = TypeVar("F", bound=Callable[..., Any])


def _example(*lines: str) -> str:
    return "\b\nExamples:\n" + "\n".join(f"  steer config {line}" for line in lines)


def _path(ctx: click.Context) -> Path:
    from steersman import config

    return session.global_options_of(ctx).config or config.default_path()


@click.group(cls=Group, epilog=EPILOG)
def command() -> None:
    """View and modify the client configuration file: clusters, credentials and contexts."""


@command.command("view", epilog=_example("view", "view --minify -o json"))
@click.option("--minify", is_flag=True, help="Show only the current context.")
@click.option("--raw", is_flag=True, help="Include keys and tokens.")
@click.option("-o", "--output", "fmt", type=click.Choice(["yaml", "json"]), default="yaml", help="Output format.")
@click.pass_context
def view(ctx: click.Context, minify: bool, raw: bool, fmt: str) -> None:
    """Print the configuration, with keys and tokens redacted."""
    from steer import kubeconfig

    document = kubeconfig.read(_path(ctx))
    only = session.global_options_of(ctx).context or (document.get("current-context", "") if minify else "")
    if only:
        kubeconfig.entry(document, only)
    printers.write(printers.format_data(kubeconfig.shown(document, raw=raw, only=only), fmt))


@command.command("get-contexts", epilog=_example("get-contexts", "get-contexts -o name"))
@click.argument("name", required=False)
@click.option("-o", "--output", "fmt", type=click.Choice(["name"]), help="Output format.")
@click.option("--no-headers", is_flag=True, help="Do not print headers.")
@click.pass_context
def get_contexts(ctx: click.Context, name: str | None, fmt: str | None, no_headers: bool) -> None:
    """List the contexts, or one of them."""
    from steer import kubeconfig

    document = kubeconfig.read(_path(ctx))
    names = [name] if name else sorted(map(str, document["contexts"]))
    if name:
        kubeconfig.entry(document, name)
    if fmt == "name":
        for each in names:
            printers.write(each)
        return
    current = session.global_options_of(ctx).context or document.get("current-context")
    rows = []
    for each in names:
        one = kubeconfig.entry(document, each)
        proof = "token" if "token" in one or "token-file" in one else ""
        proof = "certificate" if any(key.startswith("client-certificate") for key in one) else proof
        mark = "*" if each == current else ""
        rows.append([mark, each, str(one.get("server", "")), proof or "<none>", str(one.get("namespace", ""))])
    headings = ["CURRENT", "NAME", "SERVER", "CREDENTIALS", "NAMESPACE"]
    printers.write(printers.format_table(headings, rows, head=not no_headers))


@command.command("current-context", epilog=_example("current-context"))
@click.pass_context
def current_context(ctx: click.Context) -> None:
    """Print the current context."""
    from steer import kubeconfig

    name = kubeconfig.read(_path(ctx)).get("current-context")
    if not name:
        raise CommandError("the current context is not set; see steer config use-context")
    printers.write(str(name))


@command.command("use-context", epilog=_example("use-context lab"))
@click.argument("name")
@click.pass_context
def use_context(ctx: click.Context, name: str) -> None:
    """Set the current context."""
    from steer import kubeconfig

    document = kubeconfig.read(_path(ctx))
    kubeconfig.entry(document, name)
    document["current-context"] = name
    kubeconfig.save(_path(ctx), document)
    printers.write(f'Switched to context "{name}".')


@command.command("rename-context", epilog=_example("rename-context lab mine"))
@click.argument("old")
@click.argument("new")
@click.pass_context
def rename_context(ctx: click.Context, old: str, new: str) -> None:
    """Rename a context."""
    from steer import kubeconfig

    document = kubeconfig.read(_path(ctx))
    kubeconfig.entry(document, old)
    if new in document["contexts"]:
        raise CommandError(f"context {new!r} already exists")
    document["contexts"] = {new if key == old else key: value for key, value in document["contexts"].items()}
    if document.get("current-context") == old:
        document["current-context"] = new
    kubeconfig.save(_path(ctx), document)
    printers.write(f'Context "{old}" renamed to "{new}".')


@command.command("delete-context", epilog=_example("delete-context lab"))
@click.argument("name")
@click.pass_context
def delete_context(ctx: click.Context, name: str) -> None:
    """Delete a context."""
    from steer import kubeconfig

    document = kubeconfig.read(_path(ctx))
    kubeconfig.entry(document, name)
    del document["contexts"][name]
    if document.get("current-context") == name:
        document.pop("current-context")
        click.echo("warning: this was the current context; select another with steer config use-context", err=True)
    kubeconfig.save(_path(ctx), document)
    printers.write(f'Context "{name}" deleted.')


def _cluster_options(command: F) -> F:
    command = click.option("--server", metavar="HOST:PORT", help="Address of the apiserver; or unix:/path.")(command)
    command = click.option("--scheduler", metavar="HOST:PORT", help="Address of the scheduler, used by steer why.")(
        command
    )
    command = click.option("--server-name", metavar="NAME", help="Name to expect in the server's certificate.")(command)
    return click.option(
        "--certificate-authority", metavar="FILE", help="CA certificate that signed the server's certificate."
    )(command)


def _credential_options(command: F) -> F:
    command = click.option("--client-certificate", metavar="FILE", help="Client certificate.")(command)
    command = click.option("--client-key", metavar="FILE", help="Key of the client certificate.")(command)
    command = click.option("--token", metavar="TOKEN", help="Bearer token.")(command)
    return click.option("--token-file", metavar="FILE", help="File that contains the bearer token.")(command)


_embed_option = click.option(
    "--embed-certs", is_flag=True, help="Embed the content of certificate and key files in the configuration."
)
_current_option = click.option("--current", is_flag=True, help="Modify the current context.")


@command.command(
    "set-context",
    cls=Command,
    epilog=_example("set-context --current --namespace shop", "set-context b --server b:6443"),
)
@click.argument("name", required=False)
@_current_option
@click.option("-n", "--namespace", "wanted", metavar="NAME", help="Default namespace.")
@_cluster_options
@_credential_options
@_embed_option
@click.pass_context
def set_context(
    ctx: click.Context, /, name: str | None, current: bool, wanted: str | None, embed_certs: bool, **values: str | None
) -> None:
    """Create or modify a context. An empty value removes a field."""
    _set(ctx, name, current, {"namespace": wanted, **values}, embed_certs)


@command.command("set-cluster", cls=Command, epilog=_example("set-cluster lab --server 10.0.0.1:6443"))
@click.argument("name", required=False)
@_current_option
@_cluster_options
@_embed_option
@click.pass_context
def set_cluster(
    ctx: click.Context, /, name: str | None, current: bool, embed_certs: bool, **values: str | None
) -> None:
    """Set the address and CA certificate of a context's cluster."""
    _set(ctx, name, current, values, embed_certs)


@command.command("set-credentials", cls=Command, epilog=_example("set-credentials lab --token-file token"))
@click.argument("name", required=False)
@_current_option
@_credential_options
@_embed_option
@click.pass_context
def set_credentials(
    ctx: click.Context, /, name: str | None, current: bool, embed_certs: bool, **values: str | None
) -> None:
    """Set the credentials of a context."""
    _set(ctx, name, current, values, embed_certs)


def _set(ctx: click.Context, name: str | None, current: bool, values: dict[str, str | None], embed: bool) -> None:
    from steer import kubeconfig

    if current == bool(name):
        raise CommandError("specify a context: NAME or --current", USAGE)
    path = _path(ctx)
    document = kubeconfig.read(path, may_be_new=True)
    name = name or str(document.get("current-context") or "")
    if not name:
        raise CommandError("the current context is not set", USAGE)
    new = name not in document["contexts"]
    one = document["contexts"].setdefault(name, {})
    kubeconfig.put(one, {key.replace("_", "-"): value for key, value in values.items()}, embed=embed)
    if new and "server" not in one:
        raise CommandError(f"new context {name!r} requires --server", USAGE)
    document.setdefault("current-context", name)
    kubeconfig.save(path, document)
    printers.write(f'Context "{name}" {"created" if new else "modified"}.')


@command.command("xds", epilog=_example("xds") + "\n  steer set env deploy/client $(steer config xds)")
def xds() -> None:
    """Print the environment variables for gRPC clients in pods.

    With them, and with the ingress addon, xds:///SERVICE.NAMESPACE spreads requests over the pods of a Service.
    """
    from steersman._client.xds import client_variables

    for name, value in client_variables().items():
        printers.write(f"{name}={value}")
