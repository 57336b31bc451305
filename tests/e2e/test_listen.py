"""`steer up --listen`: other computers use a lab."""

from __future__ import annotations

import asyncio
import base64
import socket
import ssl
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import aiohttp
import pytest
import yaml

from tests.e2e.cluster import World, world
from tests.support.eventually import eventually_sync
from tests.support.steer_command import run_steer

pytestmark = [pytest.mark.root, pytest.mark.e2e]


@pytest.fixture
def listening() -> Iterator[tuple[World, str]]:
    """A cluster of one node that listens on the loopback, and its address."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        address = f"127.0.0.1:{free.getsockname()[1]}"
    with world(nodes=1) as made:
        printed = made.up("--nodes", "1", "--listen", address).out
        assert f"at {address}" in printed
        assert str(made.lab.remote_config) in printed
        yield made, address


def check_files_of_a_person(made: World, directory: Path) -> None:
    made.steer("users", "add", "ann", "--role", "view", "--own-namespace", "--directory", str(directory))
    eventually_sync(lambda: run_steer(directory / "ann.config", "get", "pods").code == 0, 30)
    made.steer("addons", "enable", "kube-api")
    kubeconfig = yaml.safe_load((directory / "ann.kubeconfig").read_text())
    cluster = kubeconfig["clusters"][0]["cluster"]
    tls = ssl.create_default_context(cadata=base64.b64decode(cluster["certificate-authority-data"]).decode())
    headers = {"Authorization": f"Bearer {kubeconfig['users'][0]['user']['token']}"}

    async def status(path):
        with suppress(aiohttp.ClientConnectionError):
            async with aiohttp.ClientSession(cluster["server"], headers=headers) as client:
                return (await client.get(path, ssl=tls, server_hostname=cluster["tls-server-name"])).status

    eventually_sync(lambda: asyncio.run(status("/api/v1/namespaces/ann/pods")) == 200, 60)
    assert asyncio.run(status("/api/v1/pods")) == 403


def test_a_copy_of_the_configuration_is_all_that_another_computer_needs(
    listening: tuple[World, str], tmp_path: Path
) -> None:
    made, address = listening
    assert made.lab.remote_config.stat().st_mode & 0o077 == 0
    copy = tmp_path / "config"
    copy.write_bytes(made.lab.remote_config.read_bytes())
    assert str(made.folder) not in copy.read_text()
    done = run_steer(copy, "get", "nodes", "-o", "name")
    assert (done.code, done.out) == (0, "node/n1\n"), done.err
    check_files_of_a_person(made, tmp_path)
    # The address stays, also over commands that do not name it.
    made.up()
    assert run_steer(copy, "get", "nodes", "-o", "name").code == 0
    made.up("--listen", "off")
    assert not made.lab.remote_config.exists()
    assert "cannot connect" in run_steer(copy, "get", "nodes").err
    host, port = address.split(":")
    with socket.create_server((host, int(port))):
        done = made.run("up", "--name", made.name, "--offline", "--listen", address)
    assert f"{address} is not an address of this computer, or in use" in done.err
