"""The two files of a person. Each has the address, the CA and the token, and refers to no other file."""

from __future__ import annotations

import base64
import os
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from pathlib import Path

from steersman import config
from steersman._base import atomic_file, formats
from steersman._yaml.text import SyntaxProblem, UnreadableText, dump, load_file
from steersman.config import Context
from steersman.rules.services import kube_api

from steer import kubectl_config
from steer.errors import CommandError
from steer.flags.host_port import HostPort

APISERVER_PORT = 6443


@dataclass(frozen=True)
class Addresses:
    """The servers of a cluster, as other people reach them.

    Attributes:
        apiservers: the servers for steer and the SDK.
        server_name: the name in their certificates; empty: their hosts.
        kube_api: the server for kubectl.
    """

    apiservers: tuple[HostPort, ...]
    server_name: str
    kube_api: HostPort


def addresses(context: Context, given: str, kube_api_port: int) -> Addresses:
    """Return the given address, or else the addresses in the administrator's context.

    `kube_api_port` is 0 while the addon is off. It will have its usual distance from the apiserver's port.

    Raises:
        CommandError: the context has only unix sockets, which other users cannot open.
    """
    own = [each for each in (context.gateway or context.server).split(",") if not each.startswith("unix:")]
    known = [HostPort.parse(each, APISERVER_PORT) for each in own]
    if not known and not given:
        raise CommandError(
            f"only root on this machine can reach the cluster {context.name}; first run "
            f"steer up --name {context.name} --listen ADDRESS "
            "(127.0.0.1 for users of this machine), or name an address of the apiserver with --server"
        )
    kube_api_port = kube_api_port or kube_api.PORT + (known[0].port - APISERVER_PORT if known else 0)
    name = context.server_name
    if given:
        # The certificate need not have the address, which may be a tunnel's.
        name = name or (known[0].host if known else config.APISERVER_NAME)
        known = [HostPort.parse(given, known[0].port if known else APISERVER_PORT)]
    servers = tuple(each for each in known if not each.is_loopback) or tuple(known)
    return Addresses(servers, name, servers[0] if context.gateway else replace(servers[0], port=kube_api_port))


@dataclass(frozen=True)
class Files:
    """Writes the files of people into a directory."""

    directory: Path
    cluster: str
    addresses: Addresses
    authority: bytes

    def paths(self, name: str) -> tuple[Path, Path]:
        """Return the files for steer and for kubectl."""
        return self.directory / f"{name}.config", self.directory / f"{name}.kubeconfig"

    def earlier_paths(self, name: str) -> list[Path]:
        """Return the files that hold nothing but this person's credentials for this cluster."""
        found = []
        for path in self.paths(name):
            with suppress(OSError, SyntaxProblem, UnreadableText, TypeError, KeyError):
                content = load_file(path)
                is_own = content["current-context"] == f"{name}@{self.cluster}" and len(content["contexts"]) == 1
                if is_own and base64.b64encode(self.authority) in path.read_bytes():
                    found.append(path)
        return found

    def check_writable(self, name: str, replaced: Sequence[Path] = ()) -> None:
        """Raise CommandError if another file exists, which may hold other credentials, or none can be created."""
        for path in self.paths(name):
            if os.path.lexists(path) and path not in replaced:
                raise CommandError(f"{path} exists; remove it, or name another directory with --directory")
        with self._reported():
            atomic_file.make_directory(self.directory, 0o700)
        if not os.access(self.directory, os.W_OK):
            raise CommandError(f"cannot write in {self.directory}; name another directory with --directory")

    def write(self, name: str, token: str, namespace: str) -> None:
        """Write both files, or neither. Only their owner can read them. Raises CommandError."""
        context = f"{name}@{self.cluster}"
        entry = {
            "server": ",".join(map(str, self.addresses.apiservers)),
            "server-name": self.addresses.server_name,
            "certificate-authority-data": base64.b64encode(self.authority).decode(),
            "token": token,
            "namespace": namespace,
        }
        version = formats.CLIENT_CONFIGURATION.version
        own = {config.VERSION_KEY: version, "current-context": context, "contexts": {context: entry}}
        url = f"https://{self.addresses.kube_api}"
        other = kubectl_config.self_contained(context, url, self.authority, token, namespace, kube_api.SERVER_NAME)
        first, second = self.paths(name)
        with self._reported():
            _create(first, dump([own]))
            try:
                _create(second, dump([other]))
            except BaseException:
                first.unlink()
                raise

    @contextmanager
    def _reported(self) -> Iterator[None]:
        try:
            yield
        except OSError as error:
            raise CommandError(
                f"cannot write in {self.directory}: {error.strerror}; name another directory with --directory"
            ) from error


def _create(path: Path, text: str) -> None:
    with atomic_file.writing(path, mode=atomic_file.PRIVATE, replace=False) as file:
        file.write(text.encode())
