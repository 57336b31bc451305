"""Routes of Gateways in a real nginx."""

from __future__ import annotations

import asyncio
import json
import re
from collections import Counter
from pathlib import Path
from typing import Any

import grpc
import pytest

from tests.addons.ingress.gateways import HTTP, HTTPS, attached, gateway, route, rule
from tests.support.identity import create_identity
from tests.support.ingress.objects import ingress
from tests.support.ingress.proxy import Proxy, pod, proxy

__all__ = ["proxy"]


async def test_conditions_choose_the_service(proxy: Proxy) -> None:
    matches: list[dict[str, Any]] = [
        {"path": {"type": "Exact", "value": "/exact"}},
        {"path": {"value": "/api/"}, "headers": [{"name": "X-Version", "value": "2"}]},
        {"queryParams": [{"name": "beta", "value": "yes please"}]},
        {"method": "POST"},
    ]
    rules = [rule(f"s{index}", matches=[match]) for index, match in enumerate(matches)]
    routes = [route("a", rule("rest"), *rules), route("b", rule("deep"), hostnames=["*.example.org"])]
    async with pod("found") as found, pod("rest") as rest:
        proxy.gateways = [*attached(gateway(), routes=routes).hosts]
        proxy.pods = {"s0": found, "s1": found, "s2": found, "s3": found, "deep": found, "rest": rest}
        await proxy.give()
        for path, headers, expected in (
            ("/exact", {}, "found"),
            ("/exact/x", {}, "rest"),
            ("/api", {"x-version": "2"}, "found"),
            ("/api/x", {"x-version": "3"}, "rest"),
            ("/x?beta=yes%20please", {}, "found"),
            ("/x?beta", {}, "rest"),
        ):
            assert (await proxy.get(path, **headers))[2] == f"{expected} {path}"
        for host, status in (("b.example.org", 200), ("c.b.example.org", 200), ("example.org", 404)):
            assert (await proxy.get("/", host))[0] == status


async def test_regular_expressions_match_paths(proxy: Proxy) -> None:
    def matching(service: str, pattern: str) -> dict[str, Any]:
        return rule(service, matches=[{"path": {"type": "RegularExpression", "value": pattern}}])

    rules = [matching("web", "/v[0-9]+/(cats|dogs)"), matching("web", "/(a|aa|a+)+b"), rule("rest")]
    proxy.ingresses = [ingress("old", "/users/[0-9]+$", host="b.example.com", use_regex="true")]
    proxy.gateways = [*attached(gateway(), routes=[route("a", *rules)]).hosts]
    async with pod("web") as web, pod("rest") as rest:
        proxy.pods = {"web": web, "rest": rest, "old": web}
        await proxy.give()
        for path, expected in (
            ("/v1/cats", "web"),
            ("/v1/cats/x", "rest"),
            ("/x/v1/cats", "rest"),
            ("/aaab", "web"),
            # It would take longer than the universe exists.
            (f"/{'a' * 4000}", "rest"),
        ):
            assert (await proxy.get(path))[2] == f"{expected} {path}"
        for path, status in (("/Users/12", 200), ("/users/x", 404)):
            assert (await proxy.get(path, "b.example.com"))[0] == status


async def test_weights_and_missing_backends_share_the_requests(proxy: Proxy) -> None:
    split = rule("web", "missing")
    split["backendRefs"].append({"name": "never", "port": 80, "weight": 0})
    async with pod("web") as web:
        proxy.gateways, proxy.pods = [*attached(gateway(), routes=[route("a", split)]).hosts], {"web": web}
        await proxy.give()
        statuses = Counter([(await proxy.get("/"))[0] for _ in range(40)])
    assert set(statuses) == {200, 500}


async def test_filters_change_requests_and_responses(proxy: Proxy) -> None:
    seen: list[str] = []

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        seen[:] = (await reader.readuntil(b"\r\n\r\n")).decode().lower().splitlines()
        writer.write(b"HTTP/1.1 200 OK\r\nConnection: close\r\nServer-Secret: x\r\nContent-Length: 0\r\n\r\n")
        writer.close()

    rewrite = {"hostname": "inner", "path": {"type": "ReplacePrefixMatch", "replacePrefixMatch": "/v1"}}
    filters = [
        {"type": "URLRewrite", "urlRewrite": rewrite},
        {
            "type": "RequestHeaderModifier",
            "requestHeaderModifier": {
                "set": [{"name": "X-Set", "value": "new"}],
                "add": [{"name": "X-Add", "value": "two"}],
                "remove": ["X-Remove"],
            },
        },
        {
            "type": "ResponseHeaderModifier",
            "responseHeaderModifier": {"set": [{"name": "X-From", "value": "edge"}], "remove": ["Server-Secret"]},
        },
    ]
    server = await asyncio.start_server(serve, "127.0.0.1", 0)
    try:
        proxy.gateways = [*attached(gateway(), routes=[route("a", rule("web", path="/api", filters=filters))]).hosts]
        proxy.pods = {"web": f"127.0.0.1:{server.sockets[0].getsockname()[1]}"}
        await proxy.give()
        given = {"X-Set": "old", "X-Add": "one", "X-Remove": "x"}
        status, headers, _ = await proxy.get("/api/users?a=b", **given)
    finally:
        server.close()
    assert status == 200
    assert seen[0] == "get /v1/users?a=b http/1.1"
    assert {"host: inner", "x-set: new", "x-add: one", "x-add: two"} <= {*seen}
    assert not any(line.startswith("x-remove") for line in seen)
    assert headers["x-from"] == "edge"
    assert "server-secret" not in headers


async def test_requests_are_mirrored(proxy: Proxy) -> None:
    copies: asyncio.Queue[str] = asyncio.Queue()

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        head = (await reader.readuntil(b"\r\n\r\n")).decode()
        size = re.search("Content-Length: ([0-9]+)", head)
        body = await reader.readexactly(int(size[1])) if size else b""
        copies.put_nowait(head + body.decode())
        writer.write(b"HTTP/1.1 500 No\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
        writer.close()

    server = await asyncio.start_server(serve, "127.0.0.1", 0)
    mirror = {"type": "RequestMirror", "requestMirror": {"backendRef": {"name": "shadow", "port": 80}}}
    rewrite = {"hostname": "inner", "path": {"type": "ReplacePrefixMatch", "replacePrefixMatch": "/v1"}}
    none = {"type": "RequestMirror", "requestMirror": {"backendRef": {"name": "shadow", "port": 80}, "percent": 0}}
    rules = [
        rule("web", path="/api", filters=[mirror, {"type": "URLRewrite", "urlRewrite": rewrite}]),
        rule("web", path="/never", filters=[none]),
    ]
    async with pod("web") as web, server:
        proxy.gateways = [*attached(gateway(), routes=[route("a", *rules)]).hosts]
        proxy.pods = {"web": web, "shadow": f"127.0.0.1:{server.sockets[0].getsockname()[1]}"}
        await proxy.give()
        assert (await proxy.get("/never/x"))[2] == "web /never/x"
        for path in ("/x%20y?a=b", "/z"):
            assert (await proxy.get(f"/api{path}"))[2] == f"web /v1{path}"
            copy = await asyncio.wait_for(copies.get(), 20)
            assert copy.startswith(f"GET /v1{path} HTTP/1.1\r\nHost: inner\r\n")
        reader, writer = await asyncio.open_connection("127.0.0.1", proxy.http)
        body = "x" * 1_000_000
        writer.write(f"POST /api HTTP/1.1\r\nHost: a.example.com\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
        head = await reader.readuntil(b"\r\n\r\n")
        assert b"200 OK" in head
        # The next request does not wait for the copy of this one.
        assert b"Connection: close" in head
        assert (await asyncio.wait_for(copies.get(), 20)).endswith(f"\r\n\r\n{body}")
        writer.close()
        assert (await proxy.get("/api", **{"Content-Length": "2000000"}))[2] == "web /v1"
        assert copies.empty()


async def test_pages_of_allowed_origins_may_read_responses(proxy: Proxy) -> None:
    allowed = {
        "allowOrigins": ["https://a.com", "https://*.b.com"],
        "allowMethods": ["GET", "PUT"],
        "allowHeaders": ["*"],
        "allowCredentials": True,
        "exposeHeaders": ["X-Total"],
    }
    proxy.gateways = [
        *attached(gateway(), routes=[route("a", rule("web", filters=[{"type": "CORS", "cors": allowed}]))]).hosts
    ]
    async with pod("web") as web:
        proxy.pods = {"web": web}
        await proxy.give()
        for origin, is_allowed in (
            ("https://a.com", True),
            ("https://x.b.com", True),
            ("https://b.com", False),
            ("http://a.com", False),
            ("https://a.com.evil.com", False),
        ):
            status, headers, text = await proxy.get("/", Origin=origin)
            assert (status, text, headers["vary"]) == (200, "web /", "Origin")
            assert headers.get("access-control-allow-origin") == (origin if is_allowed else None)
        assert headers.get("access-control-expose-headers") is None
        ask = {"Access-Control-Request-Method": "PUT", "Access-Control-Request-Headers": "x-a, x-b"}
        status, headers, _ = await proxy.get("/", method="OPTIONS", Origin="https://a.com", **ask)
    assert status == 204
    assert {name: value for name, value in headers.items() if name.startswith("access")} == {
        "access-control-allow-origin": "https://a.com",
        "access-control-allow-methods": "GET, PUT",
        "access-control-allow-headers": "x-a, x-b",
        "access-control-allow-credentials": "true",
        "access-control-expose-headers": "X-Total",
        "access-control-max-age": "5",
    }


async def test_redirects_keep_what_they_do_not_name(proxy: Proxy) -> None:
    def redirect(prefix: str, **fields: Any) -> dict[str, Any]:
        return rule(path=prefix, filters=[{"type": "RequestRedirect", "requestRedirect": fields}])

    rules = [
        redirect("/", scheme="https", statusCode=301),
        redirect("/port", port=8080, hostname="b.example.com"),
        redirect("/old", path={"type": "ReplacePrefixMatch", "replacePrefixMatch": "/new"}, port=80),
    ]
    proxy.gateways = [*attached(gateway(), routes=[route("a", *rules)]).hosts]
    await proxy.give()
    for path, status, location in (
        ("/x?y=z", 301, "https://a.example.com/x?y=z"),
        ("/port", 302, "http://b.example.com:8080/port"),
        ("/old/a%20b?y=z", 302, "http://a.example.com/new/a%20b?y=z"),
    ):
        found = await proxy.get(path)
        assert (found[0], found[1]["location"]) == (status, location)


async def test_a_timeout_ends_a_request(proxy: Proxy) -> None:
    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.read()
        writer.close()

    server = await asyncio.start_server(serve, "127.0.0.1", 0)
    try:
        slow = rule("web", timeouts={"request": "100ms"})
        address = f"127.0.0.1:{server.sockets[0].getsockname()[1]}"
        proxy.gateways = [*attached(gateway(), routes=[route("a", slow)]).hosts]
        proxy.pods = {"web": f"{address} {address}"}
        await proxy.give()
        assert (await proxy.get("/"))[0] == 504
    finally:
        server.close()


async def test_listeners_have_routes_of_their_own(proxy: Proxy) -> None:
    redirect = rule(filters=[{"type": "RequestRedirect", "requestRedirect": {"scheme": "https"}}])
    routes = [
        route("to-tls", redirect, parentRefs=[{"name": "edge", "sectionName": "http"}]),
        route("web", rule("web"), parentRefs=[{"name": "edge", "sectionName": "https"}]),
    ]
    async with pod("web") as web, pod("plain") as plain:
        proxy.gateways, proxy.pods = (
            [*attached(gateway(HTTP, HTTPS), routes=routes).hosts],
            {"web": web, "plain": plain},
        )
        proxy.ingresses = [ingress("plain", "/plain")]
        await proxy.give()
        assert (await proxy.get("/"))[0] == 302
        assert (await proxy.get("/plain"))[2] == "plain /plain"


async def test_grpc_routes_choose_by_service_and_method(proxy: Proxy, tmp_path: Path) -> None:
    identity = create_identity(tmp_path, "a.example.com")

    async def echo(request: bytes, _context: Any) -> bytes:
        return request

    server = grpc.aio.server()
    handler = grpc.unary_unary_rpc_method_handler(echo)
    server.add_generic_rpc_handlers(
        (grpc.method_handlers_generic_handler("test.Echo", {"Say": handler, "Shout": handler}),)
    )
    port = server.add_insecure_port("127.0.0.1:0")
    await server.start()
    filters = [
        {"type": "ResponseHeaderModifier", "responseHeaderModifier": {"set": [{"name": "x-from", "value": "edge"}]}}
    ]
    made = route(
        "web",
        rule("web", matches=[{"method": {"service": "test.Echo", "method": "Say"}}]),
        rule("web", matches=[{"method": {"method": "Shout"}}], filters=filters),
    )
    found = attached(gateway(HTTPS), routes=[], grpcroutes=[made])
    proxy.gateways, proxy.pods = [*found.hosts], {"web": f"127.0.0.1:{port}"}
    pair = {"certificate": identity.certificate.read_text(), "key": identity.key.read_text()}
    proxy.more = {"certificate shop/web-tls": json.dumps(pair)}
    await proxy.give()
    credentials = grpc.ssl_channel_credentials(identity.authority.read_bytes())
    options = [("grpc.ssl_target_name_override", "a.example.com"), ("grpc.default_authority", "a.example.com")]
    async with grpc.aio.secure_channel(f"127.0.0.1:{proxy.https}", credentials, options) as channel:
        assert await channel.unary_unary("/test.Echo/Say")(b"hello", timeout=20) == b"hello"
        call = channel.unary_unary("/test.Echo/Shout")(b"hello", timeout=20)
        assert await call == b"hello"
        assert ("x-from", "edge") in list(await call.initial_metadata())
        with pytest.raises(grpc.aio.AioRpcError):
            await channel.unary_unary("/test.Echo/Other")(b"hello", timeout=20)
    await server.stop(0)
