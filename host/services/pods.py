"""The services of a control plane as static pods, which the node agent runs.

The programs are those of this computer, whose folders the containers get, so no image has to be built or pulled.
"""

from __future__ import annotations

import json
import sys
import time
from collections.abc import Iterable, Sequence
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from steersman._base import atomic_file, formats
from steersman.core.v1.pod_pb2 import Pod
from typing_extensions import override

from host.deadline import Deadline
from host.machine import Machine
from host.runtime import images
from host.services import readiness
from host.services.manager import ServiceManager
from host.services.program import Program, ProgramState
from host.subprocesses import CommandFailed, run

NAMESPACE = "kube-system"
# All others run the pods, or have to work before there are pods.
INSIDE = frozenset({"store", "apiserver", "scheduler", "controllers", "cloud-provider", "cloud-controllers"})
PREFIX = "steersman-"
IMPORT_S, START_S = 60.0, 60.0
END_S = 10.0
POD_GRACE_S = 30.0
SYSTEM_FOLDERS = tuple(Path(f"/{name}") for name in ("bin", "etc", "lib", "lib64", "sbin", "usr"))
CRITICAL = "system-node-critical"
CRITICAL_PRIORITY = 2_000_001_000


class PodServices(ServiceManager):
    """Runs the control plane of this computer as pods, and everything else with another service manager.

    Attributes:
        writable: folders that the services write to.
    """

    def __init__(
        self,
        machine: Machine,
        outside: ServiceManager,
        manifests: Path,
        writable: Sequence[Path],
        *,
        is_self_hosted: bool = False,
    ) -> None:
        """Create it.

        Args:
            machine: the machine.
            outside: runs the services that are no pods.
            manifests: folder of the manifests of static pods.
            writable: folders that the services write to.
            is_self_hosted: whether the cluster itself takes the control plane over (`host.self_hosting`).
        """
        self._machine = machine
        self._outside = outside
        self._manifests = manifests
        self.writable = writable
        self._is_self_hosted = is_self_hosted
        kind = "pods of the cluster" if is_self_hosted else "static pods"
        self.name = f"{outside.name}, and the control plane as {kind}"

    @override
    def apply(self, programs: Sequence[Program], *, log_level: str) -> list[str]:
        changed = self._outside.apply([each for each in programs if each.name not in INSIDE], log_level=log_level)
        handed_over = self.handed_over()
        inside = [each for each in programs if each.name in INSIDE and each.name not in handed_over]
        if inside:
            # The pods never pull their image.
            readiness.import_images(self._machine, Deadline(IMPORT_S))
        atomic_file.make_directory(self._manifests, 0o700)
        for name in sorted(self._static() - {each.name for each in inside}):
            atomic_file.remove(self._file(name))
            changed.append(name)
        for program in inside:
            command = launcher(program.name) if self._is_self_hosted else program.nice_words(log_level)
            pod = manifest(program, command, mounted_folders(), self.writable)
            file = self._file(program.name)
            known = json.loads(file.read_text()) if file.exists() else None
            if known is None or known["spec"] != pod["spec"]:
                _replace(file, pod)
                changed.append(program.name)
        return changed

    @override
    def restart(self, service: str) -> None:
        if service not in INSIDE:
            self._outside.restart(service)
            return
        container, before = self._running(service)
        if service in self._static():
            pod = json.loads(self._file(service).read_text())
            pod["metadata"]["annotations"] = {"steersman.io/restarted-at": datetime.now(UTC).isoformat()}
            # A changed manifest is another pod.
            _replace(self._file(service), pod)
        elif container:
            # The cluster cannot replace a pod without this very service; the node agent can start its container again.
            self._ctr("tasks", "kill", "--signal", "SIGTERM", container)
        deadline = Deadline(START_S)
        while self._running(service)[1] in (before, 0):
            if deadline.has_passed():
                raise CommandFailed(
                    ["restart", service], f"its pod did not start again within {deadline.waited_s:.0f} s"
                )
            time.sleep(0.1)

    @override
    def states(self) -> list[ProgramState]:
        return [*self._outside.states(), *map(self._state, sorted(self._static() | self.handed_over()))]

    @override
    def last_words(self, service: str) -> str:
        if service not in INSIDE:
            return self._outside.last_words(service)
        pods = f"{NAMESPACE}_{PREFIX}{service}-*/{service}/*.log"
        logs = sorted((self._machine.home / "nodeagent" / "logs").glob(pods), key=lambda path: path.stat().st_mtime)
        lines = logs[-1].read_text(errors="replace").splitlines() if logs else []
        # Time, stream and tag come before each line.
        return lines[-1].split(" ", 3)[-1] if lines else ""

    @override
    def logs_command(self, service: str) -> str:
        if service not in INSIDE:
            return self._outside.logs_command(service)
        if service in self._static():
            return f"steer logs -n {NAMESPACE} {PREFIX}{service}-{self._machine.name}"
        return f"steer logs -n {NAMESPACE} -l component={service}"

    @override
    def remove(self) -> None:
        self.drop_manifests()
        self._outside.remove()

    def drop_manifests(self) -> None:
        """Let the node agent end the static pods of the control plane."""
        for name in self._static():
            atomic_file.remove(self._file(name))

    def wait_for_static_pods(self) -> None:
        """Wait until the static pods without a manifest have ended. Raises CommandFailed."""
        deadline = Deadline(START_S)
        pods = [f"{PREFIX}{service}-{self._machine.name}" for service in INSIDE - self._static()]
        selectors = [f'labels."io.kubernetes.pod.name"=={pod}' for pod in pods]
        while containers := set(self._ctr("containers", "list", "--quiet", *selectors).split()):
            tasks = [line.split() for line in self._ctr("tasks", "list").splitlines()[1:]]
            if not any(name in containers and state == "RUNNING" for name, _, state in tasks):
                return
            if deadline.has_passed():
                raise CommandFailed(
                    ["pivot"], f"a static pod of the control plane did not end within {deadline.waited_s:.0f} s"
                )
            time.sleep(0.1)

    def _file(self, service: str) -> Path:
        return self._manifests / f"{PREFIX}{service}.json"

    def _static(self) -> set[str]:
        """Return the services that have manifests. Other files are the administrator's."""
        return {path.stem.removeprefix(PREFIX) for path in self._manifests.glob(f"{PREFIX}*.json")}

    def handed_over(self) -> set[str]:
        """Return the services that are pods of the cluster, which the node agent starts without a manifest."""
        root = self._machine.home / "nodeagent"
        formats.check_directory(root, formats.CHECKPOINTS)
        checkpoints = (root / "checkpoints").glob("*.pod")
        pods = (Pod.FromString(file.read_bytes()) for file in checkpoints)
        return {pod.metadata.labels.get("component", "") for pod in pods} & INSIDE

    def _state(self, service: str) -> ProgramState:
        _, pid = self._running(service)
        since = Path(f"/proc/{pid}").stat().st_mtime if pid and Path(f"/proc/{pid}").exists() else 0.0
        return ProgramState(service, "RUNNING" if pid else "WAITING", pid, since, is_failing=not pid)

    def _running(self, service: str) -> tuple[str, int]:
        """Return the ID of a service's container and its first process; "" and 0 if none runs."""
        labels = {"pod.namespace": NAMESPACE, "container.name": service}
        selector = ",".join(f'labels."io.kubernetes.{key}"=={value}' for key, value in labels.items())
        try:
            containers = self._ctr("containers", "list", "--quiet", selector).split()
            tasks = [line.split() for line in self._ctr("tasks", "list").splitlines()[1:]]
        except CommandFailed:
            return "", 0
        return next(
            ((name, int(pid)) for name, pid, state in tasks if name in containers and state == "RUNNING"), ("", 0)
        )

    def _ctr(self, *words: str) -> str:
        return _ctr(self._machine, *words)


def _ctr(machine: Machine, *words: str) -> str:
    return run("ctr", "--address", machine.containerd_socket, "--namespace", "k8s.io", *words)


def end_containers(machine: Machine, services: Iterable[str]) -> None:
    """End the containers of these services while the node agent is stopped. Raises CommandFailed."""
    labels = f'labels."io.kubernetes.pod.namespace"=={NAMESPACE},labels."io.kubernetes.container.name"'
    containers = set(
        _ctr(machine, "containers", "list", "--quiet", *(f"{labels}=={each}" for each in services)).split()
    )
    _end(machine, containers, END_S)


def end_all_containers(machine: Machine) -> None:
    """End the containers of all pods while the node agent is stopped. Raises CommandFailed."""
    listed = _ctr(machine, "containers", "list", "--quiet", 'labels."io.cri-containerd.kind"==container')
    _end(machine, set(listed.split()), POD_GRACE_S)


def _end(machine: Machine, containers: set[str], grace_s: float) -> None:
    def running() -> list[str]:
        tasks = [line.split() for line in _ctr(machine, "tasks", "list").splitlines()[1:]]
        return [name for name, _, state in tasks if name in containers and state == "RUNNING"]

    for signal in ("SIGTERM", "SIGKILL"):
        for container in running():
            # It may have ended meanwhile.
            with suppress(CommandFailed):
                _ctr(machine, "tasks", "kill", "--signal", signal, container)
        deadline = Deadline(grace_s)
        while not deadline.has_passed():
            if not running():
                return
            time.sleep(0.1)
    raise CommandFailed(["ctr", "tasks", "kill"], f"the containers {', '.join(running())} do not end")


# For addons with the strategy Recreate, which would otherwise wait five minutes for an unreachable node.
QUICK_FAILOVER = {
    "key": "node.kubernetes.io/unreachable",
    "operator": "Exists",
    "effect": "NoExecute",
    "tolerationSeconds": 10,
}


def mounted_folders() -> list[Path]:
    """Return the folders that the programs of this computer need, without those inside of others."""
    python = [Path(each).resolve() for each in (sys.prefix, sys.base_prefix, *sys.path) if Path(each).is_dir()]
    found: list[Path] = []
    for folder in sorted({*SYSTEM_FOLDERS, *python} - {Path("/")}):
        if folder.is_dir() and not any(folder.is_relative_to(each) for each in found):
            found.append(folder)
    return found


def launcher(service: str) -> list[str]:
    """Return the command that runs a service with the settings of whichever machine it is on."""
    return [sys.executable, "-m", "host.services.run", service]


def manifest(program: Program, command: list[str], folders: Sequence[Path], writable: Sequence[Path]) -> dict[str, Any]:
    """Return the static pod of a service, with these folders of the computer."""
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": f"{PREFIX}{program.name}",
            "namespace": NAMESPACE,
            "labels": {"component": program.name, "tier": "control-plane"},
        },
        # The apiserver sets the priority of other pods.
        "spec": {"priority": CRITICAL_PRIORITY, **pod_spec(program, command, folders, writable)},
    }


def pod_spec(program: Program, command: list[str], folders: Sequence[Path], writable: Sequence[Path]) -> dict[str, Any]:
    """Return the spec of a service's pod, with these folders of the computer."""
    mounts = [(folder, True) for folder in folders] + [(folder, False) for folder in writable]
    return {
        "hostNetwork": True,
        "priorityClassName": CRITICAL,
        "terminationGracePeriodSeconds": program.stop_wait_s,
        "containers": [
            {
                "name": program.name,
                "image": images.BUSYBOX,
                "imagePullPolicy": "Never",
                "command": command,
                "resources": {"requests": {"cpu": "100m", "memory": "64Mi"}},
                "volumeMounts": [
                    {"name": f"folder-{number}", "mountPath": str(folder), "readOnly": is_read_only}
                    for number, (folder, is_read_only) in enumerate(mounts)
                ],
            }
        ],
        "volumes": [
            {"name": f"folder-{number}", "hostPath": {"path": str(folder)}} for number, (folder, _) in enumerate(mounts)
        ],
    }


def _replace(file: Path, pod: dict[str, Any]) -> None:
    atomic_file.write(file, json.dumps(pod, indent=2))
