"""`HollowNode` with the arguments of release 0.1.0."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import NoReturn

from steersman.client import Api
from steersman.clock import Clock
from steersman.testing import FakeNode


def init_fake_node(
    self: FakeNode, api: Api, admin: Api, name: str, clock: Clock, capacity: Mapping[str, str], addresses: Iterator[str]
) -> None:
    """Create a node that serves nothing, as the nodes of that release."""

    def identity() -> NoReturn:
        raise RuntimeError(f"node {name} has no certificate to report usage with; create it with ControlPlane.node")

    FakeNode.__init__(self, api, admin, name, clock, capacity, addresses, identity)
