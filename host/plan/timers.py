"""The timers of a cluster, all derived from the interval of the nodes' heartbeats. docs/install.md has the table.

The services derive the timeouts of heartbeats and the fence from the same value (`steersman.rules.nodes.heartbeats`).
"""

from __future__ import annotations

import math
from dataclasses import dataclass

from steersman.rules.nodes.heartbeats import INTERVAL_S, MISSING_MAX

# A patient cluster bears stalls of half a minute, as slow machines have them, and notices failures that much later.
PATIENT_INTERVAL_S = 5


@dataclass(frozen=True)
class Timers:
    """The timers of one machine's services.

    Attributes:
        interval_s: interval of heartbeats.
        chosen_grace_s: replaces both grace periods of nodes; 0: they follow the interval. It must not change the
            interval: during an upgrade, controllers of 0.2.0 assume their own interval for the fence of every node.
    """

    interval_s: int = INTERVAL_S
    chosen_grace_s: float = 0.0

    def _between(self, usual: float, patient: float) -> float:
        return usual + (patient - usual) * (self.interval_s - INTERVAL_S) / (PATIENT_INTERVAL_S - INTERVAL_S)

    @property
    def grace_s(self) -> float:
        """Time from the last heartbeat of a node until it is unreachable."""
        return max(self.chosen_grace_s or self._between(9.5, 75), (MISSING_MAX + 1) * self.interval_s)

    @property
    def lease_grace_s(self) -> float:
        """The same from the last renewal of its Lease, for a node without a stream, as when its agent has crashed."""
        return self.grace_s if self.chosen_grace_s else self._between(40, 200)

    @property
    def election(self) -> dict[str, float]:
        """Seconds of the leader elections of schedulers and controllers, by the ends of their flags."""
        lease_s = self._between(4, 60)
        return {"lease-duration": lease_s, "renew-deadline": lease_s * 3 / 4, "retry-period": self._between(0.5, 5)}

    def flags(self, service: str) -> list[str]:
        """Return the flags of the store, apiserver, controllers or nodeagent that differ from its defaults."""
        defaults = Timers()._all_flags()[service]
        return [flag for flag in self._all_flags()[service] if flag not in defaults]

    def _all_flags(self) -> dict[str, list[str]]:
        interval = f"--node-heartbeat-interval={self.interval_s}"
        renewal_s = min(self._between(10, 30), self.lease_grace_s / 4)
        return {
            "store": [
                # Three heartbeats of a patient leader fit into the election timeout of a member that is not patient.
                f"--heartbeat-interval={self._between(100, 200):.0f}",
                f"--election-timeout={self._between(600, 5000):.0f}",
            ],
            "apiserver": [interval],
            "controllers": [interval, f"--node-lost-grace-period={self.grace_s - MISSING_MAX * self.interval_s:g}"],
            "nodeagent": [
                interval,
                f"--node-lease-renew-interval={renewal_s:g}s",
                f"--node-lease-duration={min(math.ceil(self.lease_grace_s), 2**31 - 1)}s",
            ],
        }
