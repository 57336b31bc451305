"""Nodes that report invalid values about themselves to stop the scheduler."""

from __future__ import annotations

import pytest
from steersman import errors
from steersman.client import Api
from steersman.core.v1 import Node

from tests.apiserver.objects import pod
from tests.support.apiserver.objects import binding, bound
from tests.support.apiserver.server import Served


async def test_reporting_an_amount_that_cannot_be_read(served: Served) -> None:
    n1 = served.as_user("system:node:n1", "system:nodes")
    made = await n1.nodes.create(Node(metadata={"name": "n1"}))
    for amount in ("-x", "-1", "1 000"):
        made.status.allocatable["cpu"] = amount
        with pytest.raises(errors.Invalid, match=r"status\.allocatable\[cpu\]"):
            await n1.nodes.update_status(made)
    with pytest.raises(errors.Invalid, match=r"status\.allocatable\[cpu\]"):
        await n1.nodes.create(Node(metadata={"name": "n1"}, status=made.status))


async def test_an_amount_of_an_old_store_stops_no_other_binding(served: Served, api: Api) -> None:
    for name in ("a", "b"):
        await api.pods.create(pod(name))
    odd = Node(metadata={"name": "odd", "uid": "u"})
    odd.status.allocatable["pods"] = "-x"
    await served.storage.create("/registry/nodes/odd", odd.SerializeToString())
    assert (await api.nodes.get("odd")).status.allocatable["pods"].value == "-x"
    nodes = served.apiserver.registries["steersman.core.v1.Nodes"]
    assert await nodes.cache.catch_up()
    refused, placed = await bound(api, [(1, binding("a", "odd")), (2, binding("b", "n1"))])
    assert (refused.failure.reason, placed.HasField("failure")) == ("NODE_FULL", False)


async def test_an_error_of_the_apiserver_fails_one_binding_alone(
    served: Served, api: Api, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in ("a", "b"):
        await api.pods.create(pod(name))
    pods = served.apiserver.registries["steersman.core.v1.Pods"]
    modify = pods.modify

    async def failing(user: object, namespace: str, name: str, *rest: object, **more: object) -> object:
        if name == "a":
            raise ZeroDivisionError
        return await modify(user, namespace, name, *rest, **more)  # type: ignore[arg-type]

    monkeypatch.setattr(pods, "modify", failing)
    failed, placed = await bound(api, [(1, binding("a")), (2, binding("b"))])
    assert (failed.failure.code, placed.HasField("failure")) == (13, False)
