"""Messages over real sockets: cache, other resolvers, large answers, and garbage."""

from __future__ import annotations

import asyncio
import random
import socket
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

from dnslib import QTYPE, RR, A, DNSRecord
from steersman.clock import RealClock

from addons.dns import resolv_conf
from addons.dns.forwarder import Forwarder
from addons.dns.resolver import Resolver
from addons.dns.server import DnsServer
from addons.dns.zone import AAAA, CNAME, ResourceRecord, Zone
from addons.dns.zone import A as ADDRESS
from tests.support.eventually import eventually

HOST = "127.0.0.1"
MANY = 200


class Upstream(asyncio.DatagramProtocol):
    """Another resolver: knows one address for every name but `missing.example`; truncates what asks for `large`."""

    def __init__(self) -> None:
        self.asked: list[str] = []
        self.transport: asyncio.DatagramTransport

    def connection_made(self, transport: asyncio.DatagramTransport) -> None:  # type: ignore[override]
        self.transport = transport

    def datagram_received(self, data: bytes, address: tuple[str, int]) -> None:
        self.transport.sendto(self.answer(data, over_udp=True), address)

    def answer(self, data: bytes, *, over_udp: bool) -> bytes:
        query = DNSRecord.parse(data)
        name = str(query.q.qname)
        self.asked.append(name)
        response = query.reply()
        if name == "missing.example.":
            response.header.rcode = 3
        elif name == "large.example." and over_udp:
            response.header.tc = 1
        else:
            for number in range(MANY if name == "large.example." else 1):
                response.add_answer(RR(name, QTYPE.A, rdata=A(f"192.0.2.{number % 250 + 1}"), ttl=60))
        return bytes(response.pack())


@asynccontextmanager
async def serving() -> AsyncIterator[tuple[int, Upstream]]:
    """Serve a zone with some names; yield the port and the other resolver."""
    upstream = Upstream()

    async def over_tcp(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        size = int.from_bytes(await reader.readexactly(2), "big")
        answer = upstream.answer(await reader.readexactly(size), over_udp=False)
        writer.write(len(answer).to_bytes(2, "big") + answer)
        await writer.drain()
        writer.close()

    tcp = await asyncio.start_server(over_tcp, HOST, 0)
    port = tcp.sockets[0].getsockname()[1]
    udp, _ = await asyncio.get_running_loop().create_datagram_endpoint(lambda: upstream, local_addr=(HOST, port))
    zone = Zone("cluster.local")
    zone.replace("web", {"web.shop.svc.cluster.local": {ADDRESS: frozenset({ResourceRecord("10.96.0.7")})}})
    zone.replace("api", {"api.shop.svc.cluster.local": {CNAME: frozenset({ResourceRecord("www.example")})}})
    many = frozenset(ResourceRecord(f"fd00::{number:x}") for number in range(1, MANY))
    zone.replace("many", {"many.shop.svc.cluster.local": {AAAA: many}})
    server = DnsServer(Resolver(zone, Forwarder([HOST], RealClock(), port=port)))
    try:
        yield await server.listen(HOST, 0), upstream
    finally:
        await server.close()
        udp.close()
        tcp.close()


async def ask(port: int, name: str, kind: str = "A", *, tcp: bool = False) -> DNSRecord:
    answer = await asyncio.to_thread(DNSRecord.question(name, kind).send, HOST, port, tcp=tcp, timeout=5)
    return DNSRecord.parse(answer)


def addresses(answer: DNSRecord) -> list[str]:
    return [str(each.rdata) for each in answer.rr]


async def test_cluster_names_and_others_are_resolved() -> None:
    async with serving() as (port, upstream):
        for _ in range(2):
            assert addresses(await ask(port, "web.shop.svc.cluster.local")) == ["10.96.0.7"]
            assert addresses(await ask(port, "www.example")) == ["192.0.2.1"]
            found = await ask(port, "api.shop.svc.cluster.local")
            assert addresses(found) == ["www.example.", "192.0.2.1"]
            assert (await ask(port, "missing.example")).header.rcode == 3
        assert sorted(upstream.asked) == ["missing.example.", "www.example."], "answers are cached"


async def test_a_changed_resolv_conf_is_followed(tmp_path: Path) -> None:
    loop, clock, path = asyncio.get_running_loop(), RealClock(), tmp_path / "resolv.conf"
    old, first = await loop.create_datagram_endpoint(Upstream, local_addr=(HOST, 0))
    port = old.get_extra_info("sockname")[1]
    new, second = await loop.create_datagram_endpoint(Upstream, local_addr=("127.0.0.53", port))
    forwarder = Forwarder([HOST], clock, port=port)
    path.write_text(f"nameserver {HOST}\n")
    following = asyncio.create_task(resolv_conf.follow(path, "169.254.20.10", forwarder.use, clock))

    async def second_is_asked() -> bool:
        await forwarder.ask("www.example", ADDRESS)
        return bool(second.asked)

    try:
        assert not await second_is_asked()
        path.write_text("nameserver 127.0.0.53\n")
        await eventually(second_is_asked)
        assert first.asked == ["www.example."]
    finally:
        following.cancel()
        old.close()
        new.close()


async def test_large_answers_come_over_tcp() -> None:
    async with serving() as (port, _):
        for name, kind, count in (("many.shop.svc.cluster.local", "AAAA", MANY - 1), ("large.example", "A", MANY)):
            short = await ask(port, name, kind)
            assert (short.header.tc, len(short.rr)) == (1, 0)
            assert len((await ask(port, name, kind, tcp=True)).rr) == count


async def test_garbage_neither_stops_nor_slows_the_server() -> None:
    source = random.Random(1)
    valid = bytes(DNSRecord.question("web.shop.svc.cluster.local").pack())
    async with serving() as (port, _):
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client:
            for _ in range(2000):
                data = bytearray(valid if source.random() < 0.7 else source.randbytes(source.randrange(100)))
                for _ in range(source.randrange(4)):
                    if data:
                        data[source.randrange(len(data))] = source.randrange(256)
                client.sendto(data, (HOST, port))
                await asyncio.sleep(0)
        assert addresses(await ask(port, "web.shop.svc.cluster.local")) == ["10.96.0.7"]
