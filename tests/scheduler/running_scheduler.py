"""`python -m scheduler` as a process of a test, and the state of the pods that it schedules."""

from __future__ import annotations

import asyncio
import signal
import sys
from pathlib import Path
from typing import Any

import grpc
from steersman.client import Api
from steersman.core.v1 import PodCondition
from steersman.scheduler.v1 import ExplainRequest, ExplainResponse
from steersman.server.tls import channel_credentials
from steersman.testing import ControlPlane

from tests.support.eventually import eventually
from tests.support.identity import create_identity


class RunningScheduler:
    """A scheduler process with its own log, socket and certificates.

    Attributes:
        tls: certificates that the scheduler serves with, and presents to extenders.
    """

    def __init__(self, plane: ControlPlane, folder: Path, name: str = "scheduler", *flags: str) -> None:
        self.log = folder / f"{name}.log"
        self.tls = create_identity(folder, name)
        self._name = name
        self._socket = f"unix:{folder / name}.sock"
        self._arguments = [
            *["--config", str(plane.configuration("system:kube-scheduler")), "--bind-address", self._socket],
            *["--metrics-address", "", "--tls-cert-file", str(self.tls.certificate), "--log-level", "debug"],
            *["--tls-private-key-file", str(self.tls.key), "--client-ca-file", str(self.tls.authority), *flags],
        ]
        self._process: asyncio.subprocess.Process | None = None

    async def start(self) -> None:
        with self.log.open("a") as log:
            self._process = await asyncio.create_subprocess_exec(
                sys.executable, "-m", "scheduler", *self._arguments, stderr=log
            )

    async def end(self, signum: signal.Signals) -> int:
        """Send a signal, wait for the process, and return its exit status."""
        assert self._process is not None
        if self._process.returncode is None:
            self._process.send_signal(signum)
        return await self._process.wait()

    async def explain(self, request: ExplainRequest) -> ExplainResponse:
        credentials = channel_credentials(self.tls.authority, self.tls.certificate, self.tls.key)
        options = [("grpc.ssl_target_name_override", self._name)]
        async with grpc.aio.secure_channel(self._socket, credentials, options=options) as channel:
            call: Any = channel.unary_unary(
                "/steersman.scheduler.v1.Scheduler/Explain",
                request_serializer=ExplainRequest.SerializeToString,
                response_deserializer=ExplainResponse.FromString,
            )
            answer: ExplainResponse = await call(request, wait_for_ready=True)
            return answer


async def node_of(api: Api, name: str) -> str:
    """Return the name of a pod's node; empty if the pod is not bound."""
    return (await api.pods.get(name)).spec.node_name


async def scheduled_condition(api: Api, name: str) -> PodCondition | None:
    """Return a pod's PodScheduled condition."""
    conditions = (await api.pods.get(name)).status.conditions
    return next((condition for condition in conditions if condition.type == "PodScheduled"), None)


async def wait_for_bindings(api: Api, count: int) -> dict[str, str]:
    """Wait until `count` pods are bound; return their nodes by pod name."""

    async def bindings() -> dict[str, str] | None:
        pods = await api.pods.list(namespace="default")
        bound = {pod.metadata.name: pod.spec.node_name for pod in pods if pod.spec.node_name}
        return bound if len(bound) == count else None

    found: dict[str, str] = await eventually(bindings)
    return found
