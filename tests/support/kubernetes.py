"""Runs the control plane of real Kubernetes on loopback, from the programs in the directory KUBERNETES_BIN."""

from __future__ import annotations

import http.client
import json
import os
import shutil
import ssl
import subprocess
from contextlib import closing
from datetime import UTC, datetime
from pathlib import Path

from steersman.server.pki import Authority, write_identity

from tests.support.eventually import eventually_sync
from tests.support.free_port import free_port

START_S = 180


def program(name: str) -> Path:
    """Return the path of a program of Kubernetes."""
    path = Path(os.environ.get("KUBERNETES_BIN", ""), name).absolute()
    assert path.is_file(), f"{name} not found; ./dev test-parity installs it, or set KUBERNETES_BIN to its directory"
    return path


def kubeconfig(cluster: dict[str, str], user: dict[str, str]) -> dict[str, object]:
    """Return a client configuration with one context."""
    return {
        "apiVersion": "v1",
        "kind": "Config",
        "current-context": "test",
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}],
        "clusters": [{"name": "test", "cluster": cluster}],
        "users": [{"name": "admin", "user": user}],
    }


class KubernetesPlane:
    """etcd and kube-apiserver with mutual TLS, RBAC and the default admission plugins. `close` ends all processes."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.address = f"127.0.0.1:{free_port()}"
        self.kubeconfig = folder / "admin.config"
        self.processes: list[subprocess.Popen[bytes]] = []

    def start(self, *apiserver_flags: str) -> None:
        """Start etcd and kube-apiserver, and wait for the first answer."""
        self._write_credentials()
        ca, server, admin = (str(self.folder / name) for name in ("ca.crt", "server.pem", "admin.pem"))
        store, peer = (f"https://127.0.0.1:{free_port()}" for _ in range(2))
        self.run(
            shutil.which("etcd") or str(program("etcd")),
            *["--data-dir", str(self.folder / "data"), "--log-level", "error"],
            *["--listen-client-urls", store, "--advertise-client-urls", store, "--listen-peer-urls", peer],
            *["--initial-advertise-peer-urls", peer, "--initial-cluster", f"default={peer}"],
            *["--cert-file", server, "--key-file", server, "--trusted-ca-file", ca, "--client-cert-auth"],
            *["--peer-cert-file", server, "--peer-key-file", server, "--peer-trusted-ca-file", ca],
        )
        self.run(
            *[str(program("kube-apiserver")), "--authorization-mode=RBAC", "--etcd-servers", store],
            *["--etcd-cafile", ca, "--etcd-certfile", admin, "--etcd-keyfile", admin],
            *["--bind-address=127.0.0.1", "--secure-port", self.address.rpartition(":")[2]],
            *["--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none"],
            *["--tls-cert-file", server, "--tls-private-key-file", server, "--client-ca-file", ca],
            *["--service-cluster-ip-range=10.96.0.0/16", "--service-account-issuer=https://kubernetes.default.svc"],
            *["--service-account-key-file", server, "--service-account-signing-key-file", server, *apiserver_flags],
        )
        eventually_sync(lambda: self._answers("/api/v1/namespaces/default"), START_S)

    def start_client(self, name: str, *flags: str) -> None:
        """Start kube-scheduler or kube-controller-manager, without a port of its own and without a rate limit."""
        # kube-controller-manager exits if the apiserver is not healthy within 10 s.
        eventually_sync(lambda: self._answers("/readyz"), START_S)
        self.run(
            *[str(program(name)), "--kubeconfig", str(self.kubeconfig), "--leader-elect=false"],
            *["--kube-api-qps=5000", "--kube-api-burst=5000", "--bind-address=127.0.0.1", "--secure-port=0", *flags],
        )

    def run(self, *command: str) -> None:
        """Start a program; its output goes to a file with its name."""
        with (self.folder / f"{Path(command[0]).name}.log").open("ab") as log:
            self.processes.append(subprocess.Popen(command, stdout=log, stderr=log, start_new_session=True))

    def connect(self, timeout_s: float | None = 60) -> http.client.HTTPSConnection:
        """Return a connection of the administrator."""
        return http.client.HTTPSConnection(self.address, context=self._tls, timeout=timeout_s)

    def close(self) -> None:
        for process in reversed(self.processes):
            process.kill()
            process.wait()

    def _write_credentials(self) -> None:
        now = datetime.now(UTC)
        authority = Authority.create("kubernetes", now=now)
        ca = self.folder / "ca.crt"
        ca.write_bytes(authority.pem())
        write_identity(self.folder, "server", authority, "server", hosts=["127.0.0.1"], now=now)
        admin = write_identity(self.folder, "admin", authority, "kubernetes-admin", groups=["system:masters"], now=now)
        self._tls = ssl.create_default_context(cafile=ca)
        self._tls.load_cert_chain(admin)
        cluster = {"server": f"https://{self.address}", "certificate-authority": str(ca)}
        user = {"client-certificate": str(admin), "client-key": str(admin)}
        self.kubeconfig.write_text(json.dumps(kubeconfig(cluster, user)))

    def check_running(self) -> None:
        """Fail, with the logs, if a program has ended."""
        if any(process.poll() is not None for process in self.processes):
            logs = "".join(f"\n{path.name}:\n{path.read_text()[-2000:]}" for path in self.folder.glob("*.log"))
            raise AssertionError(f"Kubernetes has stopped:{logs}")

    def _answers(self, path: str) -> bool:
        self.check_running()
        try:
            with closing(self.connect()) as connection:
                connection.request("GET", path)
                return connection.getresponse().status == http.HTTPStatus.OK
        except (OSError, http.client.HTTPException):
            return False
