"""How long new connections reach a pod after its status says that it is not ready.

The apiserver and all controllers run in this process. netproxy runs in the network namespace of a node, with two pods
and a client that connects to their Service without a pause.
"""

from __future__ import annotations

import asyncio
import statistics
import sys
import tempfile
import time
from pathlib import Path

from steersman import testing
from steersman.client import Api
from steersman.core.v1 import Pod

from tests.bench.figures import Figure
from tests.netproxy import namespaces
from tests.netproxy.objects import node, service
from tests.support.netproxy.proxier import NFTABLES, RunningProxier

CHANGES = 20
SETTLED_S = 0.4
CLUSTER_IP = "10.96.0.41"
# Prints the time at which each connection began and who answered it, once its input has ended.
CLIENT = """
import select, socket, sys, time
seen = []
while not select.select([sys.stdin], [], [], 0)[0]:
    began = time.monotonic()
    try:
        answer = socket.create_connection((sys.argv[1], 80), 1).recv(100).decode()
    except OSError as error:
        answer = type(error).__name__
    seen.append(f"{began} {answer}")
print("\\n".join(seen))
"""


async def create_pod(api: Api, name: str, address: str) -> Pod:
    """Create a pod on the node, which is not ready yet."""
    made = Pod(metadata={"name": name, "namespace": "default", "labels": {"app": "web"}}, spec={"node_name": "n1"})
    made.spec.containers.add(name="main", image="a:1")
    made = await api.pods.create(made)
    made.status.phase, made.status.pod_ip = "Running", address
    made.status.pod_ips.add(ip=address)
    made.status.conditions.add(type="Ready", status="False")
    return await api.pods.update_status(made)


async def set_ready(api: Api, pod: Pod, ready: bool) -> float:
    """Change the condition of a pod; return the time at which the apiserver has stored it."""

    def change(found: Pod) -> None:
        found.status.conditions[0].status = "True" if ready else "False"

    await api.pods.modify(pod.metadata.name, change, status=True)
    return time.monotonic()


async def measure(folder: Path) -> list[float]:
    """Return the time that each change took, milliseconds."""
    with namespaces.world() as world:
        host = world.node("n1", "192.0.2.11", "10.244.1.1")
        pods = {"a": "10.244.1.5", "b": "10.244.1.6"}
        for name, address in pods.items():
            world.pod(host, name, address).serve(8080)
        client = world.pod(host, "client", "10.244.1.7")
        async with testing.control_plane("controllers") as plane:
            await plane.api.nodes.create(node("n1", "192.0.2.11", "10.244.1.0/24"))
            web = service("web", CLUSTER_IP, 80)
            web.spec.selector["app"] = "web"
            web.spec.ports[0].target_port.int_val = 8080
            await plane.api.services.create(web)
            first, second = [await create_pod(plane.api, name, address) for name, address in pods.items()]
            await set_ready(plane.api, second, ready=True)
            proxy = RunningProxier(host, plane, folder, NFTABLES)
            proxy.start()
            await proxy.wait_for_generation(1)
            process = client.start([sys.executable, "-c", CLIENT, CLUSTER_IP])
            times = []
            for _ in range(CHANGES):
                await set_ready(plane.api, first, ready=True)
                await asyncio.sleep(SETTLED_S)
                times.append(await set_ready(plane.api, first, ready=False))
                await asyncio.sleep(SETTLED_S)
            output, _ = await asyncio.to_thread(process.communicate)
            await proxy.close()
    answers = [line.split(" ", 1) for line in output.splitlines()]
    reached = [float(began) for began, answer in answers if answer.startswith("a ")]
    failed = {answer for began, answer in answers if answer[:2] not in ("a ", "b ") and float(began) > min(reached)}
    assert not failed, f"connections failed: {failed}"
    return [1000 * (max([each for each in reached if each < changed + SETTLED_S]) - changed) for changed in times]


def run() -> list[Figure]:
    """Return the figures."""
    with tempfile.TemporaryDirectory() as folder:
        taken = sorted(asyncio.run(measure(Path(folder))))
    return [
        Figure("pod not ready until no new connection reaches it, median", statistics.median(taken), "ms", "<= 100"),
        Figure("the same, longest of 20", taken[-1], "ms"),
    ]
