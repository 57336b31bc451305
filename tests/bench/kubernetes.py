"""Steersman beside real Kubernetes on this machine: the same load on both, in turns.

`./dev bench kubernetes` gets `kube-apiserver` and `kube-scheduler` from conda-forge, or takes those in the folder
KUBERNETES_BIN. Debian's etcd is their store, and the client needs Go.
"""

from __future__ import annotations

import asyncio
import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import AsyncExitStack, closing
from pathlib import Path
from typing import Protocol
from urllib.parse import urlencode

from google.protobuf.any_pb2 import Any as Wrapper
from google.protobuf.message import Message
from steersman.core.v1.pod_pb2 import Pod, PodWriteRequest
from steersman.meta.v1.requests_pb2 import GetRequest

from tests.bench import scheduler_end_to_end
from tests.bench.figures import Figure
from tests.bench.http2_load import NUMBER, Call, Identity, LoadFailed, build, grpc_call, send
from tests.bench.processes import cpu_s, pss_mb
from tests.bench.scheduler import HOST, node, template
from tests.scheduler.control_plane import ControlPlane
from tests.support.kubernetes import KubernetesPlane

ROUNDS = 3
CREATES, GETS = 3400, 10_000
WATCHES_MAX = 20


class Server(Protocol):
    """An apiserver with its store."""

    name: str
    folder: Path
    address: str
    processes: list[subprocess.Popen[bytes]]

    def create(self, pod: Pod) -> Call: ...

    def get(self, name: str) -> Call: ...


class Steersman:
    """A running `ControlPlane`."""

    name = "Steersman"

    def __init__(self, plane: ControlPlane) -> None:
        self.folder = plane.folder
        self.address = plane.address
        self.processes = [plane.store, plane.apiserver]

    def create(self, pod: Pod) -> Call:
        return self._call("Create", PodWriteRequest(object=pod))

    def get(self, name: str) -> Call:
        return self._call("Get", GetRequest(namespace="default", name=name))

    @staticmethod
    def _call(method: str, request: Message) -> Call:
        return grpc_call(f"/steersman.core.v1.Pods/{method}", request)


class Kubernetes(KubernetesPlane):
    """An asynchronous context manager; it ends the processes on exit."""

    name = "Kubernetes"

    async def __aenter__(self) -> Kubernetes:
        try:
            await asyncio.to_thread(self.start)
        except BaseException:
            self.close()
            raise
        return self

    async def __aexit__(self, *_exception: object) -> None:
        await asyncio.to_thread(self.close)

    def create(self, pod: Pod) -> Call:
        return self.write("/api/v1/namespaces/default/pods", pod)

    def get(self, name: str) -> Call:
        headers = {"accept": "application/vnd.kubernetes.protobuf"}
        return Call(f"/api/v1/namespaces/default/pods/{name}", method="GET", headers=headers)

    @staticmethod
    def write(path: str, message: Message, method: str = "POST") -> Call:
        """Return the call that writes an object; the field numbers of Steersman's messages are those of Kubernetes."""
        # `Unknown`, which wraps the object, and its `TypeMeta` have the field numbers and wire types of `Any`.
        kind = Wrapper(type_url="v1", value=message.DESCRIPTOR.name.encode()).SerializeToString()
        body = b"k8s\0" + Wrapper(type_url=kind.decode(), value=message.SerializeToString()).SerializeToString()
        content = "application/vnd.kubernetes.protobuf"
        return Call(path, body, method, {"accept": content, "content-type": content})

    def add_service_account(self) -> None:
        """Create the account that pods run as; in a cluster kube-controller-manager does it."""
        body = b'{"metadata": {"name": "default"}}'
        path = "/api/v1/namespaces/default/serviceaccounts"
        load(self, Call(path, body, headers={"content-type": "application/json"}), 1)


def load(server: Server, call: Call, requests: int, *, numbers: int = 0, patience_s: float = 0) -> float:
    """Send requests from 64 workers on 8 connections; return the seconds that they took."""
    identity = Identity(server.folder / "ca.crt", server.folder / "admin.pem", "127.0.0.1")
    try:
        return send(
            f"https://{server.address}", call, requests, identity=identity, numbers=numbers, patience_s=patience_s
        )
    except LoadFailed as error:
        logs = "".join(f"\n{path.name}:\n{path.read_text()[-2000:]}" for path in server.folder.glob("*.log"))
        raise LoadFailed(f"{server.name}: {error}{logs}") from None


def run() -> list[Figure]:
    """Measures; takes about five minutes."""
    programs = Path(os.environ.get("KUBERNETES_BIN", ""))
    missing = [name for name in ("kube-apiserver", "kube-scheduler") if not (programs / name).is_file()]
    missing += [name for name in ("go", "etcd") if not shutil.which(name)]
    if "KUBERNETES_BIN" not in os.environ or missing:
        print(
            f"  skipped: {', '.join(missing)} not found; run KUBERNETES_BIN=FOLDER ./dev bench kubernetes, where FOLDER"
            " holds kube-apiserver and kube-scheduler",
            file=sys.stderr,
        )
        return []
    build()
    return asyncio.run(_run())


async def _run() -> list[Figure]:
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        figures = [await _starts(folder)]
        async with AsyncExitStack() as running:
            plane = await running.enter_async_context(ControlPlane(_made(folder / "steersman")))
            kubernetes = await running.enter_async_context(Kubernetes(_made(folder / "kubernetes")))
            kubernetes.add_service_account()
            figures += await asyncio.to_thread(_requests, Steersman(plane), kubernetes)
        _say("scheduling")
        ours, _ = await scheduler_end_to_end.measured()
        async with Kubernetes(_made(folder / "scheduling")) as kubernetes:
            theirs = await asyncio.to_thread(_bound_per_second, kubernetes)
    return [*figures, _compared("pods bound, 5,000 nodes, 10,000 waiting pods", ours, theirs, "/s")]


def _made(folder: Path) -> Path:
    folder.mkdir()
    return folder


def _say(what: str) -> None:
    print(f"  {what}", file=sys.stderr, flush=True)


def _compared(figure: str, ours: float, theirs: float, unit: str, aim: str = "") -> Figure:
    return Figure(figure, ours, unit, aim, peer="Kubernetes", peer_value=theirs, ratio=ours / theirs)


async def _starts(folder: Path) -> Figure:
    """Measure the time from the start of store and apiserver, with empty data, to their first answer."""
    _say("starts")
    took: dict[str, list[float]] = {"steersman": [], "kubernetes": []}
    for turn in range(ROUNDS):
        for name, seconds in took.items():
            place = _made(folder / f"start-{name}-{turn}")
            begun = time.perf_counter()
            async with ControlPlane(place) if name == "steersman" else Kubernetes(place):
                seconds.append(time.perf_counter() - begun)
    return _compared(
        "start with empty data to the first answer",
        statistics.median(took["steersman"]),
        statistics.median(took["kubernetes"]),
        "s",
    )


def _requests(ours: Server, theirs: Server) -> list[Figure]:
    """Measure creates, reads and memory; the servers take turns."""
    rates: dict[tuple[str, str], list[float]] = {}
    costs: dict[tuple[str, str], list[float]] = {}

    def measure(what: str, server: Server, call: Call, requests: int, numbers: int = 0) -> None:
        before = _cpu_s(server)
        seconds = load(server, call, requests, numbers=numbers)
        rates.setdefault((what, server.name), []).append(requests / seconds)
        costs.setdefault((what, server.name), []).append((_cpu_s(server) - before) * 1000 / requests)

    pod = template(namespace="default")
    # Neither server has a controller that makes tokens.
    pod.spec.automount_service_account_token = False
    _say("creates")
    for turn in range(ROUNDS):
        pod.metadata.name = f"pod-{turn}-{NUMBER}"
        for server in (ours, theirs):
            measure("created", server, server.create(pod), CREATES)
    memory = [_memory_mb(server) for server in (ours, theirs)]
    _say("reads")
    for _ in range(ROUNDS):
        for server in (ours, theirs):
            measure("read by name", server, server.get(f"pod-0-{NUMBER}"), GETS, CREATES)

    def compared(figure: str, values: dict[tuple[str, str], list[float]], what: str, unit: str) -> Figure:
        return _compared(
            figure, statistics.median(values[what, ours.name]), statistics.median(values[what, theirs.name]), unit
        )

    return [
        compared("pods created, 64 clients", rates, "created", "/s"),
        compared("pods read by name, 64 clients", rates, "read by name", "/s"),
        compared("server CPU per create", costs, "created", "ms"),
        compared("server CPU per read", costs, "read by name", "ms"),
        _compared(
            f"memory (PSS) of apiserver and store after {ROUNDS * CREATES:,} pods", memory[0], memory[1], "MB", "<= 115"
        ),
    ]


def _cpu_s(server: Server) -> float:
    return sum(cpu_s(process) for process in server.processes)


def _memory_mb(server: Server) -> float:
    return sum(pss_mb(process.pid) for process in server.processes)


def _bound_per_second(server: Kubernetes) -> float:
    """Return the rate from the first binding to the last, as `scheduler_end_to_end` does for Steersman."""
    server.add_service_account()
    machine = node(0)
    machine.metadata.name = machine.metadata.labels[HOST] = f"node-{NUMBER}"
    load(server, server.write("/api/v1/nodes", machine), scheduler_end_to_end.NODES)
    pod = template(namespace="default")
    pod.metadata.name = f"pod-{NUMBER}"
    pod.spec.automount_service_account_token = False
    # Without node agents the taint for new nodes stays.
    pod.spec.tolerations.add(operator="Exists")
    load(server, server.create(pod), scheduler_end_to_end.PODS)
    server.start_client("kube-scheduler")
    first = last = 0.0
    bound: set[str] = set()
    for pod_name in _watch_bound_pods(server):
        last = time.monotonic()
        first = first or last
        bound.add(pod_name)
        if len(bound) == scheduler_end_to_end.PODS:
            break
    return len(bound) / (last - first)


def _watch_bound_pods(server: Server) -> Iterator[str]:
    """Yield the name of each pod that is bound. kube-apiserver ends a watch that lags, so it is resumed."""
    query = {"watch": "1", "fieldSelector": scheduler_end_to_end.BOUND}
    for _ in range(WATCHES_MAX):
        with closing(server.connect()) as connection:
            connection.request("GET", f"/api/v1/namespaces/default/pods?{urlencode(query)}")
            for line in connection.getresponse():
                event = json.loads(line)
                if event.get("type") not in ("ADDED", "MODIFIED"):
                    raise LoadFailed(f"{server.name}: the watch of pods failed: {event}")
                metadata = event["object"]["metadata"]
                query["resourceVersion"] = metadata["resourceVersion"]
                yield metadata["name"]
    raise LoadFailed(f"{server.name}: the watch of pods ended {WATCHES_MAX} times")
