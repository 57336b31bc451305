"""Namespaces/Finalize, and `spec.finalizers` in other writes."""

from __future__ import annotations

import pytest
from steersman import errors
from steersman.client import Api
from steersman.core.v1 import Namespace

from tests.apiserver import access
from tests.support.apiserver.credentials import becomes_allowed
from tests.support.apiserver.server import Served

OWN = "example.com/own"


def namespace(*finalizers: str, **metadata: object) -> Namespace:
    return Namespace(metadata={"name": "kept", **metadata}, spec={"finalizers": finalizers})


async def test_only_finalize_changes_the_finalizers_of_an_active_namespace(api: Api) -> None:
    made = await api.namespaces.create(namespace())
    assert (await api.namespaces.update(namespace(OWN))).spec.finalizers == ["kubernetes"]
    assert (await api.namespaces.finalize(namespace(OWN), dry_run=True)).spec.finalizers == [OWN]
    assert (await api.namespaces.get("kept")).spec.finalizers == ["kubernetes"]
    changed = await api.namespaces.finalize(namespace("kubernetes", OWN, labels={"a": "b"}))
    assert (changed.spec.finalizers, "a" in changed.metadata.labels) == (["kubernetes", OWN], False)
    with pytest.raises(errors.Conflict):
        await api.namespaces.finalize(made)


async def test_finalizers_need_a_prefix(api: Api) -> None:
    with pytest.raises(errors.Invalid, match=r"spec\.finalizers\[0\]"):
        await api.namespaces.create(namespace("own"))
    await api.namespaces.create(namespace(OWN))
    with pytest.raises(errors.Invalid, match=r"spec\.finalizers\[1\]"):
        await api.namespaces.finalize(namespace(OWN, "own"))


async def test_a_released_controller_removes_its_finalizer_by_an_update(api: Api) -> None:
    await api.namespaces.create(namespace())
    await api.namespaces.delete("kept")
    replaced = await api.namespaces.update(Namespace(metadata={"name": "kept"}))
    assert replaced.spec.finalizers == ["kubernetes"], "a manifest without a spec does not abandon the content"
    await api.namespaces.modify("kept", lambda found: found.spec.finalizers.remove("kubernetes"))
    with pytest.raises(errors.NotFound):
        await api.namespaces.get("kept")


async def test_finalize_needs_a_permission_of_its_own(served: Served, api: Api) -> None:
    await api.namespaces.create(namespace())
    for user, resource in (("ann", "namespaces"), ("bob", "namespaces/finalize")):
        await api.clusterroles.create(access.cluster_role(user, "update", resource))
        await api.clusterrolebindings.create(access.cluster_binding(user, user, group=user))
        await becomes_allowed(served.as_user(user, user), "update", resource)
    with pytest.raises(errors.Forbidden, match="namespaces/finalize"):
        await served.as_user("ann", "ann").namespaces.finalize(namespace(OWN))
    assert (await served.as_user("bob", "bob").namespaces.finalize(namespace(OWN))).spec.finalizers == [OWN]
