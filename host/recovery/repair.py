"""`steer recover` without a new store: the repairs that discard nothing of the cluster."""

from __future__ import annotations

import asyncio
import os
import time
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime

from steersman._base import file_tree

from component_base import generations
from host import certificates, settings, startup
from host.errors import ClusterError
from host.membership import join, node_identities
from host.membership.join_token import JoinToken
from host.membership.store_members import StoreMembers, learners_to_promote
from host.membership.store_status import addresses_by_name
from host.progress import Progress
from host.recovery import accidents, downtime, observation, quorum, store_directory
from host.recovery.accidents import NEW_CLUSTER, RECOVER, Accident, Observation, RecoveryError
from host.settings import PKI, MachineSettings
from host.subprocesses import CommandFailed

# The other control planes were started before, or will be repaired after this one.
QUORUM_PATIENCE_S = 3.0


@dataclass(frozen=True)
class Repair:
    """A repair of this machine. It can be killed at any step, and repeated.

    Attributes:
        known: its settings.
        wanted: its settings with the addresses that it has now.
        servers: addresses of control planes that the user has named.
        command: the command that repeats the repair.
        progress: shows each step.
        runner: runs the calls of the API.
        token: lets a node with an expired certificate request another.
    """

    known: MachineSettings
    wanted: MachineSettings
    servers: Sequence[str]
    command: str
    progress: Progress
    runner: asyncio.Runner
    token: JoinToken | None = None

    def run(self) -> MachineSettings | None:
        """Return the new settings; None if the machine needed no repair.

        Raises:
            NoQuorum: the machine is repaired, and waits for other control planes.
            ClusterError: it cannot be repaired this way.
        """
        began = datetime.now(UTC)
        had_accident = accidents.recognize(observation.local(self.known)) is not None
        if self.known.is_control_plane:
            store_directory.install_staged(self.known)
            certificates.renew_invalid(PKI, began)
            startup.refresh_certificates(self.known, began)
        with self.progress.step("asking the control planes"):
            seen = observation.observe(self.known, self.servers)
            self._check(seen)
        if not had_accident and self._is_healthy(seen):
            return None
        downtime.begin(self.known, self.command, self.progress)
        chosen = self._with_servers(seen)
        chosen = self._control_plane(chosen, seen) if chosen.is_control_plane else self._node(chosen)
        downtime.wait_until_ready(chosen, self.progress, self.runner, began)
        return downtime.mark_finished(chosen)

    def _is_healthy(self, seen: Observation) -> bool:
        is_known = set(self.servers) <= set(observation.local(self.known).servers)
        is_stopped = not all(each.pid for each in startup.service_manager(self.known).states())
        is_in_store = not seen.is_control_plane or (seen.own_store is not None and seen.own_store.has_leader)
        if voter := next((each for each in seen.stores.values() if each.members), None):
            is_in_store &= not learners_to_promote(voter.members, seen.stores)
        is_unchanged = self.wanted == self.known and is_known
        return is_unchanged and is_in_store and seen.is_running and not is_stopped and not accidents.recognize(seen)

    def _check(self, seen: Observation) -> None:
        """Refuse before anything is stopped."""
        if seen.needs_token and self.token is None:
            raise RecoveryError(accidents.explain(Accident.CERTIFICATE_INVALID, seen))
        if seen.forks:
            raise RecoveryError(accidents.explain(Accident.FORKED, seen))
        if self.servers and not {*self.servers} & {*seen.apiservers, *seen.stores}:
            named = ", ".join(self.servers)
            raise RecoveryError(f"no control plane of this cluster answers at {named}; run {RECOVER} there first")
        for server in self.servers:
            if server in seen.apiservers and generations.latest(seen.apiservers[server]) < seen.newest[0]:
                raise RecoveryError(
                    f"the store of {server} is older than a recovery that this machine has seen. Name another control "
                    f"plane, or make that one the cluster: run {NEW_CLUSTER} there"
                )
            if (
                seen.is_control_plane
                and not seen.is_superseded
                and server in seen.apiservers
                and not seen.stores.keys() & {*self.servers}
            ):
                raise RecoveryError(
                    f"the store of {server} does not answer, or is a copy from a backup; see steer status there. "
                    f"To make a copy the cluster, run {NEW_CLUSTER} there"
                )
        if (seen.is_superseded or not seen.is_control_plane) and not _current_apiservers(seen):
            raise RecoveryError(accidents.explain(Accident.NO_APISERVER, seen))
        is_empty = seen.is_control_plane and not store_directory.has_data(self.known)
        if is_empty and not seen.is_superseded and seen.working_peer is None:
            raise RecoveryError(accidents.explain(Accident.STORE_LOST, seen))

    def _with_servers(self, seen: Observation) -> MachineSettings:
        """Return the wanted settings with the generations and addresses of the control planes."""
        current = _current_apiservers(seen)
        answering = [*current, *(() if seen.is_superseded else seen.other_stores)]
        # The services add the ones that come back. Each that does not would delay their connections.
        kept = () if self.servers or seen.is_superseded else [each for each in seen.servers if each != seen.address]
        own = {self.wanted.address, seen.address if seen.has_address else ""}
        return replace(
            self.wanted,
            apiservers=tuple(each for each in dict.fromkeys((*answering, *kept)) if each not in own),
            generations=seen.apiservers[current[0]] if current else self.known.generations,
            recovery=self.command,
            is_store_replaced=False,
        )

    def _node(self, chosen: MachineSettings) -> MachineSettings:
        settings.write(chosen)
        with self.progress.step("certificates"):
            self.runner.run(join.with_retries(lambda: node_identities.request(chosen, self.token)))
        downtime.start(chosen, self.progress)
        return chosen

    def _control_plane(self, chosen: MachineSettings, seen: Observation) -> MachineSettings:
        is_new_member = self._discard_member(seen)
        others = {} if seen.is_superseded else {**self.known.members, **addresses_by_name(seen.other_stores)}
        others = {name: address for name, address in others.items() if address in chosen.apiservers}
        has_moved = chosen.has_moved or chosen.address != self.known.address or bool(self.servers)
        chosen = replace(chosen, members={**others, chosen.name: chosen.address}, has_moved=has_moved)
        settings.write(chosen)
        startup.refresh_certificates(chosen, datetime.now(UTC))
        if is_new_member:
            StoreMembers(chosen.apiservers, PKI).make_room(chosen.name, chosen.address)
            chosen = join.join_store(chosen, self.progress)
        downtime.start(chosen, self.progress)
        with self.progress.step("waiting for the store"):
            self._rejoin(chosen, is_new_member=is_new_member)
        return chosen

    def _discard_member(self, seen: Observation) -> bool:
        """Set the data of the stopped member aside if the store will not take it back; return whether it has none."""
        is_outdated = seen.is_superseded or seen.is_removed
        if not is_outdated and (seen.working_peer is None or seen.own_store is not None):
            return False
        directory = store_directory.saved(self.known, int(time.time()))
        copy = None
        had_data = store_directory.has_data(self.known)
        # Only etcd can tell whether its log is intact.
        is_lost = not had_data or (self.known.cluster.etcd and seen.is_store_broken and seen.has_address)
        if had_data:
            with self.progress.step("reading the store"):
                try:
                    copy = store_directory.save_copy(self.known, directory)
                except ClusterError as error:
                    is_lost |= isinstance(error, CommandFailed) and error.code == os.EX_DATAERR
        if not (is_lost or is_outdated):
            file_tree.remove(directory)
            return False
        store_directory.set_aside(self.known, directory)
        if had_data:
            self.progress.say(f"The former store of this machine is kept in {copy.file if copy else directory}")
        return True

    def _rejoin(self, chosen: MachineSettings, *, is_new_member: bool) -> None:
        """Record where the members answer, and give the learners their votes."""
        try:
            answers = quorum.wait(chosen, QUORUM_PATIENCE_S, needs_own=False)
        except quorum.NoQuorum:
            downtime.mark_finished(chosen)
            raise
        members = StoreMembers(sorted(answers, key=lambda each: not answers[each].has_leader), PKI)
        if not is_new_member:
            members.update({**addresses_by_name(answers), chosen.name: chosen.address})
        if chosen.address not in answers or not answers[chosen.address].has_leader:
            answers = quorum.wait(chosen, QUORUM_PATIENCE_S)
        members.wait_for(chosen.address)
        # A learner that is off, or waits for its own repair, cannot catch up.
        members.promote(among=answers)


def _current_apiservers(seen: Observation) -> list[str]:
    return [address for address, each in seen.apiservers.items() if generations.latest(each) == seen.newest[0]]
