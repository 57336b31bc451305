"""Secrets of the type kubernetes.io/service-account-token, with the authentication of their tokens."""

import pytest
from steersman import auth_reviews, errors, testing
from steersman.authentication.v1 import TokenReview
from steersman.core.v1 import Secret, ServiceAccount
from steersman.messages import codec
from steersman.rules.recreation.fields import Origin, creatable
from steersman.rules.token_secrets import ACCOUNT_NAME, ACCOUNT_UID, TYPE

from tests.support.eventually import eventually

NAME = {"name": "robot", "namespace": "default"}
SECRET = Secret(metadata={**NAME, "annotations": {ACCOUNT_NAME: "robot"}}, type=TYPE)


@pytest.fixture
async def api():
    async with testing.control_plane() as plane:
        # The order in a manifest must not matter.
        await plane.api.secrets.create(SECRET)
        await warned(plane.api, "ServiceAccountNotFound")
        await plane.api.serviceaccounts.create(ServiceAccount(metadata=NAME))
        yield plane.api


async def warned(api, reason):
    await eventually(lambda: api.events.list(field_selector=f"reason={reason}"))


async def filled(api):
    return await api.secrets.wait("robot", lambda secret: secret is not None and "token" in secret.data, timeout_s=30)


async def is_valid(api, secret):
    review = await auth_reviews.ask(api, TokenReview(spec={"token": secret.data["token"].decode()}))
    return review.status.user.username == "system:serviceaccount:default:robot"


async def test_a_token_is_valid_while_its_secret_holds_it(api):
    first = await filled(api)
    assert set(first.data) == {"token", "namespace", "ca.crt"} and await is_valid(api, first)
    await api.secrets.patch("robot", {"stringData": {"token": "of-another-key"}})
    await warned(api, "InvalidToken")
    await api.secrets.patch("robot", {"data": {"token": None}, "metadata": {"finalizers": ["shop.example/keep"]}})
    second = await filled(api)
    assert await is_valid(api, second) and not await is_valid(api, first)
    await api.secrets.delete("robot")
    assert not await is_valid(api, second)


async def test_a_secret_goes_with_its_account_and_is_restored_with_a_new_token(api):
    for origin in Origin:
        saved = await filled(api)
        await api.serviceaccounts.delete("robot")
        await api.serviceaccounts.create(ServiceAccount(metadata=NAME))
        await api.secrets.wait("robot", lambda secret: secret is None, timeout_s=30)
        await api.secrets.create(codec.decode_object(creatable(codec.encode_object(saved), origin)))
        assert await is_valid(api, await filled(api)) and not await is_valid(api, saved)


async def test_a_secret_from_another_cluster_stays_as_it_is(api):
    metadata = {"name": "remote", "annotations": {ACCOUNT_NAME: "robot", ACCOUNT_UID: "of-another-cluster"}}
    made = await api.secrets.create(
        Secret(metadata=metadata, type=TYPE, data={"token": b"a.bb.c", "ca.crt": b"theirs"})
    )
    await warned(api, "InvalidToken")
    assert await api.secrets.get("remote") == made


async def test_the_ingress_cannot_order_a_token(served):
    with pytest.raises(errors.Forbidden, match="token"):
        await served.as_user("system:ingress").secrets.create(SECRET)
