"""Waiting for the machines of a lab, and the reasons why they did not start."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import datetime

from steersman import errors
from steersman.client import Api, connect
from steersman.clock import from_timestamp
from steersman.controller.informer import Informer
from steersman.core.v1.node_pb2 import Node

from host.deadline import Deadline, wait_for
from host.errors import ClusterError
from host.machine import Machine
from host.services import readiness, supervisor
from host.subprocesses import CommandFailed
from lab import certificates
from lab.layout import Lab
from lab.machines import power, process_tree

# Time in which the computer makes no progress (`host.deadline`).
START_DEADLINE_S = 30.0
POLL_S = 0.02


class LabFailed(ClusterError):
    """The lab did not start; the message names the missing condition and the log."""


def import_images(node: Machine) -> None:
    """Import the images of a node as soon as its containerd answers."""
    try:
        readiness.import_images(node, Deadline(START_DEADLINE_S), _failure_check([node]))
    except CommandFailed as error:
        raise LabFailed(f"node {node.name} failed to import images: {error}; see {node.logs}") from error


def wait(ready: Callable[[], bool], what: str, machine: Machine, services: Sequence[str] = ()) -> None:
    """Wait for a condition of a started machine, which `what` names and which needs `services`. Raises LabFailed."""
    deadline = Deadline(START_DEADLINE_S)
    check = _failure_check([machine], services)
    while not ready():
        check()
        if deadline.has_passed():
            said = process_tree.boot_failure(machine)
            raise LabFailed(
                f"{what} did not start within {deadline.waited_s:.0f} s; see {machine.logs}"
                + (f": {said}" if said else "")
            )
        time.sleep(POLL_S)


def _failure_check(machines: Sequence[Machine], services: Sequence[str] = ()) -> Callable[[], None]:
    """Return a function that raises LabFailed when a started machine has died, or a service of it keeps failing."""
    loops = {machine: readiness.CrashLoops(supervisor.Supervisor(machine).states, services) for machine in machines}

    def check() -> None:
        for machine, found in loops.items():
            if not power.is_on(machine.power_lock):
                said = process_tree.boot_failure(machine) or "it has logged nothing"
                raise LabFailed(f"the machine {machine.name} ended while it started: {said}; see {machine.logs}")
            if failing := found.find():
                words = "".join(f"\n  {_last_words(machine, service)}" for service in failing)
                raise LabFailed(f"a service of {machine.name} failed again and again; see {machine.logs}{words}")

    return check


async def all_ready(lab: Lab, started: Sequence[Machine], since: datetime) -> None:
    """Wait until the started apiservers serve, and the started nodes have reported Ready since a given time."""
    missing = {machine.name for machine in started}
    reasons: dict[str, str] = {}

    async def ready(api: Api) -> None:
        for control in lab.controls:
            if control in started:
                await _apiserver_ready(lab, control)
                missing.discard(control.name)
        await every_node_ready(api, missing, since, reasons)

    deadline = Deadline(START_DEADLINE_S)
    try:
        async with connect(certificates.admin_context(lab)) as api:
            await wait_for(ready(api), deadline, _failure_check(started))
    except TimeoutError as error:
        named = [f"{name} ({reasons[name]})" if reasons.get(name) else name for name in sorted(missing)]
        where = ", ".join(named) or "the control plane"
        raise LabFailed(f"not ready within {deadline.waited_s:.0f} s: {where}\n{_all_last_words(lab)}") from error


async def _apiserver_ready(lab: Lab, control: Machine) -> None:
    """Wait until the apiserver of a machine answers from its store."""
    context = replace(certificates.admin_context(lab), server=f"unix:{lab.socket(control, 'apiserver')}")
    async with connect(context) as api:
        api.wait_for_server = True
        while True:
            with suppress(errors.Unavailable, errors.DeadlineExceeded):
                await api.namespaces.list()
                return


def failing_services(lab: Lab) -> list[str]:
    """Return the services that end again and again, "n1/netproxy", each with its last log line."""
    found = []
    for machine in (*lab.machines, lab.uplink):
        try:
            states = supervisor.states(machine)
        except supervisor.SupervisorAway:
            continue
        found += [_last_words(machine, state.name) for state in states if state.is_failing]
    return found


def _last_words(machine: Machine, service: str) -> str:
    """Return the last log line of a service, after its name."""
    text = (machine.logs / f"{service}.log").read_text(errors="replace").strip()
    return f"{machine.name}/{service}: {text.splitlines()[-1][:300] if text else '(nothing)'}"


def _all_last_words(lab: Lab) -> str:
    """Return the last log line of every service."""
    return "\n".join(
        f"  {_last_words(machine, log.stem)}"
        for machine in lab.machines
        for log in sorted(machine.logs.glob("*.log"))
        if log.stem not in ("machine", "supervisord")
    )


async def every_node_ready(api: Api, missing: set[str], since: datetime, reasons: dict[str, str] | None = None) -> None:
    """Wait until nodes have reported Ready since a given time, and take their names from the missing ones.

    `reasons` gets, by node, the message of its condition while it is not ready.
    """
    changed = asyncio.Event()
    nodes: Informer[Node] = Informer(api.nodes)

    def note(_old: Node | None, new: Node | None) -> None:
        if new is not None and reasons is not None:
            reasons[new.metadata.name] = readiness.why_not_ready(new)
        # Ignore conditions that were reported before the machine was started.
        if new is not None and any(
            condition.type == "Ready"
            and condition.status == "True"
            and from_timestamp(condition.last_heartbeat_time) >= since
            for condition in new.status.conditions
        ):
            missing.discard(new.metadata.name)
        changed.set()

    nodes.on_change(note)
    following = asyncio.create_task(nodes.run())
    try:
        await nodes.synced()
        while missing:
            changed.clear()
            await changed.wait()
    finally:
        following.cancel()
