"""The control loops inside a test's process; `steersman.testing` finds them by their entry point."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from steersman.client import connect
from steersman.controller.manager import Manager
from steersman.testing.environment import Environment

from component_base.node_channels import node_channels
from controllers.bootstrap import NAME, ControllerSettings, control
from controllers.node.controller import NodeSettings as NodeSettings
from controllers.node.ipam import PodNetwork


@asynccontextmanager
async def run(place: Environment) -> AsyncIterator[None]:
    """Run all control loops while the block runs."""
    settings = ControllerSettings(
        node=NodeSettings([PodNetwork("10.244.0.0/16")]),
        root_ca=place.folder / "ca.crt",
        node_channel=node_channels(place.identity("controllers", "system:kube-controller-manager")),
    )
    async with connect(place.context("system:kube-controller-manager")) as api:
        manager = Manager(api, NAME, clock=place.clock, keeps_managed_fields=False)
        control(manager, settings)
        async with manager:
            yield
