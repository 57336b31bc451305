"""A control plane in the test's process: the real apiserver with a store in memory, controllers and TLS.

    async with testing.control_plane() as plane:
        await plane.api.configmaps.create(...)

It starts in a fraction of a second. `testing.run_virtual` runs it on virtual time: the clock jumps to the next timer,
so an hour of backoffs and lease renewals takes only the time of its work. Nodes are fake: they have Node objects and
Leases, and report pods as running without containers.

Services are found by their entry points (group `steersman.testing`). `MissingServiceError` names a service that is not
installed.
"""

from steersman import deprecated

try:
    from steersman.testing.control_plane import ControlPlane, control_plane
except ModuleNotFoundError as error:
    raise ImportError(
        f"steersman.testing needs the package steersman-server as well: see docs/client-install.md ({error})"
    ) from None
from steersman.testing.environment import Environment, MissingServiceError
from steersman.testing.fake_node import FakeNode
from steersman.testing.operators import operator
from steersman.testing.virtual_time import VirtualClock, VirtualLoop, run_virtual

__all__ = [
    "ControlPlane",
    "Environment",
    "FakeNode",
    "MissingServiceError",
    "VirtualClock",
    "VirtualLoop",
    "control_plane",
    "operator",
    "run_virtual",
]


deprecated.install(__name__)
