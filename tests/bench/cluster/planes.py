"""The two control planes as processes on loopback, with mutual TLS. Each process can be killed and started again."""

from __future__ import annotations

import abc
import asyncio
import http.client
import json
import ssl
import subprocess
import sys
import threading
import time
from contextlib import closing, suppress
from datetime import UTC, datetime
from pathlib import Path

from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec
from steersman import config, errors
from steersman.client import connect
from steersman.messages import codec
from steersman.server.pki import Authority, write_identity

from tests.bench.cluster import counts
from tests.bench.cluster.workloads import manifest as manifest_of
from tests.support.free_port import free_port
from tests.support.kube_api import new_token
from tests.support.kubernetes import kubeconfig, program

PATIENCE_S = 120
_POD_NETWORK = "--cluster-cidr=10.128.0.0/11"
_TLS = ("--tls-cert-file=admin.pem", "--tls-private-key-file=admin.pem", "--client-ca-file=ca.crt")


class Unavailable(Exception):
    """A request failed, and can be retried."""


def path_of(manifest: dict) -> str:
    """Return the REST path of the collection that an object is in."""
    metadata, version = manifest["metadata"], manifest["apiVersion"]
    path = "/api/v1" if version == "v1" else f"/apis/{version}"
    path += f"/namespaces/{metadata['namespace']}" if "namespace" in metadata else ""
    return f"{path}/{manifest['kind'].lower().replace('policy', 'policie')}s"


class Plane(abc.ABC):
    """Store, apiservers, scheduler and controllers.

    Attributes:
        commands: the command line of each process, in the order of their start.
        ports: the port of each apiserver.
    """

    name: str

    def __init__(self, folder: Path, apiservers: int = 1) -> None:
        self.folder = folder
        self.ports = [free_port() for _ in range(apiservers)]
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.commands: dict[str, list[str]] = {}
        self._authority = Authority.create("test", now=datetime.now(UTC))
        (folder / "ca.crt").write_bytes(self._authority.pem())
        key = ec.generate_private_key(ec.SECP256R1()).private_bytes(
            serialization.Encoding.PEM, serialization.PrivateFormat.TraditionalOpenSSL, serialization.NoEncryption()
        )
        (folder / "sa.key").write_bytes(key)
        self.identity("admin", "admin", "system:masters")
        self.identity("user", "user")
        self.identity("proxy", "system:kube-proxy")
        store, peer = f"https://127.0.0.1:{free_port()}", f"http://127.0.0.1:{free_port()}"
        self._tls = ssl.create_default_context(cafile=folder / "ca.crt")
        self._tls.load_cert_chain(folder / "admin.pem")
        self._metrics_ports = [free_port()]
        self._store_flags = [
            f"--listen-metrics-urls=https://127.0.0.1:{self._metrics_ports[0]}",
            *[f"--listen-client-urls={store}", f"--advertise-client-urls={store}", "--data-dir=data"],
            *["--cert-file=admin.pem", "--key-file=admin.pem", "--trusted-ca-file=ca.crt", "--client-cert-auth"],
        ]
        self._etcd = [
            *["etcd", "--name=a", "--log-level=warn", *self._store_flags, f"--listen-peer-urls={peer}"],
            *[f"--initial-advertise-peer-urls={peer}", f"--initial-cluster=a={peer}"],
        ]
        self._apiserver_flags = [
            *[f"--etcd-servers={store}", "--etcd-cafile=ca.crt", "--etcd-certfile=admin.pem"],
            *["--etcd-keyfile=admin.pem", *_TLS, "--service-cluster-ip-range=10.96.0.0/16"],
            "--service-account-signing-key-file=sa.key",
        ]

    def identity(self, name: str, user: str, *groups: str) -> Path:
        hosts, now = ["127.0.0.1", "localhost"], datetime.now(UTC)
        return write_identity(self.folder, name, self._authority, user, groups=groups, hosts=hosts, now=now)

    def start(self, name: str) -> None:
        with (self.folder / f"{name}.log").open("ab") as log:
            self.processes[name] = subprocess.Popen(self.commands[name], stdout=log, stderr=log, cwd=self.folder)

    async def start_all(self) -> None:
        for name in self.commands:
            self.start(name)
            if name == "apiserver":
                await self._wait_for_apiserver()

    async def _wait_for_apiserver(self) -> None:
        await self.send("get", manifest_of("Namespace", "default"))

    def check_processes(self) -> None:
        for name, process in self.processes.items():
            assert process.poll() is None, f"{name} has ended: {(self.folder / f'{name}.log').read_text()[-2000:]}"

    async def count(self) -> counts.Counts:
        """Return the counters of the store and the apiservers."""
        pages = [await asyncio.to_thread(self._fetch, port, "GET", "/metrics") for port in self._metrics_ports]
        return sum(map(counts.parse, pages), counts.Counts())

    def _fetch(self, port: int, method: str, path: str, body: str | None = None) -> str:
        with closing(http.client.HTTPSConnection("127.0.0.1", port, context=self._tls, timeout=60)) as connection:
            connection.request(method, path, body, {"Content-Type": "application/json"})
            response = connection.getresponse()
            text = response.read().decode()
            assert response.status < 300, text
            return text

    def kill(self, name: str) -> None:
        self.processes[name].kill()
        self.processes[name].wait()

    async def close(self) -> None:
        for name in self.processes:
            self.kill(name)

    async def send(self, verb: str, manifest: dict) -> None:
        """Get, create, patch or delete an object as the administrator; retry while the apiserver is unavailable."""
        deadline = time.monotonic() + PATIENCE_S
        while True:
            try:
                return await self._request(verb, manifest)
            except Unavailable:
                if time.monotonic() > deadline:
                    raise
                await asyncio.sleep(0.1)

    @abc.abstractmethod
    async def _request(self, verb: str, manifest: dict) -> None: ...

    @abc.abstractmethod
    def add_rest_api(self) -> int:
        """Add the commands that Kubernetes' REST API needs, and return its port."""

    @abc.abstractmethod
    async def token_of(self, account: str) -> str:
        """Return a token of a service account in the namespace `default`."""


class Steersman(Plane):
    name = "Steersman"

    def __init__(self, folder: Path, *, apiservers: int = 1, workers: int = 1, on_etcd: bool = False) -> None:
        super().__init__(folder, apiservers)
        python = [sys.executable, "-m"]
        store = [*python, "store", *self._store_flags]
        self.commands["store"] = self._etcd if on_etcd else store
        for number, port in enumerate(self.ports):
            self._metrics_ports.append(free_port())
            self.commands[f"apiserver{number or ''}"] = [
                *[*python, "apiserver", *self._apiserver_flags, f"--bind-address=127.0.0.1:{port}"],
                *[f"--metrics-address=127.0.0.1:{self._metrics_ports[-1]}", "--metrics-url=", f"--workers={workers}"],
            ]
        self.commands["scheduler"] = [*python, *self._client("scheduler", "system:kube-scheduler", self.ports[-1])]
        controllers = self._client("controllers", "system:kube-controller-manager", self.ports[apiservers // 2])
        self.commands["controllers"] = [*python, *controllers, "--root-ca-file=ca.crt", _POD_NETWORK]
        self._api = connect(self._configure("admin", folder / "admin.pem", self.ports[0]))

    def add_rest_api(self) -> int:
        port = free_port()
        path = self._configure("kube-api", self.identity("kube-api", "system:kube-api"), self.ports[0])
        flags = [f"--config={path}", f"--bind-address=127.0.0.1:{port}", *_TLS[:2]]
        self.commands["kube-api"] = [sys.executable, "-m", "addons.kube_api", *flags]
        return port

    async def token_of(self, account: str) -> str:
        return await new_token(self._api, account)

    def _client(self, name: str, user: str, port: int) -> list[str]:
        path = self._configure(name, self.identity(name, user), port)
        return [name, f"--config={path}", f"--bind-address=127.0.0.1:{free_port()}", "--metrics-address=", *_TLS]

    def _configure(self, name: str, identity: Path, port: int) -> Path:
        path = self.folder / f"{name}.config"
        where = {"server": f"127.0.0.1:{port}", "server_name": "localhost", "authority": self.folder / "ca.crt"}
        config.save(path, config.Context(name="test", certificate=identity, key=identity, **where))
        return path

    async def close(self) -> None:
        await super().close()
        await self._api.close()

    async def _request(self, verb: str, manifest: dict) -> None:
        client, metadata = self._api.resource(manifest["kind"].lower()), manifest["metadata"]
        name, where = metadata["name"], {key: metadata[key] for key in metadata.keys() & {"namespace"}}
        try:
            if verb == "create":
                obj = codec.decode_object(manifest)
                await client.create(obj)
                if "status" in manifest:
                    await client.modify(name, lambda stored: stored.status.CopyFrom(obj.status), status=True)
            elif verb == "patch":
                await client.patch(name, json.dumps({"spec": manifest["spec"]}).encode(), **where)
            elif verb == "delete":
                await client.delete(name, **where, propagation_policy="Background")
            else:
                await client.get(name, **where)
        except errors.AlreadyExists:
            pass
        except errors.Invalid:
            raise
        except errors.ApiError as error:
            if verb != "delete" or not isinstance(error, errors.NotFound):
                raise Unavailable(error) from error


class Kubernetes(Plane):
    name = "Kubernetes"

    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        [port] = self.ports
        cluster = {"server": f"https://127.0.0.1:{port}", "certificate-authority": "ca.crt"}
        user = {"client-certificate": "admin.pem", "client-key": "admin.pem"}
        (folder / "kubeconfig").write_text(json.dumps(kubeconfig(cluster, user)))
        client = ["--kubeconfig=kubeconfig", "--secure-port=0", "--leader-elect=false"]
        client += ["--kube-api-qps=5000", "--kube-api-burst=5000"]
        self.commands = {
            "store": self._etcd,
            "apiserver": [
                *[str(program("kube-apiserver")), *self._apiserver_flags, "--bind-address=127.0.0.1"],
                *[f"--secure-port={port}", "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none"],
                *["--authorization-mode=Node,RBAC", "--enable-admission-plugins=NodeRestriction"],
                *["--feature-gates=WatchList=false", "--service-account-key-file=sa.key"],
                "--service-account-issuer=https://kubernetes.default.svc.cluster.local",
            ],
            "scheduler": [str(program("kube-scheduler")), *client],
            "controllers": [
                *[str(program("kube-controller-manager")), *client, "--root-ca-file=ca.crt", _POD_NETWORK],
                *["--flex-volume-plugin-dir=flex", "--service-account-private-key-file=sa.key"],
                "--allocate-node-cidrs",
            ],
        }
        self._connections = threading.local()
        self._metrics_ports.append(port)

    async def _wait_for_apiserver(self) -> None:
        # kube-controller-manager exits unless the apiserver is healthy within ten seconds.
        async with asyncio.timeout(PATIENCE_S):
            while True:
                with suppress(OSError, AssertionError):
                    await asyncio.to_thread(self._fetch, self.ports[0], "GET", "/healthz")
                    return
                await asyncio.sleep(0.1)

    def add_rest_api(self) -> int:
        return self.ports[0]

    async def token_of(self, account: str) -> str:
        path = f"/api/v1/namespaces/default/serviceaccounts/{account}/token"
        return json.loads(await asyncio.to_thread(self._fetch, self.ports[0], "POST", path, "{}"))["status"]["token"]

    async def _request(self, verb: str, manifest: dict) -> None:
        await asyncio.to_thread(self._request_in_thread, verb, manifest)

    def _request_in_thread(self, verb: str, manifest: dict) -> None:
        path = path_of(manifest) + ("" if verb == "create" else f"/{manifest['metadata']['name']}")
        method, content_type, body = {
            "get": ("GET", "json", None),
            "create": ("POST", "json", manifest),
            "patch": ("PATCH", "strategic-merge-patch+json", {"spec": manifest.get("spec")}),
            "delete": ("DELETE", "json", {"propagationPolicy": "Background"}),
        }[verb]
        # Put back only after an answer, so that a broken connection is not used again.
        connection = vars(self._connections).pop("idle", None) or http.client.HTTPSConnection(
            "127.0.0.1", self.ports[0], context=self._tls, timeout=60
        )
        try:
            connection.request(method, path, body and json.dumps(body), {"Content-Type": f"application/{content_type}"})
            response = connection.getresponse()
            text = response.read()
        except (OSError, http.client.HTTPException) as error:
            raise Unavailable(error) from error
        self._connections.idle = connection
        if response.status >= 300 and (verb, response.status) not in (("create", 409), ("delete", 404)):
            raise (ValueError if response.status in (400, 422) else Unavailable)(text)
