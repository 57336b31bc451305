"""TCP between simulated processes, under the real HTTP/2 and gRPC.

A cut link drops packets, and their sender repeats them with Linux's backoff. A stopped process still acknowledges, a
killed one resets its connections, and a machine without power is silent. There is no TLS: the server is handed the
client's certificate.
"""

from __future__ import annotations

import asyncio
import errno
import socket
import ssl
from collections.abc import Callable
from functools import cache
from typing import NamedTuple

from cryptography import x509
from cryptography.x509.oid import NameOID

from tests.faults.control_plane.processes import Machine, Process, Simulation, current

LATENCY_S = 0.0005
RETRANSMIT_MIN_S, RETRANSMIT_MAX_S, SYN_RETRANSMIT_S = 0.2, 120.0, 1.0
_END = b""


class Drop(NamedTuple):
    """A firewall rule: drop packets from one machine to another, of connections to one port or (0) to any."""

    source: Machine
    target: Machine
    port: int = 0


class Network:
    """The links between all machines."""

    def __init__(self, simulation: Simulation) -> None:
        self.simulation = simulation
        self.machines: dict[str, Machine] = {}
        self.drops: list[Drop] = []
        self.listeners: dict[tuple[Machine, int], tuple[Process, Callable[[], asyncio.BaseProtocol]]] = {}
        simulation.network = self

    def add_machine(self, name: str) -> Machine:
        address = f"192.0.2.{len(self.machines) + 1}"
        self.machines[address] = Machine(self.simulation, name, address)
        return self.machines[address]

    def passes(self, source: Machine, target: Machine, port: int) -> bool:
        """Return whether a packet arrives."""
        if not (source.is_up and target.is_up):
            return False
        return not self.drops or not (Drop(source, target) in self.drops or Drop(source, target, port) in self.drops)

    def connects(self, one: Machine, other: Machine, port: int) -> bool:
        """Return whether packets arrive in both directions."""
        return self.passes(one, other, port) and self.passes(other, one, port)

    async def connect(self, client: Process, make_protocol, host: str, port: int, tls):
        """Open a connection, like `loop.create_connection`."""
        machine, delay_s = self.machines[host], SYN_RETRANSMIT_S
        while not self.connects(client.machine, machine, port):
            await asyncio.sleep(delay_s)
            delay_s *= 2
        await asyncio.sleep(2 * LATENCY_S)
        server, make_server = self.listeners.get((machine, port), (None, None))
        if server is None or server.is_dead:
            raise ConnectionRefusedError(errno.ECONNREFUSED, "refused")
        near, far = Socket(self, client, port), Socket(self, server, port)
        near.peer, far.peer = far, near
        far.certificate = _certificate(tls.sources[1]) if tls is not None else None
        server.receive(far.open, make_server)
        near.open(make_protocol)
        return near, near.protocol


class Listener:
    """Replaces grpcwire's listening socket."""

    def __init__(self, address: str, _tls: object, _shared: object) -> None:
        self.port = int(address.rpartition(":")[2])

    def start(self, make_protocol: Callable[[], asyncio.BaseProtocol], _limiter: object, _other: object) -> None:
        process = current()
        process.machine.simulation.network.listeners[process.machine, self.port] = process, make_protocol


class Socket(asyncio.Transport):
    """One end of a connection."""

    def __init__(self, network: Network, process: Process, port: int) -> None:
        super().__init__()
        self.peer: Socket
        self.protocol: asyncio.BufferedProtocol | None = None
        self.certificate: _Certificate | None = None
        self._network, self._process, self._port = network, process, port
        self._is_closed = False
        self._unsent: list[bytes] = []
        self._unacknowledged_since_s: float | None = None
        self._user_timeout_s = float("inf")
        process.sockets[self] = None

    def open(self, make_protocol) -> None:
        self.protocol = make_protocol()
        self.protocol.connection_made(self)

    def get_extra_info(self, name, default=None):
        known = {"peername": (self.peer._process.machine.address, 0), "socket": self, "ssl_object": self.certificate}
        return known.get(name, default)

    def setsockopt(self, level: int, option: int, value: int) -> None:
        if (level, option) == (socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT):
            self._user_timeout_s = value / 1000

    def is_closing(self) -> bool:
        return self._is_closed

    def get_write_buffer_size(self) -> int:
        return 0

    def write(self, data) -> None:
        self._unsent.append(bytes(data))
        if self._unacknowledged_since_s is None:
            self._transmit(RETRANSMIT_MIN_S)

    def close(self) -> None:
        if not self._is_closed:
            if self._process.machine.is_on:
                self.write(_END)
            else:
                self._unsent.clear()
            self._lose(None)

    abort = close

    def _transmit(self, retry_s: float) -> None:
        network, simulation = self._network, self._network.simulation
        here, there = self._process.machine, self.peer._process.machine
        since_s, self._unacknowledged_since_s = self._unacknowledged_since_s, None
        if since_s is not None and simulation.now - since_s >= self._user_timeout_s - 1e-6:
            self._unsent.clear()
            self._lose(TimeoutError(errno.ETIMEDOUT, "Connection timed out"))
            return
        if network.passes(here, there, self._port):
            is_acknowledged = network.passes(there, here, self._port)
            # Without acknowledgements, only the oldest segment is sent again.
            if is_acknowledged or since_s is None:
                simulation.after(LATENCY_S, self.peer._arrive, self._unsent)
                self._unsent = []
            if is_acknowledged:
                if self.peer._is_closed:
                    simulation.after(2 * LATENCY_S, self._lose, ConnectionResetError(errno.ECONNRESET, "reset by peer"))
                return
        if self._is_closed and retry_s >= RETRANSMIT_MAX_S:
            return
        self._unacknowledged_since_s = simulation.now if since_s is None else since_s
        due_s = min(simulation.now + retry_s, self._unacknowledged_since_s + self._user_timeout_s)
        simulation.at(due_s, self._transmit, min(2 * retry_s, RETRANSMIT_MAX_S))

    def _arrive(self, segments: list[bytes]) -> None:
        if not self._is_closed:
            self._process.receive(self._read, segments)

    def _read(self, segments: list[bytes]) -> None:
        data = b"".join(segments)
        while data and not self._is_closed:
            buffer = self.protocol.get_buffer(-1)
            size = min(len(buffer), len(data))
            buffer[:size], data = data[:size], data[size:]
            self.protocol.buffer_updated(size)
        if _END in segments:
            self._lose(None)

    def _lose(self, error: Exception | None) -> None:
        if not self._is_closed:
            self._is_closed = True
            del self._process.sockets[self]
            self._process.receive(lambda: self.protocol.connection_lost(error))


class _Certificate:
    """A client's certificate, with the interface of `ssl.SSLObject`."""

    def __init__(self, pem: bytes) -> None:
        self._der = ssl.PEM_cert_to_DER_cert(pem.decode())
        subject = x509.load_pem_x509_certificate(pem).subject
        names = {NameOID.COMMON_NAME: "commonName", NameOID.ORGANIZATION_NAME: "organizationName"}
        self._fields = {"subject": [[(names[each.oid], each.value)] for each in subject]}

    def getpeercert(self, binary_form: bool = False):
        return self._der if binary_form else self._fields


_certificate = cache(_Certificate)
