"""Ingresses behave as with ingress-nginx.

The reference for paths is a second nginx, with the directives into which ingress-nginx turns an Ingress.
"""

from __future__ import annotations

import asyncio
import shutil
from base64 import b64encode
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from hashlib import sha1
from pathlib import Path

import pytest

from addons.ingress.routing.annotations import Options
from tests.support.eventually import eventually
from tests.support.free_port import free_port
from tests.support.ingress.objects import ingress
from tests.support.ingress.proxy import Proxy, exchange, pod
from tests.support.ingress.proxy import proxy as proxy
from tests.support.prerequisites import need

# For each host the paths with their rewrite-target, and requests.
REWRITES = [
    (
        {"/shop(/|$)(.*)": "/$2"},
        ["/shop", "/SHOP/X?a=b", "/shopping", "/shop/a%20b%3Fc%25", "/shop/a%2Fb", "/shop/%0A"],
    ),
    ({"/shop(/|$)(.*)": "/v2/$2/end"}, ["/shop/x", "/shop/"]),
    ({"/shop/(.*)": "/$1"}, ["/shop/", "/shop/a/b?c", "/shop", "/shop/%C3%A4"]),
    ({"/u/([0-9]+)/(a|b)?(.*)": "/$3/$2x/$1/$4"}, ["/u/12/b/c", "/u/1/c", "/u/x/"]),
    ({"/api(/.*)": "$1"}, ["/api/x"]),
    ({"/old": "/new"}, ["/old", "/OLD/x?a=b", "/older"]),
    ({"/same": "/same"}, ["/same/x"]),
    ({"/v1?/a+": "/found"}, ["/v/aa", "/v1/b"]),
    ({"/q/(.*)": "/find?name=$1"}, ["/q/a", "/q/a%26b?c=d"]),
    ({"/q/(.*)": "/$1?"}, ["/q/a?c=d"]),
    ({"/go/(.*)": "https://b.example.com/$1"}, ["/go/a?c=d"]),
    ({"/": "/$host$uri"}, ["/a/b"]),
    ({"/(.*)": "/all/$1", "/api/v1": "", "/a": ""}, ["/api/v1/x", "/a/x", "/b"]),
    ({"/x": "/y", "/[0-9]+": ""}, ["/12", "/z"]),
]


def _server(port: int, host: str, paths: dict[str, str], address: str) -> str:
    locations = []
    for path in sorted(paths, key=len, reverse=True):
        rewrite = f'rewrite "(?i){path}" {paths[path]} break;' if paths[path] not in ("", path) else ""
        locations.append(f'location ~* "^{path}" {{ {rewrite} proxy_pass http://{address}; }}')
    return (
        f"server {{ listen 127.0.0.1:{port}; server_name {host}; {' '.join(locations)} location / {{ return 404; }} }}"
    )


@asynccontextmanager
async def _reference(folder: Path, port: int, servers: list[str]) -> AsyncIterator[None]:
    temporary = " ".join(
        f"{kind}_temp_path {folder}/t;" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
    )
    (folder / "reference.conf").write_text(
        f"daemon off; master_process off; pid {folder}/reference.pid; error_log stderr; events {{}}"
        f" http {{ access_log off; {temporary} {' '.join(servers)} }}"
    )
    need("nginx-light")
    program = shutil.which("nginx") or "/usr/sbin/nginx"
    process = await asyncio.create_subprocess_exec(program, "-c", str(folder / "reference.conf"))
    try:
        # It is written when the ports are open.
        await eventually((folder / "reference.pid").exists, 20)
        yield
    finally:
        process.kill()
        await process.wait()


async def test_paths_are_matched_and_rewritten_as_nginx_does(proxy: Proxy, tmp_path: Path) -> None:
    port, servers, ours, theirs = free_port(), [], {}, {}
    async with pod("web") as web:
        for number, (paths, _) in enumerate(REWRITES):
            servers.append(_server(port, f"h{number}", paths, web))
            for path, target in paths.items():
                made = ingress("web", path, host=f"h{number}", **({"rewrite_target": target} if target else {}))
                proxy.ingresses.append(made)
        proxy.pods = {"web": web}
        await proxy.give()
        async with _reference(tmp_path, port, servers):
            for number, (_, requests) in enumerate(REWRITES):
                for path in requests:
                    for found, at in ((ours, proxy.http), (theirs, port)):
                        connection = await asyncio.open_connection("127.0.0.1", at)
                        status, headers, body = await exchange(*connection, path, f"h{number}", {})
                        found[number, path] = (status, body if status == 200 else headers.get("location"))
    assert ours == theirs
    assert {status for status, _ in theirs.values()} == {200, 302, 404}


@asynccontextmanager
async def _echo() -> AsyncIterator[str]:
    """Run a server that answers with the head of the request."""

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        head = await reader.readuntil(b"\r\n\r\n")
        writer.write(b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%b" % (len(head), head))
        writer.close()

    async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
        yield f"127.0.0.1:{server.sockets[0].getsockname()[1]}"


async def _received(proxy: Proxy, path: str, host: str, **headers: str) -> dict[str, str]:
    lines = (await proxy.get(path, host, **headers))[2].strip().splitlines()[1:]
    found = {name.lower(): value for name, _, value in (line.partition(": ") for line in lines)}
    assert len(found) == len(lines)
    return found


@pytest.mark.parametrize("annotations", [{}, {"enable_cors": "true"}])
async def test_pods_get_the_headers_of_ingress_nginx(proxy: Proxy, annotations: dict[str, str]) -> None:
    async with _echo() as web:
        proxy.ingresses = [
            ingress("web", "/", **annotations),
            ingress("web", "/(v1)/(.*)", rewrite_target="/$2", x_forwarded_prefix="/$1", **annotations),
        ]
        proxy.pods = {"web": web}
        await proxy.give()
        for host in ("A.example.com:8080", "a.example.com"):
            found = await _received(proxy, "/", host)
            assert (found["host"], found["x-forwarded-host"], len(found["x-request-id"])) == (host, host, 32)
        given = {"X-Request-ID": "7", "X-Forwarded-For": "10.0.0.1", "X-Scheme": "https", "Proxy": "a"}
        assert await _received(proxy, "/v1/a", host, **given) == {
            "host": host,
            "x-forwarded-host": host,
            "x-forwarded-port": str(proxy.http),
            **dict.fromkeys(("x-forwarded-proto", "x-forwarded-scheme", "x-scheme"), "http"),
            **dict.fromkeys(("x-real-ip", "x-forwarded-for"), "127.0.0.1"),
            "x-request-id": "7",
            "x-original-forwarded-for": "10.0.0.1",
            "x-forwarded-prefix": "/v1",
        }


async def test_the_type_implementation_specific_matches_any_beginning(proxy: Proxy) -> None:
    async with pod("web") as web:
        proxy.ingresses, proxy.pods = [ingress("web", "/img")], {"web": web}
        proxy.ingresses[0].spec.rules[0].ingress_rule_value.http.paths[0].path_type = "ImplementationSpecific"
        await proxy.give()
        assert [(await proxy.get(path))[0] for path in ("/img2/a", "/im", "/IMG")] == [200, 404, 404]


async def test_redirects(proxy: Proxy) -> None:
    proxy.ingresses = [
        ingress("web", "/app", app_root="/app"),
        ingress("web", "/", host="old", permanent_redirect="https://new$request_uri", force_ssl_redirect="true"),
    ]
    await proxy.give()
    for path, host, expected in (
        ("/", "a.example.com:8080", (302, "http://a.example.com:8080/app")),
        ("/a%20b?c=d", "old", (301, "https://new/a%20b?c=d")),
    ):
        status, headers, _ = await proxy.get(path, host)
        assert (status, headers.get("location")) == expected


async def test_passwords_are_asked_for_last_and_do_not_reach_pods(proxy: Proxy) -> None:
    protected = {"auth_type": "basic", "auth_secret": "users"}
    async with _echo() as web:
        proxy.ingresses = [
            ingress("web", "/", enable_cors="true", **protected),
            ingress("web", "/tls", force_ssl_redirect="true", **protected),
        ]
        proxy.pods = {"web": web}
        proxy.more = {"passwords shop/users": "ann:{SHA}" + b64encode(sha1(b"x").digest()).decode()}
        await proxy.give()
        assert (await proxy.get("/tls"))[0] == 308
        preflight = {"Origin": "https://b.com", "Access-Control-Request-Method": "PUT"}
        assert (await proxy.get("/", method="OPTIONS", **preflight))[0] == 204
        status, headers, _ = await proxy.get("/", Origin="https://b.com")
        assert (status, headers["access-control-allow-origin"]) == (401, "*")
        found = await _received(proxy, "/", "a.example.com", Authorization=f"Basic {b64encode(b'ann:x').decode()}")
        assert "host" in found and "authorization" not in found


async def test_canaries(proxy: Proxy) -> None:
    async with pod("main") as main, pod("new") as new:
        asked = {"canary": "true", "canary_by_header": "Team"}
        proxy.ingresses = [
            ingress("main", "/value", "/pattern", "/empty"),
            ingress("main", "/sticky", affinity="cookie"),
            ingress("new", "/value", canary_by_header_value="a", canary_weight="100", **asked),
            ingress("new", "/pattern", canary_by_header_pattern="a|b", **asked),
            ingress("new", "/sticky", canary="true", canary_weight="50"),
            ingress("without-pods", "/empty", canary="true", canary_weight="100"),
        ]
        proxy.pods = {"main": main, "new": new}
        await proxy.give()
        cases = (
            ("/value", "never", "new"),
            ("/pattern", "cab", "new"),
            ("/pattern", "c", "main"),
            ("/empty", "a", "main"),
        )
        for path, team, expected in cases:
            assert (await proxy.get(path, Team=team))[2] == f"{expected} {path}"
        seen = set()
        for _ in range(30):
            _, headers, body = await proxy.get("/sticky")
            assert (await proxy.get("/sticky", Cookie=headers["set-cookie"].partition(";")[0]))[2] == body
            seen.add(body)
        assert len(seen) == 2


@pytest.mark.parametrize("method", ["POST", "PUT"])
@pytest.mark.parametrize(("timeout", "size"), [("proxy_read_timeout", 10), ("proxy_send_timeout", 64 << 20)])
async def test_timeouts_hold_for_uploads(proxy: Proxy, method: str, timeout: str, size: int) -> None:
    is_over = asyncio.Event()

    async def serve(_reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await is_over.wait()
        writer.close()

    async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
        proxy.ingresses = [ingress("web", "/", **{timeout: "1"})]
        proxy.pods = {"web": f"127.0.0.1:{server.sockets[0].getsockname()[1]}"}
        await proxy.give()
        reader, writer = await asyncio.open_connection("127.0.0.1", proxy.http)
        head = f"{method} / HTTP/1.1\r\nHost: a.example.com\r\nContent-Length: {size}\r\nExpect: 100-continue\r\n\r\n"
        writer.write(head.encode())
        try:
            assert b" 100 " in await reader.readuntil(b"\r\n\r\n")
            writer.write(bytes(size))
            # Without the annotation, nginx waits for a minute.
            assert b" 504 " in await asyncio.wait_for(reader.readline(), 20)
        finally:
            is_over.set()
            with suppress(OSError):
                writer.transport.abort()


@pytest.fixture
def short_defaults(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Options, "timeouts_s", (5, 1, 1))


async def test_an_upload_may_pause_if_its_route_has_long_timeouts(short_defaults: None, proxy: Proxy) -> None:
    begun: asyncio.Queue[None] = asyncio.Queue()

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        begun.put_nowait(None)
        with suppress(asyncio.IncompleteReadError):
            await reader.readuntil(b"first, last")
            writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
        writer.close()

    async def begin(path: str) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        reader, writer = await asyncio.open_connection("127.0.0.1", proxy.http)
        writer.write(f"PUT {path} HTTP/1.1\r\nHost: a.example.com\r\nContent-Length: 11\r\n\r\nfirst".encode())
        await begun.get()
        return reader, writer

    async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
        proxy.ingresses = [ingress("web", "/"), ingress("web", "/patient", proxy_send_timeout="600")]
        proxy.pods = {"web": f"127.0.0.1:{server.sockets[0].getsockname()[1]}"}
        await proxy.give()
        reader, writer = await begin("/patient")
        # nginx gives up on an upload that began later.
        later, later_writer = await begin("/")
        assert b" 200 " not in await later.read()
        writer.write(b", last")
        assert b" 200 " in await reader.readline()
        writer.close()
        later_writer.close()
