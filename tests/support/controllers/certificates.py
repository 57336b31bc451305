"""Certificates that the controllers sign."""

from __future__ import annotations

from collections.abc import AsyncIterator
from typing import Any

import pytest
from steersman.certificates.v1 import PodCertificateRequest
from steersman.client import Api
from steersman.controller.manager import Manager
from steersman.server.pki import key_pem

from controllers.bootstrap import NAME, ControllerSettings, control
from controllers.certificates.controller import CertificateSigner
from controllers.node.controller import NodeSettings as NodeSettings
from controllers.node.ipam import PodNetwork
from tests.support.apiserver.server import Served
from tests.support.eventually import eventually


@pytest.fixture
async def trusting(served: Served) -> AsyncIterator[Api]:
    """Client of an administrator, with controllers that publish the test's CA and sign with it."""
    key = served.folder / "ca.key"
    key.write_bytes(key_pem(served.authority.key))
    manager = served.as_user("system:kube-controller-manager")
    manager.wait_for_server = True
    settings = ControllerSettings(
        node=NodeSettings([PodNetwork("10.244.0.0/16")]),
        root_ca=served.ca,
        signer=CertificateSigner.read(served.ca, key),
    )
    manager = Manager(manager, NAME)
    control(manager, settings)
    async with manager:
        yield served.as_user("admin", "system:masters")


async def signed(api: Api, name: str) -> bytes:
    async def certificate() -> bytes:
        return (await api.certificatesigningrequests.get(name)).status.certificate

    found: bytes = await eventually(certificate)
    return found


async def answered(api: Api, request: PodCertificateRequest) -> Any:
    """Create a request; return its answer."""
    made = await api.podcertificaterequests.create(request)

    async def status() -> Any:
        found = await api.podcertificaterequests.get(made.metadata.name)
        return found.status if found.status.conditions else None

    return await eventually(status)
