"""Dashboards of a control plane in the test's process, with some workloads: of one user, and with logins."""

from __future__ import annotations

import ssl
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path

import pytest
from steer.dashboard.data.live_kinds import LiveKinds
from steer.dashboard.methods import methods
from steer.dashboard.server import Dashboard, OneUser, port_of
from steersman import config
from steersman.server.tls import browser_context
from steersman.testing import ControlPlane

from addons.dashboard.sessions import Sessions
from tests.support.dashboard.site import SECRET, Shared, Site
from tests.support.dashboard.site import plane as plane
from tests.support.identity import create_identity


@pytest.fixture
async def site(plane: ControlPlane) -> AsyncIterator[Site]:
    live = LiveKinds(plane.api)
    try:
        access = OneUser(methods(plane.api, live, "test"), SECRET)
        async with Dashboard(access).listen("127.0.0.1", 0) as server:
            yield Site(plane, port_of(server))
    finally:
        await live.close()


@pytest.fixture
async def shared(plane: ControlPlane, tmp_path: Path) -> AsyncIterator[Shared]:
    identity = create_identity(tmp_path, "localhost")
    access = Sessions(replace(config.load(plane.configuration()), certificate=None, key=None))
    try:
        tls = browser_context(identity.certificate, identity.key)
        async with Dashboard(access).listen("127.0.0.1", 0, tls) as server:
            yield Shared(plane, port_of(server), ssl.create_default_context(cafile=str(identity.authority)))
    finally:
        await access.close()
