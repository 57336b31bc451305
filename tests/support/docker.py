"""A Docker daemon with the images of compose/, in a network namespace without a way out.

Where no registry for images can be reached, Debian's installer makes the base image.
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

import yaml

from tests.support.eventually import eventually_sync
from tests.support.steer_command import Done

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


@dataclass(frozen=True)
class Docker:
    """A Docker daemon of the test's own."""

    folder: Path
    options: Sequence[str]
    namespace: str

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

    def steer(self, *words: str, stdin: str = "") -> Done:
        command = ("docker-compose", *self.options, "run", "--rm", "-T", "steer", *words)
        done = subprocess.run(
            command,
            input=stdin,
            capture_output=True,
            text=True,
            env=self.environment,
            cwd=ROOT / "compose",
            check=False,
        )
        return Done(done.returncode, done.stdout, done.stderr)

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


def node_settings(services: Mapping) -> str | None:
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
    }
    nodes = {name: node | {"command": [f"{WRITABLE}; {services[name]['command'][0]}"]} for name in ("n1", "n2")}
    return json.dumps({"services": nodes})


@contextmanager
def daemon_with_images(tmp_path: Path, file: Path = ROOT / "compose" / "compose.yaml") -> Iterator[Docker]:
    """Build the images of a Compose file, and run a daemon that has them."""
    files = ["--project-directory", str(ROOT / "compose"), "--file", str(file)]
    if settings := node_settings(yaml.safe_load(file.read_text())["services"]):
        override = tmp_path / "nodes.json"
        override.write_text(settings)
        files += ["--file", str(override)]
    namespace = f"compose-{secrets.token_hex(3)}"
    made = Docker(tmp_path, files, namespace)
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
