"""The cluster of compose/compose.yaml: its images are built from this tree, and a Service answers.

`./dev test-compose` runs it. Where no registry for images can be reached, Debian's installer makes the base image. The
containers run in a network namespace without a way out.
"""

from __future__ import annotations

import json
import os
import re
import secrets
import shutil
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import pytest

from tests.support.eventually import eventually_sync

pytestmark = [pytest.mark.root, pytest.mark.long, pytest.mark.compose, pytest.mark.timeout(1200)]

ROOT = Path(__file__).resolve().parent.parent.parent
BASE = "steersman/base"
# By the number of their bit.
CAPABILITIES = (
    *("CHOWN", "DAC_OVERRIDE", "DAC_READ_SEARCH", "FOWNER", "FSETID", "KILL", "SETGID", "SETUID", "SETPCAP"),
    *("LINUX_IMMUTABLE", "NET_BIND_SERVICE", "NET_BROADCAST", "NET_ADMIN", "NET_RAW", "IPC_LOCK", "IPC_OWNER"),
    *("SYS_MODULE", "SYS_RAWIO", "SYS_CHROOT", "SYS_PTRACE", "SYS_PACCT", "SYS_ADMIN", "SYS_BOOT", "SYS_NICE"),
    *("SYS_RESOURCE", "SYS_TIME", "SYS_TTY_CONFIG", "MKNOD", "LEASE", "AUDIT_WRITE", "AUDIT_CONTROL", "SETFCAP"),
)
# These commands do what `privileged` does, for machines whose root lacks a capability and so may not give all of them.
WRITABLE = (
    "for path in /proc/sys /proc/bus /proc/fs /proc/irq; do umount $$path || true; done; mount -o remount,rw /sys"
)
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


@dataclass(frozen=True)
class Docker:
    """A Docker daemon of the test's own."""

    folder: Path
    options: Sequence[str] = ()

    @property
    def environment(self) -> Mapping[str, str]:
        return {
            **os.environ,
            "DOCKER_HOST": f"unix://{self.folder}/docker.sock",
            "DOCKER_BUILDKIT": "0",
            "COMPOSE_DOCKER_CLI_BUILD": "0",
            "STEERSMAN_BUILD_NETWORK": "host",
            "STEERSMAN_BASE_IMAGE": BASE,
        }

    def run(self, *command: str, timeout_s: float = 600) -> str:
        done = subprocess.run(
            command, capture_output=True, text=True, env=self.environment, cwd=ROOT / "compose", timeout=timeout_s
        )
        assert done.returncode == 0, f"{command}\n{done.stdout[-3000:]}\n{done.stderr[-3000:]}"
        return done.stdout

    def compose(self, *words: str) -> str:
        return self.run("docker-compose", *self.options, *words)

    @contextmanager
    def running(self, *prefix: str, flags: Sequence[str] = ()) -> Iterator[None]:
        """Run the daemon; `prefix` is put before its command."""
        places = [f"--data-root={self.folder}/data", f"--exec-root={self.folder}/run", f"--pidfile={self.folder}/pid"]
        with (self.folder / "log").open("a") as log:
            daemon = subprocess.Popen(
                [*prefix, "dockerd", *places, f"--host=unix://{self.folder}/docker.sock", *flags],
                stdout=log,
                stderr=log,
                stdin=subprocess.DEVNULL,
            )
        try:

            def answers() -> bool:
                asked = subprocess.run(["docker", "version"], capture_output=True, env=self.environment, check=False)
                return asked.returncode == 0

            eventually_sync(answers, 60)
            yield
        finally:
            daemon.terminate()
            daemon.wait(60)


def node_settings() -> str | None:
    """Return settings for nodes on a machine whose root lacks capabilities; None if it has all of them."""
    status = Path("/proc/self/status").read_text()
    [bounding] = re.findall(r"CapBnd:\s*(\w+)", status)
    held = [name for number, name in enumerate(CAPABILITIES) if int(bounding, 16) >> number & 1]
    if len(held) == len(CAPABILITIES):
        return None
    node = {
        "privileged": False,
        "cap_add": held,
        "security_opt": ["seccomp:unconfined"],
        "volumes": ["/sys/fs/cgroup:/sys/fs/cgroup"],
        "command": [
            f"{WRITABLE}; exec python -m lab.compose.node --certificates=/etc/steersman --cluster-cidr=10.244.0.0/16"
        ],
    }
    return json.dumps({"services": {"n1": node, "n2": node}})


@pytest.fixture
def docker(tmp_path: Path) -> Iterator[Docker]:
    """A Docker daemon with the images of this tree, in a network namespace without a way out."""
    files = ["--file", "compose.yaml"]
    if settings := node_settings():
        override = tmp_path / "nodes.json"
        override.write_text(settings)
        files += ["--file", str(override)]
    made = Docker(tmp_path, files)
    namespace = f"compose-{secrets.token_hex(3)}"
    try:
        # The package managers in the images use this machine's network, which the daemon leaves as it is.
        with made.running(flags=("--bridge=none", "--iptables=false", "--ip6tables=false")):
            root = tmp_path / "debian"
            subprocess.run(["sh", "tools/debian_root.sh", str(root)], cwd=ROOT, check=True)
            variable = f"ENV PIP_CERT={os.environ.get('PIP_CERT', '')}"
            pack = f"tar -C {root} -c . | docker import --change '{variable}' - {BASE}"
            made.run("sh", "-c", pack)
            made.compose("--profile", "tools", "build")
        subprocess.run(["ip", "netns", "add", namespace], check=True)
        subprocess.run(["ip", "-n", namespace, "link", "set", "lo", "up"], check=True)
        with made.running("nsenter", f"--net=/run/netns/{namespace}"):
            try:
                yield made
            finally:
                made.compose("down", "--volumes", "--timeout", "2")
    finally:
        subprocess.run(["ip", "netns", "delete", namespace], check=False, capture_output=True)
        subprocess.run(["umount", tmp_path / "run" / "netns" / "default"], check=False, capture_output=True)
        for large in ("data", "debian"):
            shutil.rmtree(tmp_path / large, ignore_errors=True)


def rest_user(docker: Docker, tool) -> str:
    """Return the user as whom the REST API takes a service account's token on a node; empty if it does not answer."""
    token = tool("create", "token", "default").strip()
    return docker.compose("exec", "-T", "n1", "python", "-c", REVIEW, token).strip()


def test_a_service_answers_also_after_containers_were_lost(docker: Docker) -> None:
    docker.compose("up", "--detach")

    def tool(*words: str) -> str:
        """Return what `steer` prints; nothing while no apiserver answers."""
        command = ("docker-compose", *docker.options, "run", "--rm", "steer", *words)
        return subprocess.run(
            command, capture_output=True, text=True, env=docker.environment, cwd=ROOT / "compose", check=False
        ).stdout

    eventually_sync(lambda: len(re.findall(r"^n\d +Ready ", tool("get", "nodes"), re.M)) == 2, 120)
    assert set(re.findall(r"Hello from \S+ on (n\d)", docker.compose("run", "--rm", "demo"))) <= {"n1", "n2"}
    assert "enabled" in tool("addons", "enable", "kube-api")
    eventually_sync(lambda: rest_user(docker, tool) == "system:serviceaccount:default:default", 60)
    assert "n1/nodeagent.pem renewed" in tool("certificates", "renew")
    # One member of the store and one apiserver are not missed, and the pods of a lost node run elsewhere.
    docker.compose("stop", "--timeout", "1", "store1", "apiserver1", "n2")
    eventually_sync(lambda: tool("get", "pods", "-o", "wide").count(" n1 ") == 3, 120)
    assert set(re.findall(r"Hello from \S+ on (n\d)", docker.compose("run", "--rm", "demo"))) == {"n1"}
    eventually_sync(lambda: rest_user(docker, tool) == "system:serviceaccount:default:default", 60)
    assert "disabled" in tool("addons", "disable", "kube-api")
    eventually_sync(lambda: "addons.kube_api" not in docker.compose("top", "apiserver2"), 60)
