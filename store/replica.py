"""This member's copy of the replicated state, with listeners."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence

from etcd.log_pb2 import MembershipChange, Proposal

from store.mvcc.version import Change
from store.state_machine import ApplyResult, StateMachine

ChangeListener = Callable[[int, Sequence[Change]], None]
AppliedListener = Callable[[Proposal, ApplyResult], None]


class Replica:
    """Owns the state machine. Committed log entries are applied through it and nowhere else.

    Listeners run synchronously, in log order: `changed(revision, changes)` for each revision, `replaced()` after a
    snapshot of the leader has replaced the whole state.
    """

    def __init__(self, state_machine: StateMachine) -> None:
        self.state_machine = state_machine
        self._changed: list[ChangeListener] = []
        self._replaced: list[Callable[[], None]] = []
        self._applied: dict[str, list[AppliedListener]] = {}

    def on_change(self, changed: ChangeListener) -> None:
        """Subscribe to changes of keys."""
        self._changed.append(changed)

    def on_replaced(self, replaced: Callable[[], None]) -> None:
        """Subscribe to snapshots of the leader."""
        self._replaced.append(replaced)

    def on_applied(self, applied: AppliedListener, *kinds: str) -> None:
        """Subscribe to proposals that were applied without an error. `kinds` are names of fields of `Proposal`."""
        for kind in kinds:
            self._applied.setdefault(kind, []).append(applied)

    def apply(self, index: int, term: int, proposals: Iterable[Proposal]) -> list[ApplyResult]:
        """Apply the proposals of log entry `index`."""
        proposals = list(proposals)
        results = self.state_machine.apply(index, term, proposals)
        for proposal, result in zip(proposals, results, strict=True):
            if result.changes:
                for changed in self._changed:
                    changed(result.revision, result.changes)
            for applied in self._applied.get(result.kind, ()):
                applied(proposal, result)
        return results

    def apply_membership(self, index: int, change: MembershipChange) -> ApplyResult:
        """Apply the membership change in log entry `index`."""
        return self.state_machine.apply_membership(index, change)

    def skip(self, index: int) -> None:
        """Record that log entry `index` is applied; it has no effect on the state."""
        self.state_machine.skip(index)

    def replace(self, state_machine: StateMachine) -> None:
        """Replace the state by that of a snapshot."""
        self.state_machine = state_machine
        for replaced in self._replaced:
            replaced()
