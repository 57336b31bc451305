"""A machine behind an HTTP proxy, with a drop-in for containerd, and its data where overlayfs cannot write."""

import base64
import json
import sys

import pytest

from tests.host.computers import computers
from tests.support.eventually import eventually_sync

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.timeout(600)]

BUSYBOX = "steersman.local/busybox:1"
# Records the requests, and forwards none.
PROXY = """
import socket, sys, threading
def serve(server):
    while True:
        with server.accept()[0] as client, open(sys.argv[1], "ab", 0) as log:
            log.write(client.recv(65536))
            client.sendall(b"HTTP/1.1 403 Forbidden\\r\\n\\r\\n")
threading.Thread(target=serve, args=[socket.create_server(("127.0.0.1", 3128))], daemon=True).start()
sys.stdin.read()
"""
SHELL = "export http_proxy='http://ann:s3cret@#$@127.0.0.1:3128'; export https_proxy=$http_proxy"
DROP_IN = """
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.gpu]
runtime_type = "io.containerd.runc.v2"
options.BinaryName = "/run/gpu-runtime"
"""


def sh(machine, script, code=0):
    prelude = f"unset HTTP_PROXY HTTPS_PROXY NO_PROXY no_proxy; {SHELL}; alias steer={machine.steer_path}"
    done = machine.run("sh", "-ec", f"{prelude}\n{script}", timeout_s=400)
    assert done.code == code, done.out + done.err
    return done.out + done.err


@pytest.fixture(scope="module")
def machine(tmp_path_factory):
    with computers(tmp_path_factory.mktemp("settings"), "proxied") as (made,):
        (made.folder / "requests").touch()
        with made.start(sys.executable, "-c", PROXY, str(made.folder / "requests")):
            said = sh(
                made,
                f"""
                cd {made.folder}; mkdir l u w /etc/steersman/containerd.d
                mount -t overlay overlay -o lowerdir=l,upperdir=u,workdir=w /var/lib/steersman
                printf '#!/bin/sh\\necho "$@" >>/run/gpu-calls\\nexec runc "$@"' >/run/gpu-runtime
                chmod +x /run/gpu-runtime
                echo '{DROP_IN}' >/etc/steersman/containerd.d/gpu.toml
                steer init --patient --addons ingress
                """,
            )
            assert "snapshotter native" in said and "through the proxy 127.0.0.1:3128" in said and "s3cret" not in said
            yield made


def create(machine, name, kind="Pod", version="v1", **fields):
    manifest = {"apiVersion": version, "kind": kind, "metadata": {"name": name}, **fields}
    sh(machine, f"echo '{json.dumps(manifest)}' | steer apply -f -")


def pull(machine, name, credentials):
    create(machine, name, spec={"containers": [{"name": "c", "image": f"{name}.test/app:1"}]})
    wanted = (f"CONNECT {name}.test:443", base64.b64encode(credentials.encode()).decode())
    eventually_sync(lambda: all(each in (machine.folder / "requests").read_text() for each in wanted), 60)


def has_proxy(machine, command):
    return "s3cret" in machine.run("sh", "-c", f"cat /proc/$(pgrep -of '{command}')/environ").out


def test_only_calls_to_the_outside_use_the_proxy_and_only_root_can_read_its_password(machine):
    pull(machine, "first", "ann:s3cret@#$")
    assert has_proxy(machine, "m addons.ingress")
    assert not has_proxy(machine, "host.services.supervisord")
    sh(machine, f"steer store member list; steer backup --name steersman {machine.folder}/backup")
    assert machine.address not in (machine.folder / "requests").read_text()
    assert "s3cret" not in sh(machine, "steer get pods,configmaps,daemonsets,events -A -o yaml")
    assert not sh(machine, "find /etc/steersman /var/lib/steersman -type f -perm /044 -exec grep -l s3cret {} + || :")


@pytest.mark.parametrize("command", ["restart", "recover"])
def test_a_broken_drop_in_stops_no_service(machine, command):
    processes = "pgrep -P $(cat /var/lib/steersman/machine/supervisord.pid)"
    before = sh(machine, processes)
    file = "/etc/steersman/containerd.d/wrong.toml"
    said = sh(machine, f"trap 'rm {file}' EXIT; echo 'oom_score = \"low\"' >{file}; steer {command}", code=1)
    assert f"{file}:1: oom_score" in said
    assert sh(machine, processes) == before


def test_a_change_reaches_containerd_although_the_first_attempt_failed(machine):
    file = "/var/lib/steersman/machine/supervisor.conf"
    sh(machine, "echo HTTPS_PROXY=eve:later@127.0.0.1:3128 >/etc/steersman/proxy.env")
    sh(machine, f"mount --bind -o ro {file} {file}; trap 'umount {file}' EXIT; steer start", code=1)
    assert "started containerd" in sh(machine, "steer start")
    pull(machine, "retried", "eve:later")
    assert "already running" in sh(machine, "steer start")


def test_a_restart_applies_another_proxy_and_keeps_the_runtime_and_the_snapshotter(machine):
    sh(machine, "echo HTTPS_PROXY=bob:new@127.0.0.1:3128 >/etc/steersman/proxy.env; steer restart")
    pull(machine, "second", "bob:new")
    create(machine, "gpu", "RuntimeClass", "node.k8s.io/v1", handler="gpu")
    mounts = [{"name": "image", "mountPath": "/image"}]
    container = {"name": "c", "image": BUSYBOX, "command": ["sleep", "999"], "volumeMounts": mounts}
    volumes = [{"name": "image", "image": {"reference": BUSYBOX}}]
    create(machine, "trainer", spec={"runtimeClassName": "gpu", "containers": [container], "volumes": volumes})
    sh(machine, "steer wait pod/trainer --for condition=Ready --timeout 120s || ! steer describe pod trainer")
    sh(machine, "grep -w create /run/gpu-calls")
    assert "proxy" not in sh(machine, "steer exec trainer -- /image/bin/env").lower()
