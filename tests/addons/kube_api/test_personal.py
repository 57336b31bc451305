"""`steer kubeconfig` and `steer proxy`, as processes."""

import http.client
import json
import os
import ssl
import stat
import subprocess
import sys
from contextlib import closing, contextmanager
from pathlib import Path

import pytest
import yaml

from addons.kube_api.personal.profile import Profile
from tests.support.cli.cluster import Cluster
from tests.support.eventually import eventually_sync

OTHER = {"name": "work", "cluster": {"server": "https://192.0.2.1"}}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    made = Cluster(tmp_path_factory.mktemp("cluster"))
    made.start()
    yield made
    made.stop()


def get(connection, path, **headers):
    with closing(connection):
        connection.request("GET", path, headers=headers)
        return connection.getresponse().status


def test_a_kubeconfig_starts_a_server_that_takes_only_its_token(cluster, tmp_path):
    file = tmp_path / "kubeconfig"
    file.write_text(yaml.safe_dump({"clusters": [OTHER], "preferences": {"colors": True}}))
    for _ in range(2):
        cluster.steer("kubeconfig", "--file", str(file))
    written = yaml.safe_load(file.read_text())
    other, own = written["clusters"]
    assert (other, written["preferences"], stat.S_IMODE(file.stat().st_mode)) == (OTHER, {"colors": True}, 0o600)
    plugin = written["users"][0]["user"]["exec"]
    profile = Profile.read(Path(plugin["args"][-1]))
    try:
        token = json.loads(subprocess.check_output([plugin["command"], *plugin["args"]]))["status"]["token"]
        tls = ssl.create_default_context(cafile=own["cluster"]["certificate-authority"])
        for sent, code in ((token, 200), ("other", 401)):
            connection = http.client.HTTPSConnection(own["cluster"]["server"].removeprefix("https://"), context=tls)
            assert get(connection, "/api/v1/secrets", Authorization=f"Bearer {sent}") == code
    finally:
        profile.settings()[0].unlink()
        eventually_sync(lambda: not profile.is_served(), 60)


@pytest.mark.parametrize("content", ["clusters: 7", "[a, b]", "a: ["])
def test_a_file_that_is_not_a_kubeconfig_is_left_alone(cluster, tmp_path, content):
    file = tmp_path / "kubeconfig"
    file.write_text(content)
    done = cluster.run("kubeconfig", "--file", str(file))
    assert done.code == 1 and "is not a kubeconfig" in done.err and file.read_text() == content


@contextmanager
def proxy(cluster):
    with cluster.start_process("proxy", "--port=0") as process:
        try:
            yield process.stdout.readline().split()[-1]
        finally:
            process.kill()


def test_the_proxy_refuses_web_pages(cluster):
    with proxy(cluster) as address:
        assert get(http.client.HTTPConnection(address), "/api/v1/secrets") == 200
        for headers in ({"Host": "shop.example"}, {"Origin": "null"}, {"Sec-Fetch-Site": "cross-site"}):
            assert get(http.client.HTTPConnection(address), "/api/v1/secrets", **headers) == 403


@pytest.mark.root
def test_the_proxy_refuses_other_users(cluster):
    def as_user(uid, address):
        script = f"import os, urllib.request, encodings.idna; os.setuid({uid}); urllib.request.build_opener(urllib.request.ProxyHandler({{}})).open('http://{address}/api')"
        return subprocess.run([sys.executable, "-c", script], capture_output=True, text=True)

    with proxy(cluster) as address:
        assert as_user(os.getuid(), address).returncode == 0
        # The connection is reset if the request arrived before it was closed.
        refusal = as_user(65534, address).stderr
        assert "ConnectionResetError" in refusal or "RemoteDisconnected" in refusal, refusal
