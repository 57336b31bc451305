"""Waits for the store after a start, but not for a majority that is gone."""

from __future__ import annotations

import time
from dataclasses import replace

from host import startup
from host.deadline import Deadline
from host.membership.store_status import StoreStatus
from host.recovery import accidents, observation
from host.recovery.accidents import Accident, RecoveryError
from host.settings import MachineSettings

RETRY_S = 0.3
# etcd answers no client until it has a leader, so this much silence counts as a missing quorum.
ETCD_SILENCE_S = 20.0


class NoQuorum(RecoveryError):
    """The services run, and wait for other control planes."""


def wait(chosen: MachineSettings, patience_s: float, *, needs_own: bool = True) -> dict[str, StoreStatus]:
    """Return the members that answer, by address, as soon as the store works.

    Args:
        chosen: the settings of this control plane, whose services were started.
        patience_s: time for a majority of the voters to answer at all.
        needs_own: whether the member of this machine has to have a leader, and not just any member.

    Raises:
        NoQuorum: no member has a leader.
        RecoveryError: the member of this machine is broken or superseded.
    """
    deadline = Deadline(startup.START_DEADLINE_S)
    check_crashes = startup.crash_check(startup.service_manager(chosen))
    began_s = time.monotonic()
    while True:
        seen = observation.local(chosen)
        seen = replace(seen, stores=observation.ask_stores(seen.servers))
        working = [address for address, each in seen.stores.items() if each.has_leader]
        if chosen.address in working or (working and not needs_own):
            return dict(seen.stores)
        if seen.is_superseded:
            raise RecoveryError(accidents.explain(Accident.SUPERSEDED, seen))
        try:
            check_crashes()
        except startup.StartFailed as error:
            raise RecoveryError(f"{error}\n{observation.describe(replace(chosen, recovery=''))}") from error
        waited_s = time.monotonic() - began_s
        if (own := seen.own_store) is not None:
            is_minority = sum(not each.is_learner for each in seen.stores.values()) <= own.voters / 2
        else:
            is_minority = chosen.cluster.etcd and len(seen.servers) > 1 and waited_s > ETCD_SILENCE_S
        if working and deadline.has_passed():
            log = startup.service_manager(chosen).logs_command("store")
            raise RecoveryError(f"the store works at {working[0]}, but the member of this machine does not; see {log}")
        if (is_minority and not working and waited_s > patience_s) or deadline.has_passed():
            raise NoQuorum(accidents.explain(Accident.NO_QUORUM, seen))
        time.sleep(RETRY_S)
