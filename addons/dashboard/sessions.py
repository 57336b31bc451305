"""Logins with tokens, for a dashboard that many users share.

The server has no rights. Each session has a connection of its own to the apiserver, with the token of its user, and its
own watches, so no page shows what another user may read. The token never leaves the memory of the server.

A session needs two secrets: a cookie that scripts cannot read, and a key that the page keeps in the storage of its
address. Browsers send the cookie to other ports of the host, and scripts could read the key; neither is enough.
"""

from __future__ import annotations

import asyncio
import json
import secrets
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from http import HTTPStatus
from http.cookies import CookieError, SimpleCookie
from urllib.parse import urlsplit

import structlog
from steer.dashboard import calls
from steer.dashboard.data.live_kinds import LiveKinds
from steer.dashboard.methods import Method, methods
from steer.dashboard.responses import response
from steer.dashboard.server import Access, is_equal
from steer.users import USER_PREFIX
from steersman import auth_reviews, errors
from steersman.authentication.v1 import SelfSubjectReview
from steersman.client import Api, connect
from steersman.config import Context
from websockets.asyncio.server import ServerConnection
from websockets.frames import CloseCode
from websockets.http11 import Request, Response

from addons.dashboard.login_limits import LoginLimits

log = structlog.get_logger(__name__)

# The prefix makes browsers refuse the cookie from other hosts, and without TLS.
COOKIE = "__Host-steersman"
ATTRIBUTES = "Path=/; Secure; HttpOnly; SameSite=Strict"
LOG_IN = "log in"
ACCESS_ENDED = "log in: access ended"
ACCOUNT = "system:serviceaccount:"
# Sessions of one user, of whom the oldest ends, and of all.
USER_SESSIONS_MAX, SESSIONS_MAX = 5, 100
PAGES_MAX = 20
SESSION_S, IDLE_S = 12 * 3600.0, 3600.0
# Tokens expire and are revoked.
CHECK_S = 60.0
CHECKS_MAX = 4
ANSWER_S = 8.0


@dataclass(eq=False)
class Session:
    """A user who has logged in.

    Attributes:
        user: name of the user.
        api: connection to the apiserver with the token.
        live: the watches.
        methods: the methods that its pages can call.
        began: time of the login, monotonic.
        key: the secret of the pages.
        pages: connections of the open pages.
        used: time at which the last page was closed, monotonic.
    """

    user: str
    api: Api
    live: LiveKinds
    methods: Mapping[str, Method]
    began: float
    key: str = field(default_factory=lambda: secrets.token_urlsafe(32), repr=False)
    pages: set[ServerConnection] = field(default_factory=set)
    used: float = 0.0
    check: asyncio.Task[None] | None = None

    async def close(self, reason: str = LOG_IN) -> None:
        """Close the pages, the watches and the connection to the apiserver."""
        await asyncio.gather(*(page.close(CloseCode.POLICY_VIOLATION, reason) for page in self.pages))
        await self.live.close()
        await self.api.close()


class Sessions(Access):
    """Admits pages of users who have logged in with a token of the apiserver."""

    def __init__(self, context: Context) -> None:
        """Create it.

        Args:
            context: the apiserver and its CA, without credentials.
        """
        self._context = context
        self._limits = LoginLimits()
        self._checks = asyncio.Semaphore(CHECKS_MAX)
        self._sessions: dict[str, Session] = {}

    async def serve(self, connection: ServerConnection, secret: str | bytes) -> None:
        """See `Access`."""
        session = self._sessions.get(_cookie(connection.request))
        if session is None or not is_equal(secret, session.key):
            await connection.close(CloseCode.POLICY_VIOLATION, LOG_IN)
            return
        if len(session.pages) >= PAGES_MAX:
            await connection.close(CloseCode.TRY_AGAIN_LATER, f"more than {PAGES_MAX} open pages")
            return
        session.pages.add(connection)
        try:
            await calls.serve(connection, connection.send, session.methods)
        finally:
            session.pages.discard(connection)
            session.used = asyncio.get_running_loop().time()

    async def post(self, connection: ServerConnection, request: Request) -> Response | None:
        """See `Access`."""
        actions: dict[str, Callable[[ServerConnection, Request], Awaitable[Response]]] = {
            "/login": self._log_in,
            "/logout": self._log_out,
        }
        action = actions.get(urlsplit(request.path).path)
        return await action(connection, request) if action is not None else None

    async def _log_in(self, connection: ServerConnection, request: Request) -> Response:
        token, client, loop = _bearer(request), _client(connection, request), asyncio.get_running_loop()
        if not token:
            return response(HTTPStatus.BAD_REQUEST, "a token is needed\n")
        async with self._checks:
            wait_s = self._limits.wait_s(client, loop.time())
            if wait_s:
                text = f"too many failed logins; try again in {wait_s:.0f} s\n"
                return response(HTTPStatus.TOO_MANY_REQUESTS, text, {"Retry-After": f"{wait_s:.0f}"})
            try:
                user, api = await self._connect(token)
            except errors.Unauthenticated as error:
                self._limits.fail(client, loop.time())
                log.warning("login failed", client=client[-1], error=error.message)
                return response(HTTPStatus.UNAUTHORIZED, "the token is not valid, or no longer\n")
            except (errors.ApiError, TimeoutError) as error:
                log.warning("login not checked", error=str(error) or "no answer from the apiserver")
                return response(HTTPStatus.SERVICE_UNAVAILABLE, "the apiserver does not answer\n")
        api.namespace = _first_namespace(user, request) or api.namespace
        return await self._begin(user, api, client)

    async def _connect(self, token: str) -> tuple[str, Api]:
        """Return the user of a token, and a connection with it."""
        api = connect(replace(self._context, token=token))
        try:
            return await _user_of(api), api
        except BaseException:
            await api.close()
            raise

    async def _begin(self, user: str, api: Api, client: list[str]) -> Response:
        own = sorted((s.began, name) for name, s in self._sessions.items() if s.user == user)
        if len(own) >= USER_SESSIONS_MAX:
            await self._end(own[0][1], "newer ones of the same user")
        if len(self._sessions) >= SESSIONS_MAX:
            await api.close()
            return response(HTTPStatus.SERVICE_UNAVAILABLE, "too many users have logged in\n")
        live, now = LiveKinds(api), asyncio.get_running_loop().time()
        session = Session(user, api, live, methods(api, live, self._context.name), now, used=now)
        name = secrets.token_urlsafe(32)
        self._sessions[name] = session
        session.check = asyncio.create_task(self._supervise(name, session))
        log.info("logged in", user=user, client=client[-1])
        headers = {"Set-Cookie": f"{COOKIE}={name}; {ATTRIBUTES}", "Cache-Control": "no-store"}
        return response(HTTPStatus.OK, json.dumps({"key": session.key}), headers)

    async def _log_out(self, _: ServerConnection, request: Request) -> Response:
        name = _cookie(request)
        session = self._sessions.get(name)
        if session is not None and is_equal(_bearer(request), session.key):
            await self._end(name, "logout")
        return response(HTTPStatus.OK, "", {"Set-Cookie": f"{COOKIE}=; Max-Age=0; {ATTRIBUTES}"})

    async def _supervise(self, name: str, session: Session) -> None:
        """End a session when it is old or unused, or when its token is no longer valid."""
        loop = asyncio.get_running_loop()
        while True:
            await asyncio.sleep(CHECK_S)
            if loop.time() > session.began + SESSION_S:
                return await self._end(name, "its age")
            if not session.pages:
                if loop.time() > session.used + IDLE_S:
                    return await self._end(name, "no open page")
                continue
            try:
                await _user_of(session.api)
            except errors.Unauthenticated:
                return await self._end(name, "its token, which is no longer valid", ACCESS_ENDED)
            except (errors.ApiError, TimeoutError):
                continue

    async def _end(self, name: str, reason: str, told_to_pages: str = LOG_IN) -> None:
        session = self._sessions.pop(name, None)
        if session is None:
            return
        log.info("session ended", user=session.user, reason=reason)
        if session.check is not None and session.check is not asyncio.current_task():
            session.check.cancel()
        await session.close(told_to_pages)

    async def close(self) -> None:
        """End all sessions."""
        for name in list(self._sessions):
            await self._end(name, "shutdown")


async def _user_of(api: Api) -> str:
    async with asyncio.timeout(ANSWER_S):
        return str((await auth_reviews.ask(api, SelfSubjectReview())).status.user_info.username)


def _first_namespace(user: str, request: Request) -> str:
    """Return the namespace in the user's file, or else the one in which the user most likely has a role."""
    if named := request.headers.get_all("X-Namespace"):
        return named[0]
    if user.startswith(USER_PREFIX):
        return user.removeprefix(USER_PREFIX)
    return user.removeprefix(ACCOUNT).partition(":")[0] if user.startswith(ACCOUNT) else ""


def _bearer(request: Request) -> str:
    values = request.headers.get_all("Authorization")
    scheme, _, token = values[0].partition(" ") if len(values) == 1 else ("", "", "")
    return token.strip() if scheme == "Bearer" else ""


def _cookie(request: Request | None) -> str:
    """Return the name of the session; empty: there is none."""
    found: SimpleCookie = SimpleCookie()
    with suppress(CookieError):
        found.load("; ".join(request.headers.get_all("Cookie")) if request is not None else "")
    return found[COOKIE].value if COOKIE in found else ""


def _client(connection: ServerConnection, request: Request) -> list[str]:
    """Return the addresses of a client for `LoginLimits`."""
    own = str(connection.remote_address[0]) if connection.remote_address else ""
    reported = request.headers.get_all("X-Real-IP")
    return [own, f"{reported[0][:64]} by {own}"] if reported else [own]
