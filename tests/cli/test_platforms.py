"""`steer` and the SDK as clients on macOS and Windows, as far as a simulation on Linux shows it."""

from __future__ import annotations

import os
import pty
import signal
import subprocess
from pathlib import Path

import pytest
from steer.interrupts import INTERRUPTED
from steer.terminal.command_words import split_command

from tests.support import simulated_platform
from tests.support.cli.cluster import INTERRUPTIBLE, Cluster
from tests.support.cli.containers import containers as containers
from tests.support.cli.containers import shop as shop

IMPORT_EVERYTHING = """
import importlib, pkgutil
for package in ("grpcwire", "steersman", "steer"):
    for module in pkgutil.walk_packages(importlib.import_module(package).__path__, f"{package}."):
        # Textual chooses its modules by sys.platform.
        if not module.name.startswith(("steer.dashboard.__main__", "steer.ui.")):
            importlib.import_module(module.name)
"""
CONTROLLER = """
import steersman

def set_up(manager):
    print("set up", flush=True)

steersman.run_controller("it", set_up)
"""
COPY = """
import asyncio, sys
from pathlib import Path
from steersman.streams.file_copy import copy_from, copy_to
from tests.support.local_container import Here

async def main(folder):
    container = Here(folder / "container")
    await copy_to(container, "p", folder / "site", "site")
    await copy_from(container, "p", "site", folder / "back")

asyncio.run(main(Path(sys.argv[1])))
"""


class Client:
    """A simulated machine with the configuration of a cluster, which has its key inline."""

    def __init__(self, system: str, config: Path) -> None:
        self.system = system
        repository = Path(__file__).resolve().parents[2]
        self._environment = {**os.environ, "STEERCONFIG": str(config), "PYTHONPATH": str(repository)}

    def start(self, *words: str, stdin: int = subprocess.PIPE) -> subprocess.Popen[bytes]:
        return subprocess.Popen(
            [*INTERRUPTIBLE, *simulated_platform.command(self.system, *words)],
            env=self._environment,
            stdin=stdin,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
        )

    def python(self, *words: str, stdin: str = "") -> str:
        process = self.start(*words)
        out, err = process.communicate(stdin.encode())
        assert process.returncode == 0, err.decode()
        return out.decode()

    def steer(self, *words: str, stdin: str = "") -> str:
        return self.python("-m", "steer.main", *words, stdin=stdin)


@pytest.fixture(params=simulated_platform.ABSENT_NAMES)
def client(request: pytest.FixtureRequest, cluster: Cluster) -> Client:
    return Client(request.param, cluster.config)


def test_every_module_can_be_imported(client: Client) -> None:
    client.python("-c", IMPORT_EVERYTHING)


def test_objects_are_written_and_read_in_utf8(client: Client, namespace: str) -> None:
    manifest = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata: {sign: ✓}\n"
    client.steer("apply", "-n", namespace, "-f", "-", stdin=manifest)
    assert client.steer("get", "configmap/a", "-n", namespace, "-o", "jsonpath={.data.sign}").strip() == "✓"


def test_exec_forwards_input(client: Client, shop: str) -> None:
    assert client.steer("exec", "-i", "web-1", "-n", shop, "--", "cat", stdin="through") == "cat\nTHROUGH"


def test_exec_on_a_terminal_forwards_input_and_can_be_interrupted(client: Client, shop: str) -> None:
    master, slave = pty.openpty()
    with client.start("-m", "steer.main", "exec", "-it", "web-1", "-n", shop, "--", "cat", stdin=slave) as process:
        try:
            assert process.stdout is not None and process.stderr is not None
            assert process.stdout.readline() == b"cat\n", process.stderr.read()
            os.write(master, b"one\n")
            assert process.stdout.readline() == b"ONE\n"
            process.send_signal(signal.SIGINT)
            assert process.wait() == INTERRUPTED, process.stderr.read()
        finally:
            process.kill()
            os.close(master)
            os.close(slave)


def test_a_folder_is_copied_into_and_out_of_a_container(client: Client, tmp_path: Path) -> None:
    (tmp_path / "container").mkdir()
    (tmp_path / "site" / "deep").mkdir(parents=True)
    (tmp_path / "site" / "deep" / "page").write_bytes(b"a\r\n\x1ab\n")
    client.python("-c", COPY, str(tmp_path))
    assert (tmp_path / "back" / "deep" / "page").read_bytes() == b"a\r\n\x1ab\n"


def test_a_controller_starts_and_stops_at_ctrl_c(client: Client, cluster: Cluster) -> None:
    with client.start("-c", CONTROLLER, "--kubeconfig", str(cluster.config)) as process:
        try:
            assert process.stdout is not None and process.stderr is not None
            assert process.stdout.readline() == b"set up\n", process.stderr.read()
            process.send_signal(signal.SIGINT)
            assert process.wait() == 0, process.stderr.read()
        finally:
            process.kill()


def test_a_unix_socket_is_refused_on_windows_with_the_remedy(cluster: Cluster, tmp_path: Path) -> None:
    config = tmp_path / "config"
    config.write_text(cluster.config.read_text().replace(cluster.server, f"unix:{tmp_path}/socket"))
    _, err = Client("Windows", config).start("-m", "steer.main", "get", "pods").communicate()
    assert b"this system has no unix sockets; use the server's HOST:PORT" in err


def test_backslashes_in_the_command_of_an_editor_separate_paths_on_windows() -> None:
    assert split_command(r"C:\Tools\ed.exe --wait 'a b'", separator="\\") == [r"C:\Tools\ed.exe", "--wait", "a b"]
    assert split_command(r"my\ ed #1", separator="/") == ["my ed", "#1"]
