"""Heartbeats: which nodes are alive, by the controller's own monotonic clock.

    seen                                           the node is unreachable
    its heartbeat stream is open                   never
    its heartbeat stream fell silent               `lost_grace_s` later, unless it is heard of again
    no stream, but it renews its Lease             `lease_grace_s` after the last renewal

Neither the clocks of nodes nor steps of the controller's clock matter: a renewal counts from when it was seen here.

Apiservers renew their leases every few seconds. While no renewal arrives, this controller is cut off: it was paused,
or its apiserver or the store was. No node is unreachable meanwhile, and all get their full grace period after it.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from steersman.rules.conditions import condition
from steersman.rules.nodes.heartbeats import (
    CONNECTED,
    EXPIRE_S,
    FENCED_AFTER_S,
    INTERVAL_S,
    LOST,
    MISSING_MAX,
    interval_of,
    nodes_in,
    scaled,
)

if TYPE_CHECKING:
    from steersman.coordination.v1 import Lease
    from steersman.core.v1 import Node

# Nodes that were silent for this share of the grace period do not count as ready: when all nodes are cut off at once,
# the first one to miss its renewal must not be taken for the only one. More than a renewal takes.
FRESH_SHARE = 0.7


@dataclass(frozen=True)
class _Sign:
    """The last renewal of a node: what it wrote, and when that was seen."""

    content: str
    seen_at_s: float


@dataclass(frozen=True)
class _Report:
    """An apiserver's lease: the nodes that it lists, when it was renewed, and for how long."""

    connected: frozenset[str]
    lost: frozenset[str]
    renewal: bytes | None
    seen_at_s: float
    duration_s: float = EXPIRE_S

    def is_live(self, now_s: float) -> bool:
        """Return whether the apiserver has renewed its lease in time."""
        return now_s - self.seen_at_s <= self.duration_s


_NO_REPORT = _Report(frozenset(), frozenset(), None, float("-inf"))


class HeartbeatMonitor:
    """Decides which nodes are unreachable."""

    def __init__(self, *, lease_grace_s: float, lost_grace_s: float, interval_s: int = INTERVAL_S) -> None:
        self._interval_s = interval_s
        self._expire_s = scaled(EXPIRE_S, interval_s)
        self._lease_grace_s = lease_grace_s
        self._lost_grace_s = lost_grace_s
        self._signs: dict[str, _Sign] = {}
        self._reports: dict[str, _Report] = {}
        self._intervals_s: dict[str, int] = {}
        self._lost: dict[str, float] = {}
        # Nodes whose heartbeat stream has ended since they last renewed their Lease.
        self._disconnected: set[str] = set()
        # When any apiserver last renewed its lease.
        self._heard_at_s: float | None = None

    def reset(self) -> None:
        """Give every node its full grace period again, after an outage during which heartbeats were missed."""
        self._signs.clear()
        self._lost.clear()
        self._reports.clear()

    def is_cut_off(self, now_s: float) -> bool:
        """Return whether no apiserver was seen to renew its lease in time."""
        return self._heard_at_s is not None and now_s - self._heard_at_s > self._expire_s

    def _hear(self, now_s: float) -> None:
        """Record a renewal by an apiserver. After a gap, restart every grace period."""
        if self.is_cut_off(now_s):
            self._signs = {name: replace(sign, seen_at_s=now_s) for name, sign in self._signs.items()}
            self._reports = {name: replace(report, seen_at_s=now_s) for name, report in self._reports.items()}
            self._lost = dict.fromkeys(self._lost, now_s)
        self._heard_at_s = now_s

    def forget(self, node: str) -> None:
        """Drop a deleted node."""
        self._signs.pop(node, None)
        self._intervals_s.pop(node, None)
        self._lost.pop(node, None)
        self._disconnected.discard(node)

    def observe_node(self, name: str, lease: Lease | None, node: Node | None, now_s: float) -> None:
        """Record the present Lease and status of a node."""
        if lease is not None:
            self._intervals_s[name] = interval_of(lease)
        ready = condition(node, "Ready") if node is not None else None
        renewed = f"{lease.spec.renew_time.seconds}.{lease.spec.renew_time.nanos}" if lease is not None else ""
        # Our own "Unknown" is no sign of life: it leaves the heartbeat as the node wrote it.
        content = f"{renewed}/{ready.last_heartbeat_time.seconds if ready is not None else ''}"
        known = self._signs.get(name)
        if known is None or known.content != content:
            self._signs[name] = _Sign(content, now_s)
            if known is not None:
                self._lost.pop(name, None)
                self._disconnected.discard(name)

    def observe_apiserver(self, name: str, lease: Lease | None, now_s: float) -> frozenset[str]:
        """Record the lease of an apiserver, None if it was deleted; return the nodes whose connection changed."""
        renewal = lease.spec.renew_time.SerializeToString() if lease is not None else None
        if lease is not None and renewal != self._reports.get(name, _NO_REPORT).renewal:
            self._hear(now_s)
        before, after = self._reports.pop(name, _NO_REPORT), _NO_REPORT
        if lease is not None:
            seen_at_s = before.seen_at_s if before.renewal == renewal else now_s
            duration_s = max(self._expire_s, lease.spec.lease_duration_seconds)
            after = _Report(nodes_in(lease, CONNECTED), nodes_in(lease, LOST), renewal, seen_at_s, duration_s)
        if before.is_live(now_s):
            self._supersede(before.connected - after.connected)
        if lease is not None:
            self._reports[name] = after
        # An apiserver lists a lost node for minutes, also after it has connected to another one.
        lost = after.lost - before.lost
        listed = before.connected | before.lost | after.connected | after.lost
        return frozenset(node for node in listed if self._update_lost(node, now_s, is_lost=node in lost))

    def _supersede(self, disconnected: frozenset[str]) -> None:
        """Drop nodes from the reports of other apiservers when a live one reports the end of their connection.

        A failed apiserver would count them as connected at its failure, and so as lost since then. A live one repeats
        its report within seconds.
        """
        if disconnected:
            self._disconnected |= disconnected
            for name, report in self._reports.items():
                self._reports[name] = replace(report, connected=report.connected - disconnected)

    def _update_lost(self, node: str, now_s: float, *, is_lost: bool) -> bool:
        """Record whether a node is lost; return whether that changed."""
        was_lost = node in self._lost
        if self.is_connected(node, now_s):
            self._lost.pop(node, None)
        elif is_lost:
            self._lost.setdefault(node, now_s)
        return was_lost != (node in self._lost)

    def is_connected(self, node: str, now_s: float) -> bool:
        """Return whether a live apiserver receives the heartbeats of a node."""
        return any(node in report.connected and report.is_live(now_s) for report in self._reports.values())

    def is_lost(self, node: str, now_s: float) -> bool:
        """Return whether the heartbeat stream of a node fell silent, and nothing was heard of it since."""
        if self.is_cut_off(now_s):
            return False
        if node not in self._lost and not self.is_connected(node, now_s):
            # The apiserver that received its heartbeats may have failed with it.
            expired_at_s = max(
                (each.seen_at_s + each.duration_s for each in self._reports.values() if node in each.connected),
                default=float("-inf"),
            )
            sign = self._signs.get(node)
            heard_at_s = sign.seen_at_s if sign is not None else 0.0
            if expired_at_s >= heard_at_s:
                # It may have confirmed heartbeats until its lease expired.
                self._lost[node] = expired_at_s + MISSING_MAX * self._interval_of(node)
        return node in self._lost

    def remaining_s(self, node: str, now_s: float) -> float:
        """Return the seconds until a node counts as unreachable; 0 or less: it is unreachable."""
        if self.is_connected(node, now_s) or self.is_cut_off(now_s):
            return self._expire_s + self._lost_grace_s
        if self.is_lost(node, now_s):
            return self._lost[node] + self._lost_grace_s - now_s
        sign = self._signs.get(node)
        return self._lease_grace_s if sign is None else sign.seen_at_s + self._lease_grace_s - now_s

    def fenced_in_s(self, node: str, now_s: float) -> float | None:
        """Return the seconds until the fenced pods of a lost node have ended; None if the node is not lost."""
        if not self.is_lost(node, now_s):
            return None
        return self._lost[node] + scaled(FENCED_AFTER_S, self._interval_of(node)) - now_s

    def _interval_of(self, node: str) -> int:
        """Return the longer of the node's interval and the controller's, which differ while a cluster changes it."""
        return max(self._interval_s, self._intervals_s.get(node, 0))

    def is_fresh(self, node: str, now_s: float) -> bool:
        """Return whether a node was heard of lately, and so shows that the control plane is not cut off."""
        if self.is_connected(node, now_s):
            return True
        if node in self._disconnected:
            return False
        late_s = (1 - FRESH_SHARE) * self._lease_grace_s
        return not self.is_lost(node, now_s) and self.remaining_s(node, now_s) > late_s
