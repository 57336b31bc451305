"""A dashboard that many users share: logins with tokens, and what attackers try."""

from __future__ import annotations

import json

import pytest
from websockets.exceptions import ConnectionClosedError, InvalidStatus

from addons.dashboard import sessions
from tests.support.dashboard.site import Shared


async def assert_refused(shared: Shared, cookie: str, key: str) -> None:
    async with shared.page(cookie, key) as socket:
        with pytest.raises(ConnectionClosedError, match="log in"):
            await socket.recv()


async def test_a_user_sees_what_the_token_may_read(shared: Shared) -> None:
    session = await shared.log_in(await shared.token("ann"))
    found = await shared.call(session, "Cluster")
    assert found["response"]["user"] == "system:serviceaccount:shop:ann"
    found = await shared.call(session, "Workloads", namespace="shop")
    assert {each["object"]["name"] for each in found["response"]["workloads"]} == {"web", "large"}
    assert "may not" in (await shared.call(session, "Workloads"))["error"]


async def test_users_do_not_see_what_others_watch(shared: Shared) -> None:
    ann = await shared.log_in(await shared.token("ann"))
    bob = await shared.log_in(await shared.token("bob", namespace="default"))
    async with shared.page(*ann) as socket:
        await socket.send(
            json.dumps({"call": 1, "method": "Table", "request": {"resource": "pods", "namespace": "shop"}})
        )
        while not json.loads(await socket.recv())["response"].get("rows"):
            pass
        async with shared.page(*bob) as other:
            request = {"resource": "pods", "namespace": "shop"}
            await other.send(json.dumps({"call": 1, "method": "Table", "request": request}))
            while "error" not in (message := json.loads(await other.recv())):
                assert "rows" not in message["response"]


async def test_a_session_needs_its_cookie_and_its_key(shared: Shared) -> None:
    cookie, key = await shared.log_in(await shared.token("ann"))
    other_cookie, other_key = await shared.log_in(await shared.token("bob"))
    for pair in (("", key), (cookie, ""), (cookie, other_key), (other_cookie, key), ("__Host-steersman=", "")):
        await assert_refused(shared, *pair)


async def test_the_cookie_is_hidden_from_scripts_and_other_sites(shared: Shared) -> None:
    answer = await shared.post("/login", await shared.token("ann"))
    name, *attributes = answer.headers["Set-Cookie"].split("; ")
    assert name.startswith("__Host-")
    assert set(attributes) == {"Path=/", "Secure", "HttpOnly", "SameSite=Strict"}
    assert answer.headers["Cache-Control"] == "no-store"


async def test_other_sites_can_neither_log_in_nor_open_a_page(shared: Shared) -> None:
    token = await shared.token("ann")
    for origin in ("https://evil.example.com", "null", f"https://localhost:{shared.port + 1}"):
        assert (await shared.post("/login", token, Origin=origin)).status == 403
    session = await shared.log_in(token)
    with pytest.raises(InvalidStatus):
        async with shared.page(*session, origin="https://evil.example.com"):
            pass


async def test_a_client_with_invalid_tokens_has_to_wait(shared: Shared) -> None:
    token = await shared.token("ann")
    assert (await shared.post("/login", "")).status == 400
    attacker, user = {"X-Real-IP": "192.0.2.1"}, {"X-Real-IP": "192.0.2.2"}
    statuses = [(await shared.post("/login", f"{token}x", **attacker)).status for _ in range(12)]
    assert (statuses[0], statuses[-1]) == (401, 429)
    assert (await shared.post("/login", token, **attacker)).status == 429
    assert (await shared.post("/login", token, **user)).status == 200, "others behind the same proxy do not wait"


async def test_a_logout_ends_all_pages_of_the_session(shared: Shared) -> None:
    token = await shared.token("ann")
    cookie, key = await shared.log_in(token)
    remaining = await shared.log_in(token)
    async with shared.page(cookie, key) as socket:
        await shared.post("/logout", "another key", Cookie=cookie)
        await socket.send(json.dumps({"call": 1, "method": "Cluster"}))
        assert "response" in json.loads(await socket.recv())
        await shared.post("/logout", key, Cookie=cookie)
        with pytest.raises(ConnectionClosedError, match="log in"):
            while True:
                await socket.recv()
    await assert_refused(shared, cookie, key)
    assert "response" in await shared.call(remaining, "Cluster")


async def test_a_session_ends_when_its_token_is_revoked(shared: Shared, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sessions, "CHECK_S", 0.1)
    session = await shared.log_in(await shared.token("ann"))
    async with shared.page(*session) as socket:
        await shared.plane.api.serviceaccounts.delete("ann", namespace="shop")
        with pytest.raises(ConnectionClosedError, match="log in"):
            await socket.recv()


async def test_a_user_has_a_few_sessions(shared: Shared) -> None:
    token = await shared.token("ann")
    made = [await shared.log_in(token) for _ in range(sessions.USER_SESSIONS_MAX + 1)]
    await assert_refused(shared, *made[0])
    assert "response" in await shared.call(made[1], "Cluster")


async def test_a_revoked_right_ends_what_pages_get_from_watches(shared: Shared) -> None:
    session = await shared.log_in(await shared.token("ann"))
    request = {"resource": "pods", "namespace": "shop"}
    assert "response" in await shared.call(session, "Table", **request)
    await shared.plane.api.resource("rolebindings").delete("ann", namespace="shop")
    async with shared.page(*session) as socket:
        await socket.send(json.dumps({"call": 1, "method": "Table", "request": request}))
        while "error" not in (message := json.loads(await socket.recv())):
            assert "rows" not in message["response"]
