"""The requests of one order (RFC 8555). The library `acme` signs them, and has the messages.

Its own loops are not used: they block for all hosts, begin again at the first one, and drop Retry-After.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress
from datetime import UTC, datetime
from email.utils import parsedate_to_datetime
from functools import partial
from http import HTTPStatus
from typing import TypeVar

from acme import errors, messages
from acme.client import ClientNetwork
from josepy.interfaces import JSONDeSerializable
from josepy.jwa import ES256
from josepy.jwk import JWK
from requests import Response

R = TypeVar("R", messages.Order, messages.Authorization)

USER_AGENT = "steersman"
CALL_S = 15
ATTEMPTS_MAX = 5
POLL_MIN_S = 0.25
POLL_MAX_S = 5.0
THROTTLED_S = 2.0
"""The pause after the status 429 without Retry-After, as a limit on requests per second gives it."""
PAUSE_MAX_S = 10.0
"""A refused request is repeated within the order if the server asks for no longer a pause."""


def retry_after_s(response: Response) -> float:
    """Return the pause that a response asks for; 0 if none. A date is compared with the server's own clock."""
    text = response.headers.get("Retry-After", "").strip()
    with suppress(ValueError, TypeError, OverflowError):
        if text.isdigit():
            return float(text)
        now = parsedate_to_datetime(response.headers["Date"]) if "Date" in response.headers else datetime.now(UTC)
        return max((parsedate_to_datetime(text) - now).total_seconds(), 0.0)
    return 0.0


class AcmeSession:
    """A connection to a server. Its methods raise the errors of `acme` and `requests`.

    Attributes:
        retry_after_s: the pause that the last response asked for.
        directory: the server's URLs, after `register`.
    """

    def __init__(self, account: JWK, authority: str) -> None:
        """`authority` is the file with the server's CA; empty: the public CAs."""
        self.retry_after_s = 0.0
        self.directory = messages.Directory({})
        self._network = ClientNetwork(account, alg=ES256, user_agent=USER_AGENT, timeout=CALL_S)
        # The library hands it to `requests`, which also takes a path.
        self._network.verify_ssl = authority or True  # type: ignore[assignment]
        self._network.session.hooks["response"].append(self._note)

    def close(self) -> None:
        """Close the connection."""
        self._network.session.close()

    def _note(self, response: Response, **_options: object) -> None:
        self.retry_after_s = retry_after_s(response) or (
            THROTTLED_S if response.status_code == HTTPStatus.TOO_MANY_REQUESTS else 0.0
        )

    async def register(self, directory: str) -> None:
        """Read the directory, and find or create the account."""
        self.directory = messages.Directory.from_json((await self._call(partial(self._network.get, directory))).json())
        registration = messages.NewRegistration.from_data(terms_of_service_agreed=True)
        location = (await self.post(self.directory["newAccount"], registration)).headers["Location"]
        self._network.account = messages.RegistrationResource(uri=location, body=messages.Registration())

    async def post(self, url: str, body: JSONDeSerializable | None = None) -> Response:
        """Send a signed request; without a body it reads a resource."""
        return await self._call(partial(self._network.post, url, body, new_nonce_url=self.directory["newNonce"]))

    async def read(self, kind: type[R], url: str, *, while_in: messages.Status | None = None) -> R:
        """Return a resource, once it has left a status."""
        pause_s = POLL_MIN_S
        while True:
            found: R = kind.from_json((await self.post(url)).json())
            if while_in is None or found.status != while_in:
                return found
            await asyncio.sleep(max(pause_s, self.retry_after_s))
            pause_s = min(2 * pause_s, POLL_MAX_S)

    async def _call(self, request: Callable[[], Response]) -> Response:
        """Run a request in a thread. Retry it after a forgotten nonce, or a short Retry-After."""
        for _ in range(ATTEMPTS_MAX - 1):
            try:
                return await asyncio.to_thread(request)
            except errors.Error as error:
                if 0 < self.retry_after_s <= PAUSE_MAX_S:
                    await asyncio.sleep(self.retry_after_s)
                elif not (isinstance(error, messages.Error) and error.code == "badNonce"):
                    raise
        return await asyncio.to_thread(request)
