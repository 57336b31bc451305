"""Holders of a bootstrap token who try to get more than the identity of a new node."""

from __future__ import annotations

import pytest
from steersman import auth_reviews
from steersman.client import Api
from steersman.core.v1 import Node

from controllers.certificates import plan
from tests.apiserver.access import certificate_request
from tests.support.apiserver.credentials import bootstrap_token
from tests.support.apiserver.server import Served
from tests.support.controllers.certificates import signed
from tests.support.eventually import eventually


async def test_asking_for_the_identity_of_a_node_that_exists(served: Served, trusting: Api) -> None:
    node = Node()
    node.metadata.name = "n1"
    await trusting.nodes.create(node)
    await trusting.secrets.create(bootstrap_token())
    machine = served.without_certificate("abcdef.0123456789abcdef")
    for name in ("n1", "n2"):
        await machine.certificatesigningrequests.create(
            certificate_request(
                name, user=f"system:node:{name}", organizations=(plan.NODES,), signer=plan.KUBELET_CLIENT
            )
        )
    assert await signed(trusting, "n2")
    assert not (await trusting.certificatesigningrequests.get("n1")).status.conditions


@pytest.mark.parametrize("name", ["apiserver", "generation-1.apiserver", "localhost", "kubernetes.default.svc"])
async def test_joining_by_a_name_of_the_control_plane(served: Served, trusting: Api, name: str) -> None:
    await trusting.secrets.create(bootstrap_token())
    machine = served.without_certificate("abcdef.0123456789abcdef")
    made = await machine.certificatesigningrequests.create(
        certificate_request("r", user=f"system:node:{name}", organizations=(plan.NODES,), signer=plan.KUBELET_CLIENT)
    )
    # Not even if an administrator approves the request.
    await auth_reviews.decide(trusting, made, "Approved", reason="Careless")

    async def failed() -> bool:
        found = await trusting.certificatesigningrequests.get("r")
        return any(condition.type == "Failed" for condition in found.status.conditions)

    await eventually(failed)
    assert not (await trusting.certificatesigningrequests.get("r")).status.certificate
