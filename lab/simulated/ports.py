"""The ports of a simulated cluster. Clusters of many users share the loopback interface, so each has its own block."""

from __future__ import annotations

import socket
import zlib
from collections.abc import Iterator
from contextlib import contextmanager

from host.plan.common_flags import APISERVER_PORT, STORE_PEER_PORT, STORE_PORT
from host.requirements import RequirementsMissing, used_ports
from lab.simulated.state import ADDRESS, Simulation

KUBE_API_PORT = 6445
NODES_PORT = 10250
CONTROLLERS_PORT = 10257
SCHEDULER_PORT = 10259
_METRICS_PORTS = (6442, 2381, 10251, 10252)
# In the order of a block. With grpcio, the apiserver also takes the port after its own. `steer users` expects
# the addon kube-api at its usual distance.
_USUAL = (
    *(APISERVER_PORT, APISERVER_PORT + 1, KUBE_API_PORT, STORE_PORT, STORE_PEER_PORT),
    *(SCHEDULER_PORT, CONTROLLERS_PORT, NODES_PORT, *_METRICS_PORTS),
)
# Below the ports of NodePort Services, and the ones that the kernel gives to clients.
_BLOCKS = range(20000, 30000, 20)


def block(first_port: int) -> dict[int, int]:
    """Return the ports of a block, by the usual ports that they replace."""
    return {usual: port for port, usual in enumerate(_USUAL, first_port)}


def address(simulation: Simulation, usual_port: int) -> str:
    """Return "host:port" of the service with a usual port."""
    return f"{ADDRESS}:{block(simulation.first_port)[usual_port]}"


@contextmanager
def reserved(simulation: Simulation) -> Iterator[int]:
    """Yield the first port of a free block, if possible the cluster's last one. No other start takes it meanwhile.

    Raises:
        RequirementsMissing: no block is free.
    """
    # A cluster that is stopped seldom loses its block if each begins the search at a place of its own.
    index = zlib.crc32(bytes(simulation.lab.home)) % len(_BLOCKS)
    last = [simulation.first_port] if simulation.first_port in _BLOCKS else []
    for first in (*last, *_BLOCKS[index:], *_BLOCKS[:index]):
        with socket.socket() as lock:
            try:
                lock.bind((ADDRESS, first + _BLOCKS.step - 1))
            except OSError:
                continue
            if not used_ports(ADDRESS, dict.fromkeys(block(first).values(), "cluster")):
                yield first
                return
    where = f"{ADDRESS} between {_BLOCKS.start} and {_BLOCKS.stop}"
    raise RequirementsMissing([f"free ports of {where}; ss -ltn shows the used ones, and ip link whether lo is up"])
