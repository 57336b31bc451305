"""Finds the address at which other machines reach the addon kube-api, and checks it against the certificate."""

from __future__ import annotations

import asyncio
import ssl
from collections import deque
from collections.abc import Sequence

from steer.errors import CommandError
from steer.flags.host_port import HostPort
from steersman import errors
from steersman.client import Api
from steersman.config import Context
from steersman.discovery.v1 import EndpointSlice
from steersman.rules.services import kube_api

HANDSHAKE_TIMEOUT_S = 10.0
# An addon that was just enabled needs some seconds to listen.
ATTEMPTS = 15
RETRY_S = 1.0
_UNIX = "unix:"


async def find(api: Api, context: Context, authority: bytes, given: str) -> HostPort:
    """Return the given address, or else that of a control plane.

    The certificate is first read from the servers of the context: this machine may have no route to the address.

    Raises:
        CommandError: the addon is off or does not answer, or its certificate lacks the address.
    """
    try:
        endpoints = await api.endpointslices.get(kube_api.SERVICE, namespace=kube_api.NAMESPACE)
    except errors.NotFound:
        # A simulated cluster has it only with the addon.
        endpoints = EndpointSlice()
    port = next((each.port for each in endpoints.ports if each.name == kube_api.PORT_NAME), 0)
    if not port:
        raise CommandError(f"kubectl on other machines needs the addon kube-api, which is off; run: {kube_api.REMEDY}")
    servers = context.server.split(",")
    addons = [HostPort(HostPort.parse(each, port).host, port) for each in servers if not each.startswith(_UNIX)]
    # The socket of a lab leads to an apiserver, whose certificate has the same addresses.
    routes: list[HostPort | str] = [*addons, *(each.removeprefix(_UNIX) for each in servers if each.startswith(_UNIX))]
    if given:
        address = HostPort.parse(given, port)
        return await _first_certified([address], [*routes, address] if addons else routes, authority)
    advertised = [HostPort(host, port) for each in endpoints.endpoints for host in each.addresses]
    candidates = [each for each in dict.fromkeys([*addons, *advertised]) if not each.is_loopback]
    if not candidates:
        raise CommandError("the control plane has only loopback addresses; name another one with --server")
    return await _first_certified(candidates, routes, authority)


async def _first_certified(
    candidates: Sequence[HostPort], routes: Sequence[HostPort | str], authority: bytes
) -> HostPort:
    tls = ssl.create_default_context(cadata=authority.decode())
    tls.hostname_checks_common_name = False
    mismatch = ""
    silence = ""
    pending = deque((route, 1) for route in dict.fromkeys(routes))
    while pending:
        route, attempt = pending.popleft()
        if attempt > 1:
            await asyncio.sleep(RETRY_S)
        for candidate in candidates:
            try:
                await _handshake(route, candidate.host, tls)
                return candidate
            except ssl.SSLCertVerificationError as error:
                mismatch = (
                    f"kubectl would refuse the server at {candidate}: {error.verify_message.rstrip('.')}; "
                    f"choose another address with --server, or add this one with --tls-san (docs/install.md)"
                )
            except OSError as error:
                silence = (
                    f"the addon kube-api does not answer at {route}: {error.strerror or 'timed out'}; "
                    "check the firewall and steer status, or name its address with --server"
                )
                if isinstance(error, ConnectionRefusedError) and attempt < ATTEMPTS:
                    pending.append((route, attempt + 1))
                break
    raise CommandError(mismatch or silence)


async def _handshake(route: HostPort | str, name: str, tls: ssl.SSLContext) -> None:
    async with asyncio.timeout(HANDSHAKE_TIMEOUT_S):
        if isinstance(route, str):
            tls.set_alpn_protocols(["h2"])
            _, writer = await asyncio.open_unix_connection(route, ssl=tls, server_hostname=name)
        else:
            tls.set_alpn_protocols(["http/1.1"])
            _, writer = await asyncio.open_connection(route.host, route.port, ssl=tls, server_hostname=name)
    writer.transport.abort()
