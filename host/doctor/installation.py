"""The checks of a machine that runs services of a cluster."""

from __future__ import annotations

import os
import statistics
import tempfile
import time
from collections.abc import Iterable, Mapping
from datetime import datetime
from pathlib import Path

from component_base.certificates import renewal
from host.doctor.finding import Finding
from host.recovery import observation
from host.services.manager import ServiceManager
from host.settings import MachineSettings

SYNCS, SYNCS_TIME_MAX_S = 21, 5.0
# Above the second, the members of the store miss each other's heartbeats. A patient cluster bears ten times as much.
SYNC_SLOW_S, SYNC_MAX_S, PATIENT_FACTOR = 0.01, 0.5, 10


def check_membership(chosen: MachineSettings) -> Finding:
    """Check that the machine has had none of the accidents that `steer recover` repairs."""
    problem = observation.describe(chosen)
    return Finding("membership", f"{chosen.name} has {chosen.address}", [problem] if problem else [])


def check_services(machines: Mapping[str, ServiceManager], start_command: str) -> Finding:
    """Check that all services run.

    Args:
        machines: the service manager of each machine, by its name.
        start_command: the command that starts stopped services.
    """
    failures, count = [], 0
    for name, services in machines.items():
        states = services.states()
        count += len(states)
        if not states:
            failures.append(f"no service of {name} runs; {start_command} starts them")
        for state in states:
            if state.is_failing:
                failures.append(
                    f"the service {state.name} of {name} keeps failing ({services.last_words(state.name)[:300]}); "
                    f"see {services.logs_command(state.name)}"
                )
            elif not state.pid:
                failures.append(f"the service {state.name} of {name} is stopped; {start_command} starts it")
    return Finding("services", f"all {count} run", failures)


def check_certificates(folders: Iterable[Path], now: datetime) -> Finding:
    """Check that the certificates in some directories are valid now."""
    files = [file for folder in folders for file in renewal.read(folder, [])]
    failures = []
    if early := [file for file in files if now < file.certificate.not_valid_before_utc]:
        failures.append(
            f"{early[0].path} is valid from {early[0].certificate.not_valid_before_utc:%Y-%m-%d %H:%M} UTC, and the "
            f"clock of this machine says {now:%Y-%m-%d %H:%M}; set the clock: timedatectl set-ntp true"
        )
    if expired := [file for file in files if now > file.expiry_time]:
        failures.append(
            f"{expired[0].path} expired on {expired[0].expiry_time:%Y-%m-%d}, and the clock of this machine says "
            f"{now:%Y-%m-%d}; if the clock is right, steer recover renews it, and steer up in a lab"
        )
    return Finding("certificates", f"all {len(files)} are valid", failures)


def measure_sync_s(folder: Path) -> float:
    """Return the median time of a small write with fdatasync, as the store makes them. Raises OSError."""
    durations_s: list[float] = []
    with tempfile.TemporaryFile(dir=folder, buffering=0) as file:
        while len(durations_s) < SYNCS and sum(durations_s) < SYNCS_TIME_MAX_S:
            file.write(bytes(4096))
            began_s = time.monotonic()
            os.fdatasync(file.fileno())
            durations_s.append(time.monotonic() - began_s)
    return statistics.median(durations_s)


def judge_sync(folder: Path, sync_s: float, *, is_patient: bool) -> Finding:
    """Return whether a disk is fast enough for the store."""
    factor = PATIENT_FACTOR if is_patient else 1
    text = f"a write to {folder} is synced in {sync_s * 1000:.1f} ms"
    if sync_s <= SYNC_SLOW_S * factor:
        return Finding("disk sync", text)
    problem = [f"{text}, and every write of the store waits for that; use an SSD, or move other load off this disk"]
    if sync_s > SYNC_MAX_S * factor:
        return Finding("disk sync", failures=problem)
    return Finding("disk sync", warnings=problem)


def check_sync(folder: Path, *, is_patient: bool) -> Finding:
    """Check the disk of the store."""
    try:
        return judge_sync(folder, measure_sync_s(folder), is_patient=is_patient)
    except OSError as error:
        return Finding("disk sync", failures=[f"cannot write to {folder}: {error.strerror}; see df -h and dmesg"])
