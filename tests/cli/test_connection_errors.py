"""Errors for unreachable, slow and invalid servers, expired credentials and closed pipes: one clear line each."""

from __future__ import annotations

import os
import re
import socket
import subprocess
import sys
import threading
from collections.abc import AsyncIterator, Iterator
from contextlib import contextmanager, suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path

import grpc
import jwt
import pytest
from steer import credential_checks
from steersman import config
from steersman.config import Context
from steersman.server.grpc_server import GrpcServer
from steersman.server.pki import Authority
from steersman.server.tls import TLSFiles

from tests.apiserver.objects import config_map
from tests.support.cli.cluster import Cluster
from tests.support.steer_command import Done

NOW = datetime.now(UTC)


def one_line(done: Done, code: int, *expected: str) -> None:
    assert (done.code, done.out) == (code, ""), done
    assert re.fullmatch(r"error: [^\n]+\n", done.err), done.err
    for words in expected:
        assert words in done.err
    assert "Traceback" not in done.err


@contextmanager
def listening(answer: bytes | None) -> Iterator[int]:
    """Listen on a port and answer connections with `answer`, or not at all; optionally close them."""
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        server.listen()
        held: list[socket.socket] = []

        def serve() -> None:
            with suppress(OSError):
                while True:
                    connection, _ = server.accept()
                    held.append(connection)
                    if answer is not None:
                        connection.recv(4096)
                        connection.sendall(answer)
                        connection.close()

        thread = threading.Thread(target=serve, daemon=True)
        thread.start()
        try:
            yield server.getsockname()[1]
        finally:
            with suppress(OSError):
                server.shutdown(socket.SHUT_RDWR)
            thread.join(10)
            for each in held:
                each.close()


def at(cluster: Cluster, tmp_path: Path, server: str, **changes: object) -> list[str]:
    """Return the flags that select a context for another server."""
    context = cluster.context("admin", "system:masters", name="elsewhere")
    path = tmp_path / "elsewhere"
    fields = {**context.__dict__, "server": server, **changes}
    config.save(path, Context(**fields))
    return ["--config", str(path)]


def test_an_unreachable_server(cluster: Cluster, tmp_path: Path) -> None:
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        server = f"127.0.0.1:{closed.getsockname()[1]}"
        done = cluster.run("get", "pods", *at(cluster, tmp_path, server))
    one_line(done, 3, "cannot connect to the apiserver", "connection refused", "(context 'elsewhere')")
    one_line(cluster.run("get", "pods", *at(cluster, tmp_path, "unix:/nowhere.sock")), 3, "no such file")
    one_line(cluster.run("get", "pods", *at(cluster, tmp_path, "no-such-host.invalid:1")), 3, "cannot connect")
    one_line(cluster.run("wait", "pod/x", "--for=delete", *at(cluster, tmp_path, "unix:/nowhere.sock")), 3)
    one_line(cluster.run("logs", "x", *at(cluster, tmp_path, "unix:/nowhere.sock")), 3)
    one_line(cluster.run("get", "pods", "-w", *at(cluster, tmp_path, "unix:/nowhere.sock")), 3)


def test_a_server_that_is_no_apiserver(cluster: Cluster, tmp_path: Path) -> None:
    with listening(b"HTTP/1.1 400 Bad Request\r\n\r\n") as port:
        one_line(cluster.run("get", "pods", *at(cluster, tmp_path, f"127.0.0.1:{port}")), 3, "cannot connect")
        one_line(cluster.run("get", "pods", *at(cluster, tmp_path, f"127.0.0.1:{port}")), 3, "does not speak TLS")
    with listening(b"\x00" * 5000) as port:
        one_line(cluster.run("get", "pods", *at(cluster, tmp_path, f"127.0.0.1:{port}")), 3)


def test_a_server_that_does_not_answer(cluster: Cluster, tmp_path: Path) -> None:
    with listening(None) as port:
        flags = at(cluster, tmp_path, f"127.0.0.1:{port}")
        one_line(cluster.run("get", "pods", *flags, "--request-timeout", "300ms"), 3)
        one_line(cluster.run("get", "pods", *flags, "--request-timeout", "eternity"), 2, "'eternity' is not a duration")


def test_a_server_certificate_of_another_ca_is_reported(cluster: Cluster, tmp_path: Path) -> None:
    other = Authority.create("other", now=NOW)
    one_line(
        cluster.run("get", "pods", *at(cluster, tmp_path, cluster.server, authority=other.pem())), 3, "certificate"
    )
    wrong_name = at(cluster, tmp_path, cluster.server, server_name="somebody")
    one_line(cluster.run("get", "pods", *wrong_name), 3, "certificate")


@pytest.mark.parametrize("answer", [b"\xff\xff\xff", b"", b"\x0a\x05\x0a\x03abc" * 3, b"\x12\x7f"])
def test_a_server_with_invalid_responses(cluster: Cluster, tmp_path: Path, answer: bytes) -> None:
    """A gRPC server that returns invalid lists and objects."""

    async def call(request: bytes, context: object) -> bytes:
        return answer

    async def stream(request: bytes, context: object) -> AsyncIterator[bytes]:
        yield answer

    methods: dict[str, grpc.RpcMethodHandler[bytes, bytes]] = {
        "List": grpc.unary_unary_rpc_method_handler(call),
        "Get": grpc.unary_unary_rpc_method_handler(call),
        "Watch": grpc.unary_stream_rpc_method_handler(stream),
    }
    handler = grpc.method_handlers_generic_handler("steersman.core.v1.Pods", methods)
    server = GrpcServer([handler], services=["steersman.core.v1.Pods"])
    folder = cluster.folder
    tls = TLSFiles(folder / "apiserver.pem", folder / "apiserver.pem", folder / "ca.crt")
    port = server.listen("localhost:0", tls)
    cluster.inside(server.start())
    flags = at(cluster, tmp_path, f"localhost:{port}")
    try:
        for words in (["get", "pods"], ["get", "pod/x", "-o", "yaml"], ["describe", "pod/x"], ["why", "pod/x"]):
            done = cluster.run(*words, *flags)
            assert "steer itself" not in done.err, done
            assert "Traceback" not in done.err
            assert len(done.err.splitlines()) <= 2, done
        done = cluster.run("wait", "pod/x", "--for=condition=Ready", "--timeout=300ms", *flags)
        assert "steer itself" not in done.err, done
        assert done.code != 0
    finally:
        cluster.inside(server.stop(0))


def test_a_certificate_that_has_expired(cluster: Cluster, tmp_path: Path) -> None:
    certificate, key = cluster.authority.issue("admin", now=NOW - timedelta(days=4000))
    flags = at(cluster, tmp_path, cluster.server, certificate=certificate, key=key)
    one_line(cluster.run("get", "pods", *flags), 3, "your certificate expired")
    certificate, key = cluster.authority.issue("admin", now=NOW + timedelta(days=10))
    flags = at(cluster, tmp_path, cluster.server, certificate=certificate, key=key)
    one_line(cluster.run("get", "pods", *flags), 3, "check the clock of this machine")


def test_an_expired_or_invalid_token(cluster: Cluster, tmp_path: Path) -> None:
    old = jwt.encode({"exp": NOW.timestamp() - 100}, "x" * 32)
    flags = at(cluster, tmp_path, cluster.server, certificate=None, key=None, token=old)
    one_line(cluster.run("get", "pods", *flags), 1, "your token expired ")
    flags = at(cluster, tmp_path, cluster.server, certificate=None, key=None, token="nonsense")
    one_line(cluster.run("get", "pods", *flags), 1)
    flags = at(cluster, tmp_path, cluster.server, certificate=None, key=None)
    one_line(cluster.run("get", "pods", *flags), 1, "has no client certificate and no token")


def test_problems_with_credentials() -> None:
    assert credential_checks.token_end("a.b.c") is None
    assert credential_checks.token_end("x") is None
    assert credential_checks.certificate_times(b"junk") == (None, None)
    assert credential_checks.find_problem(Context("c", "s", certificate=b"junk"), NOW) == ""
    assert "no client certificate" in credential_checks.find_problem(Context("c", "s"), NOW)


def test_a_user_without_permission(cluster: Cluster) -> None:
    one_line(cluster.run("get", "secrets", "--as", "jo"), 1, "jo")
    one_line(cluster.run("describe", "secret/x", "--as", "jo"), 1)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (b"- a", "the file has no contexts"),
        (b"contexts: {test: 3}", "no context"),
        (b"a: [", "not YAML"),
        (b"\xff\xfe\x00", ""),
        (b"contexts: {test: {}}\ncurrent-context: test", "has no server"),
        (b"current-context: c\ncontexts: {c: {server: 'a:1', client-certificate: /no, client-key: /no}}", "/no"),
        (b"contexts: {test: {server: 'a:1', client-certificate-data: '*'}}\ncurrent-context: test", "base64"),
        (b"contexts: {test: {server: nonsense}}\ncurrent-context: test", ""),
    ],
)
def test_an_invalid_configuration(cluster: Cluster, tmp_path: Path, text: bytes, expected: str) -> None:
    (tmp_path / "config").write_bytes(text)
    one_line(cluster.run("get", "pods", "--config", str(tmp_path / "config")), 3, expected)
    one_line(cluster.run("get", "pods", "--config", "/nowhere"), 3, "the file does not exist")
    one_line(cluster.run("get", "pods", "--config", str(tmp_path)), 3)


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        (["gett"], "unknown command 'gett'; did you mean 'get'?"),
        (["zzzzzz"], "unknown command 'zzzzzz'; see steer --help"),
        (["get", "pods", "--selectr", "a=b"], "--selector"),
        (["get", "pods", "-o"], "requires an argument"),
        (["get", "depolyments"], "unknown kind 'depolyments'; did you mean 'deployments'?"),
        (["get", "xyzzy"], "unknown kind 'xyzzy'; see steer api-resources"),
        (["get", "pods/"], "is not KIND/NAME"),
        (["get", "pods", "-l", "a=(("], "selector"),
        (["get", "pods", "--chunk-size", "-1"], "--chunk-size"),
        (["describe"], "nothing to describe"),
        (["logs"], "specify a pod"),
        (["config", "veiw"], "no such command 'veiw'. Did you mean 'view'? (see steer config --help)"),
        (["rollout", "statsu", "x"], "status"),
    ],
)
def test_typing_errors(cluster: Cluster, words: list[str], expected: str) -> None:
    done = cluster.run(*words)
    assert done.code in (1, 2)
    one_line(done, done.code, expected)


@pytest.mark.parametrize("words", [[], ["config"], ["create"]])
def test_no_arguments_show_the_usage(cluster: Cluster, words: list[str]) -> None:
    done = cluster.run(*words)
    assert done.err.startswith("Usage: steer") or "nothing to" in done.err
    assert "error: usage" not in done.err


def test_a_closed_pipe_ends_the_command_quietly(cluster: Cluster, namespace: str) -> None:
    for number in range(40):
        cluster.create(config_map(f"c{number}", namespace, text="x" * 5000))
    environment = {**os.environ, "STEERCONFIG": str(cluster.config)}
    command = f"{sys.executable} -m steer.main get cm -n {namespace} -o json | head -n 1"
    done = subprocess.run(
        ["bash", "-c", f"set -o pipefail; {command}"], env=environment, capture_output=True, text=True
    )
    assert (done.returncode, done.stdout, done.stderr) == (0, "{\n", "")


@pytest.mark.parametrize("words", ["get ns -o json", "explain pod", "version --client", "get ns", "--help"])
def test_a_full_disk_and_a_closed_output(cluster: Cluster, words: str) -> None:
    environment = {**os.environ, "STEERCONFIG": str(cluster.config)}
    command = f"{sys.executable} -m steer.main {words}"
    done = subprocess.run(["sh", "-c", f"{command} > /dev/full"], env=environment, capture_output=True, text=True)
    assert (done.returncode, done.stderr) == (1, "error: cannot write: No space left on device\n")
    done = subprocess.run(["sh", "-c", f"{command} >&-"], env=environment, capture_output=True, text=True)
    assert (done.returncode, done.stderr) == (0, "")


@pytest.mark.parametrize("words", [["get", "pods", "-w"], ["wait", "cm/never", "--for=create"], ["events", "-w"]])
def test_interrupted(cluster: Cluster, namespace: str, words: list[str]) -> None:
    process = cluster.start_process(*words, "-n", namespace, "-v", "6")
    try:
        # A response has arrived, so the command is running.
        assert process.stdout is not None
        assert process.stderr is not None
        if words[0] == "get":
            assert "NAME" in process.stdout.readline()
        else:
            assert "ms" in process.stderr.readline()
        process.send_signal(2)
        _, err = process.communicate(timeout=20)
        assert process.returncode == 130
        assert "Traceback" not in err
        assert "error" not in err
    finally:
        process.kill()
        process.communicate()


def test_requests_are_shown(cluster: Cluster, namespace: str) -> None:
    done = cluster.run("get", "pods", "-n", namespace, "-v", "6")
    assert re.search(r"^/steersman.core.v1.Pods/List: OK in [\d.]+ ms$", done.err, re.M)
    done = cluster.run("get", "pods", "-n", namespace, "-v7")
    assert f'"namespace": "{namespace}"' in done.err
