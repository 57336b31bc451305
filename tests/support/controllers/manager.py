"""Controllers that run against a real apiserver."""

from __future__ import annotations

from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from datetime import UTC, datetime

import pytest
from steersman.client import Api
from steersman.controller.manager import Manager
from steersman.rules.volumes.nfs_volumes import Export
from steersman.server.pki import write_identity
from steersman.server.tls import TLSFiles

from component_base.node_channels import node_channels
from controllers.bootstrap import NAME, ControllerSettings, control
from controllers.node.controller import NodeSettings as NodeSettings
from controllers.node.ipam import PodNetwork
from controllers.pod_gc.controller import PodGCSettings as PodGCSettings
from tests.support.apiserver.server import Served
from tests.support.memory_driver import MemoryDriver

AddNode = Callable[[str, MemoryDriver], Awaitable[None]]


@asynccontextmanager
async def run_controllers(served: Served, nfs: Export | None = None, **node: float) -> AsyncIterator[Api]:
    """Run all controllers; return the client of an administrator. Further arguments are `NodeSettings`."""
    identity = write_identity(
        served.folder, "controllers", served.authority, "system:kube-controller-manager", now=datetime.now(UTC)
    )
    settings = ControllerSettings(
        node=NodeSettings([PodNetwork("10.244.0.0/16")], monitor_period_s=0.1, **node),
        pod_gc=PodGCSettings(period_s=0.1, quarantine_s=0.5),
        node_channel=node_channels(TLSFiles.of(identity, served.ca)),
        nfs=nfs,
    )
    api = served.as_user("system:kube-controller-manager")
    api.wait_for_server = True
    manager = Manager(api, NAME, keeps_managed_fields=False)
    control(manager, settings)
    async with manager:
        yield served.as_user("admin", "system:masters")


@pytest.fixture
async def running(served: Served) -> AsyncIterator[Api]:
    """Client of an administrator, with all controllers running; nodes become unreachable after one second."""
    async with run_controllers(served, monitor_grace_s=1.0) as api:
        yield api
