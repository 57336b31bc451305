"""The one watch by which a node gets the Secrets, or the ConfigMaps, of its pods."""

from __future__ import annotations

import asyncio
from contextlib import aclosing, asynccontextmanager

import pytest
from steersman import auth_reviews, errors
from steersman.authorization.v1 import SelfSubjectAccessReview
from steersman.client import ADDED, BOOKMARK, DELETED, MODIFIED
from steersman.core.v1 import Secret

from tests.apiserver.objects import pod
from tests.support.eventually import eventually

SELECTOR = "usedByNode=n1"


@pytest.fixture
def n1(served):
    return served.as_user("system:node:n1", "system:nodes")


async def write(api, name, password=b"first"):
    secret = Secret(metadata={"name": name, "namespace": "default"}, data={"password": password})
    await api.secrets.apply(secret, field_manager="test")


async def run_pod(api, name, node, *secrets):
    made = pod(name, node=node)
    for secret in secrets:
        made.spec.image_pull_secrets.add(name=secret)
    await api.pods.create(made)


@asynccontextmanager
async def watching(served, client):
    """Yield a function that returns the type and name of the next changes, and their objects."""
    for kind in ("Pods", "Secrets"):
        assert await served.apiserver.registries[f"steersman.core.v1.{kind}"].cache.catch_up()
    async with aclosing(client.secrets.watch(field_selector=SELECTOR)) as events:

        async def change():
            async with asyncio.timeout(30):
                while (event := await anext(events)).type == BOOKMARK and not event.initial_state_end:
                    pass
            change.object = event.object
            return event.type, event.object.metadata.name if event.object else "listed"

        yield change


async def test_a_node_gets_the_secrets_of_its_pods_and_no_others(served, api, n1):
    for name in ("own", "foreign", "unused"):
        await write(api, name)
    await run_pod(api, "here", "n1", "own", "missing")
    await run_pod(api, "there", "n2", "foreign")
    async with watching(served, n1) as change:
        assert [await change(), await change()] == [(ADDED, "own"), (BOOKMARK, "listed")]
        for name in ("foreign", "unused", "own", "missing"):
            await write(api, name, b"second")
        await api.secrets.delete("own")
        assert [await change() for _ in range(3)] == [(MODIFIED, "own"), (ADDED, "missing"), (DELETED, "own")]
        assert change.object.metadata.uid


async def test_a_secret_comes_with_its_first_pod_and_goes_with_its_last(served, api, n1):
    for name in ("shared", "last"):
        await write(api, name)
    async with watching(served, n1) as change:
        assert await change() == (BOOKMARK, "listed")
        for name in ("a", "b"):
            await run_pod(api, name, "n1", "shared")
        assert await change() == (ADDED, "shared")
        await api.pods.delete("a", grace_period_s=0)
        await write(api, "shared", b"second")
        assert await change() == (MODIFIED, "shared")
        await api.pods.delete("b", grace_period_s=0)
        assert await change() == (DELETED, "shared")
        assert change.object == Secret(metadata={"name": "shared", "namespace": "default"})
        await write(api, "shared", b"third")
        await run_pod(api, "c", "n1", "last")
        assert await change() == (ADDED, "last")
    watchers = served.apiserver.registries["steersman.core.v1.Secrets"].cache.watchers
    await eventually(lambda: not len(watchers))
    assert not watchers._groups


async def test_an_empty_name_in_a_pod_selects_no_secret(served, api, n1):
    await write(api, "unused")
    odd = pod("odd", node="n1")
    odd.metadata.uid = "u"
    odd.spec.image_pull_secrets.add(name="")
    await served.storage.create("/registry/pods/default/odd", odd.SerializeToString())
    async with watching(served, n1) as change:
        assert await change() == (BOOKMARK, "listed")


@pytest.mark.parametrize("selector", ["usedByNode=n2", "usedByNode=", "usedByNode!=n2", f"{SELECTOR},type=Opaque"])
async def test_a_node_may_not_select_more(n1, selector):
    with pytest.raises(errors.Forbidden):
        await anext(n1.secrets.watch(field_selector=selector))


async def test_the_selector_allows_a_node_no_other_verb_and_no_other_kind(n1):
    for call in (
        n1.secrets.list(field_selector=SELECTOR),
        anext(n1.persistentvolumeclaims.watch(field_selector=SELECTOR)),
    ):
        with pytest.raises(errors.Forbidden):
            await call


@pytest.mark.parametrize(
    "more",
    [
        {"namespace": "default"},
        {"name": "own"},
        {"label_selector": "a=b"},
        {"resource_version": "1"},
        {"field_selector": f"{SELECTOR},metadata.name=own"},
    ],
)
async def test_a_narrower_permission_does_not_allow_this_watch(api, more):
    with pytest.raises(errors.Invalid, match="usedByNode takes no other selector"):
        await anext(api.secrets.watch(**{"field_selector": SELECTOR} | more))


async def test_a_review_does_not_take_the_selector_of_pods_for_this_one(n1):
    request = SelfSubjectAccessReview()
    asked = request.spec.resource_attributes
    asked.verb, asked.resource = "watch", "secrets"
    asked.field_selector.requirements.add(key="spec.nodeName", operator="In", values=["n1"])
    assert not (await auth_reviews.ask(n1, request)).status.allowed
