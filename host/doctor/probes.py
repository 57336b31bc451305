"""Runs the pods of `steer doctor` in a namespace of their own."""

from __future__ import annotations

import asyncio
import secrets
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import timedelta
from typing import TypeVar

from steersman import errors, until
from steersman.client import Api
from steersman.clock import from_timestamp
from steersman.core.v1 import PersistentVolumeClaim, Pod, Service
from steersman.networking.v1 import NetworkPolicy
from steersman.rules.conditions import condition

from host.deadline import Deadline, wait_for
from host.doctor import probe_objects as objects
from host.services.readiness import why_not_ready

M = TypeVar("M", Pod, Service, NetworkPolicy, PersistentVolumeClaim)
T = TypeVar("T")

# Time without a step of any pod: while this machine is idle, and at most. After a warning about a pod,
# `Probes.patience_s` counts instead.
STEP_S, STEP_MAX_S = 180.0, 600.0
# Pods that take longer may be on a node that has failed since it was chosen.
NODE_CHECK_S = 5.0
# A probe is repeated for some multiples of the time that the first pods took to start.
PATIENCE_FACTOR, PATIENCE_MIN_S, PATIENCE_MAX_S = 3, 10, 120
FIRST_PATIENCE_S = 45
POLL_MIN_S, POLL_MAX_S = 0.2, 3.0
ATTEMPTS_MAX = 3
DELETION_S = 30.0


@dataclass(frozen=True)
class Outcome:
    """The end of the wait for a pod.

    Attributes:
        problem: reason why it did not run; empty if it did.
        address: its address.
        report: its results by key.
    """

    problem: str = ""
    address: str = ""
    report: Mapping[str, str] = field(default_factory=dict)


def outcome_of(pod: Pod) -> Outcome | None:
    """Return the outcome of a server that runs, or of a pod that has ended; None while it is pending."""
    ended = [each.state.terminated for each in pod.status.container_statuses if each.state.HasField("terminated")]
    if ended and ended[0].exit_code == 0:
        return Outcome(report=objects.parse_report(ended[0].message))
    if ended:
        return Outcome(f"exit code {ended[0].exit_code}: {ended[0].message[-300:] or ended[0].reason}")
    if pod.status.phase == "Failed":
        return Outcome(pod.status.message or pod.status.reason or "it has failed")
    if pod.metadata.labels[objects.ROLE] == objects.SERVER and pod.status.phase == "Running" and pod.status.pod_ip:
        return Outcome(address=pod.status.pod_ip)
    return None


def _why_pending(pod: Pod) -> str:
    for container in pod.status.container_statuses:
        if container.state.HasField("waiting"):
            return container.state.waiting.message or f"it stays in {container.state.waiting.reason}"
    if pod.spec.node_name:
        return "the node agent has not started it"
    scheduled = condition(pod, "PodScheduled")
    return str(scheduled.message) if scheduled is not None else "the scheduler has not assigned it to a node"


class Probes:
    """The namespace of one run.

    Attributes:
        namespace: its name.
        patience_s: time for which a probe is repeated, or a warning about a pod is borne.
    """

    def __init__(self, api: Api) -> None:
        """Choose a name; `open` creates the namespace."""
        self._api = api
        self.namespace = f"steer-doctor-{secrets.token_hex(3)}"
        self.patience_s = FIRST_PATIENCE_S

    async def open(self) -> None:
        """Create the namespace, and delete the namespaces of runs that were killed. Raises ApiError."""
        own = await self._api.namespaces.create(objects.namespace(self.namespace))
        oldest = from_timestamp(own.metadata.creation_timestamp) - timedelta(seconds=objects.LIFETIME_S)
        for each in await self._api.namespaces.list(label_selector=objects.LABEL):
            if from_timestamp(each.metadata.creation_timestamp) < oldest:
                with suppress(errors.NotFound, errors.Conflict):
                    await self._api.namespaces.delete(each.metadata.name)

    async def create(self, obj: M) -> M:
        """Create an object in the namespace. Raises ApiError."""
        obj.metadata.namespace = self.namespace
        client = self._api.resource(type(obj))
        # Apply can be repeated when a slow apiserver has not answered.
        return await _with_retries(lambda: client.apply(obj, field_manager="steer-doctor"))

    async def start_servers(self, pods: Sequence[Pod]) -> dict[str, Outcome]:
        """Run the first pods, and adapt the patience to the time that they took."""
        began_s = time.monotonic()
        outcomes, last_start_s = await self._run(pods)
        self.patience_s = min(max(round(PATIENCE_FACTOR * (last_start_s - began_s)), PATIENCE_MIN_S), PATIENCE_MAX_S)
        return outcomes

    async def run(self, pods: Sequence[Pod]) -> dict[str, Outcome]:
        """Create pods, and return the outcome of each by name. Raises ApiError."""
        return (await self._run(pods))[0]

    async def _run(self, pods: Sequence[Pod]) -> tuple[dict[str, Outcome], float]:
        """Return the outcomes, and the time of the last step of any pod."""
        pending = {pod.metadata.name: await self.create(pod) for pod in pods}
        outcomes: dict[str, Outcome] = {}
        steps: set[tuple[str, str, str]] = set()
        # By pod: the last warning, and the time of the first one since the pod's last step.
        warnings: dict[str, tuple[str, float]] = {}
        began_s = stepped_s = checked_s = time.monotonic()
        deadline = Deadline(STEP_S)
        while pending:
            await asyncio.sleep(min(max((time.monotonic() - began_s) / 10, POLL_MIN_S), POLL_MAX_S))
            now_s = time.monotonic()
            for pod in await _with_retries(lambda: self._api.pods.list(namespace=self.namespace)):
                if (name := pod.metadata.name) not in pending:
                    continue
                pending[name] = pod
                if (step := (name, pod.spec.node_name, pod.status.phase)) not in steps:
                    steps.add(step)
                    warnings.pop(name, None)
                    deadline, stepped_s = Deadline(STEP_S + self.patience_s), now_s
                if (outcome := outcome_of(pod)) is not None:
                    outcomes[name] = outcome
                    del pending[name]
            is_over = deadline.has_passed() or deadline.waited_s > STEP_MAX_S
            if now_s - max(stepped_s, checked_s) > NODE_CHECK_S:
                checked_s = now_s
                for name, problem in (await self._on_failed_nodes(pending)).items():
                    outcomes[name] = Outcome(problem)
                    del pending[name]
            waiting = [name for name, pod in pending.items() if pod.status.phase != "Running"]
            for name, text in (await self._warnings(waiting)).items():
                warnings[name] = (text, warnings.get(name, ("", now_s))[1])
            for name in list(pending):
                text, since_s = warnings.get(name, ("", now_s))
                if is_over or now_s - since_s > self.patience_s:
                    outcomes[name] = Outcome(text or _why_pending(pending[name]))
                    del pending[name]
        return outcomes, stepped_s

    async def _on_failed_nodes(self, pods: Mapping[str, Pod]) -> dict[str, str]:
        """Return the problem of each pod whose node is not ready."""
        reasons = {}
        for node in {pod.spec.node_name for pod in pods.values()} - {""}:
            with suppress(errors.NotFound, errors.DeadlineExceeded, errors.Unavailable):
                reasons[node] = why_not_ready(await self._api.nodes.get(node))
        return {
            name: f"the node is no longer ready ({reason})"
            for name, pod in pods.items()
            if (reason := reasons.get(pod.spec.node_name))
        }

    async def _warnings(self, names: Sequence[str]) -> dict[str, str]:
        """Return the last warning about each of some pods, or about its claim, which has the same name."""
        if not names:
            return {}
        events = await _with_retries(lambda: self._api.events.list(namespace=self.namespace))
        # The warnings about a claim are nearer to the cause than those of the scheduler.
        events.sort(key=lambda each: (each.reason != "FailedScheduling", int(each.metadata.resource_version)))
        return {
            each.involved_object.name: each.message
            for each in events
            if each.type == "Warning" and each.involved_object.name in names
        }

    async def why_no_logs(self, pod: str) -> str:
        """Return the reason why the apiserver cannot read a pod's log from its node agent; empty if it can."""

        async def read() -> None:
            async for _ in self._api.pods.logs(pod, namespace=self.namespace, tail_lines=1):
                pass

        try:
            await wait_for(read(), Deadline(PATIENCE_MIN_S + self.patience_s))
        except errors.ApiError as error:
            return error.message
        except TimeoutError:
            return "no response"
        return ""

    async def delete(self) -> None:
        """Begin to delete the namespace with all objects. Idempotent. Raises ApiError."""
        with suppress(errors.NotFound, errors.Conflict):
            await _with_retries(lambda: self._api.namespaces.delete(self.namespace))

    async def wait_until_deleted(self) -> bool:
        """Return whether the namespace disappears."""
        try:
            async with asyncio.timeout(DELETION_S + 2 * self.patience_s):
                await self._api.namespaces.wait(self.namespace, until.deleted())
        except TimeoutError:
            return False
        return True


async def _with_retries(call: Callable[[], Awaitable[T]]) -> T:
    for _ in range(ATTEMPTS_MAX - 1):
        with suppress(errors.DeadlineExceeded, errors.Unavailable):
            return await call()
    return await call()
