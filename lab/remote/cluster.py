"""Start, state and end of a cluster whose machines are reached by ssh."""

from __future__ import annotations

import json
import re
import shlex
import subprocess
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from typing import IO, TypeVar

import steersman
from steersman._yaml.text import Unquoted, load
from steersman.config import Context

from host.errors import ClusterError
from host.plan.common_flags import APISERVER_PORT
from host.progress import Progress
from host.settings import FILE, PKI, MachineSettings, SettingsError, parse
from host.subprocesses import CommandFailed, run
from lab.remote.inventory import Inventory, RemoteMachine

CONNECT_S, COMMAND_S = 10, 600.0
STATUS_S = 60.0
AT_ONCE = 8
# The exit code of ssh for its own errors.
SSH_FAILED = 255

T = TypeVar("T")


class RemoteFailed(ClusterError):
    """A machine cannot be used; the message names it and says why."""


def _failure(machine: RemoteMachine, said: str) -> RemoteFailed:
    # Without the progress that steer shows before its error.
    reason = said.strip().partition("error: ")[2] or said.strip()
    return RemoteFailed(f"{machine.host}: {reason or 'failed without output'}")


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
            raise _failure(machine, error.output) from error

    def stream(self, machine: RemoteMachine, words: Sequence[str], output: IO[bytes] | int) -> str:
        """Run a command on a machine with its output in a file; return its standard error. Raises RemoteFailed."""
        try:
            done = subprocess.run(
                self.command(machine, words),
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.PIPE,
                text=True,
                timeout=COMMAND_S * self.slowness,
            )
        except subprocess.TimeoutExpired as error:
            raise _failure(machine, f"timed out after {error.timeout:g} s") from error
        if done.returncode != 0:
            raise _failure(machine, done.stderr)
        return done.stderr

    @property
    def name_flag(self) -> str:
        """The flag with which `steer` on a machine acts on this cluster, whatever the context there is."""
        return f"--name={self.inventory.name}"

    def find_control_plane(self, among: Sequence[RemoteMachine] = ()) -> RemoteMachine:
        """Return the healthy control plane that answers first, or else any that ssh reaches. Raises RemoteFailed."""
        controls = among or self.inventory.control_planes
        if len(controls) == 1:
            return controls[0]
        reached = []
        with ThreadPoolExecutor(len(controls)) as pool, ExitStack() as stack, suppress(TimeoutError):
            asked = {}
            for machine in controls:
                command = self.command(machine, [self.inventory.steer, "status", self.name_flag])
                quiet = subprocess.DEVNULL
                process = subprocess.Popen(command, stdin=quiet, stdout=quiet, stderr=quiet)
                stack.callback(process.kill)
                asked[pool.submit(process.wait)] = machine
            for answer in as_completed(asked, STATUS_S * self.slowness):
                if answer.result() == 0:
                    return asked[answer]
                if answer.result() != SSH_FAILED:
                    reached.append(asked[answer])
        if not reached:
            names = ", ".join(machine.name for machine in controls)
            raise RemoteFailed(f"no control plane answers ({names}); see steer status {self.name_flag}")
        # A machine without services is the quickest to fail.
        return reached[-1]

    def steer(self, machine: RemoteMachine, *words: str, stdin: str = "") -> str:
        """Run `steer` on a machine. Raises RemoteFailed."""
        return self.run(machine, self.inventory.steer, *words, stdin=stdin)

    def on_each(self, machines: Sequence[RemoteMachine], work: Callable[[RemoteMachine], T]) -> list[T]:
        """Do the same for several machines at once; return the results in order.

        Raises:
            RemoteFailed: it failed on some; the message has all reasons.
        """
        results, failures = self.try_each(machines, work)
        if failures:
            raise RemoteFailed("\n".join(map(str, failures.values())))
        return [results[machine] for machine in machines]

    def try_each(
        self, machines: Sequence[RemoteMachine], work: Callable[[RemoteMachine], T]
    ) -> tuple[dict[RemoteMachine, T], dict[RemoteMachine, BaseException]]:
        """Do the same for several machines at once; return the results of some, and the failures of the others."""
        with ThreadPoolExecutor(AT_ONCE) as pool:
            waiting = {machine: pool.submit(work, machine) for machine in machines}
        failures = {machine: error for machine, each in waiting.items() if (error := each.exception()) is not None}
        return {machine: each.result() for machine, each in waiting.items() if machine not in failures}, failures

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


@dataclass(frozen=True)
class Outcome:
    """The result of `bring_up`.

    Attributes:
        added: the hosts that were added.
        context: the administrator's client configuration.
        unreachable: a message for each machine that was left out.
    """

    added: list[str]
    context: Context
    unreachable: dict[RemoteMachine, str]

    def check_complete(self) -> None:
        """Raise RemoteFailed if a machine was left out."""
        if self.unreachable:
            done = f"added {', '.join(self.added)}" if self.added else "nothing was changed"
            heading = f"{done}; these machines do not answer, so start them and repeat the command:"
            raise RemoteFailed("\n".join([heading, *self.unreachable.values()]))


def bring_up(cluster: RemoteCluster, progress: Progress) -> Outcome:
    """Make a cluster of the machines, or add those that are missing. Idempotent, also after a failure at any point.

    Once the cluster exists, machines that do not answer are left out.

    Raises:
        RemoteFailed: a machine failed; the others go on.
    """
    inventory = cluster.inventory
    with progress.step(f"asking {len(inventory.machines)} machines"):
        reached, failures = cluster.try_each(inventory.machines, lambda machine: cluster.run(machine, "true"))
        known = dict(zip(reached, cluster.on_each(list(reached), cluster.settings), strict=True))
    unreachable = {machine: str(error) for machine, error in failures.items()}
    complete = [machine for machine, settings in known.items() if settings is not None and settings.is_complete]
    controls = [machine for machine in complete if machine.has_control_plane]
    if unreachable and not controls:
        # They may have the cluster, and steer init would make a second one.
        raise RemoteFailed("\n".join(unreachable.values()))
    for machine, found in known.items():
        if found is not None and found.version != steersman.__version__:
            progress.warn(
                f"{machine.host} stays at version {found.version}; steer restart there upgrades it to "
                f"{steersman.__version__}, control planes first"
            )
    missing = [machine for machine in known if machine not in complete]
    first = cluster.find_control_plane(controls) if controls and missing else (controls or inventory.control_planes)[0]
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
    context = _administrator(cluster, first, [machine for machine in known if machine.has_control_plane])
    return Outcome([machine.host for machine in missing], context, unreachable)


def _token(cluster: RemoteCluster, first: RemoteMachine, *flags: str) -> str:
    [token] = _tokens_in(cluster.steer(first, "token", "create", *flags))
    return token


def _tokens_in(said: str) -> list[str]:
    """Return the tokens in commands that `steer` has printed."""
    return re.findall(r" join \S+ (\S+)", said)


def _administrator(cluster: RemoteCluster, first: RemoteMachine, controls: Sequence[RemoteMachine]) -> Context:
    """Return a client configuration that contains its certificates, because their files are on the machines."""
    found = [settings for settings in cluster.on_each(controls, cluster.recorded_settings) if settings is not None]
    addresses = [settings.address for settings in found]
    if len(controls) < len(cluster.inventory.control_planes):
        # The node agent knows the control planes that are off.
        noted = load(cluster.run(first, "cat", str(PKI / "nodeagent.config")), Unquoted.TEXT)
        servers = noted["contexts"][noted["current-context"]]["server"].split(",")
        addresses = list(dict.fromkeys([*addresses, *(server.rpartition(":")[0] for server in servers)]))
    identity = cluster.run(first, "cat", str(PKI / "admin.pem")).encode()
    return Context(
        name=cluster.inventory.name,
        server=",".join(f"{address}:{APISERVER_PORT}" for address in addresses),
        server_name="apiserver",
        authority=cluster.run(first, "cat", str(PKI / "ca.crt")).encode(),
        certificate=identity,
        key=identity,
        scheduler=",".join(f"{address}:10259" for address in addresses),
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
