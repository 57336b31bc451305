"""The members of the store, and the status of one, as `steer store` prints them."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import TypedDict
from urllib.parse import urlsplit


@dataclass(frozen=True)
class StoreMember:
    """A member of the store.

    Attributes:
        identifier: its ID, hexadecimal.
        name: its name; empty until it has started.
        address: its address.
        is_learner: whether it has no vote.
    """

    identifier: str
    name: str
    address: str
    is_learner: bool

    @property
    def is_voter(self) -> bool:
        """True if the member has a vote."""
        return not self.is_learner

    @property
    def is_started_learner(self) -> bool:
        """True if the member can get a vote.

        A member that never started was left by a machine that did not finish joining.
        """
        return self.is_learner and bool(self.name)


class _Printed(TypedDict):
    id: str
    name: str
    peerURLs: list[str]
    isLearner: bool


def members_of(printed: Iterable[_Printed]) -> list[StoreMember]:
    """Return the members in the JSON of `steer store member list`."""
    return [
        StoreMember(each["id"], each["name"], str(urlsplit(each["peerURLs"][0]).hostname), each["isLearner"])
        for each in printed
    ]


@dataclass(frozen=True)
class StoreStatus:
    """The answer of one member, which needs no quorum.

    Attributes:
        identifier: its ID, hexadecimal.
        has_leader: whether it knows a leader.
        is_learner: whether it has no vote.
        log_index: its position in the Raft log.
        members: the members that it knows; a learner lists none.
        cluster: ID of its cluster, hexadecimal.
    """

    identifier: str
    has_leader: bool
    is_learner: bool = False
    log_index: int = 0
    members: tuple[StoreMember, ...] = ()
    cluster: str = ""

    @classmethod
    def parse(cls, text: str) -> StoreStatus:
        """Return the status in the output of `steer store status`."""
        shown = json.loads(text)
        members = tuple(members_of(shown["members"]))
        return cls(
            shown["id"], bool(shown["leader"]), shown["isLearner"], shown["raftIndex"], members, shown["cluster"]
        )

    @property
    def voters(self) -> int:
        """The number of voters that it knows."""
        return sum(each.is_voter for each in self.members)


def addresses_by_name(answers: Mapping[str, StoreStatus]) -> dict[str, str]:
    """Return the addresses at which members have answered."""
    names = {member.identifier: member.name for each in answers.values() for member in each.members}
    return {names[each.identifier]: address for address, each in answers.items() if names.get(each.identifier)}
