"""Wiring of the dashboard: its sessions, its certificate and its server."""

from __future__ import annotations

import argparse
import asyncio

from steer.dashboard.server import Dashboard
from steersman.config import APISERVER_NAME, Context
from steersman.server import flags
from steersman.server.run import StartError
from steersman.server.tls import browser_context

from addons.dashboard.sessions import Sessions


async def serve(given: argparse.Namespace, stop: asyncio.Event) -> None:
    """Serve until `stop` is set.

    Raises:
        StartError: the address cannot be bound.
        TLSFileError: a certificate cannot be used.
    """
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
