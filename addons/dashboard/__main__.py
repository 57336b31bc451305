"""`python -m addons.dashboard`: the dashboard for many users, who log in with tokens."""

from __future__ import annotations

import argparse
import asyncio
import resource
from collections.abc import Sequence
from pathlib import Path

from steersman.config import APISERVER_NAME, Context
from steersman.server import flags, logs
from steersman.server.run import StartError, run

EXAMPLES = """\
  python -m addons.dashboard --apiserver 10.96.0.1:443 --certificate-authority ca.crt \\
    --tls-cert-file tls.crt --tls-private-key-file tls.key
"""
# They bound the connections, and with them the memory that clients without a session can take.
FILES_MAX = 4096


def parser() -> argparse.ArgumentParser:
    """Return the parser of the command line."""
    text = "Serves the dashboard to users with tokens. It has no credentials of its own."
    result = flags.parser("addons.dashboard", text, examples=EXAMPLES)
    result.add_argument("--apiserver", required=True, metavar="HOST:PORT", help="address of the apiserver")
    result.add_argument(
        "--certificate-authority",
        type=Path,
        required=True,
        metavar="FILE",
        help="PEM file with the CA of the apiserver",
    )
    result.add_argument("--cluster-name", default="", metavar="NAME", help="name of the cluster, for the pages")
    result.add_argument("--bind-address", default=":8443", metavar="HOST:PORT", help="address to serve the pages on")
    result.add_argument("--tls-cert-file", type=Path, required=True, metavar="FILE", help="PEM server certificate")
    result.add_argument("--tls-private-key-file", type=Path, required=True, metavar="FILE", help="PEM private key")
    return result


async def serve(given: argparse.Namespace, stop: asyncio.Event) -> None:
    """Serve until `stop` is set.

    Raises:
        StartError: the address cannot be bound.
        TLSFileError: a certificate cannot be used.
    """
    from steer.dashboard.server import Dashboard
    from steersman.server.tls import browser_context

    from addons.dashboard.sessions import Sessions

    sessions = Sessions(
        Context(given.cluster_name, given.apiserver, APISERVER_NAME, authority=given.certificate_authority)
    )
    tls = browser_context(given.tls_cert_file, given.tls_private_key_file)
    try:
        async with Dashboard(sessions).listen(*flags.split_host_port(given.bind_address), tls):
            await stop.wait()
    except (OSError, ValueError) as error:
        raise StartError(f"--bind-address {given.bind_address}: {error}") from error
    finally:
        await sessions.close()


def main(arguments: Sequence[str] | None = None) -> None:
    """Parse the flags and serve."""
    given = parser().parse_args(arguments)
    logs.configure("dashboard", level=given.log_level, fmt=given.log_format)
    _, files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(files, FILES_MAX) if files > 0 else FILES_MAX, files))
    run(lambda stop: serve(given, stop))


if __name__ == "__main__":
    main()
