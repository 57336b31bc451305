"""Moves a running lab from Steersman's store to etcd, or back.

The control planes stand still meanwhile; pods run on. The data of the old store stays in a folder beside the new one.
"""

from __future__ import annotations

import time
from collections.abc import Collection
from pathlib import Path

from steersman._base import atomic_file

from host.membership.store_command import store_command
from host.plan.cluster_settings import ClusterSettings
from host.progress import Progress
from host.services import supervisor
from host.subprocesses import CommandFailed, run
from lab import network, services
from lab.layout import Lab

STORE = "store"
ANSWER_S, TRANSFER_S, RETRY_S = 60.0, 3600.0, 0.2


def move(lab: Lab, settings: ClusterSettings, wanted: ClusterSettings, progress: Progress) -> None:
    """Move all keys from the store of some settings to that of others. Afterwards only the new store runs.

    After a failure the old data is in its place, and no service of the control planes runs.

    Args:
        lab: the lab, whose control planes run.
        settings: its settings.
        wanted: its settings with the other store.
        progress: shows each step.

    Raises:
        SupervisorAway: a control plane does not run.
        CommandFailed: the keys could not be moved.
    """
    names = {False: "Steersman's store", True: "etcd"}
    file = lab.home / "keys.export"
    file.unlink(missing_ok=True)
    with progress.step(f"reading all keys from {names[settings.etcd]}"):
        _run_only(lab, settings, {STORE})
        _store(lab, "export", file)
    _run_only(lab, settings, ())
    old = {control.home / STORE: _free_name(control.home / STORE) for control in lab.controls}
    for folder, kept in old.items():
        atomic_file.rename(folder, kept)
    try:
        with progress.step(f"writing them to {names[wanted.etcd]}"):
            _run_only(lab, wanted, {STORE})
            _wait_for_store(lab)
            _store(lab, "import", file)
    except BaseException:
        _run_only(lab, settings, ())
        for folder, kept in old.items():
            if folder.exists():
                atomic_file.rename(folder, _free_name(folder))
            atomic_file.rename(kept, folder)
        raise
    finally:
        file.unlink()


def _free_name(folder: Path) -> Path:
    number = 1
    while (found := folder.with_name(f"{folder.name}.{number}")).exists():
        number += 1
    return found


def _run_only(lab: Lab, settings: ClusterSettings, names: Collection[str]) -> None:
    """Stop all services of the control planes but some."""
    for control in lab.controls:
        programs = [each for each in services.control_programs(lab, control, settings) if each.name in names]
        services.configure(control, programs, settings)
        update = supervisor.read_changes(control)
        if update is not None:
            supervisor.restart(update)


def _store(lab: Lab, *words: str | Path) -> None:
    control = lab.control
    inside = ("nsenter", f"--net={network.NAMESPACES / control.namespace}")
    run(*inside, *store_command(str(control.address), lab.pki, *words), timeout_s=TRANSFER_S)


def _wait_for_store(lab: Lab) -> None:
    deadline = time.monotonic() + ANSWER_S
    while True:
        try:
            _store(lab, "member", "list")
            return
        except CommandFailed:
            if time.monotonic() > deadline:
                raise
            time.sleep(RETRY_S)
