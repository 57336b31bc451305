"""Round-trip times between nodes, in an annotation that node agents write and the scheduler reads.

steersman.io/round-trip-times: n2=0.3,n3=24
"""

from __future__ import annotations

import math
from collections.abc import Mapping

ANNOTATION = "steersman.io/round-trip-times"
# Annotation of pods: Services that they talk to, as "db,caches/redis".
TALKS_TO = "steersman.io/talks-to"
PEERS_MAX = 64
# Protocol number of the routes to the pods of other nodes; not assigned to any routing daemon.
POD_ROUTES = 207


def encode(milliseconds: Mapping[str, float]) -> str:
    """Return the value of the annotation, with two digits for each address."""
    return ",".join(f"{address}={float(f'{time:.2g}'):g}" for address, time in sorted(milliseconds.items())[:PEERS_MAX])


def decode(text: str) -> dict[str, float]:
    """Return the times by address. Entries that are invalid are left out."""
    found: dict[str, float] = {}
    for part in text.split(",", PEERS_MAX)[:PEERS_MAX]:
        address, _, value = part.partition("=")
        try:
            time = float(value)
        except ValueError:
            continue
        if address and math.isfinite(time) and time >= 0:
            found[address] = time
    return found


def differ(old: Mapping[str, float], new: Mapping[str, float]) -> bool:
    """Return whether times have changed so much that it matters: others, or half a millisecond and a half."""
    if old.keys() != new.keys():
        return True
    return any(abs(new[address] - time) > max(0.5, time / 2) for address, time in old.items())
