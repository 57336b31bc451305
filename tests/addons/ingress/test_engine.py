"""Requests through a real nginx, to servers in the test's process."""

from __future__ import annotations

import asyncio
import json
import os
import signal
import ssl
from base64 import b64encode
from collections import Counter
from contextlib import AsyncExitStack
from hashlib import sha1
from pathlib import Path
from typing import Any

import grpc
from prometheus_client import CollectorRegistry

from addons.ingress.metrics import RequestMetrics
from tests.support.eventually import eventually
from tests.support.free_port import free_port
from tests.support.identity import create_identity
from tests.support.ingress.objects import ingress
from tests.support.ingress.proxy import Proxy, exchange, pod
from tests.support.ingress.proxy import proxy as proxy

CHANGES = 1000


async def test_host_and_path_choose_the_service(proxy: Proxy) -> None:
    async with pod("web") as web, pod("cart") as cart, pod("any") as other:
        proxy.ingresses = [
            ingress("web", "/"),
            ingress("cart", "/cart"),
            ingress("any", "/shop(/|$)(.*)", host="*.example.org", rewrite_target="/$2"),
        ]
        proxy.pods = {"web": web, "cart": cart, "any": other}
        await proxy.give()
        for host, path, expected in (
            ("a.example.com", "/x", "web /x"),
            ("A.Example.Com", "/cart", "cart /cart"),
            ("a.example.com", "/cart/1?a=b", "cart /cart/1?a=b"),
            ("a.example.com", "/cartoon", "web /cartoon"),
            ("b.example.org", "/shop/x", "any /x"),
            ("b.example.org", "/shop", "any /"),
        ):
            assert (await proxy.get(path, host))[::2] == (200, expected)
        assert (await proxy.get("/", "b.example.org"))[0] == 404
        assert (await proxy.get("/", "c.b.example.org"))[0] == 404
        assert (await proxy.get("/", "unknown"))[0] == 404


async def test_a_cookie_keeps_a_client_at_its_pod(proxy: Proxy) -> None:
    async with pod("a") as one, pod("b") as two, pod("c") as three:
        proxy.ingresses = [ingress("web", "/", affinity="cookie", session_cookie_name="place")]
        proxy.pods = {"web": f"{one} {two} {three}"}
        await proxy.give()
        seen = set()
        for _ in range(30):
            _, headers, body = await proxy.get("/")
            cookie, _, attributes = headers["set-cookie"].partition("; ")
            assert cookie.startswith("place=") and attributes == "HttpOnly; Path=/"
            again = [await proxy.get("/", Cookie=cookie) for _ in range(3)]
            assert [(answer[2], "set-cookie" in answer[1]) for answer in again] == [(body, False)] * 3
            seen.add(body)
        assert len(seen) == 3


async def test_a_canary_gets_a_part_of_the_requests(proxy: Proxy) -> None:
    async with pod("main") as main, pod("new") as new:
        asked = {"canary_by_header": "X-Canary", "canary_by_cookie": "canary"}
        proxy.ingresses = [
            ingress("new", "/", created=1, canary="true", canary_weight="30", **asked),
            ingress("main", "/", created=2),
        ]
        proxy.pods = {"main": main, "new": new}
        await proxy.give()
        counts = Counter([(await proxy.get("/"))[2] for _ in range(200)])
        assert 20 < counts["new /"] < 110 and counts.total() == counts["new /"] + counts["main /"]
        for headers, expected in (
            ({"X-Canary": "always"}, "new /"),
            ({"X-Canary": "never"}, "main /"),
            ({"Cookie": "canary=always"}, "new /"),
        ):
            assert {(await proxy.get("/", **headers))[2] for _ in range(10)} == {expected}


async def test_users_with_a_password_have_access(proxy: Proxy) -> None:
    async with pod("web") as web:
        proxy.ingresses = [ingress("web", "/", auth_type="basic", auth_secret="users", auth_realm="Shop")]
        proxy.pods = {"web": web}
        hashes = {
            # openssl passwd -apr1 -salt abcdefgh 'open sesame', and so on.
            "ann": "$apr1$abcdefgh$T64oOxnD8c28.dQa.2Lty1",
            "ben": "$6$abcdefgh$CkjGkP7IIgZVUCNlt.Vi53LOYJLXZ5KzdpzEYCj01XGruA1hxZYJqccTU2zz68oJwAGsd1iPty5F7dHIatUTy/",
            "cat": "{SHA}" + b64encode(sha1(b"open sesame").digest()).decode(),
        }
        slow = {"eve": f"$2y$31${'a' * 53}", "fay": "$6$rounds=999999999$abcdefgh$a"}
        proxy.more = {"passwords shop/users": "".join(f"{user}:{hash}\n" for user, hash in (hashes | slow).items())}
        await proxy.give()

        async def ask(credentials: str) -> int:
            return (await proxy.get("/", Authorization=f"Basic {b64encode(credentials.encode()).decode()}"))[0]

        status, headers, _ = await proxy.get("/")
        assert (status, headers["www-authenticate"]) == (401, 'Basic realm="Shop"')
        for user in hashes:
            assert [await ask(f"{user}:{word}") for word in ("open sesame", "open", "")] == [200, 401, 401]
        assert await ask("dan:open sesame") == 401
        assert [await ask(f"{user}:x") for user in slow] == [401, 401], "nginx would compute them for hours"
        # Guesses come to an end, also for those who know a password.
        assert 429 in {await ask("ann:guess") for _ in range(20)}
        assert await ask("ann:open sesame") == 429


async def test_a_client_may_send_a_number_of_requests(proxy: Proxy) -> None:
    async with pod("web") as web:
        proxy.ingresses = [ingress("web", "/", limit_rpm="2"), ingress("free", "/free")]
        proxy.pods = {"web": web, "free": web}
        await proxy.give()
        assert [(await proxy.get("/"))[0] for _ in range(12)] == [200] * 10 + [429] * 2
        assert (await proxy.get("/free"))[0] == 200


async def test_annotations_restrict_the_access(proxy: Proxy) -> None:
    proxy.ingresses = [
        ingress("web", "/", host=f"{host}.example.com", **annotations)
        for host, annotations in (
            ("in", {"whitelist_source_range": "10.0.0.0/8, 127.0.0.0/9"}),
            ("out", {"allowlist_source_range": "127.0.0.2,::1"}),
            ("denied", {"denylist_source_range": "127.0.0.0/8"}),
            # The application relies on what is not supported.
            ("closed", {"auth_url": "http://auth", "denylist_source_range": "10.0.0.0/8"}),
            ("small", {"proxy_body_size": "1k"}),
        )
    ]
    async with pod("web") as web:
        proxy.pods = {"web": web}
        await proxy.give()
        found = {
            host: (await proxy.get("/", f"{host}.example.com"))[0]
            for host in ("in", "out", "denied", "closed", "small")
        }
        assert found == {"in": 200, "out": 403, "denied": 403, "closed": 403, "small": 200}
        assert (await proxy.get("/", "small.example.com", **{"Content-Length": "1025"}))[0] == 413


async def test_annotations_allow_other_origins(proxy: Proxy) -> None:
    proxy.ingresses = [
        ingress("web", "/", enable_cors="true", cors_allow_origin="https://a.com, https://b.com"),
        ingress("web", "/", host="open.example.com", enable_cors="true"),
    ]
    async with pod("web") as web:
        proxy.pods = {"web": web}
        await proxy.give()
        for origin, allowed in (("https://b.com", "https://b.com"), ("https://c.com", None)):
            status, headers, _ = await proxy.get("/", Origin=origin)
            assert (status, headers.get("access-control-allow-origin")) == (200, allowed)
        assert headers.get("access-control-allow-credentials") is None
        _, headers, _ = await proxy.get("/", "open.example.com", Origin="https://c.com")
        assert headers["access-control-allow-origin"] == "*"
        assert headers.get("access-control-allow-credentials") is None
        ask = {"Origin": "https://a.com", "Access-Control-Request-Method": "PUT"}
        status, headers, _ = await proxy.get("/", method="OPTIONS", **ask)
    assert (status, headers["access-control-max-age"]) == (204, "1728000")
    assert "PUT" in headers["access-control-allow-methods"]


async def test_a_service_without_pods_is_unavailable(proxy: Proxy) -> None:
    proxy.ingresses = [ingress("web", "/")]
    await proxy.give()
    status, _, text = await proxy.get("/")
    assert status == 503
    assert "No pod is ready to answer." in text


async def test_a_connection_stays_open_through_all_changes(proxy: Proxy) -> None:
    async with pod("web") as web:
        proxy.ingresses, proxy.pods = [ingress("web", "/")], {"web": web}
        await proxy.give()
        reader, writer = await asyncio.open_connection("127.0.0.1", proxy.http)
        writer.write(b"GET / HTTP/1.1\r\nHost: a.example.com\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n")
        assert b" 101 " in await reader.readuntil(b"\r\n\r\n")
        for number in range(CHANGES):
            proxy.ingresses[1:] = [ingress(f"s{number}", "/", host=f"s{number}.example.com")]
            await proxy.give()
        writer.write(b"still there\n")
        assert await reader.readline() == b"still there\n"
        writer.close()


async def test_responses_may_have_large_headers(proxy: Proxy) -> None:
    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readuntil(b"\r\n\r\n")
        writer.write(b"HTTP/1.1 200 OK\r\nSet-Cookie: %b\r\nContent-Length: 0\r\n\r\n" % (b"x" * 15_000))
        writer.close()

    async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
        proxy.ingresses = [ingress("web", "/")]
        proxy.pods = {"web": f"127.0.0.1:{server.sockets[0].getsockname()[1]}"}
        await proxy.give()
        status, headers, _ = await proxy.get("/")
        assert (status, len(headers["set-cookie"])) == (200, 15_000)


async def test_nginx_closes_idle_connections_before_pods_do(proxy: Proxy) -> None:
    is_closed = asyncio.Event()

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readuntil(b"\r\n\r\n")
        writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
        await reader.read()
        is_closed.set()
        writer.close()

    async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
        proxy.ingresses = [ingress("web", "/")]
        proxy.pods = {"web": f"127.0.0.1:{server.sockets[0].getsockname()[1]}"}
        await proxy.give()
        assert (await proxy.get("/"))[0] == 200
        await asyncio.wait_for(is_closed.wait(), 20)


async def test_pods_cannot_redirect_requests_within_nginx(proxy: Proxy) -> None:
    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readuntil(b"\r\n\r\n")
        writer.write(
            b"HTTP/1.1 200 OK\r\nX-Accel-Redirect: /other\r\nContent-Length: 3\r\nConnection: close\r\n\r\nown"
        )
        writer.close()

    async with pod("other") as other, await asyncio.start_server(serve, "127.0.0.1", 0) as server:
        proxy.ingresses = [ingress("web", "/"), ingress("other", "/other")]
        proxy.pods = {"web": f"127.0.0.1:{server.sockets[0].getsockname()[1]}", "other": other}
        await proxy.give()
        assert (await proxy.get("/"))[::2] == (200, "own")


async def test_another_pod_answers_when_one_has_gone(proxy: Proxy) -> None:
    async with pod("web") as web:
        gone = [f"127.0.0.1:{free_port()}", f"[::1]:{free_port()}"]
        proxy.ingresses, proxy.pods = [ingress("web", "/")], {"web": " ".join([*gone, web])}
        await proxy.give()
        # At the same time, because requests share the turns of the pods.
        for _ in range(10):
            found = await asyncio.gather(*(proxy.get("/") for _ in range(20)))
            assert {status for status, _, _ in found} == {200}


async def test_no_request_is_lost_while_pods_are_replaced(proxy: Proxy) -> None:
    proxy.ingresses = [ingress("web", "/")]
    answered, failed = [0] * 8, []
    is_over = False

    async def ask(client: int) -> None:
        while not is_over:
            status, _, text = await proxy.get("/")
            answered[client] += 1
            if status != 200:
                failed.append((status, text))

    async def others_are_answered() -> None:
        """Wait until all requests have ended that had begun before."""
        before = [*answered]
        await eventually(lambda: all(now > then + 1 for now, then in zip(answered, before, strict=True)), 60)

    async with AsyncExitStack() as last, asyncio.TaskGroup() as group:
        proxy.pods = {"web": await last.enter_async_context(pod("first"))}
        await proxy.give()
        for client in range(len(answered)):
            group.create_task(ask(client))
        for number in range(20):
            following = AsyncExitStack()
            proxy.pods = {"web": await following.enter_async_context(pod(f"pod-{number}"))}
            await proxy.give()
            await others_are_answered()
            # As a pod that ends after its grace period.
            await last.aclose()
            last.push_async_exit(following.pop_all())
        is_over = True
    assert not failed


async def test_hosts_have_their_certificates(proxy: Proxy, tmp_path: Path) -> None:
    identity = create_identity(tmp_path, "a.example.com")
    made = ingress("web", "/")
    made.spec.tls.add(hosts=["a.example.com"], secret_name="web-tls")
    async with pod("web") as web:
        proxy.ingresses, proxy.pods = [made], {"web": web}
        pair = {"certificate": identity.certificate.read_text(), "key": identity.key.read_text()}
        proxy.more = {"certificate shop/web-tls": json.dumps(pair)}
        await proxy.give()
        context = ssl.create_default_context(cafile=str(identity.authority))
        connection = await asyncio.open_connection(
            "127.0.0.1", proxy.https, ssl=context, server_hostname="a.example.com"
        )
        assert (await exchange(*connection, "/", "a.example.com", {}))[0] == 200
        status, headers, _ = await proxy.get("/x?y=z")
        assert (status, headers["location"]) == (308, "https://a.example.com/x?y=z")


async def test_grpc_reaches_its_servers(proxy: Proxy, tmp_path: Path) -> None:
    identity = create_identity(tmp_path, "a.example.com")

    async def echo(request: bytes, _context: Any) -> bytes:
        return request

    server = grpc.aio.server()
    handler = grpc.unary_unary_rpc_method_handler(echo)
    server.add_generic_rpc_handlers((grpc.method_handlers_generic_handler("test.Echo", {"Say": handler}),))
    port = server.add_insecure_port("127.0.0.1:0")
    await server.start()
    made = ingress("web", "/", backend_protocol="GRPC")
    made.spec.tls.add(hosts=["a.example.com"], secret_name="web-tls")
    proxy.ingresses, proxy.pods = [made], {"web": f"127.0.0.1:{port}"}
    pair = {"certificate": identity.certificate.read_text(), "key": identity.key.read_text()}
    proxy.more = {"certificate shop/web-tls": json.dumps(pair)}
    await proxy.give()
    credentials = grpc.ssl_channel_credentials(identity.authority.read_bytes())
    options = [("grpc.ssl_target_name_override", "a.example.com"), ("grpc.default_authority", "a.example.com")]
    async with grpc.aio.secure_channel(f"127.0.0.1:{proxy.https}", credentials, options) as channel:
        assert await channel.unary_unary("/test.Echo/Say")(b"hello", timeout=20) == b"hello"
    await server.stop(0)


async def test_requests_are_counted(proxy: Proxy) -> None:
    registry = CollectorRegistry()
    metrics = RequestMetrics(proxy.engine.read_counters)
    metrics.labels = lambda: ["shop web web", "shop idle idle"]
    registry.register(metrics)
    labels = {"namespace": "shop", "ingress": "web", "service": "web", "status": "200"}

    async def are_counted() -> bool:
        found = await asyncio.to_thread(registry.get_sample_value, "nginx_ingress_controller_requests_total", labels)
        return found == 5

    async with pod("web") as web:
        proxy.ingresses, proxy.pods = [ingress("web", "/")], {"web": web}
        await proxy.give()
        for _ in range(5):
            await proxy.get("/")
        await eventually(are_counted, 20)
    idle = {"namespace": "shop", "ingress": "idle", "service": "idle", "status": "200"}
    assert await asyncio.to_thread(registry.get_sample_value, "nginx_ingress_controller_requests_total", idle) == 0
    # A removed route leaves no counts to a later one with its names.
    for routes, expected in (([], None), (["shop web web"], 0)):
        metrics.labels = routes.copy
        found = await asyncio.to_thread(registry.get_sample_value, "nginx_ingress_controller_requests_total", labels)
        assert found == expected


async def test_pods_cannot_make_any_number_of_metrics(proxy: Proxy) -> None:
    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        status = (await reader.readuntil(b"\r\n\r\n")).split()[1][1:]
        writer.write(b"HTTP/1.1 %b X\r\nConnection: close\r\nContent-Length: 0\r\n\r\n" % status)
        writer.close()

    async def counters() -> dict[str, float]:
        found = json.loads(await asyncio.to_thread(proxy.engine.read_counters))
        return {key: value for key, value in found.items() if not key.endswith("seconds")}

    async def are_counted() -> bool:
        return sum((await counters()).values()) == 400

    async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
        proxy.ingresses = [ingress("web", "/")]
        proxy.pods = {"web": f"127.0.0.1:{server.sockets[0].getsockname()[1]}"}
        await proxy.give()
        for status in range(200, 600):
            await proxy.get(f"/{status}")
        await eventually(are_counted, 20)
        assert len(await counters()) < 60


async def test_nginx_starts_again_with_its_routes(proxy: Proxy, tmp_path: Path) -> None:
    async with pod("web") as web:
        proxy.ingresses, proxy.pods = [ingress("web", "/")], {"web": web}
        await proxy.give()
        before = (tmp_path / "nginx" / "nginx.pid").read_text()
        os.kill(int(before), signal.SIGKILL)
        await eventually(lambda: (tmp_path / "nginx" / "nginx.pid").read_text() not in ("", before), 20)

        async def answers() -> bool:
            await proxy.give()
            return (await proxy.get("/"))[0] == 200

        await eventually(answers, 20)
