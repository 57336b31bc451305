"""The pages over HTTPS at the agent's gRPC port, where monitoring programs expect a kubelet.

The protocols in the TLS handshake tell the two kinds of clients apart. A connection carries one request.
"""

from __future__ import annotations

import asyncio
import io
import socket
from contextlib import suppress
from http import HTTPStatus
from http.client import HTTPException, parse_headers

import structlog
from steersman.errors import ApiError
from steersman.metrics.v1.pages_pb2 import Page
from steersman.server.tls import Identity, TLSFiles, identity_of_client, server_context

from component_base import client_hello
from nodeagent.errors import RuntimeFailedError
from nodeagent.monitoring.authorization import PageAuthorizer, RequestRefused
from nodeagent.monitoring.pages import NodePages, UnknownPage, text_page

log = structlog.get_logger(__name__)

HEAD_BYTES_MAX = 32 * 1024
REVIEW_S = 10.0
CONNECTION_S = 60.0


class PageServer:
    """Serves the connections of clients that do not speak gRPC."""

    def __init__(self, pages: NodePages, authorizer: PageAuthorizer, tls: TLSFiles) -> None:
        self._pages = pages
        self._authorizer = authorizer
        self._tls = server_context(tls, require_client=False, protocol="http/1.1")

    async def serve(self, connection: socket.socket) -> bool:
        """Serve a new connection to its end; return False, and leave it unread, if it is for gRPC. Raises OSError."""
        record = await client_hello.peek_record(connection)
        if not record or client_hello.is_grpc(record):
            return False
        loop = asyncio.get_running_loop()
        reader = asyncio.StreamReader(HEAD_BYTES_MAX)
        transport, protocol = await loop.connect_accepted_socket(
            lambda: asyncio.StreamReaderProtocol(reader),
            socket.socket(fileno=connection.detach()),
            ssl=self._tls,
            ssl_handshake_timeout=client_hello.HANDSHAKE_S,
        )
        writer = asyncio.StreamWriter(transport, protocol, reader, loop)
        try:
            with suppress(asyncio.IncompleteReadError, asyncio.LimitOverrunError):
                async with asyncio.timeout(CONNECTION_S):
                    certified = identity_of_client(transport.get_extra_info("ssl_object"))
                    response = await self._respond(await reader.readuntil(b"\r\n\r\n"), certified)
                    if not writer.is_closing():
                        writer.write(response)
                        writer.close()
                        await writer.wait_closed()
        finally:
            transport.abort()
        return True

    async def _respond(self, head: bytes, certified: Identity | None) -> bytes:
        try:
            path, token = _parse(head)
            await self._check(certified, token, path)
            return _encode(HTTPStatus.OK, await self._pages.get(path))
        except RequestRefused as error:
            return _encode(error.status, text_page(str(error)))
        except UnknownPage as error:
            return _encode(HTTPStatus.NOT_FOUND, text_page(str(error)))
        except RuntimeFailedError as error:
            return _encode(HTTPStatus.SERVICE_UNAVAILABLE, text_page(error.message))
        except Exception:
            log.exception("cannot serve page")
            return _encode(HTTPStatus.INTERNAL_SERVER_ERROR, text_page("the node agent's log has the error"))

    async def _check(self, certified: Identity | None, token: str, path: str) -> None:
        try:
            async with asyncio.timeout(REVIEW_S):
                await self._authorizer.check(certified, token, path)
        except (ApiError, TimeoutError) as error:
            message = "the apiserver did not review the credentials; retry"
            raise RequestRefused(HTTPStatus.SERVICE_UNAVAILABLE, message) from error


def _parse(head: bytes) -> tuple[str, str]:
    """Return the path and the bearer token of a GET. Raises RequestRefused."""
    line, _, headers = head.partition(b"\r\n")
    try:
        method, target, _ = line.decode("ascii").split(" ")
        scheme, _, token = parse_headers(io.BytesIO(headers)).get("Authorization", "").partition(" ")
    except (ValueError, HTTPException) as error:
        raise RequestRefused(HTTPStatus.BAD_REQUEST, "not a request of HTTP/1.1") from error
    if method != "GET":
        raise RequestRefused(HTTPStatus.METHOD_NOT_ALLOWED, "only GET is supported")
    return target.partition("?")[0], token.strip() if scheme.lower() == "bearer" else ""


def _encode(status: HTTPStatus, page: Page) -> bytes:
    content = page.content
    headers = f"Content-Type: {page.content_type}\r\nContent-Length: {len(content)}\r\nConnection: close\r\n"
    return f"HTTP/1.1 {status.value} {status.phrase}\r\n{headers}\r\n".encode() + content
