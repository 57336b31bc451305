"""`steer why` names the permissions that a pod has tried to use and lacks."""

import asyncio
import shlex
from dataclasses import replace

import pytest
from steersman import auth_reviews, connect, errors
from steersman.core.v1 import Pod

from apiserver.denial_events import EVENTS_PER_PERIOD_MAX
from tests.support.eventually import eventually_sync


def deny(cluster, namespace, name, *calls):
    """Make forbidden calls with the token of a new pod."""
    spec = {"containers": [{"name": "main", "image": "a"}]}
    [pod] = cluster.create(Pod(metadata={"name": name, "namespace": namespace}, spec=spec))
    token = cluster.do(lambda api: auth_reviews.create_token(api, "default", namespace=namespace, pod=pod)).status.token
    context = replace(cluster.context("none", namespace=namespace), certificate=None, key=None, token=token)

    async def work():
        async with connect(context) as api:
            for call in calls:
                with pytest.raises(errors.Forbidden):
                    await call(api)

    asyncio.run(work())


def test_the_printed_commands_grant_the_missing_permissions(cluster, namespace):
    def why():
        return cluster.steer("why", "pod/a", "-n", namespace)

    deny(cluster, namespace, "a", lambda api: api.deployments.scale("web", 1), lambda api: anext(api.nodes.watch()))
    eventually_sync(lambda: why().count("missing permission") == 2, 60)
    said = why()
    assert f"service account default may not update deployments.apps/scale in namespace {namespace}" in said
    assert "may not watch nodes in the whole cluster" in said
    for line in said.splitlines():
        if line.startswith("  steer create"):
            cluster.steer(*shlex.split(line)[1:])
    eventually_sync(lambda: "may not" not in why(), 60)


def test_a_pod_causes_a_bounded_number_of_events(cluster, namespace):
    def messages(name):
        found = cluster.json("get", "events", "-n", namespace, "--field-selector", f"involvedObject.name={name}")
        return [each["message"] for each in found["items"]]

    calls = [lambda api, number=number: api.secrets.list(namespace=f"x{number // 2}") for number in range(40)]
    deny(cluster, namespace, "a", *calls)
    # Events are stored in order.
    deny(cluster, namespace, "b", calls[0])
    eventually_sync(lambda: messages("b"), 60)
    assert len(messages("a")) == len({*messages("a")}) == EVENTS_PER_PERIOD_MAX
