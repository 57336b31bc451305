"""`steer logs`, `exec`, `attach` and `port-forward`, with a real apiserver and a fake node agent."""

from __future__ import annotations

import os
import re
import socket
import subprocess
import sys
from datetime import UTC, datetime
from typing import Any

import pytest
from steer.commands.port_forward import port_of, ports
from steer.errors import CommandError
from steer.output.sanitizer import Sanitizer
from steer.selection import pods

from tests.apiserver.objects import pod, service
from tests.support.cli.cluster import Cluster
from tests.support.cli.containers import Containers, running
from tests.support.cli.containers import containers as containers
from tests.support.cli.containers import shop as shop
from tests.support.cli.reader import Reader
from tests.support.terminal import run_on_terminal


def _bytes_of(answer: Any) -> bytes:
    return bytes(answer.SerializeToString())


def test_logs(cluster: Cluster, shop: str, containers: Containers) -> None:
    assert cluster.steer("logs", "web-1", "-n", shop) == "main one\nmain two\nend"
    words = ["--tail", "5", "--since", "90s", "--timestamps", "-p", "--limit-bytes", "9"]
    cluster.steer("logs", "pod/web-1", "-n", shop, *words)
    asked = containers.asked[-1]
    assert (asked.tail_lines, asked.since_seconds, asked.timestamps, asked.previous) == (5, 90, True, True)
    cluster.steer("logs", "web-1", "main", "-n", shop, "--since-time", "2026-05-01T12:00:00Z", "--tail=-1")
    assert containers.asked[-1].since_time.ToDatetime(tzinfo=UTC) == datetime(2026, 5, 1, 12, tzinfo=UTC)
    assert not containers.asked[-1].HasField("tail_lines")


def test_logs_of_several(cluster: Cluster, shop: str) -> None:
    said = cluster.steer("logs", "two", "-n", shop, "--all-containers", "--prefix")
    assert said == (
        "[pod/two/first] first one\n[pod/two/first] first two\n[pod/two/first] end\n"
        "[pod/two/second] second one\n[pod/two/second] second two\n[pod/two/second] end\n"
    )
    followed = cluster.steer("logs", "-l", "app=web", "-n", shop, "-f", "--prefix")
    assert {line.partition("]")[0] for line in followed.splitlines()} == {"[pod/web-1/main", "[pod/web-2/main"}
    assert cluster.steer("logs", "svc/front", "-n", shop, "--all-pods").count("main one") == 2
    done = cluster.run("logs", "svc/front", "-n", shop)
    assert re.fullmatch(r"Found 2 pods, using pod/web-[12]\n", done.err)
    assert cluster.run("logs", "-l", "app=web", "-n", shop, "-f", "--max-log-requests", "1").code == 1
    assert cluster.run("logs", "-l", "a=none", "-n", shop).err == f"No resources found in namespace {shop}\n"


def test_the_container_to_use(cluster: Cluster, shop: str, containers: Containers) -> None:
    done = cluster.run("logs", "two", "-n", shop)
    assert (done.code, done.err) == (0, 'Defaulted container "first" out of: first, second\n')
    assert cluster.steer("logs", "two", "-n", shop, "-c", "second").startswith("second one")
    done = cluster.run("logs", "two", "-n", shop, "-c", "secnd")
    assert (done.code, done.err) == (1, "error: pod/two has no container 'secnd'; did you mean 'second'?\n")
    marked = running("marked", shop, "first", "second")
    marked.metadata.annotations[pods.DEFAULT_CONTAINER] = "second"
    cluster.create(marked)
    assert cluster.steer("logs", "marked", "-n", shop).startswith("second one")
    cluster.steer("debug", "two", "-n", shop, "--image", "t:1", "-c", "tools")
    assert cluster.steer("logs", "two", "-n", shop, "-c", "tools").startswith("tools one")


def test_one_of_several_logs_that_cannot_be_read(cluster: Cluster, shop: str) -> None:
    cluster.create(running("half", shop, "broken", "good"))
    done = cluster.run("logs", "half", "-n", shop, "--all-containers")
    assert (done.code, "good one" in done.out) == (1, True)
    assert done.err == "error: pod/half, container broken: container broken waits to start\n"
    assert cluster.run("logs", "half", "-n", shop, "--all-containers", "--ignore-errors").code == 0
    done = cluster.run("logs", "half", "-c", "broken", "-n", shop)
    assert (done.code, done.err) == (1, "error: container broken waits to start\n")


@pytest.mark.parametrize(
    "words",
    [
        [],
        ["web-1", "-l", "a=b"],
        ["web-1", "-c", "a", "--all-containers"],
        ["web-1", "--since", "1m", "--since-time", "2026-05-01T12:00:00Z"],
        ["web-1", "--since-time", "yesterday"],
        ["web-1", "--since-time", "2026-05-01T12:00:00"],
        ["web-1", "--since", "soon"],
        ["web-1", "--tail", "many"],
    ],
)
def test_invalid_arguments(cluster: Cluster, words: list[str]) -> None:
    done = cluster.run("logs", *words)
    assert (done.code, len(done.err.splitlines())) == (2, 1)


def test_missing_pods_and_containers_are_reported(cluster: Cluster, shop: str) -> None:
    done = cluster.run("logs", "nobody", "-n", shop)
    assert (done.code, "for logs of a removed pod: steer grep '' nobody" in done.err) == (4, True)
    cluster.create(pod("nowhere", shop))
    done = cluster.run("logs", "nowhere", "-n", shop)
    assert (done.code, "is not bound to a node yet" in done.err) == (1, True)
    empty = service("empty")
    empty.metadata.namespace, empty.spec.selector["a"] = shop, "none"
    cluster.create(empty)
    assert (
        cluster.run("logs", "svc/empty", "-n", shop).err == "error: svc/empty has no pods (see steer why svc/empty)\n"
    )
    assert cluster.run("logs", "ns/default").err == "error: ns/default has no pod selector\n"


def test_control_characters_in_logs_do_not_reach_a_terminal(cluster: Cluster, shop: str) -> None:
    seen = run_on_terminal(cluster.config, "logs", "odd", "-n", shop, until=b"z")
    assert seen.startswith(b"a\x1b[31mred\x1b[0m\\x1b[2J\\x00\\xff\\x07z")


def test_usage_is_rounded_for_display() -> None:
    harmless = Sanitizer()
    pieces = [b"caf\xc3", b"\xa9 \x1b[3", b"1mred\x1b", b"[0m \x1b]0;title\x07"]
    assert (
        "".join(map(harmless.text, pieces)) + harmless.text(b"", final=True)
        == "café \x1b[31mred\x1b[0m \\x1b]0;title\\x07"
    )
    assert Sanitizer().text(b"\x1b[", final=True) == "\\x1b["


def test_exec(cluster: Cluster, shop: str, containers: Containers) -> None:
    done = cluster.run("exec", "web-1", "-n", shop, "--", "ls", "-l", "/")
    assert (done.code, done.out, done.err) == (0, "ls -l /\n", "oops\n")
    assert cluster.run("exec", "web-1", "-n", shop, "--", "fail").code == 3
    process = cluster.start_process("exec", "deploy/none", "-n", shop, "--", "ls")
    _, err = process.communicate(timeout=30)
    assert (process.returncode, len(err.splitlines())) == (4, 1)
    done = cluster.run("exec", "two", "-n", shop, "--", "ls")
    assert done.err.startswith('Defaulted container "first" out of: first, second\n')
    assert containers.asked[-1].container == "first"
    assert cluster.run("exec", "web-1", "-n", shop).code == 2
    assert "no TTY allocated" in cluster.run("exec", "-it", "web-1", "-n", shop, "--", "ls").err


def test_exec_with_input(cluster: Cluster, shop: str) -> None:
    environment = {**os.environ, "STEERCONFIG": str(cluster.config)}
    command = [sys.executable, "-m", "steer.main", "exec", "-i", "web-1", "-n", shop, "--", "cat"]
    done = subprocess.run(command, env=environment, input=b"through", capture_output=True, timeout=30)
    assert (done.returncode, done.stdout) == (0, b"cat\nTHROUGH")


def test_exec_forwards_each_line_at_once(cluster: Cluster, shop: str) -> None:
    environment = {**os.environ, "STEERCONFIG": str(cluster.config)}
    command = [sys.executable, "-m", "steer.main", "exec", "-i", "web-1", "-n", shop, "--", "cat"]
    with subprocess.Popen(command, env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdin is not None and process.stdout is not None
        assert process.stdout.readline() == b"cat\n"
        for line in (b"one\n", b"two\n"):
            process.stdin.write(line)
            process.stdin.flush()
            assert process.stdout.readline() == line.upper()


def test_exec_without_standard_input(cluster: Cluster, shop: str) -> None:
    environment = {**os.environ, "STEERCONFIG": str(cluster.config)}
    command = f"exec {sys.executable} -m steer.main exec -i web-1 -n {shop} -- cat <&-"
    done = subprocess.run(["sh", "-c", command], env=environment, capture_output=True, text=True, timeout=30)
    assert (done.returncode, done.stdout, done.stderr) == (0, "cat\n", "oops\n")


def test_attach(cluster: Cluster, shop: str) -> None:
    assert cluster.steer("attach", "two", "-c", "second", "-n", shop) == "second speaks\n"


def test_port_forward(cluster: Cluster, shop: str) -> None:
    process = cluster.start_process("port-forward", "svc/front", ":80", "0:80", "-n", shop)
    try:
        read = Reader(process)
        first, second = (re.fullmatch(r"Forwarding from 127\.0\.0\.1:(\d+) -> (\d+)\n", read.line()) for _ in (1, 2))
        assert first
        assert first[2] == "8080"
        with socket.create_connection(("127.0.0.1", int(first[1])), timeout=20) as connection:
            connection.sendall(b"hello")
            assert connection.recv(100) == b"8080:hello"
        assert second
        assert second[2] == "8080"
    finally:
        process.kill()
        process.communicate()


def test_a_port_without_a_listener(cluster: Cluster, shop: str) -> None:
    process = cluster.start_process("port-forward", "web-1", ":9", "-n", shop)
    try:
        found = re.search(r":(\d+) -> 9", Reader(process).line())
        assert found
        with socket.create_connection(("127.0.0.1", int(found[1])), timeout=20) as connection:
            assert connection.recv(100) == b""
        process.send_signal(2)
        _, err = process.communicate(timeout=20)
        assert process.returncode == 130
        assert "connection to port 9 of web-1" in err
        assert "connection refused" in err
    finally:
        process.kill()
        process.communicate()


def test_port_arguments() -> None:
    assert ports("8080") == (None, "8080")
    assert ports("9000:http") == (9000, "http")
    assert ports(":80") == (0, "80")
    for wrong in ("", "a b", "70000", "x:80", "1:0", "1:2:3", "8080:"):
        with pytest.raises(CommandError):
            ports(wrong)
    one = running("p", "default")
    assert port_of(one, None, "http") == 8080
    with pytest.raises(CommandError, match="did you mean 'http'"):
        port_of(one, None, "htp")
    front = service("front", ports=(80,))
    with pytest.raises(CommandError, match="service/front has no port 81; available: 80"):
        port_of(one, front, "81")
    front.spec.ports[0].target_port.int_val = 7
    assert port_of(one, front, "80") == 7


def test_a_local_port_in_use_is_reported(cluster: Cluster, shop: str) -> None:
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        taken.listen()
        number = taken.getsockname()[1]
        done = cluster.run("port-forward", "web-1", f"{number}:80", "-n", shop)
    assert (done.code, len(done.err.splitlines())) == (1, 1)
    assert f"cannot listen on 127.0.0.1:{number}" in done.err


def _in_shell(cluster: Cluster, line: str, **options: Any) -> subprocess.CompletedProcess[str]:
    environment = {**os.environ, "STEERCONFIG": str(cluster.config)}
    command = ["sh", "-c", f"exec {sys.executable} -m steer.main {line}"]
    return subprocess.run(command, env=environment, capture_output=True, text=True, timeout=30, **options)


@pytest.mark.parametrize(
    ("words", "code", "out"),
    [("logs web-1 >&-", 0, ""), ("exec web-1 -- fail >&-", 3, ""), ("exec -it web-1 -- fail <&- 2>&-", 3, "fail\n")],
)
def test_closed_standard_streams_are_like_the_null_device(
    cluster: Cluster, shop: str, words: str, code: int, out: str
) -> None:
    done = _in_shell(cluster, f"-n {shop} {words}")
    assert (done.returncode, done.stdout, "error" in done.stderr) == (code, out, False)


def test_a_copy_that_fails_does_not_wait_for_more_input(cluster: Cluster, shop: str) -> None:
    reading, writing = os.pipe()
    with open(reading) as stdin, open(writing, "w"):  # noqa: PTH123
        done = _in_shell(cluster, f"cp -n {shop} - nobody:/tmp", stdin=stdin)
    assert done.returncode == 4


def test_port_forward_ends_at_a_connection_to_a_deleted_pod(cluster: Cluster, shop: str) -> None:
    process = cluster.start_process("port-forward", "web-1", ":80", "-n", shop)
    try:
        found = re.search(r":(\d+) -> 80", Reader(process).line())
        cluster.steer("delete", "pod", "web-1", "-n", shop, "--force", "--grace-period=0")
        with socket.create_connection(("127.0.0.1", int(found[1])), timeout=20):
            _, err = process.communicate(timeout=20)
        assert (process.returncode, "pod/web-1 is gone" in err) == (4, True)
    finally:
        process.kill()
        process.communicate()
