"""The control plane as an async context manager."""

from __future__ import annotations

import asyncio
import random
from collections.abc import AsyncIterator, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from datetime import datetime
from functools import partial
from ipaddress import ip_network
from pathlib import Path

from steersman._base import file_tree
from steersman._base.retry import JITTER
from steersman.client import Api, connect
from steersman.clock import Clock, use_clock
from steersman.controller.informer import MutationDetector, SharedObjects
from steersman.server import logs
from steersman.testing.environment import Environment, service
from steersman.testing.fake_node import FakeNode
from steersman.testing.virtual_time import VirtualClock

# Services besides the apiserver, in the order of their start.
SERVICES = ("controllers", "scheduler")


class ControlPlane:
    """A running control plane; see `control_plane`.

    Attributes:
        api: the administrator's client.
        clock: the clock of all components.
        seed: seed of all random values: names, uids, addresses, choices of the scheduler.
    """

    def __init__(self, place: Environment, seed: int, stack: AsyncExitStack) -> None:
        self._place = place
        self._stack = stack
        # Addresses of pods, unique across nodes, from the network that is reserved for benchmarks (RFC 2544).
        self._addresses = map(str, ip_network("198.18.0.0/15").hosts())
        self.seed = seed
        self.clock: Clock = place.clock
        self.api: Api

    async def connect(self, user: str, *groups: str) -> Api:
        """Return a client with another user's identity. It is closed with the control plane."""
        return await self._stack.enter_async_context(connect(self._place.context(user, *groups)))

    def configuration(self, user: str = "admin", *groups: str) -> Path:
        """Return a client configuration file, for `steer --config` or $STEERCONFIG.

        Without groups, the user "admin" is a cluster administrator. Other processes can connect only in real time, not
        on virtual time.
        """
        return self._place.configuration(user, user, *(groups or _groups(user)))

    async def node(self, name: str, **properties: str) -> FakeNode:
        """Add a fake node and return it when it is ready. It stops with the control plane.

        Args:
            name: its name.
            properties: capacity, as `cpu="4"`, `memory="8Gi"`, `pods="110"`; these are the defaults.

        Raises:
            AlreadyExists: a node with this name exists, running or stopped.
        """
        api = await self.connect(f"system:node:{name}", "system:nodes")
        identity = partial(self._place.identity, f"node-{name}", f"system:node:{name}", "system:nodes", host=name)
        node = FakeNode(api, self.api, name, self.clock, properties, self._addresses, identity)
        return await self._stack.enter_async_context(node)


def _groups(user: str) -> Sequence[str]:
    return ("system:masters",) if user == "admin" else ()


@asynccontextmanager
async def control_plane(
    *services: str, seed: int | None = None, start: datetime | None = None
) -> AsyncIterator[ControlPlane]:
    """Run a control plane in this process and event loop, and clean up afterwards.

    Args:
        services: services to run besides the apiserver, "controllers" and "scheduler"; none: both. Pass "apiserver" to
            run only that.
        seed: seed of all random values; None: a random one, available as the control plane's `seed`.
        start: initial time of its clock; None: the current time, or with `run_virtual` always the same.

    Raises:
        MissingServiceError: a service is not installed.
        AssertionError: at the end, if a caller changed an object in the cache of an informer.
    """
    logs.default()
    loop = asyncio.get_running_loop()
    seed = random.SystemRandom().getrandbits(32) if seed is None else seed
    wanted = [name for name in services or SERVICES if name != "apiserver"]
    async with AsyncExitStack() as stack:
        folder = Path(stack.enter_context(file_tree.temporary_directory(prefix="steersman-")))
        place = Environment.create(folder, VirtualClock(loop, start), random.Random(seed))
        use_clock(place.clock)
        stack.callback(setattr, SharedObjects, "detector", SharedObjects.detector)
        detector = SharedObjects.detector = MutationDetector()
        JITTER.seed(seed)
        await stack.enter_async_context(service("apiserver")(place))
        plane = ControlPlane(place, seed, stack)
        plane.api = await plane.connect("admin", "system:masters")
        for name in wanted:
            await stack.enter_async_context(service(name)(place))
        yield plane
        detector.check()
