"""Fixtures: network namespaces, an apiserver on a unix socket, and netproxy processes in the namespaces."""

from __future__ import annotations

import os
from collections.abc import AsyncIterator, Iterator
from pathlib import Path

import pytest
from steersman import testing
from steersman.testing import ControlPlane

from tests.netproxy import namespaces as worlds
from tests.netproxy.namespaces import World
from tests.support.netproxy.proxier import IPTABLES, IPVS, NFTABLES, Mode
from tests.support.prerequisites import need


@pytest.fixture
def world() -> Iterator[World]:
    with worlds.world() as made:
        yield made


@pytest.fixture
async def plane() -> AsyncIterator[ControlPlane]:
    async with testing.control_plane("apiserver") as plane:
        yield plane


# The rules are those of iptables-nft, read by an older part of the kernel.
_PARAMETERS = [IPTABLES[0], pytest.param(IPTABLES[1], marks=pytest.mark.long), NFTABLES]
if Path("/proc/net/ip_vs").exists() or os.environ.get("STEER_TEST_IPVS"):
    # Most kernels of build machines have no IPVS: test_ipvs.py runs these tests in a virtual machine.
    _PARAMETERS.append(IPVS)


@pytest.fixture(params=_PARAMETERS, ids=lambda mode: mode.program)
def mode(request: pytest.FixtureRequest) -> Mode:
    found: Mode = request.param
    need("iptables", "nftables")
    return found
