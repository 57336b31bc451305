"""Generations of a cluster, which keep machines from using a store that `steer recover` has replaced.

A cluster begins in generation 0. Each new store gets a higher number, and the certificates of its apiservers get a
further host name:

    apiserver                                       after steer init
    apiserver, generation-1798000000.apiserver      after the first recovery

A node that has seen such a name requires it from then on, so TLS rejects the apiservers of earlier generations.
"""

from __future__ import annotations

import re
import socket
import ssl
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from steersman._base import atomic_file

SERVER_NAME = "apiserver"
_SUCCESSOR = "successor"
_NAME = re.compile(r"generation-([0-9]{1,18})\.apiserver")


def server_name(generation: int) -> str:
    """Return the name that the apiservers of a generation, and of its successors, have in their certificates."""
    return f"generation-{generation}.{SERVER_NAME}" if generation else SERVER_NAME


def in_names(names: Iterable[str]) -> tuple[int, ...]:
    """Return the generations after 0 among the host names of a certificate, oldest first."""
    return tuple(sorted(int(found[1]) for name in names if (found := _NAME.fullmatch(name))))


def latest(generations: Iterable[int]) -> int:
    """Return the newest of some generations; 0 if there are none."""
    return max(generations, default=0)


def probe(
    servers: Iterable[str], authority: Path, timeout_s: float, handshake_s: float = 0.0
) -> dict[str, tuple[int, ...]]:
    """Return the generations of the apiservers that complete a TLS handshake, by "host:port". It needs no quorum.

    `handshake_s` gives more time to a machine that has accepted the connection, and may just be slow.

    Raises:
        OSError: the certificate of the CA cannot be read.
    """
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(authority)
    context.set_alpn_protocols(["h2"])
    asked = list(dict.fromkeys(servers))
    with ThreadPoolExecutor(len(asked) or 1) as threads:
        answers = threads.map(lambda server: _presented_names(server, context, timeout_s, handshake_s), asked)
    return {server: in_names(names) for server, names in zip(asked, answers, strict=True) if names}


def _presented_names(server: str, context: ssl.SSLContext, timeout_s: float, handshake_s: float) -> list[str]:
    host, _, port = server.rpartition(":")
    try:
        with socket.create_connection((host.strip("[]"), int(port)), timeout_s) as plain:
            plain.settimeout(max(timeout_s, handshake_s))
            with context.wrap_socket(plain, server_hostname=SERVER_NAME) as secured:
                return [str(each[1]) for each in (secured.getpeercert() or {}).get("subjectAltName", ())]
    except (OSError, ValueError):
        return []


def write_successor(pki: Path, generation: int, server: str) -> None:
    """Note an apiserver of a newer generation, which counts even while it is away. Raises OSError."""
    atomic_file.write(pki / _SUCCESSOR, f"{generation} {server}\n")


def read_successor(pki: Path) -> tuple[int, str]:
    """Return the generation and the address of `write_successor`; 0 and "" if there are none."""
    try:
        generation, server = (pki / _SUCCESSOR).read_text().split()
        return int(generation), server
    except (FileNotFoundError, ValueError):
        return 0, ""
