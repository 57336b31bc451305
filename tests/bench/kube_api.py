"""The addon kube-api beside kube-apiserver: the same REST client against both, in turns."""

from __future__ import annotations

import asyncio
import json
import ssl
import statistics
import tempfile
from contextlib import AsyncExitStack
from pathlib import Path

import aiohttp
from steersman.messages import codec
from steersman.server.pki import key_pem, new_key

from addons.kube_api.encoding import wire
from addons.kube_api.encoding.bodies import JSON, PROTOBUF
from tests.bench.figures import Figure
from tests.bench.kubernetes import Kubernetes
from tests.bench.processes import cpu_s
from tests.bench.scheduler import template
from tests.scheduler.control_plane import ControlPlane
from tests.support.eventually import eventually
from tests.support.free_port import free_port
from tests.support.kube_api import account_token

ROUNDS, WORKERS, WATCHES = 3, 16, 1000
CREATES, GETS, LISTS, LISTED = 400, 1500, 15, 400
PODS = "/api/v1/namespaces/default/pods"


class Side:
    """A server and its client, which has a token."""

    def __init__(self, session, processes):
        self.session, self.processes, self.created = session, processes, 0

    async def send(self, method, path, media_type, body=None):
        headers = {"Accept": media_type, "Content-Type": media_type}
        async with self.session.request(method, path, data=body, headers=headers) as response:
            data = await response.read()
            assert response.ok, data
            return data

    async def create(self, media_type):
        self.created += 1
        pod = template()
        pod.metadata.name, pod.metadata.namespace = f"p{self.created}", "default"
        body = (
            wire.wrap("v1", "Pod", pod.SerializeToString())
            if media_type == PROTOBUF
            else json.dumps(codec.encode_object(pod))
        )
        await self.send("POST", PODS, media_type, body)

    async def get(self, media_type):
        await self.send("GET", f"{PODS}/p1", media_type)

    async def list(self, media_type):
        await self.send("GET", f"{PODS}?limit={LISTED}", media_type)

    async def cpu_ms(self, verb, media_type, count):
        """Return the CPU time of all servers for one request."""
        left, before = iter(range(count)), sum(map(cpu_s, self.processes))

        async def work():
            for _ in left:
                await getattr(self, verb)(media_type)

        await asyncio.gather(*(work() for _ in range(WORKERS)))
        return (sum(map(cpu_s, self.processes)) - before) / count * 1000


def pss_mb(process):
    lines = Path(f"/proc/{process.pid}/smaps_rollup").read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith("Pss:")) / 1024


async def client(stack, folder, address, token):
    connector = aiohttp.TCPConnector(ssl=ssl.create_default_context(cafile=folder / "ca.crt"), limit=0)
    headers = {"Authorization": f"Bearer {token}", "Accept-Encoding": "identity"}
    session = aiohttp.ClientSession(f"https://{address}", connector=connector, headers=headers)
    return await stack.enter_async_context(session)


async def of_kubernetes(stack, folder):
    plane = await stack.enter_async_context(Kubernetes(folder))

    def post(path, body):
        connection = plane.connect()
        connection.request("POST", path, json.dumps(body), {"Content-Type": JSON})
        return json.loads(connection.getresponse().read())

    accounts = "/api/v1/namespaces/default/serviceaccounts"
    post(accounts, {"metadata": {"name": "default"}})
    subject = {"kind": "ServiceAccount", "name": "default", "namespace": "default"}
    binding = {"metadata": {"name": "bench"}, "roleRef": {"kind": "ClusterRole", "name": "cluster-admin"}}
    post("/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", {**binding, "subjects": [subject]})
    token = post(f"{accounts}/default/token", {})["status"]["token"]
    return Side(await client(stack, folder, plane.address, token), plane.processes)


async def of_steersman(stack, folder):
    (folder / "sa.key").write_bytes(key_pem(new_key()))
    plane = await stack.enter_async_context(
        ControlPlane(folder, f"--service-account-signing-key-file={folder / 'sa.key'}")
    )
    address, identity = f"127.0.0.1:{free_port()}", folder / "kube-api.pem"
    addon = plane.start(
        *["addons.kube_api", f"--config={plane.identity('kube-api', 'system:kube-api')}", f"--bind-address={address}"],
        *[f"--apiserver={plane.address}", f"--tls-cert-file={identity}", f"--tls-private-key-file={identity}"],
    )
    api = await stack.enter_async_context(plane.connect())
    tokens = [await account_token(api, f"bench{index}", "cluster-admin") for index in range(5)]
    await eventually(lambda: "serving" in (folder / "addons.kube_api.log").read_text(), 60)
    sessions = [await client(stack, folder, address, token) for token in tokens]
    return Side(sessions[0], [plane.store, plane.apiserver, addon]), sessions


async def measure(folder):
    async with AsyncExitStack() as stack:
        for name in ("ours", "theirs"):
            (folder / name).mkdir()
        ours, sessions = await of_steersman(stack, folder / "ours")
        addon = ours.processes[-1]
        await ours.send("GET", PODS, JSON)
        figures = [Figure("memory of the idle addon", pss_mb(addon), "MB", "<= 70")]
        watches = [await sessions[index % len(sessions)].get(f"{PODS}?watch=1") for index in range(WATCHES)]
        figures.append(Figure(f"with {WATCHES} watches", pss_mb(addon), "MB", "<= 100"))
        for watch in watches:
            watch.close()
        theirs = await of_kubernetes(stack, folder / "theirs")
        for verb, count in (("create", CREATES), ("get", GETS), ("list", LISTS)):
            for media_type, name, aim in ((JSON, "JSON", "ratio <= 1"), (PROTOBUF, "protobuf", "ratio <= 0.5")):
                rounds = [
                    [await side.cpu_ms(verb, media_type, count) for side in (ours, theirs)] for _ in range(ROUNDS)
                ]
                value, peer = (statistics.median(each) for each in zip(*rounds, strict=True))
                ratio = statistics.median(mine / other for mine, other in rounds)
                figures.append(Figure(f"CPU time for a {verb}, {name}", value, "ms", aim, "Kubernetes", peer, ratio))
        return figures


def run() -> list[Figure]:
    """Measures; takes about two minutes."""
    with tempfile.TemporaryDirectory() as name:
        return asyncio.run(measure(Path(name)))
