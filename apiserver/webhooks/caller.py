"""One exchange with a webhook. Each has a connection of its own."""

from __future__ import annotations

import asyncio
import ssl
from collections.abc import Awaitable, Callable
from functools import lru_cache
from typing import TYPE_CHECKING, Any, TypeVar

import grpc
from google.protobuf.message import Message
from steersman._base.transport import ChannelOptions, open_channel
from steersman.server.tls import TLSFileError, client_context

from apiserver.webhooks.addresses import NoServer, Server, ServerFinder
from component_base import http_client

if TYPE_CHECKING:
    from apiserver.webhooks.addresses import ClientConfig

RESPONSE_BYTES_MAX = 3 * 1024 * 1024

T = TypeVar("T")
M = TypeVar("M", bound=Message)


class WebhookFailure(Exception):
    """A webhook does not answer, or not as it must."""


class InvalidAnswer(WebhookFailure):
    """A webhook has not answered as it must, or refuses what it was asked for."""


class WebhookServer:
    """The server of a webhook, while an exchange with it lasts.

    Attributes:
        path: path of the webhook's address. The name of an rpc means that the server speaks gRPC.
    """

    def __init__(self, server: Server, authority: bytes) -> None:
        self._server = server
        self._authority = authority
        self.path = server.path

    async def post(self, body: bytes, *, bytes_max: int = RESPONSE_BYTES_MAX) -> bytes:
        """Send JSON by HTTPS, and return the body of the response."""
        server = self._server
        target = http_client.Server(server.host, server.port, server.name, _https_context(self._authority))
        response = await http_client.post(target, server.path, body, "application/json", bytes_max=bytes_max)
        return response.body

    async def call(self, request: Message, response: type[M], *, bytes_max: int = RESPONSE_BYTES_MAX) -> M:
        """Call the rpc that the path names."""
        server = self._server
        host = f"[{server.host}]" if ":" in server.host else server.host
        options = ChannelOptions(
            tls=client_context(self._authority or None), server_name=server.name, message_bytes=bytes_max
        )
        channel = open_channel(f"{host}:{server.port}", options)
        try:
            method: Any = channel.unary_unary(
                self.path,
                request_serializer=type(request).SerializeToString,
                response_deserializer=response.FromString,
            )
            answer: M = await method(request)
            return answer
        finally:
            await channel.close()


class WebhookCaller:
    """Calls webhooks."""

    def __init__(self, finder: ServerFinder, new_uid: Callable[[], str]) -> None:
        self._finder = finder
        self.new_uid = new_uid

    async def exchange(
        self, config: ClientConfig, timeout_s: float, exchange: Callable[[WebhookServer], Awaitable[T]]
    ) -> T:
        """Run an exchange with the server of a `WebhookClientConfig`, and return its result.

        Raises:
            WebhookFailure: it has none within the timeout.
        """
        if config.ca_bundle and b"-----BEGIN" not in config.ca_bundle:
            raise WebhookFailure("its caBundle contains no certificates in PEM")
        try:
            async with asyncio.timeout(timeout_s), self._finder.find(config) as server:
                return await exchange(WebhookServer(server, config.ca_bundle))
        except WebhookFailure:
            raise
        except TimeoutError:
            raise WebhookFailure(f"it has not answered within {timeout_s:g} s (context deadline exceeded)") from None
        except ssl.SSLCertVerificationError as error:
            raise WebhookFailure(f"its certificate is rejected: {error.verify_message}") from error
        except OSError as error:
            raise WebhookFailure(f"it cannot be reached: {error.strerror or error}") from error
        except grpc.aio.AioRpcError as error:
            raise WebhookFailure(f"it responded with {error.code().name}: {error.details()}") from error
        except (http_client.RequestFailed, NoServer, TLSFileError) as error:
            raise WebhookFailure(str(error)) from error
        except Exception as error:
            # Addresses and answers are those of users, and may break libraries in unexpected ways.
            raise WebhookFailure(f"it cannot be asked: {type(error).__name__}: {error}") from error


@lru_cache(maxsize=256)
def _https_context(authority: bytes) -> ssl.SSLContext:
    context = ssl.create_default_context(cadata=authority.decode("ascii", "replace") if authority else None)
    # As with grpc: the authority may also be the server's own certificate.
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    return context
