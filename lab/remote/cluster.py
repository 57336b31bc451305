"""Start, state and end of a cluster whose machines are reached by ssh."""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import TypeVar

import steersman
from steersman.config import Context

from host.errors import ClusterError
from host.plan.common_flags import APISERVER_PORT
from host.progress import Progress
from host.settings import FILE, PKI, MachineSettings, SettingsError, parse
from host.subprocesses import CommandFailed, run
from lab.remote.inventory import Inventory, RemoteMachine

CONNECT_S, COMMAND_S = 10, 600.0
AT_ONCE = 8

T = TypeVar("T")


class RemoteFailed(ClusterError):
    """A machine cannot be used; the message names it and says why."""


@dataclass(frozen=True)
class RemoteCluster:
    """Runs commands on the machines of a cluster.

    Attributes:
        inventory: the machines.
        has_own_files: whether the machines have the files of this computer, and so the same version.
        slowness: factor on the time limits of ssh, for emulated machines.
    """

    inventory: Inventory
    has_own_files: bool = False
    slowness: int = 1

    def command(self, machine: RemoteMachine, words: Sequence[str], *, has_terminal: bool = False) -> list[str]:
        """Return the command line that runs a command on a machine, or a shell if it is empty."""
        config = ("-F", str(self.inventory.ssh_config)) if self.inventory.ssh_config else ()
        # Only people can answer questions, for example for a password.
        options = ("-t",) if has_terminal else ("-o", "BatchMode=yes")
        timeout = f"ConnectTimeout={CONNECT_S * self.slowness}"
        return ["ssh", *config, *options, "-o", timeout, "--", machine.host, *([shlex.join(words)] if words else [])]

    def run(self, machine: RemoteMachine, *words: str, stdin: str = "") -> str:
        """Run a command on a machine and return its output.

        Raises:
            RemoteFailed: the machine cannot be reached, or the command failed.
        """
        try:
            return run(*self.command(machine, words), stdin=stdin, timeout_s=COMMAND_S * self.slowness)
        except CommandFailed as error:
            # Without the progress that steer shows before its error.
            said = error.output.strip()
            reason = said.partition("error: ")[2] or said
            raise RemoteFailed(f"{machine.host}: {reason or 'failed without output'}") from error

    def steer(self, machine: RemoteMachine, *words: str, stdin: str = "") -> str:
        """Run `steer` on a machine. Raises RemoteFailed."""
        return self.run(machine, self.inventory.steer, *words, stdin=stdin)

    def on_each(self, machines: Sequence[RemoteMachine], work: Callable[[RemoteMachine], T]) -> list[T]:
        """Do the same for several machines at once; return the results in order.

        Raises:
            RemoteFailed: it failed on some; the message has all reasons.
        """
        with ThreadPoolExecutor(AT_ONCE) as pool:
            waiting = [pool.submit(work, machine) for machine in machines]
        failures = [str(error) for each in waiting if (error := each.exception()) is not None]
        if failures:
            raise RemoteFailed("\n".join(failures))
        return [each.result() for each in waiting]

    def settings(self, machine: RemoteMachine) -> MachineSettings | None:
        """Return the settings of a machine; None if it is in no cluster.

        Raises:
            RemoteFailed: the machine cannot be reached, has another version, or belongs to another cluster.
        """
        if self.has_own_files:
            return self.recorded_settings(machine)
        version = json.loads(self.steer(machine, "version", "--client", "--output=json"))["clientVersion"]["version"]
        if version != steersman.__version__:
            raise RemoteFailed(
                f"{machine.host}: has version {version}, and this computer {steersman.__version__}; to upgrade it, run "
                "./install.sh && steer restart there, in a clone at the same commit, control planes first"
            )
        return self.recorded_settings(machine)

    def recorded_settings(self, machine: RemoteMachine) -> MachineSettings | None:
        """Return the settings of a machine, whose version is known to be right; None if it is in no cluster.

        Raises:
            RemoteFailed: the machine cannot be reached, or belongs to another cluster.
        """
        text = self.run(machine, "sh", "-c", f"! test -e {FILE} || cat {FILE}")
        if not text:
            return None
        try:
            found = parse(text, FILE)
        except SettingsError as error:
            raise RemoteFailed(f"{machine.host}: {error}") from error
        if found.cluster.name != self.inventory.name:
            raise RemoteFailed(
                f"{machine.host}: is a machine of the cluster {found.cluster.name!r}; steer reset removes it from there"
            )
        return found


def bring_up(cluster: RemoteCluster, progress: Progress) -> tuple[list[str], Context]:
    """Make a cluster of the machines, or add those that are missing. Idempotent, also after a failure at any point.

    Returns:
        The hosts that were added, and the administrator's client configuration.

    Raises:
        RemoteFailed: a machine failed; the others go on.
    """
    inventory = cluster.inventory
    with progress.step(f"asking {len(inventory.machines)} machines"):
        known = dict(zip(inventory.machines, cluster.on_each(inventory.machines, cluster.settings), strict=True))
    complete = [machine for machine, settings in known.items() if settings is not None and settings.is_complete]
    for machine, found in known.items():
        if found is not None and found.version != steersman.__version__:
            progress.warn(
                f"{machine.host} stays at version {found.version}; steer restart there upgrades it to "
                f"{steersman.__version__}, control planes first"
            )
    missing = [machine for machine in inventory.machines if machine not in complete]
    first = next((machine for machine in inventory.control_planes if machine in complete), inventory.control_planes[0])
    tokens: list[str] = []
    if first in missing:
        with progress.step(f"{first.host}: the first control plane"):
            # The first token is for control planes, and the second for nodes.
            tokens = _tokens_in(
                cluster.steer(first, "init", f"--cluster-name={inventory.name}", *inventory.init_flags, *first.flags)
            )
    settings = cluster.recorded_settings(first)
    assert settings is not None

    def join(machine: RemoteMachine, token: str) -> None:
        cluster.steer(machine, "join", settings.address, "-", *machine.flags, stdin=f"{token}\n")

    for machine in inventory.control_planes:
        if machine in missing and machine != first:
            with progress.step(f"{machine.host}: a control plane"):
                join(machine, tokens[0] if tokens else _token(cluster, first, "--control-plane"))
    nodes = [machine for machine in inventory.nodes if machine in missing]
    if nodes:
        with progress.step(f"{len(nodes)} nodes"):
            token = tokens[1] if tokens else _token(cluster, first)
            cluster.on_each(nodes, lambda machine: join(machine, token))
    return [machine.host for machine in missing], _administrator(cluster, first)


def _token(cluster: RemoteCluster, first: RemoteMachine, *flags: str) -> str:
    [token] = _tokens_in(cluster.steer(first, "token", "create", *flags))
    return token


def _tokens_in(said: str) -> list[str]:
    """Return the tokens in commands that `steer` has printed."""
    return re.findall(r" join \S+ (\S+)", said)


def _administrator(cluster: RemoteCluster, first: RemoteMachine) -> Context:
    """Return a client configuration that contains its certificates, because their files are on the machines."""
    controls = cluster.inventory.control_planes
    found = [settings for settings in cluster.on_each(controls, cluster.recorded_settings) if settings is not None]
    identity = cluster.run(first, "cat", str(PKI / "admin.pem")).encode()
    return Context(
        name=cluster.inventory.name,
        server=",".join(f"{settings.address}:{APISERVER_PORT}" for settings in found),
        server_name="apiserver",
        authority=cluster.run(first, "cat", str(PKI / "ca.crt")).encode(),
        certificate=identity,
        key=identity,
        scheduler=",".join(f"{settings.address}:10259" for settings in found),
    )


def take_down(cluster: RemoteCluster, progress: Progress) -> None:
    """Remove all machines from the cluster, with all data of it. Idempotent.

    Raises:
        RemoteFailed: a machine failed.
    """
    nodes, controls = cluster.inventory.nodes, cluster.inventory.control_planes
    if nodes:
        with progress.step(f"{len(nodes)} nodes"):
            cluster.on_each(nodes, lambda machine: cluster.steer(machine, "reset", "--yes"))
    for machine in reversed(controls):
        with progress.step(machine.host):
            cluster.steer(machine, "reset", "--yes")
