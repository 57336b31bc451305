"""Answers of the cluster DNS for each second of processor time."""

from __future__ import annotations

import asyncio
import socket
import subprocess
import sys
import time
from pathlib import Path

from dnslib import DNSRecord
from steersman.clock import RealClock

from addons.dns.forwarder import Forwarder
from addons.dns.resolver import Resolver
from addons.dns.server import DnsServer
from addons.dns.zone import A, ResourceRecord, Zone
from tests.bench.figures import Figure
from tests.bench.processes import cpu_s

HOST = "127.0.0.1"
SERVICES, SECONDS, WINDOW = 1000, 5, 32
ROOT = Path(__file__).resolve().parent.parent.parent


def run() -> list[Figure]:
    """Measures; takes about ten seconds."""
    command = [sys.executable, "-m", "tests.bench.dns"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, cwd=ROOT) as server:
        try:
            assert server.stdout is not None
            port = int(server.stdout.readline())
            answers, spent_s = _load(port, server)
        finally:
            server.kill()
    return [
        Figure("DNS answers for each second of one core", answers / spent_s, "1/s", ">= 20000"),
        Figure("processor time of an answer", spent_s / answers * 1e6, "µs"),
    ]


def _load(port: int, server: subprocess.Popen[bytes]) -> tuple[int, float]:
    """Ask for all names again and again; return the number of right answers and the server's processor time."""
    queries = [bytes(DNSRecord.question(_name(number)).pack()) for number in range(SERVICES)]
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client:
        client.connect((HOST, port))
        client.settimeout(1)
        _ask(client, queries)
        answers, before, end = 0, cpu_s(server), time.perf_counter() + SECONDS
        while time.perf_counter() < end:
            answers += _ask(client, queries)
        return answers, cpu_s(server) - before


def _ask(client: socket.socket, queries: list[bytes]) -> int:
    right = 0
    for first in range(0, len(queries), WINDOW):
        part = queries[first : first + WINDOW]
        for query in part:
            client.send(query)
        for _ in part:
            answer = client.recv(512)
            # No error, one answer.
            right += answer[3] & 15 == 0 and answer[7] == 1
    return right


def _name(number: int) -> str:
    return f"s{number}.default.svc.cluster.local"


async def _serve() -> None:
    zone = Zone("cluster.local")
    for number in range(SERVICES):
        address = ResourceRecord(f"10.96.{number // 250}.{number % 250 + 1}")
        zone.replace(number, {_name(number): {A: frozenset({address})}})
    server = DnsServer(Resolver(zone, Forwarder([], RealClock())))
    print(await server.listen(HOST, 0), flush=True)
    await asyncio.Event().wait()


if __name__ == "__main__":
    asyncio.run(_serve())
