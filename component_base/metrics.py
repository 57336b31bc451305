"""`/metrics` for Prometheus over HTTPS, authorized by client certificate."""

from __future__ import annotations

import socket
import ssl
import threading
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from http.server import ThreadingHTTPServer
from pathlib import Path
from typing import Any
from wsgiref.simple_server import WSGIRequestHandler, WSGIServer
from wsgiref.types import StartResponse, WSGIApplication, WSGIEnvironment

from prometheus_client import CollectorRegistry, Metric, generate_latest, make_wsgi_app
from prometheus_client.core import GaugeMetricFamily
from prometheus_client.registry import Collector
from steersman.metrics.v1.pages_pb2 import Page
from steersman.server.flags import split_host_port
from steersman.server.grpc_server import BindError
from steersman.server.tls import OPERATORS, CallerRule, TLSFiles, identity_of_client, server_context
from typing_extensions import override

# Concurrent requests. Further connections are closed; Prometheus scrapes again.
REQUESTS_MAX = 32
_REUSE = (socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)


def page_of(registry: CollectorRegistry) -> Page:
    """Return the metrics of a registry in the text format of Prometheus. It blocks while they are collected."""
    return Page(content_type="text/plain; version=0.0.4; charset=utf-8", content=generate_latest(registry))


def add_pages(application: WSGIApplication, pages: Mapping[str, Callable[[], str]]) -> WSGIApplication:
    """Return a WSGI application that also serves plain-text pages, given as path ("/proxyMode") and function."""

    def serve(environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        page = pages.get(environ.get("PATH_INFO", ""))
        if page is None:
            answer: Iterable[bytes] = application(environ, start_response)
            return answer
        start_response("200 OK", [("Content-Type", "text/plain; charset=utf-8")])
        return [page().encode()]

    return serve


class _Server(ThreadingHTTPServer, WSGIServer):
    """A threading WSGI server without the standard one's DNS lookup of its own name."""

    daemon_threads = True
    request_queue_size = 128
    tls: ssl.SSLContext | None = None
    callers: CallerRule | None = OPERATORS

    def __init__(self, address: tuple[str, int], bound: socket.socket | None) -> None:
        self._slots = threading.BoundedSemaphore(REQUESTS_MAX)
        self._bound = bound
        super().__init__(address, _QuietHandler)

    @override
    def server_bind(self) -> None:
        """Bind without the DNS lookup."""
        if self._bound is None:
            self.socket.setsockopt(*_REUSE)
            self.socket.bind(self.server_address)
        else:
            self.socket.close()
            self.socket = self._bound
            # Another process may accept the connection first.
            self.socket.setblocking(False)
        self.server_address = self.socket.getsockname()
        self.server_name, self.server_port = str(self.server_address[0]), int(self.server_address[1])
        self.setup_environ()

    @override
    def process_request(self, request: Any, client_address: tuple[str, int]) -> None:
        """Serve a connection in a new thread, unless too many are busy."""
        if not self._slots.acquire(blocking=False):
            self.shutdown_request(request)
            return
        super().process_request(request, client_address)

    @override
    def process_request_thread(self, request: Any, client_address: tuple[str, int]) -> None:
        """Serve the connection and free its slot."""
        try:
            super().process_request_thread(request, client_address)
        finally:
            self._slots.release()

    @override
    def finish_request(self, request: Any, client_address: tuple[str, int]) -> None:
        """Do the TLS handshake in the connection's thread, so that a silent client does not block others."""
        request.settimeout(_QuietHandler.timeout)
        if self.tls is None:
            super().finish_request(request, client_address)
            return
        with self.tls.wrap_socket(request, server_side=True) as secure:
            super().finish_request(secure, client_address)

    @override
    def handle_error(self, request: object, client_address: object) -> None:
        """Ignore clients that disconnect or have no certificate."""


class _QuietHandler(WSGIRequestHandler):
    """Logs no requests, and times out on silent clients."""

    timeout = 10

    @override
    def log_message(self, format: str, *args: object) -> None:
        pass

    @override
    def get_environ(self) -> WSGIEnvironment:
        """Add to the request whether its caller is authorized."""
        server: Any = self.server
        environ = super().get_environ()
        environ[_ADMITTED] = (
            server.tls is None or server.callers is None or server.callers.admits(identity_of_client(self.connection))
        )
        return environ


_ADMITTED = "steersman.admitted"


def _for_callers(application: WSGIApplication) -> WSGIApplication:
    """Return a WSGI application that serves authorized callers only."""

    def serve(environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        if not environ[_ADMITTED]:
            start_response("403 Forbidden", [("Content-Type", "text/plain; charset=utf-8")])
            return [b"this certificate may not read metrics; the groups system:monitoring and system:masters may\n"]
        return application(environ, start_response)

    return serve


class _CertificateExpiry(Collector):
    """Expiry of the certificate in a file, for alerts."""

    def __init__(self, path: Path) -> None:
        self._path = path

    def describe(self) -> Iterable[Metric]:
        """Return the metric without a value. Registries call this, so that they need not collect on registration."""
        return [_expiry()]

    @override
    def collect(self) -> Iterable[Metric]:
        # Slow to import.
        from cryptography import x509

        metric = _expiry()
        with suppress(OSError, ValueError):
            certificate = x509.load_pem_x509_certificate(self._path.read_bytes())
            metric.add_metric([self._path.name], certificate.not_valid_after_utc.timestamp())
        return [metric]


def _expiry() -> GaugeMetricFamily:
    return GaugeMetricFamily(
        "steersman_certificate_expiration_timestamp_seconds",
        "When the certificate that this server shows ends.",
        labels=["file"],
    )


class MetricsServer:
    """Serves a registry in its own thread, so it responds even while the event loop is busy."""

    def __init__(self, server: WSGIServer, thread: threading.Thread) -> None:
        self._server = server
        self._thread = thread

    @classmethod
    def start(
        cls,
        address: str,
        files: TLSFiles | None,
        registry: CollectorRegistry,
        *,
        extra: Mapping[str, Callable[[], str]] | None = None,
        callers: CallerRule | None = OPERATORS,
        bound: socket.socket | None = None,
    ) -> MetricsServer | None:
        """Start serving at "host:port". Returns None if the address is empty.

        Without `files` it serves plain HTTP, which services allow on loopback only. `extra` maps paths to functions
        that render plain-text pages; they run in the server's threads. `callers` says who may read; None admits all
        certificates of the CA. `bound` is a socket for the address that other processes use too.

        Raises:
            BindError: the address cannot be bound.
            TLSFileError: a certificate file cannot be used.
        """
        if not address:
            return None
        application = _for_callers(add_pages(make_wsgi_app(registry), extra or {}))
        if files is not None:
            with suppress(ValueError):
                # A registry that is served at several addresses has the collector already.
                registry.register(_CertificateExpiry(files.certificate))
        context = server_context(files, require_client=True, protocol="http/1.1") if files is not None else None
        try:
            server = _Server(split_host_port(address), bound)
        except OSError as error:
            raise BindError(address) from error
        server.set_app(application)
        server.tls, server.callers = context, callers
        thread = threading.Thread(target=server.serve_forever, name="metrics", daemon=True)
        thread.start()
        return cls(server, thread)

    @property
    def port(self) -> int:
        """The bound port, also if port 0 was requested."""
        return int(self._server.server_port)

    def stop(self) -> None:
        """Stop serving. Idempotent."""
        self._server.shutdown()
        self._server.server_close()
        self._thread.join(timeout=2)
