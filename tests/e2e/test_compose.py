"""The cluster of compose/compose.yaml: its images are built from this tree, and a Service answers.

`./dev test-compose` runs it.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from steersman.rules.services import kube_api

from tests.support.docker import Docker, daemon_with_images
from tests.support.eventually import eventually_sync

pytestmark = [pytest.mark.root, pytest.mark.long, pytest.mark.compose, pytest.mark.timeout(1200)]

CONNECT = f"import socket; socket.create_connection(('127.0.0.1', {kube_api.PORT}))"
REVIEW = """
import contextlib, json, ssl, sys, urllib.request as web
request = web.Request(
    "https://10.96.0.1/apis/authentication.k8s.io/v1/selfsubjectreviews", b"{}",
    {"Authorization": f"Bearer {sys.argv[1]}", "Content-Type": "application/json"},
)
tls = ssl.create_default_context(cafile="/etc/steersman/ca.crt")
opener = web.build_opener(web.ProxyHandler({}), web.HTTPSHandler(context=tls))
with contextlib.suppress(OSError):
    print(json.load(opener.open(request, timeout=5))["status"]["userInfo"]["username"])
"""


@pytest.fixture
def docker(tmp_path: Path) -> Iterator[Docker]:
    with daemon_with_images(tmp_path) as made:
        yield made


def rest_user(docker: Docker, tool) -> str:
    """Return the user as whom the REST API takes a service account's token on a node; empty if it does not answer."""
    token = tool("create", "token", "default").strip()
    return docker.compose("exec", "-T", "n1", "python", "-c", REVIEW, token).strip()


def test_a_service_answers_also_after_containers_were_lost(docker: Docker) -> None:
    docker.compose("up", "--detach")

    def tool(*words: str) -> str:
        """Return what `steer` prints; nothing while no apiserver answers."""
        return docker.steer(*words).out

    eventually_sync(lambda: len(re.findall(r"^n\d +Ready ", tool("get", "nodes"), re.M)) == 2, 120)
    assert set(re.findall(r"Hello from \S+ on (n\d)", docker.compose("run", "--rm", "demo"))) <= {"n1", "n2"}
    assert "enabled" in tool("addons", "enable", "kube-api")
    docker.compose("exec", "-T", "apiserver2", "python", "-c", CONNECT)
    eventually_sync(lambda: rest_user(docker, tool) == "system:serviceaccount:default:default", 60)
    assert "n1/nodeagent.pem renewed" in tool("certificates", "renew")
    # One member of the store and one apiserver are not missed, and the pods of a lost node run elsewhere.
    docker.compose("stop", "--timeout", "1", "store1", "apiserver1", "n2")
    eventually_sync(lambda: tool("get", "pods", "-o", "wide").count(" n1 ") == 3, 120)
    assert set(re.findall(r"Hello from \S+ on (n\d)", docker.compose("run", "--rm", "demo"))) == {"n1"}
    eventually_sync(lambda: rest_user(docker, tool) == "system:serviceaccount:default:default", 60)
    assert "disabled" in tool("addons", "disable", "kube-api")
    eventually_sync(lambda: "addons.kube_api" not in docker.compose("top", "apiserver2"), 60)
