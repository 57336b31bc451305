"""`steer kubeconfig --for`."""

import asyncio
import base64
import os
import stat
import subprocess
import sys
from datetime import UTC, datetime
from pathlib import Path

import pytest
import yaml
from steersman import config
from steersman.discovery.v1 import EndpointSlice

from addons.kube_api.personal import address
from tests.support.controllers.manager import run_controllers
from tests.support.eventually import eventually
from tests.support.steer_command import Done


@pytest.fixture
async def steer(served, api, anonymous, tmp_path):
    certificate, key = served.authority.issue("admin", groups=["system:masters"], now=datetime.now(UTC))
    server = f"localhost:{served.apiserver.ports[0]}"
    config.save(tmp_path / "config", config.Context("test", server, "", served.ca, certificate, key))
    endpoints = EndpointSlice(metadata={"name": "kubernetes", "namespace": "default"}, address_type="IPv4")
    endpoints.ports.add(name="https", port=anonymous.port)
    await api.endpointslices.apply(endpoints, field_manager="test", force=True)

    async def run(line):
        words = [Path(sys.executable).with_name("steer"), *line.split()]
        environment = {**os.environ, "STEERCONFIG": str(tmp_path / "config")}
        done = await asyncio.to_thread(subprocess.run, words, env=environment, capture_output=True, text=True)
        return Done(done.returncode, done.stdout, done.stderr)

    return run


@pytest.mark.parametrize(
    ("scope", "everywhere"), [("-n default", 403), pytest.param("-A", 200, marks=pytest.mark.long)]
)
async def test_a_kubeconfig_has_its_role_until_it_is_revoked(steer, served, anonymous, tmp_path, scope, everywhere):
    file = tmp_path / "ci.yaml"
    command = f"kubeconfig --for ci --clusterrole cluster-admin {scope} --server localhost --file"
    done = await steer(f"{command} {file}")
    assert done.code == 0, done.err
    written = yaml.safe_load(file.read_text())
    cluster = written["clusters"][0]["cluster"]
    assert stat.S_IMODE(file.stat().st_mode) == 0o600
    assert cluster["server"] == f"https://localhost:{anonymous.port}"
    assert base64.b64decode(cluster["certificate-authority-data"]) == served.ca.read_bytes()
    assert "kubeconfig-ci exists" in (await steer(f"{command} -")).err

    async def answers(path, code):
        return (await anonymous.with_token(written["users"][0]["user"]["token"])("GET", path))[0] == code

    await eventually(lambda: answers("/api/v1/namespaces/default/pods", 200))
    assert await answers("/api/v1/pods", everywhere)
    async with run_controllers(served):
        await steer(done.err.rpartition("steer ")[2])
        await eventually(lambda: answers("/api/v1/pods", 401))


async def test_an_addon_that_is_starting_is_waited_for(steer, served, api, anonymous, monkeypatch):
    connect = asyncio.open_connection

    async def refuse_once(*_arguments, **_options):
        monkeypatch.setattr(asyncio, "open_connection", connect)
        raise ConnectionRefusedError

    monkeypatch.setattr(asyncio, "open_connection", refuse_once)
    found = await address.find(api, config.Context("test", "localhost:6443"), served.ca.read_bytes(), "localhost")
    assert found.port == anonymous.port


async def test_a_kubeconfig_that_would_not_work_is_refused_and_leaves_nothing(steer, api, tmp_path):
    good = "--clusterrole view --server localhost --file -"
    for flags, message in {
        "--file -": "--clusterrole",
        f"{good} --clusterrole veiw": "not found",
        f"{good} --server 127.0.0.1": "--tls-san",
        f"{good} --server localhost:port": "invalid server",
        f"{good} --duration 5s": "10m",
        f"{good} --file {tmp_path}/config": "exists",
        f"{good} --file {tmp_path}/config/below": "cannot write",
    }.items():
        done = await steer(f"kubeconfig --for ci {flags}")
        assert done.code and message in done.err and not done.out
    await api.endpointslices.patch("kubernetes", {"ports": None})
    assert "steer addons enable kube-api" in (await steer(f"kubeconfig --for ci {good}")).err
    for client in (api.serviceaccounts, api.rolebindings):
        assert not await client.list(field_selector="metadata.name=kubeconfig-ci")
