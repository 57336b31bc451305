"""Shell commands with the address and the credentials of a configuration context."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Sequence

from steersman.config import Context

from steer.rpc.credentials import CredentialFiles

# Linux starts no program with an argument of more than 128 KiB.
ARGUMENT_BYTES_MAX = 100_000


def command_line(
    context: Context, files: CredentialFiles, metadata: Sequence[tuple[str, str]], target: str, *, data: str = ""
) -> str:
    """Return a grpcurl command for a POSIX shell.

    Args:
        context: the address and the token.
        files: the other credentials.
        metadata: further metadata of the call, such as the user to impersonate.
        target: what follows the address: "list", "describe NAME" or "SERVICE/METHOD".
        data: the request as JSON.
    """
    flags = (("-cacert", files.authority), ("-cert", files.certificate), ("-key", files.key))
    parts = ["grpcurl", *(f"{flag} {shlex.quote(str(path))}" for flag, path in flags if path is not None)]
    token = _token(context)
    if token:
        parts.append(f'-H "authorization: Bearer "{token}')
    parts += [f"-H {shlex.quote(f'{name}: {value}')}" for name, value in metadata]
    if context.server_name:
        # Also the name that the server's certificate must have.
        parts.append(f"-authority {shlex.quote(context.server_name)}")
    if len(data.encode()) > ARGUMENT_BYTES_MAX:
        # printf is part of the shell, and so has no such limit.
        parts = [f"printf %s {shlex.quote(data)} |", *parts, "-d @"]
    elif data:
        parts.append(f"-d {shlex.quote(data)}")
    return " ".join([*parts, shlex.quote(_first_server(context)), target])


def variables(context: Context, files: CredentialFiles) -> Iterator[str]:
    """Yield `export` commands for generated clients."""
    server = _first_server(context)
    name = context.server_name or server.rpartition(":")[0]
    for variable, value in (
        ("STEER_ADDRESS", server),
        ("STEER_SERVER_NAME", name),
        ("STEER_CA", files.authority),
        ("STEER_CERT", files.certificate),
        ("STEER_KEY", files.key),
    ):
        yield f"export {variable}={shlex.quote(str(value or ''))}"
    yield f"export STEER_TOKEN={_token(context)}"


def _first_server(context: Context) -> str:
    """Return one address, because most clients take one."""
    return context.server.partition(",")[0]


def _token(context: Context) -> str:
    """Return the bearer token as a word for the shell, which reads it from its file: that is replaced regularly."""
    if context.token_file is not None:
        return f'"$(cat {shlex.quote(str(context.token_file))})"'
    return shlex.quote(context.token) if context.token else ""
