"""Service account tokens of pods: requests, renewal and errors."""

from __future__ import annotations

import base64
import json
from collections.abc import AsyncIterator
from dataclasses import dataclass

import pytest
from steersman import auth_reviews, errors
from steersman.authentication.v1 import SelfSubjectReview
from steersman.clock import RealClock
from steersman.core.v1 import Pod
from steersman.storage.v1 import CSIDriver

from nodeagent.pod.config.volume_files import tokens_of
from nodeagent.volumes.persistent.driver_objects import TOKENS, DriverObjects
from nodeagent.volumes.token_manager import TokenManager
from tests.apiserver.objects import pod
from tests.support.apiserver.server import Served, identities, served
from tests.support.eventually import eventually
from tests.support.nodeagent.clock import Watch

__all__ = ["identities", "served"]


@dataclass
class Kept:
    tokens: TokenManager
    clock: Watch
    changed: list[str]


@pytest.fixture
async def kept(served: Served) -> AsyncIterator[Kept]:
    clock, changed = Watch(), list[str]()
    made = Kept(TokenManager(served.as_user("system:node:n1", "system:nodes"), clock, changed.append), clock, changed)
    try:
        yield made
    finally:
        made.tokens.close()


async def bound(served: Served) -> Pod:
    """Return a pod on the node that exists in the apiserver."""
    api, node = served.as_user("admin", "system:masters"), served.as_user("system:node:n1", "system:nodes")
    made = await api.pods.create(pod(node="n1"))

    async def may() -> bool:
        try:
            await auth_reviews.create_token(node, "default", namespace="default", pod=made)
        except errors.Forbidden:
            return False
        return True

    await eventually(may)
    return made


async def test_a_token_is_replaced_when_most_of_its_life_is_over(served: Served, kept: Kept) -> None:
    made = await bound(served)
    (wanted,) = tokens_of(made)
    uid = made.metadata.uid
    kept.tokens.follow(made)
    kept.tokens.follow(made)
    await kept.tokens.tried(uid)
    first = kept.tokens.get(uid, wanted)
    assert first is not None
    assert kept.changed == [uid]
    review = await auth_reviews.ask(served.without_certificate(first.decode()), SelfSubjectReview())
    assert review.status.user_info.username == "system:serviceaccount:default:default"
    await eventually(lambda: kept.clock.asked_s)
    # The apiserver counts from a whole second, which may begin while the request is on its way.
    assert 0.79 * wanted.seconds < kept.clock.asked_s[0] <= 0.8 * (wanted.seconds + 1)
    kept.clock.wake()
    await eventually(lambda: len(kept.changed) == 2)
    assert kept.tokens.get(uid, wanted) not in (None, first)
    kept.tokens.forget(uid)
    assert kept.tokens.get(uid, wanted) is None


async def test_a_rejected_token_request_is_retried(served: Served, kept: Kept) -> None:
    api = served.as_user("admin", "system:masters")
    made = await bound(served)
    (wanted,) = tokens_of(made)
    uid = made.metadata.uid
    await api.serviceaccounts.delete("default")
    kept.tokens.follow(made)
    await kept.tokens.tried(uid)
    assert kept.tokens.get(uid, wanted) is None
    assert "'default' not found" in kept.tokens.problem(uid, wanted)
    await api.pods.create(pod("other"))  # which makes the account again
    await eventually(lambda: kept.clock.asked_s)
    kept.clock.wake()
    await eventually(lambda: kept.tokens.get(uid, wanted))
    assert not kept.tokens.problem(uid, wanted)


async def test_a_storage_driver_gets_tokens_for_its_audiences(served: Served) -> None:
    user = await bound(served)
    driver = CSIDriver()
    driver.spec.token_requests.add(audience="vault", expiration_seconds=600)
    node = served.as_user("system:node:n1", "system:nodes")
    made = await DriverObjects(node, "n1", RealClock(), 1.0).tokens(user, driver)
    token = json.loads(made[TOKENS])["vault"]
    assert token["expirationTimestamp"].endswith("Z")
    claims = json.loads(base64.urlsafe_b64decode(token["token"].split(".")[1] + "=="))
    assert claims["aud"] == ["vault"]
    assert claims["kubernetes.io"]["pod"]["uid"] == user.metadata.uid
