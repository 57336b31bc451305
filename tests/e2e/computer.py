"""A simulated host with a network, a resolver and a registry, on which a lab can run.

It consists of one network namespace without external connections, where all outgoing traffic of a lab ends. As a
program, this module runs one of the host's services.
"""

from __future__ import annotations

import asyncio
import http.client
import json
import os
import re
import socketserver
import ssl
import subprocess
import sys
import tarfile
from collections import Counter
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from datetime import UTC, datetime
from functools import partial
from pathlib import Path

from steersman.server.pki import Authority, write_identity

from host.runtime import images
from host.subprocesses import run
from tests.e2e.cluster import REPOSITORY, STEER, Done, World
from tests.support.eventually import eventually_sync

ADDRESS = "203.0.113.10"
PROXY_PORT = 3128
REGISTRY = "registry-1.docker.io"
MIRROR, MIRROR_PORT = "mirror.example", 8443
CONFIG = """\
version: 0.1
log: {{level: error}}
storage: {{filesystem: {{rootdirectory: {folder}/registry}}}}
http: {{addr: "{address}:{port}", tls: {{certificate: {folder}/{name}.pem, key: {folder}/{name}.pem}}}}
"""


class Computer:
    """The host's namespaces and processes."""

    def __init__(self, world: World) -> None:
        self.world = world
        self.folder = world.folder
        self._processes: list[subprocess.Popen[bytes]] = []
        # Network and mounts of its own, so that it can have another /etc/resolv.conf and names of namespaces.
        self._root = subprocess.Popen(["unshare", "--net", "--mount", "sleep", "infinity"])
        self._processes.append(self._root)
        eventually_sync(lambda: b"sleep" in Path(f"/proc/{self._root.pid}/cmdline").read_bytes().split(b"\0")[0], 10)
        (self.folder / "resolv.conf").write_text(f"nameserver {ADDRESS}\n")
        for command in (
            f"mount --bind {self.folder}/resolv.conf /etc/resolv.conf",
            "mount -t tmpfs tmpfs /run",
            "ip link set lo up",
            f"ip address add {ADDRESS}/32 dev lo",
        ):
            run(*self.inside, *command.split())

    @property
    def inside(self) -> list[str]:
        return ["nsenter", f"--net=/proc/{self._root.pid}/ns/net", f"--mount=/proc/{self._root.pid}/ns/mnt"]

    def start(self, *command: str, output: Path | None = None) -> subprocess.Popen[bytes]:
        """Start a program on the host; it is stopped with it."""
        with (output or Path("/dev/stdout")).open("ab") as file:
            started = subprocess.Popen([*self.inside, *command], cwd=REPOSITORY, stdout=file)
        self._processes.append(started)
        return started

    def run(self, *command: str) -> Done:
        """Run a program on the host."""
        done = subprocess.run([*self.inside, *command], capture_output=True, text=True, timeout=60, cwd=REPOSITORY)
        return Done(done.returncode, done.stdout, done.stderr)

    def stop_resolver(self) -> None:
        """Stop the resolver; a proxy does not need it."""
        self._resolver.kill()
        self._resolver.wait()

    def serve_images(self, *names: str) -> None:
        """Run a resolver, and a trusted registry with images."""
        self._resolver = self.start(sys.executable, "-m", "tests.e2e.computer", "resolver")
        self._serve("internet", REGISTRY, 443)
        for name in names:
            (self.folder / "image.tar").write_bytes(image(name))
            eventually_sync(partial(self._push, name), 30)

    def _push(self, name: str) -> bool:
        return self.run(sys.executable, "-m", "tests.e2e.computer", "push", str(self.folder), name).code == 0

    def serve_mirror(self) -> None:
        """Run a registry with the same images, a CA of its own (`mirror.crt`), and a user: robot, secret."""
        (self.folder / "users").write_text("robot:$2b$04$QfGXGQ4IuX07tBKBwjvVb.QlsDFvEKY0Knorr2xM.jWOY8sU13Com\n")
        self._serve(
            "mirror", MIRROR, MIRROR_PORT, f"auth: {{htpasswd: {{realm: mirror, path: {self.folder}/users}}}}\n"
        )

    def _serve(self, name: str, host: str, port: int, more: str = "") -> None:
        authority = Authority.create(name, now=datetime.now(UTC))
        (self.folder / f"{name}.crt").write_bytes(authority.pem())
        write_identity(self.folder, name, authority, host, hosts=[host, ADDRESS], now=datetime.now(UTC))
        config = self.folder / f"{name}.yaml"
        config.write_text(CONFIG.format(folder=self.folder, address=ADDRESS, port=port, name=name) + more)
        self.start("docker-registry", "serve", str(config), output=self.folder / f"{name}.log")

    def downloads(self, registry: str = "internet") -> Counter[str]:
        """Return how often each blob and manifest was fetched from a registry: "internet" or "mirror"."""
        log = (self.folder / f"{registry}.log").read_text()
        return Counter(re.findall(r'"GET /v2/([^ ?]+/(?:blobs|manifests)/[^ ?]+)[^"]*" 200', log))

    def steer(self, *words: str, environment: Mapping[str, str] | None = None) -> Done:
        """Run `steer` on the host."""
        trust = {"SSL_CERT_FILE": str(self.folder / "internet.crt")}
        done = subprocess.run(
            [*self.inside, str(STEER), *words],
            capture_output=True,
            text=True,
            env={**self.world.environment, **trust, **(environment or {})},
            cwd=self.folder,
            timeout=120,
        )
        return Done(done.returncode, done.stdout, done.stderr)

    def close(self) -> None:
        done = self.steer("down", "--name", self.world.name)
        for process in reversed(self._processes):
            process.kill()
            process.wait()
        assert done.code == 0, done.err


def image(name: str) -> bytes:
    """Return an image whose layer no node has yet, as an archive."""
    entries: dict[str, images.File | images.SymbolicLink | images.Folder] = {
        f"bin/{applet}": images.SymbolicLink("busybox") for applet in ("nslookup", "sh", "sleep")
    }
    entries |= {
        "bin/busybox": images.File(Path("/bin/busybox").read_bytes(), 0o755),
        "name": images.File(name.encode()),
    }
    return images.layout(name, [images.layer(entries)], images.ImageConfig())


@contextmanager
def computer(world: World) -> Iterator[Computer]:
    made = Computer(world)
    try:
        yield made
    finally:
        made.close()


# -- the computer's services ---------------------------------------------------------------------------------------


class Resolver(socketserver.BaseRequestHandler):
    """A resolver that returns the same address for all names."""

    def handle(self) -> None:
        query, socket = self.request
        end = query.index(b"\0", 12) + 5
        is_address = query[end - 4 : end - 2] == b"\0\1"
        answer = b"\xc0\x0c\0\1\0\1\0\0\0\x3c\0\4" + bytes(map(int, ADDRESS.split("."))) if is_address else b""
        header = query[:2] + b"\x81\x80\0\1" + (b"\0\1" if is_address else b"\0\0") + b"\0\0\0\0"
        socket.sendto(header + query[12:end] + answer, self.client_address)


async def forward(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """Forward one connection through a CONNECT proxy."""
    words = (await reader.readuntil(b"\r\n\r\n")).split()
    assert words[0] == b"CONNECT"
    onward_reader, onward_writer = await asyncio.open_connection(ADDRESS, int(words[1].rpartition(b":")[2]))
    writer.write(b"HTTP/1.1 200 OK\r\n\r\n")

    async def copy(source: asyncio.StreamReader, target: asyncio.StreamWriter) -> None:
        while chunk := await source.read(65536):
            target.write(chunk)
            await target.drain()
        target.close()

    await asyncio.gather(copy(reader, onward_writer), copy(onward_reader, writer), return_exceptions=True)


async def proxy() -> None:
    async with await asyncio.start_server(forward, "127.0.0.1", PROXY_PORT) as server:
        await server.serve_forever()


def push(folder: Path, name: str) -> None:
    """Upload the image in `image.tar`."""
    context = ssl.create_default_context(cafile=str(folder / "internet.crt"))
    registry = http.client.HTTPSConnection(ADDRESS, context=context, timeout=10)

    def ask(method: str, path: str, body: bytes = b"", kind: str = "application/octet-stream") -> str:
        registry.request(method, path, body, {"Content-Type": kind})
        response = registry.getresponse()
        said = response.read()
        if response.status >= 300:
            raise SystemExit(f"{method} {path}: {response.status} {said!r}")
        return response.getheader("Location", "").removeprefix(f"https://{ADDRESS}")

    with tarfile.open(folder / "image.tar") as archive:
        files = {member.name: archive.extractfile(member).read() for member in archive if member.isfile()}  # type: ignore[union-attr]
    [entry] = json.loads(files["index.json"])["manifests"]
    manifest = files[f"blobs/sha256/{entry['digest'].partition(':')[2]}"]
    described = json.loads(manifest)
    for blob in (described["config"], *described["layers"]):
        place = ask("POST", f"/v2/{name}/blobs/uploads/")
        separator = "&" if "?" in place else "?"
        ask(
            "PUT",
            f"{place}{separator}digest={blob['digest']}",
            files[f"blobs/sha256/{blob['digest'].partition(':')[2]}"],
        )
    ask("PUT", f"/v2/{name}/manifests/latest", manifest, entry["mediaType"])


if __name__ == "__main__":
    if sys.argv[1] == "resolver":
        socketserver.ThreadingUDPServer((ADDRESS, 53), Resolver).serve_forever()
    elif sys.argv[1] == "proxy":
        asyncio.run(proxy())
    else:
        push(Path(sys.argv[2]), sys.argv[3])
        os._exit(0)
