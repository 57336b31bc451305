"""The cache between real sockets: nodes on one side, a registry on the other."""

from __future__ import annotations

import base64
import json
import ssl
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from hashlib import sha256
from http.client import HTTPSConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from steersman.server.pki import Authority, write_identity
from steersman.server.tls import TLSFiles, server_context

from addons.image_cache.images import Images
from addons.image_cache.pushed import PushedImages
from addons.image_cache.references import MANIFEST_TYPE
from addons.image_cache.server import ImageServer
from addons.image_cache.upstream import Upstream
from component_base import registries

LAYER = b"layer" * 1_000_000
MANIFEST = json.dumps({"schemaVersion": 2, "layers": []}).encode()
BASIC = f"Basic {base64.b64encode(b'me:secret').decode()}"


def digest(content: bytes) -> str:
    return f"sha256:{sha256(content).hexdigest()}"


class Registry(ThreadingHTTPServer):
    """A registry with one image, which demands a token, and redirects requests for blobs."""

    daemon_threads = True

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), RegistryHandler)
        self.requests: list[str] = []
        self.is_broken = False
        # Layers are sent when it is set.
        self.may_send = threading.Event()
        self.may_send.set()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.server_port}"


class RegistryHandler(BaseHTTPRequestHandler):
    server: Registry

    def do_GET(self) -> None:
        self.server.requests.append(f"{self.command} {self.path}")
        path, _, query = self.path.partition("?")
        authorization = self.headers["Authorization"]
        if self.server.is_broken:
            self.answer(503)
        elif path == "/token":
            assert "scope=repository%3Aapp%3Apull" in query
            self.answer(200 if authorization == BASIC else 401, b'{"token": "t1"}')
        elif path == "/storage":
            assert authorization is None, "credentials are for the registry alone"
            self.server.may_send.wait(10)
            self.answer(200, LAYER)
        elif authorization != "Bearer t1":
            challenge = f'Bearer realm="{self.server.url}/token",service="r",scope="repository:app:pull"'
            self.answer(401, headers={"WWW-Authenticate": challenge})
        elif path == f"/v2/app/blobs/{digest(LAYER)}":
            self.answer(307, headers={"Location": "/storage"})
        elif path in ("/v2/app/manifests/1", f"/v2/app/manifests/{digest(MANIFEST)}"):
            self.answer(200, MANIFEST, {"Docker-Content-Digest": digest(MANIFEST)})
        elif path == f"/v2/app/blobs/{digest(b'expected')}":
            self.answer(200, b"tampered")
        else:
            self.answer(404)

    do_HEAD = do_GET

    def answer(self, status: int, body: bytes = b"", headers: dict[str, str] | None = None) -> None:
        self.send_response(status)
        for name, value in {**(headers or {}), "Content-Length": str(len(body))}.items():
            self.send_header(name, value)
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


class Cache:
    """A cache for that registry, and clients of it."""

    def __init__(self, folder: Path, registry: Registry, bytes_max: int = 1 << 30) -> None:
        self.folder, self.registry = folder, registry
        authority = Authority.create("ca", now=datetime.now(UTC))
        (folder / "ca.crt").write_bytes(authority.pem())
        for name, groups in (("n1", ["system:nodes"]), ("user", ["developers"])):
            write_identity(folder, name, authority, name, groups=groups, hosts=["127.0.0.1"], now=datetime.now(UTC))
        host = registry.url.removeprefix("http://")
        auth = {"username": "me", "password": "secret"}
        text = json.dumps({"mirrors": {"r.example": {"endpoint": [registry.url]}}, "configs": {host: {"auth": auth}}})
        images = Images(folder, bytes_max, Upstream(registries.parse(text)), PushedImages(folder / "pushed"))
        context = server_context(
            TLSFiles.of(folder / "n1.pem", folder / "ca.crt"), require_client=True, protocol="http/1.1"
        )
        self.server = ImageServer(("127.0.0.1", 0), context, images)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def get(self, path: str, registry: str = "r.example", caller: str = "n1") -> tuple[int, bytes, str]:
        """Return status, body and media type."""
        context = ssl.create_default_context(cafile=str(self.folder / "ca.crt"))
        context.load_cert_chain(self.folder / f"{caller}.pem")
        connection = HTTPSConnection("127.0.0.1", self.server.server_port, context=context, timeout=20)
        try:
            connection.request("GET", f"/v2/{path}?ns={registry}")
            response = connection.getresponse()
            return response.status, response.read(), response.getheader("Content-Type", "")
        finally:
            connection.close()


@pytest.fixture
def registry() -> Iterator[Registry]:
    with Registry() as made:
        yield made
        made.shutdown()


@pytest.fixture
def cache(tmp_path: Path, registry: Registry) -> Iterator[Cache]:
    made = Cache(tmp_path, registry)
    with made.server:
        yield made
        made.server.shutdown()


def test_concurrent_pulls_share_one_download(cache: Cache) -> None:
    path = f"app/blobs/{digest(LAYER)}"
    cache.registry.may_send.clear()
    with ThreadPoolExecutor(8) as pool:
        pulls = [pool.submit(cache.get, path) for _ in range(8)]
        cache.registry.may_send.set()
        assert all(pull.result()[:2] == (200, LAYER) for pull in pulls)
    assert cache.get(path)[1] == LAYER
    assert cache.registry.requests.count("GET /storage") == 1


def test_a_tag_keeps_its_last_image_while_the_registry_fails(cache: Cache) -> None:
    expected = (200, MANIFEST, MANIFEST_TYPE)
    assert cache.get("app/manifests/1") == expected
    cache.registry.is_broken = True
    assert cache.get("app/manifests/1") == expected
    assert cache.get("app/manifests/2")[0] == 404


def test_other_content_than_requested_is_never_complete(cache: Cache) -> None:
    path = f"app/blobs/{digest(b'expected')}"
    for _ in range(2):
        with pytest.raises(Exception, match="IncompleteRead"):
            cache.get(path)


def test_old_blobs_make_room(tmp_path: Path, registry: Registry) -> None:
    cache = Cache(tmp_path, registry, bytes_max=len(LAYER))
    with cache.server:
        cache.get("app/manifests/1")
        cache.get(f"app/blobs/{digest(LAYER)}")
        cache.server.shutdown()
    assert [path.name for path in (tmp_path / "blobs").iterdir()] == [digest(LAYER).removeprefix("sha256:")]


def test_pushed_images_are_served_as_localhost(cache: Cache) -> None:
    storage = cache.folder / "pushed" / "docker" / "registry" / "v2"
    link = storage / "repositories/app/_manifests/tags/1/current/link"
    name = digest(MANIFEST).removeprefix("sha256:")
    data = storage / "blobs/sha256" / name[:2] / name / "data"
    for path, content in ((link, digest(MANIFEST).encode()), (data, MANIFEST)):
        path.parent.mkdir(parents=True)
        path.write_bytes(content)
    assert cache.get("app/manifests/1", "localhost:5000") == (200, MANIFEST, MANIFEST_TYPE)
    assert cache.get("app/manifests/2", "localhost:5000")[0] == 404
    assert cache.registry.requests == []


@pytest.mark.parametrize(
    "path",
    [
        "app/manifests/..%2f..%2fx",
        "../etc/manifests/1",
        "app/../x/manifests/1",
        "app/blobs/1",
        f"app/blobs/{digest(b'')}/x",
        "_catalog",
    ],
)
def test_other_paths_reach_no_registry_and_no_file(cache: Cache, path: str) -> None:
    assert cache.get(path)[0] == cache.get(path, "localhost:5000")[0] == 404
    assert cache.registry.requests == []


def test_only_nodes_can_pull(cache: Cache) -> None:
    assert cache.get("app/manifests/1", caller="user")[0] == 403
    assert cache.registry.requests == []
