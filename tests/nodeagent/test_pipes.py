"""Commands, attached containers and forwarded ports behave like pipes and sockets, whichever side ends first."""

from __future__ import annotations

import asyncio
import socket
import struct
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import pytest
from steersman.core.v1 import (
    PodAttachRequest,
    PodAttachResponse,
    PodExecRequest,
    PodExecResponse,
    PodPortForwardRequest,
    PodPortForwardResponse,
)
from steersman.streams.connection import Connection, Forward
from steersman.streams.duplex import Duplex
from steersman.streams.process import Process

from nodeagent.rpc.streams import SERVICE
from tests.nodeagent.cluster import Cluster
from tests.support.nodeagent.manifests import manifest

pytestmark = pytest.mark.root

# More than all buffers on the way hold.
PLENTY = b"y\n" * 8_000_000
NUMBERS = b"".join(b"%d\n" % number for number in range(1, 60_001))


def duplex(channel, verb: str, request, response, **start) -> Duplex:
    method = channel.stream_stream(f"/{SERVICE}/{verb}", request.SerializeToString, response.FromString)
    return Duplex(lambda: method(timeout=60), request(start={"namespace": "default", "name": "p", **start}))


def shell(channel, script: str) -> Process:
    return Process(duplex(channel, "Exec", PodExecRequest, PodExecResponse, command=["sh", "-c", script], stdin=True))


@asynccontextmanager
async def pod(cluster: Cluster, command: str = "sleep 1000", more: str = "") -> AsyncIterator:
    await cluster.apply(
        manifest("p", command, more).replace("{name: main,", "{name: main, stdin: true, stdinOnce: true,")
    )
    await cluster.ready("p")
    async with cluster.streams() as channel:
        yield channel


async def test_a_command_that_closes_its_output_gets_all_its_input(cluster: Cluster) -> None:
    async with pod(cluster) as channel, shell(channel, "exec cat >/tmp/file") as process:
        assert (await process.communicate(PLENTY)).exit_code == 0
    assert await cluster.exec("p", "stat", "-c%s", "/tmp/file") == f"{len(PLENTY)}\n"


@pytest.mark.parametrize("first", ["true", "exec <&-"])
async def test_a_command_that_does_not_read_delivers_its_output_and_exit_code(cluster: Cluster, first: str) -> None:
    async with pod(cluster) as channel, shell(channel, f"{first}; sleep 0.5; seq 60000; exit 3") as process:
        writing = asyncio.create_task(process.write(PLENTY))
        output = b"".join([each.data async for each in process])
        await asyncio.gather(writing, return_exceptions=True)
    assert (process.exit_code, output == NUMBERS) == (3, True)


async def test_a_command_outlives_its_caller_unless_it_prints_without_end(cluster: Cluster) -> None:
    async with pod(cluster) as channel:
        for script in ("echo; cat; seq 60000; touch /tmp/finished", "yes | cat"):
            async with shell(channel, script) as process:
                await anext(aiter(process))

        async def all_have_ended() -> bool:
            names = (await cluster.exec("p", "ps", "-o", "stat,comm")).splitlines()[1:]
            return {line.split()[1] for line in names if not line.startswith("Z")} == {"sleep", "ps"}

        await cluster.until(all_have_ended)
    assert await cluster.exec("p", "ls", "/tmp") == "finished\n"
    assert not list(cluster.agent.folders.pods.glob("*/exec-*"))


async def test_a_command_is_as_confined_as_its_container(cluster: Cluster) -> None:
    script = "id; pwd; echo $HOSTNAME $HOME; ulimit -n; grep -E '^(Cap|NoNewPrivs|Seccomp)' /proc/self/status"
    security = "securityContext: {runAsUser: 7, supplementalGroups: [9], seccompProfile: {type: RuntimeDefault}}"
    async with pod(cluster, more=security) as channel, shell(channel, script) as process:
        output = (await process.communicate()).stdout.decode()
    assert output.startswith("uid=7")
    assert output == await cluster.exec("p", "sh", "-c", script)


async def test_a_command_runs_on_a_node_with_a_full_disk(cluster: Cluster) -> None:
    async with pod(cluster) as channel:
        directory = cluster.agent.folders.pod((await cluster.pod("p")).metadata.uid)
        cluster.machine.run("mount", "-t", "tmpfs", "-o", "nr_inodes=1", "tmpfs", directory)
        try:
            async with shell(channel, "echo here") as process:
                assert (await process.communicate()).stdout == b"here\n"
        finally:
            cluster.machine.run("umount", directory)


async def test_a_command_ends_with_its_pod(cluster: Cluster) -> None:
    async with pod(cluster) as channel, shell(channel, "echo; sleep 1000") as process:
        await anext(aiter(process))
        await cluster.api.pods.delete("p", grace_period_s=1)
        assert await process.wait() == 137


@pytest.mark.parametrize("with_log", [False, True])
async def test_an_attached_container_is_a_filter(cluster: Cluster, with_log: bool) -> None:
    async with pod(cluster, "cat", "restartPolicy: Never") as channel:
        call = duplex(channel, "Attach", PodAttachRequest, PodAttachResponse, stdin=True, logs=with_log)
        async with Process(call) as process:
            if not with_log:
                # The runtime connects the input before the output, and does not say when both are.
                echo = asyncio.ensure_future(call.read())
                while not (await asyncio.wait({echo}, timeout=0.1))[0]:
                    await process.write(b"\n")
            output = (await process.communicate(NUMBERS)).stdout.lstrip(b"\n")
    assert (len(output), output == NUMBERS) == (len(NUMBERS), True)


@asynccontextmanager
async def forwarded(cluster: Cluster, errors: list) -> AsyncIterator[tuple[socket.socket, socket.socket]]:
    """Return both ends of a connection through a forwarded port of a pod with the node's network."""
    loop = asyncio.get_running_loop()
    with socket.create_server(("127.0.0.1", 0)) as listener, socket.socket() as client:
        listener.setblocking(False)
        client.setblocking(False)
        start = {"port": listener.getsockname()[1], "half_close": True}
        async with pod(cluster, more="hostNetwork: true") as channel:

            def dial() -> Connection:
                return Connection(
                    duplex(channel, "PortForward", PodPortForwardRequest, PodPortForwardResponse, **start)
                )

            async with Forward(dial, address="127.0.0.1", port=0, on_error=errors.append) as port, asyncio.timeout(30):
                await loop.sock_connect(client, ("127.0.0.1", port))
                with (await loop.sock_accept(listener))[0] as server:
                    yield client, server


async def send(connection: socket.socket, data: bytes) -> None:
    await asyncio.get_running_loop().sock_sendall(connection, data)
    connection.shutdown(socket.SHUT_WR)


async def receive(connection: socket.socket) -> bytes:
    data = bytearray()
    while piece := await asyncio.get_running_loop().sock_recv(connection, 1 << 20):
        data += piece
    return bytes(data)


def reset(connection: socket.socket) -> None:
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    connection.close()


@pytest.mark.parametrize("order", [1, -1], ids=["client first", "pod first"])
async def test_each_direction_of_a_forwarded_connection_ends_on_its_own(cluster: Cluster, order: int) -> None:
    errors = []
    async with forwarded(cluster, errors) as ends:
        for sender, receiver in (ends[::order], ends[::-order]):
            _, received = await asyncio.gather(send(sender, NUMBERS), receive(receiver))
            assert received == NUMBERS
    assert errors == []


async def test_a_reset_by_the_pod_is_not_a_normal_end(cluster: Cluster) -> None:
    errors = []
    async with forwarded(cluster, errors) as (client, server):
        # A reset that overtakes the agent's connect would be a failure to connect.
        server.send(b"!")
        assert await asyncio.get_running_loop().sock_recv(client, 1) == b"!"
        reset(server)
        with pytest.raises(ConnectionResetError):
            await receive(client)
    assert [each.message for each in errors] == ["the pod has reset the connection"]


async def test_a_reset_by_the_client_closes_the_connection_in_the_pod(cluster: Cluster) -> None:
    async with forwarded(cluster, []) as (client, server):
        reset(client)
        assert await receive(server) == b""
