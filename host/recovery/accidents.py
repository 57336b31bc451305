"""The states in which a machine needs a repair, each with its command."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import Enum, auto

from host.errors import ClusterError
from host.membership.store_status import StoreStatus

RECOVER = "steer recover"
NEW_CLUSTER = "steer recover --new-cluster"
FROM_BACKUP = "steer recover --from-backup"
_WITH_TOKEN = "run steer token create on a control plane, and here the steer join that it prints"


class RecoveryError(ClusterError):
    """A machine needs a repair, or a repair cannot go on; the message has the next command."""


class Accident(Enum):
    """A state that needs a repair."""

    INTERRUPTED = auto()
    ADDRESS_CHANGED = auto()
    CERTIFICATE_INVALID = auto()
    FORKED = auto()
    SUPERSEDED = auto()
    MEMBER_LOST = auto()
    STORE_LOST = auto()
    NO_QUORUM = auto()
    NO_APISERVER = auto()


@dataclass(frozen=True)
class Observation:
    """The state of a machine, and the answers of its control planes.

    Attributes:
        name: name of the machine.
        address: the address in its settings.
        is_control_plane: whether it has a control plane.
        generation: generation of its store; on a node, the newest one that it has seen.
        lineage: the generations that its store descends from, and its own.
        has_address: whether a device has the address.
        interrupted: the repair that did not finish; empty: none.
        invalid_certificate: the fault of a certificate; empty: all are valid.
        needs_token: the machine can neither issue certificates nor request them as itself.
        successor: generation and address of a newer apiserver that its own has seen.
        is_running: whether its services were started.
        is_store_broken: its member of the store has no data, or keeps failing.
        servers: addresses of all control planes that it knows.
        apiservers: generations of the apiservers that answer, by address.
        stores: the members of the store that answer, by address.
        is_served: whether an apiserver has answered a request.
    """

    name: str
    address: str
    is_control_plane: bool
    generation: int = 0
    lineage: tuple[int, ...] = ()
    has_address: bool = True
    interrupted: str = ""
    invalid_certificate: str = ""
    needs_token: bool = False
    successor: tuple[int, str] = (0, "")
    is_running: bool = False
    is_store_broken: bool = False
    servers: tuple[str, ...] = ()
    apiservers: Mapping[str, tuple[int, ...]] = field(default_factory=dict)
    stores: Mapping[str, StoreStatus] = field(default_factory=dict)
    is_served: bool = False

    @property
    def forks(self) -> list[str]:
        """The control planes whose recovery and this one's did not know of each other."""
        if not self.is_control_plane or not self.generation:
            return []
        return [
            address
            for address, theirs in self.apiservers.items()
            if theirs and self.generation not in theirs and max(theirs) not in self.lineage
        ]

    @property
    def newest(self) -> tuple[int, str]:
        """The newest generation that is known, with the address of one of its apiservers if it has answered."""
        answers = [
            (max(each, default=0), address) for address, each in self.apiservers.items() if address not in self.forks
        ]
        return max((*answers, self.successor, (self.generation, "")), key=lambda each: each[0])

    @property
    def is_superseded(self) -> bool:
        """True if another control plane has replaced the store of this one."""
        return self.is_control_plane and self.newest[0] > self.generation

    @property
    def own_store(self) -> StoreStatus | None:
        """Its own member of the store, if it answers."""
        return self.stores.get(self.address) if self.has_address else None

    @property
    def other_stores(self) -> dict[str, StoreStatus]:
        """The other members that answer, by address."""
        return {address: each for address, each in self.stores.items() if each is not self.own_store}

    @property
    def working_peer(self) -> StoreStatus | None:
        """Another voter that has a leader."""
        return next((each for each in self.other_stores.values() if each.has_leader and not each.is_learner), None)

    @property
    def is_removed(self) -> bool:
        """True if the store works, and does not list this machine."""
        return self.working_peer is not None and self.name not in [each.name for each in self.working_peer.members]


def recognize(seen: Observation) -> Accident | None:
    """Return the accident that has to be repaired first."""
    has_store = seen.is_control_plane and seen.is_running
    has_leader = any(each.has_leader for each in seen.stores.values())
    states = (
        (Accident.INTERRUPTED, bool(seen.interrupted)),
        (Accident.CERTIFICATE_INVALID, seen.needs_token),
        (Accident.ADDRESS_CHANGED, not seen.has_address),
        (Accident.CERTIFICATE_INVALID, bool(seen.invalid_certificate)),
        (Accident.FORKED, bool(seen.forks)),
        (Accident.SUPERSEDED, seen.is_superseded),
        (Accident.MEMBER_LOST, seen.is_removed or (seen.is_store_broken and seen.working_peer is not None)),
        (Accident.STORE_LOST, seen.is_store_broken),
        (Accident.NO_QUORUM, has_store and not has_leader),
        (Accident.NO_APISERVER, seen.is_running and not seen.is_served),
    )
    return next((accident for accident, applies in states if applies), None)


def explain(accident: Accident, seen: Observation) -> str:
    """Return the cause of an accident, and the command that repairs it."""
    moved = f"{RECOVER} --server NEW_ADDRESS"
    return {
        Accident.INTERRUPTED: f"a recovery of this machine has not finished; repeat it: {seen.interrupted}",
        Accident.ADDRESS_CHANGED: (
            f"this machine no longer has its address {seen.address}. To keep the new one, run {RECOVER}; "
            f"if the control planes have moved too, name one that is repaired already: {moved}"
        ),
        Accident.CERTIFICATE_INVALID: (
            f"{seen.invalid_certificate}. If the clock is wrong, set it: timedatectl set-ntp true. "
            f"Otherwise {_WITH_TOKEN if seen.needs_token else f'run {RECOVER}'}"
        ),
        Accident.FORKED: (
            f"this control plane and {', '.join(seen.forks)} were recovered separately, and are two clusters. On the "
            f"one whose objects are to stay, run {NEW_CLUSTER} --server ADDRESS_OF_THE_OTHER"
        ),
        Accident.SUPERSEDED: (
            f"the cluster was recovered on {seen.newest[1]} without this control plane, whose store is outdated. "
            f"Join it again: {RECOVER}"
        ),
        Accident.MEMBER_LOST: (
            "the store works without this machine, whose member "
            f"{'was removed' if seen.is_removed else 'has no data or keeps failing'}. Join it again: {RECOVER}"
        ),
        Accident.STORE_LOST: (
            "the store of this machine has no data or keeps failing, and no other control plane has a quorum. If its "
            f"data is lost, run {NEW_CLUSTER} on a control plane that has the data, or here {FROM_BACKUP} FILE"
        ),
        Accident.NO_QUORUM: (
            f"the store has no quorum{_silent(seen)}. Start the other control planes. If addresses have changed, run "
            f"there: {RECOVER} --server {seen.address}. If the majority is lost for good, run here: {NEW_CLUSTER}"
        ),
        Accident.NO_APISERVER: (
            f"no apiserver serves this machine at {', '.join(seen.servers)}; steer status on a control plane shows "
            f"the cause. If the control planes have moved, run {moved}"
        ),
    }[accident]


def describe(seen: Observation) -> str:
    """Return `explain` for the first accident; empty if there is none."""
    accident = recognize(seen)
    return explain(accident, seen) if accident else ""


def _silent(seen: Observation) -> str:
    answering = {each.identifier for each in seen.stores.values()}
    members = seen.own_store.members if seen.own_store else ()
    silent = [f"{each.name} ({each.address})" for each in members if each.identifier not in answering]
    return f", and no answer from {', '.join(silent)}" if silent else ""


def find_objection(seen: Observation) -> str:
    """Return the reason why a cluster of one would discard newer data than this machine's; empty if none is known."""
    if seen.is_superseded and max(seen.apiservers.get(seen.newest[1], ()), default=0) > seen.generation:
        return explain(Accident.SUPERSEDED, seen)
    if seen.forks:
        return ""
    own = seen.own_store
    if own is not None and own.has_leader and own.voters > 1:
        return f"the majority of the store is not lost: this machine is part of it. {RECOVER} repairs the others"
    for address, other in seen.other_stores.items():
        answering = {each.identifier for each in seen.stores.values() if not each.is_learner}
        if other.has_leader or (other.voters and len(answering) > other.voters / 2):
            return f"the majority of the store is not lost: {address} is part of it. {RECOVER} repairs this machine"
        there = f"{NEW_CLUSTER} there, and then {RECOVER} here"
        if own is not None and other.log_index > own.log_index:
            return f"the control plane {address} has survived too, and has newer data. Run {there}"
        # The interrupted command has compared them, and then stopped this member.
        if own is None and not seen.interrupted.startswith(NEW_CLUSTER):
            return (
                f"the control plane {address} has survived too, and may have newer data. To compare them, start this "
                f"store with {RECOVER}, and repeat the command. If it does not start, run {there}"
            )
    return ""
