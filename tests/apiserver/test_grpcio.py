"""An apiserver on stock grpcio, whose ports cannot make client certificates optional."""

from __future__ import annotations

import pytest
from steersman import auth_reviews, errors
from steersman._base import transport
from steersman.authentication.v1 import SelfSubjectReview
from steersman.client import Api
from steersman.config import Context
from steersman.core.v1 import ServiceAccount

from tests.support.apiserver.server import Served


@pytest.fixture(autouse=True)
def grpcio(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(transport.VARIABLE, transport.GRPCIO)


async def test_tokens_have_a_port_of_their_own(served: Served, api: Api) -> None:
    robot = ServiceAccount()
    robot.metadata.name = "robot"
    await api.serviceaccounts.create(robot)
    token = (await auth_reviews.create_token(api, "robot", namespace="default")).status.token
    assert served.apiserver.token_ports != served.apiserver.ports
    review = await auth_reviews.ask(served.without_certificate(token), SelfSubjectReview())
    assert review.status.user_info.username == "system:serviceaccount:default:robot"
    with pytest.raises(errors.Unauthenticated):
        await auth_reviews.ask(served.without_certificate(), SelfSubjectReview())
    refused = served._connect(Context("t", f"localhost:{served.apiserver.ports[0]}", "", served.ca, token=token))
    refused.wait_for_server = False
    with pytest.raises(errors.Unavailable):
        await auth_reviews.ask(refused, SelfSubjectReview())


async def test_pods_find_the_port_for_tokens(api: Api) -> None:
    service = await api.services.get("kubernetes", namespace="default")
    slices = await api.endpointslices.get("kubernetes", namespace="default")
    assert slices.ports[0].port == service.spec.ports[0].port + 1
