"""Users who try to grant permissions that they do not have."""

from __future__ import annotations

import pytest
from steersman import errors
from steersman.client import Api

from tests.apiserver import access
from tests.support.apiserver.credentials import becomes_allowed
from tests.support.apiserver.server import Served

RBAC = "rbac.authorization.k8s.io"


async def test_aggregating_a_role_without_its_permissions(served: Served, api: Api) -> None:
    await api.clusterroles.create(access.cluster_role("labeller", "get update patch", "clusterroles", group=RBAC))
    await api.clusterrolebindings.create(access.cluster_binding("labeller", "labeller", user="ann"))
    await api.clusterroles.create(access.cluster_role("secret-reader", "get list", "secrets"))
    ann = served.as_user("ann")
    await becomes_allowed(ann, "patch", f"clusterroles.{RBAC}", namespace="")
    label = b'{"metadata":{"labels":{"rbac.authorization.k8s.io/aggregate-to-view":"true"}}}'
    for name in ("secret-reader", "cluster-admin"):
        with pytest.raises(errors.Forbidden, match="it grants permissions that the user does not have"):
            await ann.clusterroles.patch(name, label)
    assert f"{RBAC}/aggregate-to-view" not in (await api.clusterroles.get("secret-reader")).metadata.labels
    # The fields that the garbage collector changes grant no permissions.
    await ann.clusterroles.patch("secret-reader", b'{"metadata":{"finalizers":["example.org/hold"]}}')
    await ann.clusterroles.patch("secret-reader", b'{"metadata":{"finalizers":null}}')


async def test_taking_the_sum_out_of_a_role_to_keep_its_rules(served: Served, api: Api) -> None:
    await api.clusterroles.create(access.cluster_role("editor", "get update patch", "clusterroles", group=RBAC))
    await api.clusterrolebindings.create(access.cluster_binding("editor", "editor", user="ann"))
    ann = served.as_user("ann")
    await becomes_allowed(ann, "patch", f"clusterroles.{RBAC}", namespace="")
    with pytest.raises(errors.Forbidden, match="it grants permissions that the user does not have"):
        await ann.clusterroles.patch("view", b'{"aggregationRule":null,"rules":[]}')
