"""`steer port-forward`."""

from __future__ import annotations

import asyncio
from contextlib import AsyncExitStack
from typing import TYPE_CHECKING

import click

from steer import session
from steer.errors import NOT_FOUND, USAGE, CommandError, describe_api_error, print_error
from steer.flags.params import Command, pod_timeout_option
from steer.selection.suggestions import did_you_mean

if TYPE_CHECKING:
    from steersman.client import Api
    from steersman.core.v1 import Pod, Service

EPILOG = """\b
Examples:
  steer port-forward web-6n-x2x 8080          127.0.0.1:8080 to port 8080 of the pod
  steer port-forward deploy/web 9000:http     127.0.0.1:9000 to the container port named http
  steer port-forward svc/web 8080:80          127.0.0.1:8080 to the target port of service port 80
  steer port-forward deploy/web :8080         a free local port to port 8080
  steer port-forward pod/db 5432 --address 0.0.0.0
"""


def ports(text: str) -> tuple[int | None, str]:
    """Parse "8080", "9000:http" or ":8080" to the local port and the remote port; a local port of None means the same.

    Raises:
        CommandError: a port is invalid.
    """
    local, separator, remote = text.rpartition(":")
    wrong = CommandError(f"{text!r} is not PORT or LOCAL:PORT", USAGE)
    if local and not (local.isdecimal() and int(local) < 65536):
        raise wrong
    if remote.isdecimal() and not 0 < int(remote) < 65536:
        raise wrong
    if not remote or not all(char.isalnum() or char == "-" for char in remote):
        raise wrong
    return (int(local or "0") if separator else None), remote


def port_of(pod: Pod, service: Service | None, wanted: str) -> int:
    """Resolve a port number or name to a container port, through the Service's target port if there is one.

    Raises:
        CommandError: the port does not exist.
    """
    if service is not None:
        known = {word: each for each in service.spec.ports for word in (str(each.port), each.name) if word}
        if wanted not in known:
            there = ", ".join(str(each.port) for each in service.spec.ports)
            raise CommandError(f"service/{service.metadata.name} has no port {wanted}; available: {there}")
        target = known[wanted].target_port
        wanted = target.str_val if target.type == 1 else str(target.int_val or known[wanted].port)
    if wanted.isdecimal():
        return int(wanted)
    names = {each.name: each.container_port for c in pod.spec.containers for each in c.ports if each.name}
    if wanted not in names:
        hint = did_you_mean(wanted, names) or (f"; available: {', '.join(names)}" if names else "")
        raise CommandError(f"pod/{pod.metadata.name} has no port named {wanted!r}{hint}")
    return int(names[wanted])


@click.command(cls=Command, epilog=EPILOG)
@click.argument("what", metavar="POD | KIND/NAME")
@click.argument("forwards", nargs=-1, required=True, metavar="[LOCAL:]PORT...")
@click.option(
    "--address", default="127.0.0.1", show_default=True, metavar="IP,...", help="Local addresses to listen on."
)
@session.namespace_option
@pod_timeout_option
@click.pass_context
def command(ctx: click.Context, what: str, forwards: tuple[str, ...], address: str, namespace: str | None) -> None:
    """Forward local ports to a pod until interrupted."""
    pairs = [ports(text) for text in forwards]
    addresses = ["127.0.0.1" if each.strip() == "localhost" else each.strip() for each in address.split(",")]

    async def work(api: Api) -> None:
        from steer.selection import pods

        pod = await pods.find_pod(api, what)
        service = None
        _, slash, name = what.partition("/")
        if slash and session.parse_one_name([what]).kind.kind == "Service":
            service = await api.services.get(name, namespace=api.namespace)
        if pod.status.phase in ("Succeeded", "Failed"):
            raise CommandError(f"pod/{pod.metadata.name} is not running: {pod.status.phase}")
        gone: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        async with AsyncExitStack() as stack:
            for local, remote in pairs:
                port = port_of(pod, service, remote)
                # For a Service, the default local port is the service port, not the target port.
                same = int(remote) if remote.isdecimal() else port
                for where in addresses:
                    bound = await _listen(api, stack, pod, port, where, same if local is None else local, gone)
                    shown = f"[{where}]" if ":" in where else where
                    click.echo(f"Forwarding from {shown}:{bound} -> {port}")
            await gone

    session.run(ctx, namespace, work)


async def _listen(
    api: Api, stack: AsyncExitStack, pod: Pod, port: int, address: str, local: int, gone: asyncio.Future[None]
) -> int:
    """Listen on a local port until the stack is closed; return the port. `gone` fails when the pod is not found."""
    from steersman import errors

    name = pod.metadata.name

    def failed(error: errors.ApiError) -> None:
        if not isinstance(error, errors.NotFound):
            print_error(f"connection to port {port} of {name}: {describe_api_error(error)[0]}")
        elif not gone.done():
            gone.set_exception(CommandError(f"pod/{name} is gone: {error.message}", NOT_FOUND))

    forward = api.pods.port_forward(
        name, port, namespace=api.namespace, local_port=local, address=address, on_error=failed
    )
    try:
        return int(await stack.enter_async_context(forward))
    except OSError as error:
        raise CommandError(f"cannot listen on {address}:{local}: {error.strerror or error}") from error
