"""The proxy settings of a machine. test_runtime_settings.py pulls through a proxy."""

import socket
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import grpc
import pytest
from grpc_health.v1 import health, health_pb2_grpc

from addons.backup.model import MoverPaths, StepFailed
from addons.backup.mover.restic import Restic
from host.services import http_proxy
from nodeagent.workers import probe_handlers


@pytest.mark.parametrize(
    ("given", "saved"),
    [
        ("proxy.test:3128", "http://proxy.test:3128"),
        ("http://[fd00::1]:3128/", "http://[fd00::1]:3128"),
        ("http://corp\\ann:a'b #$@/:@proxy.test", "http://corp%5Cann:a%27b%20%23%24%40%2F%3A@proxy.test"),
        ("http://ann:a%40b@proxy.test", "http://ann:a%40b@proxy.test"),
    ],
)
def test_a_proxy_is_saved_in_a_form_that_all_programs_read(tmp_path, given, saved):
    file = tmp_path / "proxy.env"
    assert "ann" not in http_proxy.adopt({"https_proxy": given, "no_proxy": "a, b"}, file)
    assert http_proxy.read(file) == {"HTTPS_PROXY": saved, "NO_PROXY": "a,b"}
    assert file.stat().st_mode & 0o777 == 0o600
    assert "differ" in http_proxy.adopt({"https_proxy": "other.test"}, file)
    assert http_proxy.read(file)["HTTPS_PROXY"] == saved


@pytest.mark.parametrize(
    "line", ["HTTP_PROXY=http://ann:s3cret", "HTTP_PROXY=ftp://s3cret@a", "PATH=s3cret", "NO_PROXY=s3cret'"]
)
def test_an_invalid_line_is_named_without_its_value(tmp_path, line):
    (tmp_path / "proxy.env").write_text(f'# Office\nexport https_proxy="a:1"\n{line}\n')
    with pytest.raises(http_proxy.ProxyError, match=r"proxy\.env:3: ") as raised:
        http_proxy.read(tmp_path / "proxy.env")
    assert "s3cret" not in str(raised.value)


async def test_a_grpc_probe_ignores_the_proxy_of_the_environment(monkeypatch):
    server = grpc.aio.server()
    health_pb2_grpc.add_HealthServicer_to_server(health.aio.HealthServicer(), server)
    port = server.add_insecure_port("127.0.0.1:0")
    await server.start()
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        monkeypatch.setenv("https_proxy", f"http://127.0.0.1:{closed.getsockname()[1]}")
        monkeypatch.delenv("no_proxy", raising=False)
        with_proxy = await probe_handlers._grpc("127.0.0.1", port, "", 30)
    monkeypatch.delenv("https_proxy")
    without = await probe_handlers._grpc("127.0.0.1", port, "", 30)
    await server.stop(None)
    assert with_proxy == without


@pytest.mark.needs("restic")
def test_restic_reaches_s3_through_the_proxy_in_the_secret(tmp_path):
    asked = []

    class Proxy(BaseHTTPRequestHandler):
        def do_GET(self):
            asked.append(self.path)
            self.send_error(403)

        do_HEAD = do_GET

    with HTTPServer(("127.0.0.1", 0), Proxy) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        for key in ("password", "access-key-id", "secret-access-key"):
            (tmp_path / key).write_text("secret")
        (tmp_path / "proxy-url").write_text(f"http://127.0.0.1:{server.server_port}\n")
        # Go takes no proxy for the loopback network. Without one, this address leads there too.
        url = f"http://0.0.0.0:{server.server_port}/bucket"
        with pytest.raises(StepFailed):
            Restic({"secretName": "s", "s3": {"url": url}}, MoverPaths(secret=tmp_path)).run("snapshots")
        server.shutdown()
    assert asked[0].startswith(url)
