"""`steer api`: the gRPC API for grpcurl, scripts and generated clients."""

from __future__ import annotations

import sys
from collections.abc import AsyncIterator, Callable
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar

import click
from steersman.client import Api

from steer import session
from steer.errors import USAGE, CommandError
from steer.flags.params import Command, Group
from steer.output import printers

if TYPE_CHECKING:
    from google.protobuf.message import Message

    from steer.rpc.methods import Method

F = TypeVar("F", bound=Callable[..., Any])


@click.group(cls=Group)
def command() -> None:
    """Call the gRPC API: with grpcurl, directly, or by generated clients.

    SERVICE is a kind (pods, deploy) or a service (SelfSubjectReviews). METHOD is Get, List, Watch, Create, Update,
    Patch, Apply, Delete, or another method of the service.
    """


def _request_options(command: F) -> F:
    for option in (
        click.option(
            "-d",
            "--data",
            default="",
            metavar="DATA",
            help="Fields of the request as JSON or YAML; @ reads them from standard input.",
        ),
        click.option(
            "-f", "--filename", "filenames", multiple=True, metavar="FILE", help="Manifest of the object to write."
        ),
        session.namespace_option,
        session.all_namespaces_option,
    ):
        command = option(command)
    return command


@command.command(
    "grpcurl",
    cls=Command,
    epilog="""\b
Examples:
  steer api grpcurl                             list the services
  steer api grpcurl pods                        describe a service
  steer api grpcurl pods list                   a call
  steer api grpcurl pods create -f web.yaml     the same with a manifest
  eval "$(steer api grpcurl pods watch)"        run it
""",
)
@click.argument("service", required=False)
@click.argument("method", required=False)
@_request_options
@click.pass_context
def grpcurl(
    ctx: click.Context,
    service: str | None,
    method: str | None,
    data: str,
    filenames: tuple[str, ...],
    namespace: str | None,
    all_namespaces: bool,
) -> None:
    """Print a grpcurl command with the cluster's address and your credentials. It is not run."""
    from steer.rpc.methods import find_method, find_service
    from steer.rpc.requests import Input, build_requests, to_json
    from steer.rpc.shell import command_line

    context, files = _credentials(ctx, namespace)
    metadata = session.global_options_of(ctx).impersonation

    def show(target: str, data: str = "") -> None:
        printers.write(command_line(context, files, metadata, target, data=data))

    if service is None:
        show("list")
        return
    name = find_service(service)
    if method is None:
        show(f"describe {name}")
        return
    found = find_method(name, method)
    given = Input(data, filenames, all_namespaces)

    async def work(api: Api) -> None:
        for request in build_requests(api, found, given):
            show(str(found), to_json(request))

    session.run(ctx, namespace, work)


def _credentials(ctx: click.Context, namespace: str | None) -> tuple[Any, Any]:
    from steersman import config

    from steer.rpc.credentials import write_credentials

    context = session.load_context(ctx, namespace)
    path = session.global_options_of(ctx).config or config.default_path()
    return context, write_credentials(context, path.parent / "credentials" / context.name)


@command.command(
    "env",
    cls=Command,
    epilog="""\b
Examples:
  eval "$(steer api env)"
  steer api env --context prod
""",
)
@click.pass_context
def env(ctx: click.Context) -> None:
    """Print the cluster's address and your credentials as environment variables, for generated clients.

    STEER_ADDRESS is the address and STEER_SERVER_NAME the name in the server's certificate. STEER_CA, STEER_CERT and
    STEER_KEY are paths of PEM files, and STEER_TOKEN is a bearer token; those that you do not use are empty.
    """
    from steer.rpc.shell import variables

    printers.write("\n".join(variables(*_credentials(ctx, None))))


@command.command(
    "call",
    cls=Command,
    epilog="""\b
Examples:
  steer api call pods create < web.yaml                      create the objects of a manifest
  steer api call pods get -d "name: web"
  steer api call pods list -d '{"limit": 2}' -o json
  steer api call deploy watch -A
  steer api call serviceaccounts create-token -d "name: default"
""",
)
@click.argument("service")
@click.argument("method")
@_request_options
@click.option(
    "-o",
    "--output",
    "fmt",
    type=click.Choice(["yaml", "json"]),
    default="yaml",
    help="Output format; responses of a stream are one document or one line each.",
)
@click.pass_context
def call(
    ctx: click.Context,
    service: str,
    method: str,
    data: str,
    filenames: tuple[str, ...],
    namespace: str | None,
    all_namespaces: bool,
    fmt: str,
) -> None:
    """Call a method of the apiserver and print its responses.

    Methods that write an object take manifests, from standard input or -f, and are called once for each object. All
    other fields of the request are given with -d. The namespace is that of the context, unless -n, -A or -d is given.
    """
    import json

    from steer.rpc.methods import find_method, find_service
    from steer.rpc.requests import Input, build_requests, to_data

    found = find_method(find_service(service), method)
    if found.takes_stream:
        raise CommandError(f"{found} takes a stream of requests, which this command cannot send", USAGE)
    given = Input(data, filenames, all_namespaces)

    async def work(api: Api) -> None:
        count = 0
        for request in build_requests(api, found, given):
            async for response in _responses(api, found, request):
                if fmt == "json" and found.returns_stream:
                    printers.write(json.dumps(to_data(response), ensure_ascii=False))
                else:
                    if count and fmt == "yaml":
                        printers.write("---")
                    printers.write(printers.format_data(to_data(response), fmt))
                count += 1

    session.run(ctx, namespace, work)


async def _responses(api: Api, method: Method, request: Message) -> AsyncIterator[Message]:
    import grpc
    from steersman import errors

    factory: Any = api.channel.unary_stream if method.returns_stream else api.channel.unary_unary
    callable_ = factory(
        f"/{method}",
        request_serializer=method.request.SerializeToString,
        response_deserializer=method.response.FromString,
    )
    if not method.returns_stream:
        yield await api.unary(callable_, request)
        return
    running = callable_(request, metadata=api.metadata)
    try:
        async for response in running:
            yield response
    except grpc.aio.AioRpcError as error:
        raise errors.from_rpc(error) from None
    finally:
        running.cancel()


@command.command(
    "descriptors",
    cls=Command,
    epilog="""\b
Examples:
  steer api descriptors api.binpb
  protoc --go_out=. --descriptor_set_in=api.binpb $(steer api descriptors api.binpb)
  grpcurl -protoset api.binpb describe steersman.core.v1.Pod
""",
)
@click.argument("file", type=click.Path(dir_okay=False, path_type=Path))
def descriptors(file: Path) -> None:
    """Write the API as a protobuf descriptor set (FileDescriptorSet), from which clients are generated.

    It contains the comments and all imports. Prints the names of the API's files, as protoc takes them; - writes the
    descriptor set to standard output instead. This needs no server.
    """
    from steersman.messages import descriptors as api_descriptors

    content = api_descriptors.serialized()
    if str(file) == "-":
        sys.stdout.buffer.write(content)
        return
    try:
        file.write_bytes(content)
    except OSError as error:
        raise CommandError(f"cannot write {file}: {error.strerror}") from error
    names = [each.name for each in api_descriptors.file_set().file]
    printers.write("\n".join(name for name in names if name.startswith("steersman/")))
