"""`steer cluster-info`."""

from __future__ import annotations

import sys
from collections import Counter
from typing import TYPE_CHECKING

import click
from steersman.rules.conditions import is_ready

from steer import session
from steer.errors import USAGE, CommandError
from steer.flags.params import Command
from steer.output import color, printers

if TYPE_CHECKING:
    from steersman.client import Api
    from steersman.core.v1 import Node

EPILOG = """\b
Examples:
  steer cluster-info
  steer cluster-info dump -n kube-system      all objects of a namespace, for a bug report
  steer cluster-info dump -A > everything.yaml
"""


@click.command(cls=Command, epilog=EPILOG)
@click.argument("what", required=False, metavar="[dump]")
@session.namespace_option
@session.all_namespaces_option
@click.option(
    "-o", "--output", "fmt", type=click.Choice(["yaml", "json"]), default="yaml", help="Output format of the dump."
)
@click.pass_context
def command(ctx: click.Context, what: str | None, namespace: str | None, all_namespaces: bool, fmt: str) -> None:
    """Print the address of the control plane and the health of the nodes.

    With dump, print all objects except Secrets.
    """
    if what not in (None, "dump"):
        raise CommandError(f"unknown argument {what!r}; the only one is dump", USAGE)

    async def work(api: Api) -> None:
        if what == "dump":
            await _dump(api, "" if all_namespaces else api.namespace, fmt)
        else:
            await _info(api, session.load_context(ctx, namespace).server)

    session.run(ctx, namespace, work)


def _strong(text: str) -> str:
    return color.colored(text, "green") if color.enabled(sys.stdout) else text


async def _info(api: Api, server: str) -> None:
    from steersman import errors

    services = []
    try:
        services = await api.services.list(namespace="kube-system")
        nodes: list[Node] | None = await api.nodes.list()
    except errors.Forbidden:
        nodes = None
    printers.write(f"Steersman control plane is running at {_strong(server)}")
    for service in services:
        if (
            service.metadata.labels.get("kubernetes.io/cluster-service") == "true"
            or service.metadata.name == "kube-dns"
        ):
            name = service.metadata.labels.get("kubernetes.io/name", service.metadata.name)
            ports = ",".join(f"{port.port}/{port.protocol}" for port in service.spec.ports)
            printers.write(f"{name} is running at {_strong(service.spec.cluster_ip)} ({ports})")
    if nodes is not None:
        ready = sum(is_ready(node) for node in nodes)
        versions = Counter(node.status.node_info.kubelet_version for node in nodes)
        said = ", ".join(f"{count} of {version}" for version, count in sorted(versions.items()) if version)
        printers.write(f"{ready} of {len(nodes)} nodes are ready" + (f" ({said})" if said else ""))


async def _dump(api: Api, namespace: str, fmt: str) -> None:
    """Print all objects except Secrets, since dumps are made to be shared."""
    from steersman import errors, kinds

    data = []
    for kind in kinds.every():
        if kind.kind == "Secret" or (namespace and not kind.namespaced and kind.kind != "Node"):
            continue
        try:
            found = await api.resource(kind).list(namespace=namespace if kind.namespaced else "")
        except errors.Forbidden:
            click.echo(f"skipped {kind.plural}: not allowed to list them", err=True)
            continue
        except errors.Unsupported:
            # The cluster's release lacks this kind.
            continue
        data += [printers.to_data(obj) for obj in found]
    printers.write(printers.format_data(printers.to_list(data), fmt))
