"""kubectl on a lab: from the user's machine with its streams, and from inside through the Service `kubernetes`."""

import json
import os
import pty
import random
import socket
import subprocess
import sys
import termios
from contextlib import closing

import aiohttp
import pytest

from tests.e2e.cluster import EXAMPLE, world
from tests.support.eventually import eventually_sync
from tests.support.kubernetes import program
from tests.support.lab_kubectl import kubectl_of

pytestmark = [pytest.mark.root, pytest.mark.e2e]

PROTOCOLS = pytest.mark.parametrize("over_websocket", ["true", "false"], ids=["websocket", "spdy"])
ECHO = "nc -ll -p 7000 -e cat & echo hello; exec cat"
# The SDK of fe2eb58f reads KUBERNETES_SERVICE_PORT.
RELEASED = """
import asyncio, pathlib, sys
from steersman import config, connect
async def main():
    authority, token = pathlib.Path(sys.argv[1]), sys.argv[2]
    context = config.Context("pod", "10.96.0.1:443", config.APISERVER_NAME, authority, token=token)
    async with connect(context) as api:
        print((await api.pods.get("echo")).metadata.name)
asyncio.run(main())
"""


@pytest.fixture(scope="module")
def kubectl():
    with world(nodes=1) as lab:
        lab.up("--nodes", "1")
        with kubectl_of(lab) as run:
            run("apply", "-f", str(EXAMPLE))
            run(
                "run",
                "echo",
                "--image=steersman.local/busybox:1",
                "--overrides",
                '{"spec":{"terminationGracePeriodSeconds":1}}',
                "--stdin",
                "--attach=false",
                "--leave-stdin-open",
                "--",
                "sh",
                "-c",
                ECHO,
            )
            run("rollout", "status", "deploy/web")
            run("wait", "pod/echo", "--for=condition=Ready", "--timeout=100s")
            yield run


def test_logs_are_read_and_followed(kubectl):
    with kubectl.running("logs", "-f", "echo") as following:
        assert following.stdout.readline() == b"hello\n"
    assert kubectl("logs", "echo", "--limit-bytes=2") == b"he"
    assert b"NotFound" in kubectl("logs", "none", code=1)


@PROTOCOLS
def test_exec_passes_data_and_the_exit_code(kubectl, over_websocket):
    data = random.Random(1).randbytes(5_000_000)
    assert kubectl("exec", "-i", "echo", "--", "cat", stdin=data, over_websocket=over_websocket) == data
    assert kubectl(
        "exec", "echo", "--", "sh", "-c", "echo no >&2; exit 7", code=7, over_websocket=over_websocket
    ).startswith(b"no\n")
    assert kubectl("exec", "-i", "echo", "--", "head", "-c3", stdin=data, over_websocket=over_websocket) == data[:3]


@PROTOCOLS
def test_a_terminal_has_its_size(kubectl, over_websocket):
    near, far = pty.openpty()
    termios.tcsetwinsize(far, (33, 77))
    script = 'until [ "$(stty size 2>&1)" = "33 77" ]; do sleep 0.1; done'
    environment = {**kubectl.environment, "KUBECTL_REMOTE_COMMAND_WEBSOCKETS": over_websocket}
    try:
        command = [program("kubectl"), "exec", "-it", "echo", "--", "sh", "-c", script]
        assert subprocess.run(command, stdin=far, stdout=far, env=environment, timeout=60).returncode == 0
    finally:
        os.close(near)
        os.close(far)


@PROTOCOLS
def test_attach_reaches_the_main_process(kubectl, over_websocket):
    with kubectl.running("attach", "-qi", "echo", over_websocket=over_websocket, bufsize=0) as attached:
        attached.stdin.write(b"ping\n")
        assert attached.stdout.readline() == b"ping\n"


@PROTOCOLS
def test_a_port_is_forwarded_for_several_connections(kubectl, over_websocket):
    with kubectl.running(
        "port-forward", "--address=127.0.0.1", "pod/echo", ":7000", over_websocket=over_websocket
    ) as forwarding:
        port = int(forwarding.stdout.readline().split()[2].rpartition(b":")[2])
        connections = [socket.create_connection(("127.0.0.1", port), 60) for _ in range(3)]
        for index, connection in enumerate(connections):
            with closing(connection), connection.makefile("rb") as answer:
                connection.sendall(bytes([index]) * 50_000)
                assert answer.read(50_000) == bytes([index]) * 50_000


def test_requests_are_proxied_to_pods_and_services(kubectl):
    pod = kubectl.lab.pods()[0]["metadata"]["name"]
    assert pod.encode() in kubectl("get", f"--raw=/api/v1/namespaces/default/pods/{pod}/proxy/")
    assert b"Hello from web-" in kubectl("get", "--raw=/api/v1/namespaces/default/services/web:80/proxy/?a=b")
    assert b"has no port" in kubectl("get", "--raw=/api/v1/namespaces/default/services/web:81/proxy/", code=1)


def test_the_permission_for_proxy_does_not_reach_the_loopback_of_a_pod(kubectl):
    kubectl("create", "role", "proxy", "--verb=get", "--resource=pods/proxy")
    kubectl("create", "rolebinding", "proxy", "--role=proxy", "--user=ada")
    kubectl("exec", "echo", "--", "sh", "-c", "httpd -h /etc -p 127.0.0.1:7001 && httpd -h /etc -p $(hostname -i):7002")
    inside, outside = (f"--raw=/api/v1/namespaces/default/pods/echo:{port}/proxy/hosts" for port in (7001, 7002))
    assert kubectl("get", outside, "--as=ada") == kubectl("get", outside) == kubectl("get", inside)
    assert b"refused" in kubectl("get", inside, "--as=ada", code=1)


async def test_logs_and_exec_over_the_first_protocols_of_websockets(kubectl):
    async def read(path, protocol):
        async with session.ws_connect(
            f"http://{address}/api/v1/namespaces/default/pods/echo/{path}", protocols=[protocol]
        ) as opened:
            return [message.data async for message in opened]

    with kubectl.running("proxy", "--port=0", "--reject-paths=^$") as proxy:
        address = proxy.stdout.readline().split()[-1].decode()
        async with aiohttp.ClientSession() as session:
            assert b"".join(await read("log", "binary.k8s.io")).startswith(b"hello\n")
            assert await read("exec?command=echo&stdout=1", "channel.k8s.io") == [b"\1", b"\1\n"]
            assert (await read("exec?command=false&stdout=1", "channel.k8s.io"))[-1].startswith(b"\3command terminated")


def test_usage_is_shown(kubectl):
    eventually_sync(lambda: kubectl.start("top", "pod", "echo").communicate()[0].count(b"Mi"), 100)
    assert b"n1" in kubectl("top", "nodes")


def test_pods_reach_the_addon_while_it_is_on(kubectl):
    lab = kubectl.lab
    [node], authority = lab.lab.nodes, str(lab.lab.pki / "ca.crt")
    lab.steer("addons", "enable", "kube-api", "--name", lab.name)
    kubectl("create", "rolebinding", "view", "--clusterrole=view", "--serviceaccount=default:default")
    said = kubectl(
        "run",
        "env",
        "--image=steersman.local/busybox:1",
        "--rm",
        "-qi",
        "--restart=Never",
        "--",
        "sh",
        "-c",
        "read a; env",
        stdin=b"\n",
    )
    assert {b"KUBERNETES_SERVICE_PORT=443", b"KUBERNETES_SERVICE_PORT_GRPC=6443"} <= set(said.split())
    token = kubectl("exec", "echo", "--", "cat", "/var/run/secrets/kubernetes.io/serviceaccount/token").decode()
    inside = [str(program("kubectl")), "--server=https://10.96.0.1", "--tls-server-name=kubernetes.default.svc"]
    inside += [
        f"--certificate-authority={authority}",
        f"--token={token}",
        f"--cache-dir={lab.folder / 'cache'}",
        "--kubeconfig=/dev/null",
    ]
    eventually_sync(lambda: lab.inside(node, *inside, "get", "pod/echo").code == 0, 60)
    assert "Forbidden" in lab.inside(node, *inside, "get", "secrets").err
    assert lab.inside(node, sys.executable, "-c", RELEASED, authority, token).out == "echo\n"

    lab.steer("addons", "disable", "kube-api", "--name", lab.name)
    assert [port["name"] for port in lab.json("service", "kubernetes")["spec"]["ports"]] == ["grpc"]


def test_monitoring_needs_a_token_with_the_permission(kubectl):
    lab = kubectl.lab
    [node] = lab.lab.nodes
    lab.steer("create", "serviceaccount", "scraper")
    token = lab.steer("create", "token", "scraper").strip()

    def get(path, *options):
        words = ["curl", "-s", "--noproxy", "*", "--cacert", lab.lab.pki / "ca.crt", "-w%{http_code}", *options]
        said = lab.inside(node, *words, f"https://{node.address}:10250{path}").out
        return int(said[-3:]), said[:-3]

    bearer = ("--oauth2-bearer", token)
    assert [get("/metrics", *each)[0] for each in ((), ("--oauth2-bearer", "x"), bearer)] == [401, 401, 403]
    scraper = "--as=system:serviceaccount:default:scraper"
    assert b"Forbidden" in kubectl("get", scraper, "--raw=/metrics", code=1)
    lab.steer(
        "create", "clusterrolebinding", "scraper", "--clusterrole=system:monitoring", "--serviceaccount=default:scraper"
    )
    eventually_sync(lambda: 'kubelet_node_name{node="n1"}' in get("/metrics", *bearer)[1], 30)
    for path in ("/metrics/cadvisor", "/metrics/resource", "/metrics/probes?a=b"):
        assert 'pod="web-' in get(path, *bearer)[1]
    assert [get(path, *bearer)[0] for path in ("/stats/summary", "/pods", "/metrics/none")] == [403, 403, 404]
    assert get("/metrics", "-XPOST", *bearer)[0] == 405
    assert get("/healthz", "--cert", lab.lab.pki / "admin.pem") == (200, "ok")
    assert b"apiserver_calls_total" in kubectl("get", scraper, "--raw=/metrics")

    proxy = "--raw=/api/v1/nodes/n1:10250/proxy"
    assert b"Forbidden" in kubectl("get", scraper, f"{proxy}/metrics", code=1)
    assert b"NotFound" in kubectl("get", f"{proxy}/none", code=1)
    summary = json.loads(kubectl("get", f"{proxy}/stats/summary"))
    [echo] = [pod for pod in summary["pods"] if pod["podRef"]["name"] == "echo"]
    assert 0 < echo["containers"][0]["memory"]["workingSetBytes"] < summary["node"]["memory"]["workingSetBytes"]


def test_a_log_collector_finds_the_logs_below_var_log(kubectl):
    script = (
        "grep hello /var/log/containers/echo_default_echo-*.log && grep hello /var/log/pods/default_echo_*/echo/0.log"
    )
    container = {"name": "main", "image": "steersman.local/busybox:1", "command": ["sh", "-c", script]}
    container["volumeMounts"] = [{"name": "logs", "mountPath": "/var/log", "readOnly": True}]
    spec = {"containers": [container], "volumes": [{"name": "logs", "hostPath": {"path": "/var/log"}}]}
    pod = {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": "collector"},
        "spec": {**spec, "restartPolicy": "Never"},
    }
    kubectl.lab.steer("apply", "-f-", stdin=json.dumps(pod))
    kubectl("wait", "pod/collector", "--for=jsonpath={.status.phase}=Succeeded", "--timeout=100s")
