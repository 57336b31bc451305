"""A lab of installed machines, which is operated by running `steer` on them through ssh."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

import click
from steer.errors import CommandError
from steersman import config as client_config
from steersman._base import atomic_file
from typing_extensions import override

from host import archive, backup
from host.doctor.cluster_checks import Report
from host.doctor.finding import Finding
from lab.drivers.driver import Driver
from lab.remote.cluster import RemoteCluster, RemoteFailed
from lab.remote.driver import RemoteDriver
from lab.remote.inventory import RemoteMachine
from operations import checks
from operations.cluster import Cluster

# Writes a backup to standard output. Its keys must not stay on the machine, even if the connection breaks.
_BACKUP = """\
set -e
directory=$(mktemp -d)
trap 'rm -f "$directory/backup"; rmdir "$directory"' EXIT
trap 'exit 1' HUP INT PIPE TERM
"$@" "$directory/backup" >/dev/null
cat "$directory/backup"
"""
# A failed check is a result.
_DOCTOR = '"$1" doctor --machine-only 2>&1 || echo "error: exit code $?"'


@dataclass(frozen=True)
class RemoteLab(Cluster):
    """A cluster of `steer lab up` with the driver ssh, qemu or uml. Its context is in `config`."""

    machines: RemoteDriver
    config: Path

    @property
    @override
    def name(self) -> str:
        return self.machines.name

    @override
    def driver(self) -> Driver:
        return self.machines

    @property
    def _remote(self) -> RemoteCluster:
        if not self.machines.has_cluster:
            raise CommandError(f"the lab {self.name!r} has machines without a cluster; see steer lab --help")
        return self.machines.remote

    @override
    def save_backup(self, file: Path) -> int:
        archive.check_new(file)
        remote = self._remote
        control = remote.find_control_plane()
        words = ("sh", "-c", _BACKUP, "backup", remote.inventory.steer, "backup", remote.name_flag)
        with atomic_file.writing(file, mode=atomic_file.PRIVATE, replace=False) as output:
            remote.stream(control, words, output)
            # Reads all of it, with its checksum.
            backup.describe(Path(output.name))
        return file.stat().st_size

    @override
    def show_addons(self) -> None:
        remote = self._remote
        click.echo(remote.steer(remote.find_control_plane(), "addons", "list", remote.name_flag), nl=False)

    @override
    def change_addons(self, *, enable: Sequence[str] = (), disable: Sequence[str] = ()) -> None:
        remote = self._remote
        control = remote.find_control_plane()
        for verb, names in (("enable", enable), ("disable", disable)):
            if names:
                words = (remote.inventory.steer, "addons", verb, remote.name_flag, *names)
                click.echo(remote.stream(control, words, subprocess.DEVNULL), nl=False, err=True)

    @override
    def show_certificates(self) -> None:
        self._on_control_planes("certificates", "list", self._remote.name_flag)

    @override
    def renew_certificates(self, names: Sequence[str]) -> None:
        self._on_control_planes("certificates", "renew", self._remote.name_flag, "--", *names)

    def _on_control_planes(self, *words: str) -> None:
        """Run `steer` on every control plane that answers, and then raise RemoteFailed for the others."""
        remote = self._remote
        controls = remote.inventory.control_planes
        outputs, failures = remote.try_each(controls, lambda machine: remote.steer(machine, *words))
        for machine, output in outputs.items():
            click.echo(f"{machine.name}:\n{output}" if len(controls) > 1 else output.rstrip("\n"))
        if failures:
            raise RemoteFailed("\n".join(map(str, failures.values())))

    @override
    def check_machines(self) -> Iterator[Finding]:
        yield from self._remote.on_each(self._remote.inventory.machines, self._check_machine)

    def _check_machine(self, machine: RemoteMachine) -> Finding:
        check = f"machine {machine.name}"
        try:
            lines = self._remote.run(machine, "sh", "-c", _DOCTOR, "doctor", self._remote.inventory.steer).splitlines()
        except RemoteFailed as error:
            return Finding(
                check, failures=[f"{error}; if it is off: steer node start {machine.name} --name {self.name}"]
            )

        def marked(mark: str) -> list[str]:
            return [line.removeprefix(mark) for line in lines if line.startswith(mark)]

        return Finding(check, f"all {len(marked('✓ '))} checks pass", marked("✗ ") or marked("error: "), marked("! "))

    @override
    async def check_through_api(self, nodes: Sequence[str], report: Report) -> None:
        await checks.check_context(client_config.load(self.config, self.name), nodes, report)
