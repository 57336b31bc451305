"""Limits of failed logins, by the address of the client."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Sequence
from dataclasses import dataclass

from steersman._base.retry import Bucket

# Failures at once and per second: of one client, and of all clients behind a proxy.
CLIENT, PROXY = (10, 0.1), (200, 10.0)
ADDRESSES_MAX = 10_000


@dataclass
class _Failures:
    bucket: Bucket
    blocked_until: float = 0.0


class LoginLimits:
    """Remembers the addresses whose logins have failed. Successful logins cost nothing.

    A client has one address. Behind a proxy it has two: that of the proxy, and the one that the proxy reports. Clients
    in the cluster can report any address, but not hide their own.
    """

    def __init__(self) -> None:
        self._failures: OrderedDict[str, _Failures] = OrderedDict()

    def wait_s(self, client: Sequence[str], now: float) -> float:
        """Return the seconds until a client may try again; 0: at once."""
        known = [self._failures[address] for address in client if address in self._failures]
        return max((each.blocked_until - now for each in known if each.blocked_until > now), default=0.0)

    def fail(self, client: Sequence[str], now: float) -> None:
        """Count a failure.

        Args:
            client: its address, after that of a proxy if there is one.
            now: the current time, monotonic.
        """
        for address in client:
            burst, per_s = CLIENT if address == client[-1] else PROXY
            failures = self._failures.setdefault(address, _Failures(Bucket(per_s, burst)))
            failures.blocked_until = now + failures.bucket.take(now)
            self._failures.move_to_end(address)
        while len(self._failures) > ADDRESSES_MAX:
            self._failures.popitem(last=False)
