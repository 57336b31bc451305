"""Guards of the control plane, as places in its code. Without one, a scenario has to violate an invariant.

`test_guards.py` removes one after the other in a copy.
"""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class Guard:
    """One guard.

    Attributes:
        name: what the guard ensures.
        file: path in the repository.
        code: the code of the guard, which occurs exactly once in the file.
        without: its replacement when the guard is removed.
        scenario: the scenario that then fails.
        message: a part of the violation.
    """

    name: str
    file: str
    code: str
    without: str
    scenario: str
    message: str


GUARDS = [
    Guard(
        "pods wait for an unreachable node",
        "apiserver/config.py",
        "unreachable_toleration_s: int = 300",
        "unreachable_toleration_s: int = 5",
        "node-cut-off",
        "was deleted, and its node",
    ),
    Guard(
        "replacements start beside unreachable pods",
        "controllers/replica_set/plan.py",
        "absent = [pod for pod in active if is_replaceable(pod)]",
        "absent = []",
        "node-off",
        "does not serve elsewhere within 15 s",
    ),
    Guard(
        "the replacement goes, and the returned pod stays",
        "controllers/replica_set/replacements.py",
        "for pod in sorted(present, key=_age_in_group):",
        "for pod in sorted(present, key=_age_in_group, reverse=True):",
        "node-cut-off",
        "was deleted, and its node",
    ),
    Guard(
        "leases are read again before an eviction",
        "controllers/node/taint_eviction.py",
        " and await self._has_unseen_news(node.metadata.name):",
        " and False:",
        "node-returns-during-a-pause",
        "was deleted, and its node",
    ),
    Guard(
        "nothing is replaced when all nodes are lost",
        "controllers/node/zones.py",
        "if all(state is ZoneState.FULL_DISRUPTION for state in states.values()):",
        "if False:",
        "all-nodes-cut-off",
        "is healthy",
    ),
    Guard(
        "a node with a dead agent does not count as heard",
        "controllers/node/heartbeats.py",
        "if node in self._disconnected:",
        "if False:",
        "all-nodes-cut-off-and-an-agent-dead",
        "is healthy",
    ),
    Guard(
        "a node stops its fenced pods before the control plane removes them",
        "nodeagent/fence/fence.py",
        "self._fence_s = scaled(FENCE_S, interval_s)",
        "self._fence_s = 2 * scaled(FENCE_S, interval_s)",
        "node-cut-off",
        "runs twice",
    ),
    Guard(
        "a fenced pod is read again before it restarts",
        "nodeagent/fence/fence.py",
        "if pod.metadata.uid in self._unverified:",
        "if False:",
        "node-returns-by-another-apiserver",
        "runs twice",
    ),
    Guard(
        "a node leaves an apiserver that confirms nothing",
        "sdk/steersman/streams/heartbeats.py",
        "transport.leave_server(self._api.channel)",
        "pass",
        "apiserver-paused",
        "is healthy",
    ),
    Guard(
        "heartbeats are confirmed while the store is full",
        "apiserver/apiserver_lease.py",
        "return node in self._last_connected",
        "return False",
        "store-full",
        "was stopped by the fence",
    ),
]
