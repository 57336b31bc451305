"""Runs a store and an apiserver as processes with mutual TLS, for tests of their clients."""

from __future__ import annotations

import asyncio
import signal
import socket
import subprocess
import sys
from datetime import UTC, datetime
from pathlib import Path

from steersman import config, errors
from steersman.client import Api, connect
from steersman.config import Context
from steersman.core.v1 import Namespace
from steersman.server.pki import Authority, write_identity

ROOT = Path(__file__).resolve().parent.parent.parent


def free_port() -> int:
    """Return a free loopback port."""
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return int(probe.getsockname()[1])


class ControlPlane:
    """An asynchronous context manager; it ends the processes on exit."""

    def __init__(self, folder: Path, *apiserver_flags: str, tree: Path | None = None) -> None:
        """`tree` is another work tree of the repository, whose services and virtual environment are used."""
        self.folder = folder
        self._tree = tree or ROOT
        self._python = sys.executable if tree is None else str(tree / "build" / "venv" / "bin" / "python")
        self._apiserver_flags = apiserver_flags
        self.socket = f"unix:{folder / 'api.sock'}"
        self._authority = Authority.create("test", now=datetime.now(UTC))
        self._processes: list[subprocess.Popen[bytes]] = []
        self._store_port = free_port()
        self.address = f"127.0.0.1:{free_port()}"

    def identity(self, name: str, user: str, *groups: str) -> Path:
        """Issue an identity; return the path of its client configuration."""
        hosts = ["localhost", "127.0.0.1", "apiserver", "store"]
        now = datetime.now(UTC)
        identity = write_identity(self.folder, name, self._authority, user, groups=groups, hosts=hosts, now=now)
        authority = self.folder / "ca.crt"
        path = self.folder / f"{name}.config"
        config.save(
            path,
            Context(
                name="test",
                server=self.socket,
                server_name="apiserver",
                authority=authority,
                certificate=identity,
                key=identity,
            ),
        )
        return path

    def tls(self, name: str) -> list[str]:
        """Return the serving flags for an identity."""
        folder = self.folder
        return [
            *["--tls-cert-file", str(folder / f"{name}.pem"), "--tls-private-key-file", str(folder / f"{name}.pem")],
            *["--client-ca-file", str(folder / "ca.crt")],
        ]

    def start(self, *arguments: str) -> subprocess.Popen[bytes]:
        """Start a service; its output goes to a file with its name."""
        with (self.folder / f"{arguments[0]}.log").open("ab") as log:
            process = subprocess.Popen(
                [self._python, "-m", *arguments], stdout=log, stderr=log, cwd=self._tree, start_new_session=True
            )
        self._processes.append(process)
        return process

    async def __aenter__(self) -> ControlPlane:
        try:
            await self._begin()
        except BaseException:
            self.close()
            raise
        return self

    async def _begin(self) -> None:
        (self.folder / "ca.crt").write_bytes(self._authority.pem())
        self.identity("store", "store")
        self.identity("apiserver", "kube-apiserver", "system:masters")
        self.admin = self.identity("admin", "kubernetes-admin", "system:masters")
        url = f"https://127.0.0.1:{self._store_port}"
        folder = self.folder
        self.store = self.start(
            *["store", "--data-dir", str(folder / "data"), "--listen-client-urls", url, "--advertise-client-urls", url],
            *["--cert-file", str(folder / "store.pem"), "--key-file", str(folder / "store.pem")],
            *["--trusted-ca-file", str(folder / "ca.crt"), "--client-cert-auth", "--listen-metrics-urls", ""],
        )
        self._apiserver = (
            *["apiserver", "--etcd-servers", url, "--etcd-cafile", str(folder / "ca.crt")],
            *["--etcd-certfile", str(folder / "apiserver.pem"), "--etcd-keyfile", str(folder / "apiserver.pem")],
            *["--bind-address", self.address, "--metrics-address", "", *self._one_worker()],
            *["--socket", str(folder / "api.sock"), *self.tls("apiserver"), *self._apiserver_flags],
        )
        self.apiserver = self.start(*self._apiserver)
        async with self.connect() as api:
            await self._answers(api)

    def _one_worker(self) -> list[str]:
        """Return the flags for a single process. The apiserver of an old tree is one, and lacks the flag."""
        if self._tree != ROOT:
            usage = subprocess.check_output([self._python, "-m", "apiserver", "--help"], cwd=self._tree)
            if b"--workers" not in usage:
                return []
        return ["--workers", "1"]

    def kill_apiserver(self) -> None:
        """Kill the apiserver with SIGKILL and start a new one."""
        self.apiserver.kill()
        self.apiserver.wait()
        self._processes.remove(self.apiserver)
        self.apiserver = self.start(*self._apiserver)

    def connect(self, configuration: Path | None = None) -> Api:
        """Return a client, by default with the administrator's identity."""
        return connect(configuration or self.admin)

    async def _answers(self, api: Api, timeout_s: float = 20) -> None:
        deadline = asyncio.get_running_loop().time() + timeout_s
        while True:
            try:
                if await api.resource(Namespace).get("default"):
                    return
            except errors.ApiError as error:
                ended = [process for process in self._processes if process.poll() is not None]
                if ended or asyncio.get_running_loop().time() > deadline:
                    logs = "\n".join(path.read_text()[-3000:] for path in self.folder.glob("*.log"))
                    raise AssertionError(f"no apiserver: {error}\n{logs}") from error
                await asyncio.sleep(0.05)

    def close(self) -> None:
        for process in reversed(self._processes):
            if process.poll() is None:
                process.send_signal(signal.SIGTERM)
        for process in reversed(self._processes):
            try:
                process.wait(5)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()

    async def __aexit__(self, *_: object) -> None:
        await asyncio.to_thread(self.close)
