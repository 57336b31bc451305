"""Unauthorized or malicious clients of `/metrics`."""

from __future__ import annotations

import http.client
import socket
import ssl
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path

import pytest
from prometheus_client import CollectorRegistry, Counter
from steersman.server.pki import Authority, write_identity
from steersman.server.tls import TLSFiles

from component_base import metrics
from component_base.metrics import MetricsServer


class Site:
    """A certificate authority and a metrics server."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.authority = Authority.create("test", now=datetime.now(UTC))
        (folder / "ca.crt").write_bytes(self.authority.pem())
        self.renew()
        registry = CollectorRegistry()
        Counter("sync", "How often.", registry=registry).inc()
        files = TLSFiles.of(folder / "server.pem", folder / "ca.crt")
        server = MetricsServer.start("127.0.0.1:0", files, registry)
        assert server is not None
        self.server = server

    def renew(self) -> None:
        write_identity(self.folder, "server", self.authority, "server", hosts=["127.0.0.1"], now=datetime.now(UTC))

    def connect(self, *groups: str) -> http.client.HTTPSConnection:
        identity = write_identity(self.folder, "caller", self.authority, "ann", groups=groups, now=datetime.now(UTC))
        context = ssl.create_default_context(cafile=str(self.folder / "ca.crt"))
        context.load_cert_chain(identity)
        return http.client.HTTPSConnection("127.0.0.1", self.server.port, context=context, timeout=20)

    def scrape(self, *groups: str) -> tuple[int, str]:
        connection = self.connect(*groups)
        try:
            connection.request("GET", "/metrics")
            answer = connection.getresponse()
            return answer.status, answer.read().decode()
        finally:
            connection.close()


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    made = Site(tmp_path)
    yield made
    made.server.stop()


def test_a_certificate_of_the_cluster_alone_reads_no_metrics(site: Site) -> None:
    assert site.scrape("system:nodes")[0] == 403
    assert "sync_total 1.0" not in site.scrape("system:nodes")[1]
    for group in ("system:monitoring", "system:masters"):
        status, page = site.scrape(group)
        assert status == 200 and "sync_total 1.0" in page


def test_idle_connections_use_a_limited_number_of_slots(site: Site) -> None:
    silent = [socket.create_connection(("127.0.0.1", site.server.port)) for _ in range(metrics.REQUESTS_MAX * 2)]
    try:
        # A connection beyond the limit is closed at once, without a response.
        assert silent[-1].recv(1) == b""
        for each in silent:
            each.close()
        while True:
            try:
                assert site.scrape("system:monitoring")[0] == 200
                break
            except (ConnectionError, ssl.SSLError):
                continue
    finally:
        for each in silent:
            each.close()


def test_the_end_of_the_certificate_is_a_metric(site: Site) -> None:
    _, page = site.scrape("system:monitoring")
    [line] = [line for line in page.splitlines() if line.startswith("steersman_certificate_expiration_timestamp")]
    left_s = float(line.split()[1]) - datetime.now(UTC).timestamp()
    assert 364 * 86400 < left_s < 366 * 86400


def test_a_renewed_certificate_is_shown_without_a_restart(site: Site) -> None:
    def shown() -> bytes:
        connection = site.connect("system:monitoring")
        connection.connect()
        try:
            certificate: bytes = connection.sock.getpeercert(binary_form=True)
            return certificate
        finally:
            connection.close()

    before = shown()
    assert shown() == before
    site.renew()
    assert shown() != before
