"""`steer recover --new-cluster` and `--from-backup`: this control plane gets a new store, as its only member.

The new store is staged beside the old one. One write of the settings, with the new generation, commits it. A command
that is killed earlier has changed no data, and any later `steer recover` completes one that was killed after it.
"""

from __future__ import annotations

import asyncio
import subprocess
import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from pathlib import Path

from cryptography import x509
from steersman._base import atomic_file, file_tree
from steersman.client import connect
from steersman.discovery.v1 import EndpointSlice

from component_base import generations
from component_base.apiserver_addresses import NAME, NAMESPACE
from host import archive, backup, backup_parts, certificates, settings, startup
from host.backup_parts import Member
from host.deadline import Deadline
from host.errors import ClusterError
from host.membership.store_command import store_command
from host.membership.store_members import StoreMembers
from host.plan import control_plane
from host.progress import Progress
from host.recovery import accidents, downtime, observation, store_directory
from host.recovery.accidents import FROM_BACKUP, RECOVER, Observation, RecoveryError
from host.recovery.store_directory import SavedCopy
from host.services.workloads import ROLE_LABEL
from host.settings import PKI, MachineSettings
from host.subprocesses import run

# More revisions than the lost members can have written. etcd needs a write for each, so its margin is small.
REVISION_MARGIN = 1_000_000_000
ETCD_REVISION_MARGIN = 5_000
ADVANCE_S = 6 * archive.SNAPSHOT_TIMEOUT_S
# Time in which the former apiservers notice their successor, and stop.
FENCE_S = 20.0


@dataclass(frozen=True)
class Outcome:
    """A cluster with a new store.

    Attributes:
        settings: the settings of this machine.
        saved: directory with the former state.
        former: addresses of the other control planes by name. They have to join again.
        unfenced: addresses of apiservers that still serve the former store.
    """

    settings: MachineSettings
    saved: Path
    former: dict[str, str]
    unfenced: list[str]


@dataclass(frozen=True)
class NewStore:
    """The replacement of the store.

    Attributes:
        known: the settings of this machine.
        wanted: its settings with the addresses that it has now.
        file: the backup; None: the machine's own data.
        servers: addresses of further control planes, which the new store supersedes too.
        command: the command that repeats it.
        progress: shows each step.
        runner: runs the calls of the API.
    """

    known: MachineSettings
    wanted: MachineSettings
    file: Path | None
    servers: Sequence[str]
    command: str
    progress: Progress
    runner: asyncio.Runner

    def run(self, confirm: Callable[[Observation], None]) -> Outcome:
        """Replace the store, unless `confirm` raises an error. Raises ClusterError."""
        began = datetime.now(UTC)
        store_directory.install_staged(self.known)
        servers = (*self.servers, *observation.local(self.known).servers)
        if self.known.is_store_replaced and self.known.recovery == self.command and self.wanted == self.known:
            chosen = self.known
        else:
            chosen = self._commit(confirm)
        store_directory.install_staged(chosen)
        downtime.start(chosen, self.progress)
        downtime.wait_until_ready(chosen, self.progress, self.runner, began)
        former = self.runner.run(_other_control_planes(chosen))
        unfenced = _wait_for_fences(chosen, {*servers, *former.values()})
        saved = store_directory.saved(chosen, chosen.generation)
        return Outcome(downtime.mark_finished(chosen), saved, former, unfenced)

    def _commit(self, confirm: Callable[[Observation], None]) -> MachineSettings:
        certificates.renew_invalid(PKI, datetime.now(UTC))
        with self.progress.step("asking the control planes"):
            seen = observation.observe(self.known, self.servers)
            if self.file is None and (objection := accidents.find_objection(seen)):
                raise RecoveryError(objection)
        chosen = self._next_settings(seen)
        if self.file is not None:
            with self.progress.step(f"reading {self.file}"):
                _check_backup(self.file, chosen)
        confirm(seen)
        downtime.begin(self.known, self.command, self.progress)
        source = self._save_copy(chosen)
        with self.progress.step("preparing the new store"):
            _stage(source, chosen)
        settings.write(chosen)
        return chosen

    def _next_settings(self, seen: Observation) -> MachineSettings:
        """Return the settings of a new generation, which the nodes of all known generations accept."""
        earlier = {*self.known.generations, seen.successor[0]}.union(*seen.apiservers.values())
        earlier |= set(backup.generations_in(self.file) if self.file else ())
        newest = max(int(time.time()), max(earlier) + 1)
        return replace(
            self.wanted,
            generations=(*sorted(earlier - {0}), newest),
            members={self.wanted.name: self.wanted.address},
            apiservers=(),
            is_joining=False,
            has_moved=False,
            recovery=self.command,
            is_store_replaced=True,
        )

    def _save_copy(self, chosen: MachineSettings) -> SavedCopy:
        """Save the former state; return the file for the new store, with the former revision if that is known."""
        try:
            with self.progress.step("saving a copy of the store"):
                copy = store_directory.save_copy(self.known, store_directory.saved(chosen, chosen.generation))
        except (ClusterError, OSError) as error:
            if self.file is None:
                raise RecoveryError(
                    f"cannot save the store of this machine, which is unchanged: {error}\nRepeat the command when that "
                    f"is resolved, run it on another control plane, or use {FROM_BACKUP} FILE. "
                    f"{RECOVER} starts the services as they were"
                ) from error
            self.progress.warn(f"the former store cannot be saved as a backup, so only its files are kept: {error}")
            return SavedCopy(self.file, 0)
        return replace(copy, file=self.file or copy.file)


def _check_backup(file: Path, chosen: MachineSettings) -> None:
    """Raise ClusterError unless a backup is complete, and of this cluster."""
    staged = store_directory.staged(chosen)
    try:
        is_own = backup.describe(file).etcd == chosen.cluster.etcd
        if is_own:
            _unpack(file, chosen, 0)
            # A machine that has lost its keys gets them from the backup.
            with suppress(FileNotFoundError, ValueError):
                own, saved = (
                    x509.load_pem_x509_certificate((each / "ca.crt").read_bytes()) for each in (PKI, staged / "pki")
                )
                is_own = own.public_key() == saved.public_key()
    finally:
        file_tree.remove(staged)
    if not is_own:
        raise RecoveryError(
            f"{file} is a backup of another cluster, with other keys. To give up the cluster here for it, run "
            f"steer reset --keep-volumes and steer init --from-backup {file}"
        )


def _unpack(file: Path, chosen: MachineSettings, revision_min: int) -> None:
    staged = store_directory.staged(chosen)
    atomic_file.make_directory(staged, 0o700)
    places = replace(
        backup.places(chosen),
        pki=staged / "pki",
        members=[Member(chosen.name, chosen.address, staged / "store")],
        registries=None,
        cluster_token=f"generation-{chosen.generation}",
        revision_min=revision_min,
    )
    backup_parts.restore(file, places, staged / "extracted")


def _stage(source: SavedCopy, chosen: MachineSettings) -> None:
    """Prepare a store whose revision no client has seen, so that all of them list their objects again."""
    # The former revision may be unknown. No earlier recovery has added more than twice the margin to it.
    bound = 2 * REVISION_MARGIN * (len(chosen.generations) - 1)
    _unpack(source.file, chosen, max(source.revision, bound) + REVISION_MARGIN)
    if chosen.cluster.etcd:
        _advance_etcd(chosen, source.revision + ETCD_REVISION_MARGIN)


def _advance_etcd(chosen: MachineSettings, revision: int) -> None:
    """Run the staged etcd alone, and write to it. Debian's etcd 3.4 cannot raise the revision of a snapshot."""
    staged = store_directory.staged(chosen)
    pki = staged / "pki"
    now = datetime.now(UTC)
    certificates.renew_invalid(pki, now)
    certificates.issue(pki, startup.identities_of(chosen), certificates.shared_keys(pki, chosen.cluster.name, now), now)
    program = control_plane.store(replace(chosen.control_plane, home=staged, pki=pki))
    words = ["setpriv", "--pdeathsig", "KILL", *program.command]
    with subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as etcd:
        try:
            StoreMembers([chosen.address], pki).wait()
            run(*store_command(chosen.address, pki, "advance", str(revision)), timeout_s=ADVANCE_S)
        finally:
            etcd.terminate()


async def _other_control_planes(chosen: MachineSettings) -> dict[str, str]:
    async with connect(chosen.client("admin")) as api:
        nodes = await api.nodes.list(label_selector=ROLE_LABEL)
    return {
        node.metadata.name: next((each.address for each in node.status.addresses if each.type == "InternalIP"), "")
        for node in nodes
        if node.metadata.name != chosen.name
    }


def _wait_for_fences(chosen: MachineSettings, servers: Iterable[str]) -> list[str]:
    """Return the apiservers of earlier generations that do not stop."""
    deadline = Deadline(FENCE_S)
    while True:
        answers = observation.ask_apiservers(chosen, filter(None, servers))
        servers = sorted(each for each in answers if generations.latest(answers[each]) < chosen.generation)
        if not servers or deadline.has_passed():
            return servers
        time.sleep(downtime.RETRY_S)


def detach_copy(chosen: MachineSettings, progress: Progress, runner: asyncio.Runner) -> None:
    """Let a cluster of `steer init --from-backup` forget the original's apiservers, to which it would fail over."""
    began = datetime.now(UTC)

    def keep_own(found: EndpointSlice) -> None:
        own = [each for each in found.endpoints if chosen.address in each.addresses]
        del found.endpoints[:]
        found.endpoints.extend(own)

    async def remove_endpoints() -> None:
        async with connect(chosen.client("admin")) as api:
            await api.endpointslices.modify(NAME, keep_own, namespace=NAMESPACE)

    runner.run(remove_endpoints())
    if set(observation.local(chosen).servers) != {chosen.address}:
        downtime.begin(chosen, "", progress)
        downtime.start(chosen, progress)
        downtime.wait_until_ready(chosen, progress, runner, began)
