"""The two control planes behind one interface, whose objects are plain data in Kubernetes' JSON form."""

from __future__ import annotations

import asyncio
import http.client
import json
import os
import socket
import ssl
import subprocess
import threading
from collections.abc import Callable, Coroutine, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from typing import Any, Protocol

from steersman import errors, kinds
from steersman.controller.informer import Informer
from steersman.kinds import Kind
from steersman.messages import codec
from steersman.meta.v1.requests_pb2 import MERGE_PATCH
from steersman.server.pki import key_pem, new_key

from tests.scheduler.control_plane import ControlPlane
from tests.support.eventually import eventually_sync
from tests.support.free_port import free_port
from tests.support.kube_api import account_token
from tests.support.kubernetes import START_S, KubernetesPlane, kubeconfig, program
from tests.support.steer_command import Done

Object = dict[str, Any]
POD = kinds.by_name("pods")
COMMAND_S = 60
# The stand-in for nodes sends no heartbeats.
NODE_GRACE_S = 86400


class Cluster(Protocol):
    """A control plane and its command line."""

    name: str

    def run(self, words: Sequence[str], directory: Path, environment: Mapping[str, str], stdin: str) -> Done:
        """Run kubectl or steer."""

    def list(self, kind: Kind, namespace: str) -> list[Object]:
        """Return the current objects; none if the kind is not served."""

    def create(self, obj: Object) -> None:
        """Create a cluster-scoped object."""

    def patch_status(self, kind: Kind, obj: Object, status: Object) -> None:
        """Merge a status into this version of an object. Do nothing if it has changed since."""

    def delete(self, kind: Kind, obj: Object) -> None:
        """Delete an object without a grace period, if it still exists."""

    def watch_pods(self, handle: Callable[[Object], None]) -> None:
        """Call `handle`, in another thread, with every new version of a pod."""


def run_kubectl(kubeconfig, words, directory, environment, stdin):
    own = {"KUBECONFIG": str(kubeconfig), "HOME": str(kubeconfig.parent), "PATH": os.environ["PATH"]}
    # Collecting garbage is a third of kubectl's CPU time.
    done = subprocess.run(
        [program("kubectl"), *words],
        cwd=directory,
        env={**own, "GOGC": "off", **environment},
        input=stdin,
        capture_output=True,
        text=True,
        timeout=COMMAND_S,
    )
    return Done(done.returncode, done.stdout, done.stderr)


class Kubernetes:
    """Real Kubernetes, and kubectl."""

    name = "kubernetes"

    def __init__(self, plane: KubernetesPlane) -> None:
        self._plane = plane
        self._local = threading.local()
        self._connections: list[http.client.HTTPSConnection] = []

    def run(self, words, directory, environment, stdin):
        return run_kubectl(self._plane.kubeconfig, words, directory, environment, stdin)

    def connect(self):
        """Return a connection of the administrator, and the headers of its requests."""
        return self._plane.connect(), {}

    def list(self, kind, namespace):
        self._plane.check_running()
        items = self._request("GET", _path(kind, namespace), tolerated=(404,)).get("items", [])
        return [{"apiVersion": kind.api_version, "kind": kind.kind, **item} for item in items]

    def create(self, obj):
        self._request("POST", _path(kinds.by_api(obj["apiVersion"], obj["kind"]), ""), obj)

    def patch_status(self, kind, obj, status):
        self._request("PATCH", f"{_path_of(kind, obj)}/status", _status_patch(obj, status), tolerated=(404, 409))

    def delete(self, kind, obj):
        options = {"gracePeriodSeconds": 0, "preconditions": {"uid": obj["metadata"]["uid"]}}
        self._request("DELETE", _path_of(kind, obj), options, tolerated=(404, 409))

    def watch_pods(self, handle):
        def watch() -> None:
            # kube-apiserver ends a watch that lags. Its own end is the end of this thread.
            with suppress(OSError, http.client.HTTPException):
                while True:
                    with closing(self._plane.connect(None)) as connection:
                        connection.request("GET", "/api/v1/pods?watch=1")
                        for event in map(json.loads, connection.getresponse()):
                            if event["type"] in ("ADDED", "MODIFIED"):
                                handle(event["object"])

        threading.Thread(target=watch, daemon=True).start()

    def close(self) -> None:
        for connection in self._connections:
            connection.close()

    def _request(self, method: str, path: str, body: Object | None = None, tolerated: Sequence[int] = ()) -> Object:
        if not hasattr(self._local, "connection"):
            self._local.connection = self._plane.connect()
            self._connections.append(self._local.connection)
        connection = self._local.connection
        content = "application/merge-patch+json" if method == "PATCH" else "application/json"
        request = (method, path, body and json.dumps(body).encode(), {"content-type": content})
        try:
            connection.request(*request)
            response = connection.getresponse()
        except OSError:
            # The server closes idle connections.
            connection.close()
            connection.request(*request)
            response = connection.getresponse()
        answer = response.read()
        if response.status in tolerated:
            return {}
        assert response.status < http.HTTPStatus.MULTIPLE_CHOICES, f"{method} {path}: {answer.decode()}"
        return json.loads(answer)


def _path(kind: Kind, namespace: str) -> str:
    root = f"/apis/{kind.api_version}" if kind.group else "/api/v1"
    return f"{root}/namespaces/{namespace}/{kind.plural}" if kind.namespaced else f"{root}/{kind.plural}"


def _path_of(kind: Kind, obj: Object) -> str:
    return f"{_path(kind, obj['metadata'].get('namespace', ''))}/{obj['metadata']['name']}"


def _status_patch(obj: Object, status: Object) -> Object:
    return {"metadata": {"resourceVersion": obj["metadata"]["resourceVersion"]}, "status": status}


class Steersman:
    """Our services, each in its process, and steer."""

    name = "steersman"

    def __init__(self, plane: ControlPlane, loop: asyncio.AbstractEventLoop) -> None:
        self._plane = plane
        self._loop = loop
        self._watches: list[asyncio.Task[None]] = []

        async def connect():
            return plane.connect()

        self._api = self._wait(connect())

    def run(self, words, directory, environment, stdin):
        # steer leaves kustomizations to kubectl.
        path = f"{os.environ['PATH']}:{program('kubectl').parent}"
        environment = {"STEERCONFIG": str(self._plane.admin), "PATH": path, **environment}
        request = {"words": words, "directory": str(directory), "environment": environment, "stdin": stdin}
        with socket.socket(socket.AF_UNIX) as connection, connection.makefile("rb") as answer:
            connection.connect(str(self._plane.folder / "steer.sock"))
            connection.sendall(json.dumps(request).encode() + b"\n")
            return Done(*json.loads(answer.read() or f'[-1, "", "no result within {COMMAND_S} s"]'))

    def list(self, kind, namespace):
        found = self._wait(self._api.resource(kind).list(namespace=namespace if kind.namespaced else ""))
        for obj in found:
            obj.metadata.ClearField("managed_fields")
        return [codec.encode_object(obj) for obj in found]

    def create(self, obj):
        kind = kinds.by_api(obj["apiVersion"], obj["kind"])
        self._wait(self._api.resource(kind).create(codec.decode_object(obj)))

    def patch_status(self, kind, obj, status):
        name, namespace = obj["metadata"]["name"], obj["metadata"].get("namespace", "")
        patch = _status_patch(obj, status)
        with suppress(errors.NotFound, errors.Conflict):
            self._wait(
                self._api.resource(kind).patch(name, patch, namespace=namespace, type=MERGE_PATCH, subresource="status")
            )

    def delete(self, kind, obj):
        name, namespace, uid = (obj["metadata"].get(key, "") for key in ("name", "namespace", "uid"))
        with suppress(errors.NotFound, errors.Conflict):
            self._wait(self._api.resource(kind).delete(name, namespace=namespace, uid=uid, grace_period_s=0))

    def watch_pods(self, handle):
        async def start() -> None:
            pods = Informer(self._api.pods)
            pods.on_change(lambda _, new: new is not None and handle(codec.encode_object(new)))
            self._watches.append(asyncio.create_task(pods.run()))

        self._wait(start())

    def close(self) -> None:
        async def end() -> None:
            for task in self._watches:
                task.cancel()
            await asyncio.gather(*self._watches, return_exceptions=True)
            await self._api.close()

        self._wait(end())

    def _wait(self, work: Coroutine[Any, Any, Any]) -> Any:
        return asyncio.run_coroutine_threadsafe(work, self._loop).result(COMMAND_S)


class ThroughAddon(Steersman):
    """Our services with the addon kube-api, and kubectl with the token of an administrator."""

    def __init__(self, plane: ControlPlane, loop: asyncio.AbstractEventLoop) -> None:
        super().__init__(plane, loop)
        self._address, identity = f"127.0.0.1:{free_port()}", plane.folder / "kube-api.pem"
        plane.start(
            *["addons.kube_api", f"--config={plane.identity('kube-api', 'system:kube-api')}"],
            *[f"--bind-address={self._address}", f"--apiserver={plane.address}"],
            *[f"--tls-cert-file={identity}", f"--tls-private-key-file={identity}"],
        )
        self._token = self._wait(account_token(self._api, "admin", "cluster-admin", namespace="kube-system"))
        self._kubeconfig = plane.folder / "kubeconfig"
        cluster = {"server": f"https://{self._address}", "certificate-authority": str(plane.folder / "ca.crt")}
        self._kubeconfig.write_text(json.dumps(kubeconfig(cluster, {"token": self._token})))
        eventually_sync(lambda: not self.run(["get", "--raw=/version"], plane.folder, {}, "").code, START_S)

    def run(self, words, directory, environment, stdin):
        return run_kubectl(self._kubeconfig, words, directory, environment, stdin)

    def connect(self):
        """Return a connection, and the headers of the administrator's requests."""
        tls = ssl.create_default_context(cafile=self._plane.folder / "ca.crt")
        connection = http.client.HTTPSConnection(self._address, context=tls, timeout=COMMAND_S)
        return connection, {"Authorization": f"Bearer {self._token}"}


@contextmanager
def kubernetes(folder: Path) -> Iterator[Kubernetes]:
    """Run etcd, kube-apiserver, kube-controller-manager and kube-scheduler."""
    with closing(KubernetesPlane(folder)) as plane:
        plane.start("--allow-privileged", "--enable-priority-and-fairness=false")
        plane.start_client("kube-scheduler")
        plane.start_client(
            *["kube-controller-manager", f"--root-ca-file={folder / 'ca.crt'}"],
            *["--allocate-node-cidrs", "--cluster-cidr=10.244.0.0/16", "--service-cluster-ip-range=10.96.0.0/16"],
            *[f"--node-monitor-grace-period={NODE_GRACE_S}s", f"--flex-volume-plugin-dir={folder / 'flex'}"],
            *["--node-monitor-period=1s", "--pvclaimbinder-sync-period=2s"],
            "--horizontal-pod-autoscaler-sync-period=2s",
        )
        with closing(Kubernetes(plane)) as cluster:
            yield cluster


@contextmanager
def steersman(folder: Path, side: type[Steersman] = Steersman) -> Iterator[Steersman]:
    """Run store, apiserver, controllers and scheduler."""
    (folder / "sa.key").write_bytes(key_pem(new_key()))
    plane = ControlPlane(folder, "--metrics-url=", f"--service-account-signing-key-file={folder / 'sa.key'}")
    with closing(plane), _event_loop() as loop:
        plane.start("tests.parity.steer_server", str(folder / "steer.sock"))
        asyncio.run_coroutine_threadsafe(plane.__aenter__(), loop).result(START_S)
        for name, user, flags in (
            ("scheduler", "system:kube-scheduler", []),
            (
                "controllers",
                "system:kube-controller-manager",
                [
                    f"--root-ca-file={folder / 'ca.crt'}",
                    f"--node-monitor-grace-period={NODE_GRACE_S}",
                    "--horizontal-pod-autoscaler-sync-period=2",
                ],
            ),
        ):
            plane.start(
                *[name, f"--kubeconfig={plane.identity(name, user)}", *plane.tls(name), *flags],
                *[f"--bind-address=127.0.0.1:{free_port()}", "--metrics-address=", "--no-leader-elect"],
            )
        eventually_sync((folder / "steer.sock").exists, START_S)
        with closing(side(plane, loop)) as cluster:
            yield cluster


@contextmanager
def _event_loop() -> Iterator[asyncio.AbstractEventLoop]:
    loop = asyncio.new_event_loop()
    thread = threading.Thread(target=loop.run_forever, daemon=True)
    thread.start()
    try:
        yield loop
    finally:
        loop.call_soon_threadsafe(loop.stop)
        thread.join()
        loop.close()
