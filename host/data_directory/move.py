"""Moves the data of this machine to another directory. One rename decides which of the two copies counts."""

from __future__ import annotations

import shutil
from pathlib import Path

from steersman._base import atomic_file, file_tree, mount_table

from host import reset, startup
from host.data_directory import location
from host.data_directory.location import CURRENT, NEXT, PREVIOUS, DataDirectoryError
from host.deadline import Deadline
from host.doctor import trials
from host.plan import common_flags
from host.progress import Progress
from host.runtime import snapshotter
from host.services import pods, readiness
from host.settings import HOME, MachineSettings
from host.subprocesses import CommandFailed, run

COPY_S = 7 * 24 * 3600.0


def move(chosen: MachineSettings, directory: Path, progress: Progress) -> None:
    """Stop services and containers, and move the data, unless it is there. Idempotent, also after a kill at any point.

    Raises:
        DataDirectoryError: it cannot be moved there. The original is whole.
        CommandFailed: a program failed.
        OSError: a file or a mount cannot be removed.
    """
    if problem := location.describe_absence():
        raise DataDirectoryError(problem)
    target = location.choose(directory)
    _drop_spare_copy()
    source = location.current()
    if target == source:
        return
    with progress.step(f"checking {directory}"):
        _check_source()
        _check_target(source, target)
    location.write_link(NEXT, target)
    with progress.step("stopping services and containers"):
        _stop(chosen)
    with progress.step(f"copying the data to {target}"):
        _copy(source, target)
    location.write_link(PREVIOUS, source)
    atomic_file.rename(NEXT, CURRENT)
    with progress.step(f"deleting {source}"):
        _drop_spare_copy()


def _drop_spare_copy() -> None:
    """Delete the copy that does not count, and mount the other."""
    if NEXT.is_symlink():
        atomic_file.remove(PREVIOUS)
        location.discard(NEXT)
    elif PREVIOUS.is_symlink():
        mount_table.unmount_below(HOME)
        location.discard(PREVIOUS)
    location.attach()


def _check_source() -> None:
    for path in (*([] if location.is_mounted() else [HOME]), *sorted(HOME.iterdir())):
        if path.is_symlink() or path.resolve() in mount_table.below(path):
            raise DataDirectoryError(f"{path} is a link or a mount, and may hold other files; move that data yourself")


def _check_target(source: Path, target: Path) -> None:
    # du fails if a file is deleted meanwhile, and still prints the sum.
    used = int(run("sh", "-c", 'du -sxB1 "$1" || true', "du", source, timeout_s=COPY_S).split()[0])
    free = shutil.disk_usage(target.parent).free
    if free < used * 1.1:
        raise DataDirectoryError(
            f"{target.parent} has {free >> 20} MiB free, and the data needs {used >> 20} MiB and a tenth more"
        )
    if snapshotter.choose(HOME) == snapshotter.OVERLAY != snapshotter.choose(target):
        raise DataDirectoryError(f"the images need overlayfs, which cannot write to {target.parent}; use ext4 or XFS")
    if failures := trials.check_container(target).failures:
        raise DataDirectoryError(f"{target.parent} lacks {failures[0]}")


def _stop(chosen: MachineSettings) -> None:
    """End all writers of the data."""
    # Containers outlive a stopped containerd, so it has to run.
    runtime = [program for program in chosen.node_programs if program.name == "containerd"]
    startup.service_manager(chosen).apply(runtime, log_level=chosen.cluster.log_level)
    readiness.import_images(chosen.machine, Deadline(startup.START_DEADLINE_S))
    pods.end_all_containers(chosen.machine)
    reset.stop(chosen)
    mount_table.unmount_below(HOME / "nodeagent")
    run(*common_flags.volumes_cleanup(chosen.machine.volumes))
    for path in HOME.iterdir():
        mount_table.unmount_below(path)


def _copy(source: Path, target: Path) -> None:
    try:
        # Named apart, because --archive ignores a failure to copy the attributes that overlayfs needs.
        run("cp", "--archive", "--preserve=xattr", "--no-target-directory", source, target, timeout_s=COPY_S)
        run("sync", "--file-system", target, timeout_s=COPY_S)
    except CommandFailed as error:
        file_tree.remove(target)
        raise DataDirectoryError(f"{error.output.strip()[:500]}\n{location.find_problem()}") from error
