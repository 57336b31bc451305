"""Start and deletion of a simulated cluster."""

from __future__ import annotations

import os
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

import steersman
from steersman import config as client_config
from steersman._base import atomic_file, file_tree

from host.errors import ClusterError
from host.plan.common_flags import APISERVER_PORT
from host.progress import Progress
from host.services import supervisor
from lab import state_file
from lab.layout import ROOT_VARIABLE, Lab
from lab.simulated import ports, processes, services, state
from lab.simulated.state import Simulation

_LONG_AGO = datetime.fromtimestamp(0, UTC)


@contextmanager
def locked(lab: Lab) -> Iterator[None]:
    """Lock a cluster against concurrent commands.

    Raises:
        ClusterError: another command holds the lock, the directory is another user's, or a file cannot be written.
    """
    remedy = f"{ROOT_VARIABLE}=DIRECTORY names another place for clusters"
    try:
        # Its owner decides which programs the supervisor starts.
        if lab.home.exists() and lab.home.lstat().st_uid != os.geteuid():
            raise ClusterError(f"{lab.home} belongs to another user; choose another --name, or: {remedy}")
        if os.geteuid() != 0:
            # ~/.steer, which also gets the client's configuration.
            atomic_file.make_directory(lab.base.parent, 0o700)
        with state_file.locked(lab):
            yield
    except OSError as error:
        raise ClusterError(f"cannot write the files of the cluster {lab.name!r}: {error}; {remedy}") from error


def bring_up(wanted: Simulation, config: Path, progress: Progress) -> Simulation:
    """Start a locked cluster with its existing data, or bring a running one into the wanted state. Idempotent.

    Returns:
        The cluster with its ports.

    Raises:
        ClusterError: it did not start. Then it has no processes, unless it ran before, and its data stays.
        ConfigError: the user's configuration file is damaged.
    """
    check_context_is_free(wanted.lab, config)
    wanted = replace(wanted, build=steersman.__version__)
    if can_keep_running(wanted):
        _apply(wanted, _LONG_AGO)
    else:
        with progress.step("starting the store, apiserver, scheduler, controllers and simulated nodes"):
            started = _restart(wanted)
        if wanted.first_port not in (0, started.first_port):
            address = ports.address(started, APISERVER_PORT)
            progress.warn(f"another program has a port of the cluster, so its apiserver has moved to {address}")
        wanted = started
    known = _context(wanted.lab, config)
    if known is None or known.server != ports.address(wanted, APISERVER_PORT):
        select_context(wanted, config)
    return wanted


def select_context(simulation: Simulation, config: Path) -> None:
    """Write the cluster's context, and make it the current one. The namespace that the user has chosen stays."""
    known = _context(simulation.lab, config)
    namespace = known.namespace if known else None
    client_config.save(config, client_config.with_namespace(services.admin_context(simulation), namespace))


def can_keep_running(wanted: Simulation) -> bool:
    """Return whether the cluster runs this build with the wanted settings."""
    known = state.read(wanted.lab)
    if known is None or known.build != steersman.__version__:
        return False
    # Addons start and stop beside the running services.
    is_current = replace(known.settings, addons=wanted.settings.addons) == wanted.settings
    states = supervisor.Supervisor(wanted.control).states()
    return is_current and bool(states) and not any(each.is_failing for each in states)


def _restart(wanted: Simulation) -> Simulation:
    processes.end(wanted.lab)
    with ports.reserved(wanted) as first_port:
        wanted = replace(wanted, first_port=first_port)
        try:
            _apply(wanted, datetime.now(UTC).replace(microsecond=0))
        except BaseException:
            processes.end(wanted.lab, grace_s=0)
            raise
    return wanted


def _apply(wanted: Simulation, since: datetime) -> None:
    atomic_file.make_directory(wanted.lab.home, 0o700)
    wanted.lab.home.chmod(0o700)
    state.write(wanted)
    services.issue_certificates(wanted, datetime.now(UTC))
    manager = supervisor.Supervisor(wanted.control)
    with ThreadPoolExecutor(1) as thread:
        starting = thread.submit(manager.apply, services.programs(wanted), log_level=wanted.settings.log_level)
        # The client takes a third of a second to import, so do that while the services start.
        from lab.simulated import readiness

        starting.result()
    readiness.wait(wanted, since)


def take_down(lab: Lab, config: Path) -> None:
    """End the processes of a locked cluster, and remove its files and its context. Idempotent, even after a crash."""
    processes.end(lab, grace_s=0)
    if (known := _context(lab, config)) and known.authority == lab.pki / "ca.crt":
        client_config.remove(config, lab.name)
    # The state file goes last, so that an interrupted deletion can be repeated.
    for each in lab.home.glob("*"):
        if each.is_dir():
            file_tree.remove(each)
    file_tree.remove(lab.home)


def check_context_is_free(lab: Lab, config: Path) -> None:
    """Raise ClusterError if the cluster's context would replace the user's credentials for another cluster."""
    if (known := _context(lab, config)) and known.authority != lab.pki / "ca.crt":
        raise ClusterError(
            f"the context {lab.name!r} in {config} is for another cluster, at {known.server}; choose another --name, "
            f"or remove it with steer config delete-context {lab.name}"
        )


def _context(lab: Lab, config: Path) -> client_config.Context | None:
    with suppress(client_config.ConfigError):
        return client_config.load(config, lab.name)
    return None
