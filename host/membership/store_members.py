"""Members of the store, through `steer store member` on a control plane.

A new member is a learner first, so that the cluster keeps its quorum while it is set up. The number of voters stays
odd: of two control planes one votes, and the other one gets its vote when a third has joined.
"""

from __future__ import annotations

import json
import re
import shlex
import socket
import time
from collections.abc import Callable, Container, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from ipaddress import IPv4Address
from pathlib import Path
from typing import TypeVar

from host.deadline import Deadline
from host.membership.store_command import STEER_STORE, client_endpoint, store_command
from host.membership.store_status import StoreMember, StoreStatus, members_of
from host.plan.common_flags import STORE_PEER_PORT
from host.subprocesses import CommandFailed, run

T = TypeVar("T")

PROMOTION_S = 60.0
RETRY_S = 0.2
CONNECT_S = 2.0
_REFUSAL_OF_LEARNERS = "rpc not supported for learner"
# Errors that pass by themselves. etcd is "unhealthy" until its voters have been connected for five seconds, and the
# others occur while another machine joins or leaves.
_TRANSIENT = re.compile(
    "etcdserver: (unhealthy cluster|no leader|leader changed|request timed out|too many learner members"
    "|re-configuration failed due to not enough started members)"
)


def read_statuses(servers: Sequence[str], pki: Path, prefix: Sequence[str] = ()) -> dict[str, StoreStatus]:
    """Return the members that answer within seconds, by address. `prefix` is a command that enters their network."""

    def ask(server: str) -> StoreStatus | None:
        try:
            if not prefix:
                # Much cheaper than the program, which callers would otherwise start in a loop.
                socket.create_connection(client_endpoint(server), CONNECT_S).close()
            return StoreStatus.parse(run(*prefix, *store_command(server, pki, "status")))
        except (OSError, CommandFailed):
            return None

    with ThreadPoolExecutor(len(servers) or 1) as threads:
        return {server: each for server, each in zip(servers, threads.map(ask, servers), strict=True) if each}


class StoreMembers:
    """Reads and changes the members."""

    def __init__(self, servers: Sequence[str], pki: Path) -> None:
        """Ask the first member that answers.

        Args:
            servers: addresses of members.
            pki: certificates of a control plane.
        """
        self._servers = list(servers)
        self._pki = pki

    def _store(self, *words: str) -> str:
        failures = []
        for server in self._servers:
            try:
                return run(*store_command(server, self._pki, "member", *words))
            except CommandFailed as error:
                failures.append(error)
        raise next((each for each in failures if _TRANSIENT.search(each.output)), failures[0])

    def all(self) -> list[StoreMember]:
        """Return the members. Raises CommandFailed."""
        return members_of(json.loads(_retry(lambda: self._store("list", "--output=json"))))

    def wait(self) -> None:
        """Wait until a member answers, and unless it is a learner, with a majority behind it. Raises CommandFailed."""
        deadline = Deadline(PROMOTION_S)
        while True:
            try:
                self.all()
                return
            except CommandFailed as error:
                if _REFUSAL_OF_LEARNERS in error.output:
                    return
                if deadline.has_passed():
                    raise
                time.sleep(RETRY_S)

    def add(self, address: str, *, has_one_learner: bool = False) -> None:
        """Add a learner. Idempotent. Raises CommandFailed.

        Args:
            address: address of the member.
            has_one_learner: the store takes one learner at most, as etcd does, so a waiting one gets its vote first.
        """

        def attempt() -> None:
            if address not in [member.address for member in self.all()]:
                if has_one_learner:
                    self._promote(lambda found: [member for member in found if member.is_started_learner])
                self._store("add", "--learner", f"https://{address}:{STORE_PEER_PORT}")

        _retry(attempt)

    def remove(self, address: str) -> None:
        """Remove the member at an address. Idempotent. Raises CommandFailed."""

        def attempt() -> None:
            leaving = [member.identifier for member in self.all() if member.address == address]
            if leaving:
                # The store does not work without a voter.
                self._promote(lambda found: _successor(found, address))
            for identifier in leaving:
                self._store("remove", identifier)

        _retry(attempt)

    def make_room(self, name: str, address: str) -> None:
        """Remove the former member of a machine that joins again, and free its address. Raises CommandFailed."""

        def attempt() -> None:
            for member in self.all():
                if member.name == name or (member.address == address and not member.name):
                    self._store("remove", member.identifier)
                elif member.address == address:
                    self._displace(member)

        _retry(attempt)

    def update(self, addresses: Mapping[str, str]) -> None:
        """Record the addresses of members by name, even if they have exchanged them. Raises CommandFailed."""

        def attempt() -> None:
            members = self.all()
            moved = [each for each in members if addresses.get(each.name, each.address) != each.address]
            wanted = {addresses[each.name] for each in moved}
            for member in members:
                if member.address in wanted:
                    self._displace(member)
            for member in moved:
                self._store("update", member.identifier, f"https://{addresses[member.name]}:{STORE_PEER_PORT}")

        _retry(attempt)

    def _displace(self, member: StoreMember) -> None:
        """Give a member whose address another machine has taken a unique one, at which nothing listens."""
        unused = IPv4Address("127.0.0.0") + int(member.identifier, 16) % 2**24
        self._store("update", member.identifier, f"https://{unused}:{STORE_PEER_PORT}")

    def wait_for(self, address: str) -> None:
        """Wait until the member at an address has started, because only then it counts as a possible voter.

        Raises:
            CommandFailed: it has not after `PROMOTION_S` seconds without progress.
        """
        deadline = Deadline(PROMOTION_S)
        while not any(member.address == address and member.name for member in self.all()):
            if deadline.has_passed():
                raise CommandFailed(["steer", "store"], f"the member at {address} has not started; see steer status")
            time.sleep(RETRY_S)

    def promote(self, among: Container[str] | None = None) -> None:
        """Give learners their vote, as many as leave the number of voters odd; `among` limits their addresses.

        Raises:
            CommandFailed: a learner has not caught up after `PROMOTION_S` seconds without progress.
        """
        self._promote(lambda members: learners_to_promote(members, among))

    def _promote(self, select: Callable[[Sequence[StoreMember]], list[StoreMember]]) -> None:
        deadline = Deadline(PROMOTION_S)
        # Other machines that join promote the same learners, so the members are read before every attempt.
        while learners := select(self.all()):
            try:
                self._store("promote", learners[0].identifier)
            except CommandFailed as error:
                if deadline.has_passed():
                    lost = learners[0]
                    raise CommandFailed(
                        error.command,
                        f"{error.output.strip()}; if the control plane {lost.name} ({lost.address}) is lost, "
                        "remove it: " + self.command("remove", lost.identifier),
                    ) from error
                time.sleep(RETRY_S)

    def command(self, *words: str) -> str:
        """Return the command that changes the members on a control plane, for an administrator."""
        command = store_command(self._servers[0], self._pki, "member", *words)[len(STEER_STORE) :]
        return shlex.join(["steer", "store", *map(str, command)])


def _retry(attempt: Callable[[], T]) -> T:
    """Repeat an idempotent step while it fails with a transient error, for `PROMOTION_S` seconds without progress."""
    deadline = Deadline(PROMOTION_S)
    while True:
        try:
            return attempt()
        except CommandFailed as error:
            if not _TRANSIENT.search(error.output) or deadline.has_passed():
                raise
            time.sleep(RETRY_S)


def _successor(members: Sequence[StoreMember], leaving: str) -> list[StoreMember]:
    """Return the learner that gets the only vote; empty if there is another voter than the one that leaves."""
    if any(member.is_voter and member.address != leaving for member in members):
        return []
    return [member for member in members if member.is_started_learner][:1]


def learners_to_promote(members: Sequence[StoreMember], among: Container[str] | None = None) -> list[StoreMember]:
    """Return the learners that get a vote, so that the number of voters is odd."""
    learners = [
        member for member in members if member.is_started_learner and (among is None or member.address in among)
    ]
    is_even = (len(learners) + sum(member.is_voter for member in members)) % 2 == 0
    return learners[: max(0, len(learners) - is_even)]
