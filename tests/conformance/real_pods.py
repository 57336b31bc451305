"""Pods with real containers: short descriptions of them, and what the tests ask of them."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from typing import Any

from steersman import errors
from steersman.core.v1 import ContainerStatus, Pod
from steersman.messages.codec import decode
from steersman.rules.conditions import FINISHED
from steersman.sync import Api
from steersman.until import condition, deleted

IMAGE = "steersman.local/busybox:1"
WAIT_S = 180
IDLE = "exec sleep 1000000"
FOREVER = f"; {IDLE}"


def container(script: str, name: str = "main", **fields: Any) -> dict[str, Any]:
    """Return a container that runs a shell script."""
    return {"name": name, "image": IMAGE, "command": ["sh", "-c", script], **fields}


def pod(name: str, *containers: dict[str, Any], **spec: Any) -> Pod:
    """Return a pod with the label `app` that is killed without a grace period, unless its spec says otherwise."""
    metadata = {"name": name, "namespace": "default", "labels": {"app": name}, **spec.pop("metadata", {})}
    return decode(
        Pod, {"metadata": metadata, "spec": {"terminationGracePeriodSeconds": 0, "containers": [*containers], **spec}}
    )


class RealPods:
    """The pods that tests create; `delete_all` deletes them."""

    def __init__(self, api: Api) -> None:
        self.api = api
        self._names: list[str] = []

    def create(self, *pods: Pod) -> None:
        """Create pods, which start in parallel."""
        for each in pods:
            self._names.append(each.metadata.name)
            self.api.pods.create(each)

    def wait(self, name: str, until: Callable[[Any], bool]) -> Pod:
        """Wait until a pod is in a state; return it."""
        found = self.api.pods.wait(name, lambda each: each is not None and until(each), timeout_s=WAIT_S)
        assert found is not None
        return found

    def ready(self, name: str) -> Pod:
        """Wait until a pod is ready; return it."""
        return self.wait(name, condition("Ready"))

    def ended(self, name: str) -> Pod:
        """Wait until a pod has succeeded or failed; return it."""
        return self.wait(name, lambda found: found.status.phase in FINISHED)

    def log(self, name: str, container: str = "") -> str:
        """Return the output of a container, without its last newline."""
        return "\n".join(self.api.pods.logs(name, container=container))

    def run(self, name: str, *command: str, container: str = "") -> str:
        """Run a command in a container; return its output."""
        done = self.api.pods.exec(name, command, container=container, timeout_s=WAIT_S)
        return (done.stdout + done.stderr).decode()

    def delete(self, name: str) -> None:
        """Delete a pod and wait until it is deleted."""
        self.api.pods.delete(name)
        self.api.pods.wait(name, deleted(), timeout_s=WAIT_S)

    def delete_all(self) -> None:
        """Delete the created pods that still exist."""
        for name in self._names:
            with suppress(errors.NotFound):
                self.api.pods.delete(name, grace_period_s=0)


def main_status(found: Pod) -> ContainerStatus:
    """Return the status of a pod's first container."""
    return found.status.container_statuses[0]
