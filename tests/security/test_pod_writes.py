"""Users and nodes that try to change more of a pod than they may."""

from __future__ import annotations

import pytest
from steersman import errors
from steersman.client import Api

from apiserver.authn.user import User
from tests.apiserver.access import asking
from tests.apiserver.objects import pod
from tests.support.apiserver.credentials import becomes_allowed
from tests.support.apiserver.objects import budget, running, with_limits
from tests.support.apiserver.server import Served

MIRROR = "kubernetes.io/config.mirror"


async def test_growing_beyond_the_limits_of_the_namespace_by_a_resize(served: Served, api: Api) -> None:
    await with_limits(served, api, max={"cpu": "1"}, default={"cpu": "500m"})
    made = await api.pods.create(asking(pod(), requests={"cpu": "100m"}))
    with pytest.raises(errors.Forbidden, match="the maximum is 1"):
        await api.pods.resize(asking(made, limits={"cpu": "2"}))
    await api.pods.resize(asking(made, limits={"cpu": "1"}))


async def test_passing_for_a_static_pod_to_use_any_account(api: Api) -> None:
    sly = pod("a", node="n1")
    sly.metadata.annotations[MIRROR] = "x"
    sly.spec.service_account_name = "somebody-elses"
    with pytest.raises(errors.Forbidden, match="does not exist"):
        await api.pods.create(sly)
    sly.spec.service_account_name = ""
    assert (await api.pods.create(sly)).spec.service_account_name == "default"
    made = await api.pods.create(pod("b"))
    made.metadata.annotations[MIRROR] = "x"
    with pytest.raises(errors.Invalid, match="field is immutable"):
        await api.pods.update(made)


async def test_being_a_node_without_a_name(served: Served, api: Api) -> None:
    nobody = served.as_user("system:node:", "system:nodes")
    await api.pods.create(pod("unbound"))
    with pytest.raises(errors.Forbidden):
        await nobody.pods.get("unbound")
    with pytest.raises(errors.Forbidden):
        await nobody.services.list(namespace="default")
    assert User("system:node:", ("system:nodes",)).node is None


async def test_a_node_reading_pods_of_other_nodes(served: Served, api: Api) -> None:
    await api.pods.create(pod("unbound"))
    await api.pods.create(pod("mine", node="n1"))
    await api.pods.create(pod("other", node="n2"))
    n1 = served.as_user("system:node:n1", "system:nodes")
    await becomes_allowed(n1, "get", "pods", name="mine")
    for name in ("unbound", "other"):
        with pytest.raises(errors.Forbidden):
            await n1.pods.get(name)
    with pytest.raises(errors.NotFound):
        await n1.pods.get("gone")


async def test_using_up_a_budget_by_evictions_that_are_refused(served: Served, api: Api) -> None:
    await running(api, "p")
    await budget(api, allowed=1)
    n2 = served.as_user("system:node:n2", "system:nodes")
    with pytest.raises(errors.Forbidden, match="not bound to this node"):
        await n2.pods.evict("p")
    left = (await api.poddisruptionbudgets.get("b")).status
    assert (left.disruptions_allowed, list(left.disrupted_pods)) == (1, [])


@pytest.mark.parametrize(
    ("path", "header", "field"),
    [
        ("/a HTTP/1.1\r\nHost: b", ("X-A", "b"), r"httpGet\.path"),
        ("/", ("X-A", "b\r\nX-B: c"), r"httpHeaders\[0\]\.value"),
        ("/", ("X-A: b\nX-B", "c"), r"httpHeaders\[0\]\.name"),
    ],
)
async def test_hiding_a_second_request_in_a_probe(api: Api, path: str, header: tuple[str, str], field: str) -> None:
    wanted = pod()
    action = wanted.spec.containers[0].readiness_probe.handler.http_get
    action.path, action.port.int_val = path, 80
    action.http_headers.add(name=header[0], value=header[1])
    with pytest.raises(errors.Invalid, match=field):
        await api.pods.create(wanted)
