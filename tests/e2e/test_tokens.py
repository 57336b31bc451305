"""Service account tokens in pods: authentication and renewal."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest
from steersman import auth_reviews, errors
from steersman.authentication.v1 import SelfSubjectReview
from steersman.client import connect
from steersman.config import Context

from tests.e2e.cluster import World
from tests.support.pod_programs import account_in_pod, in_pod

pytestmark = [pytest.mark.root, pytest.mark.e2e]


async def test_a_token_is_bound_to_its_pod(cluster: World) -> None:
    pod = cluster.pods()[0]["metadata"]["name"]
    token = in_pod(cluster, pod, "token").strip()
    assert in_pod(cluster, pod, "namespace") == "default"
    assert in_pod(cluster, pod, "ca.crt") == (cluster.lab.pki / "ca.crt").read_text()
    context = Context(
        "pod",
        cluster.lab.sockets("apiserver"),
        server_name="apiserver",
        authority=cluster.lab.pki / "ca.crt",
        token=token,
    )
    async with connect(context) as api:
        api.wait_for_server = False
        info = (await auth_reviews.ask(api, SelfSubjectReview())).status.user_info
        assert info.username == "system:serviceaccount:default:default"
        assert list(info.extra["authentication.kubernetes.io/pod-name"].items) == [pod]
        assert info.extra["authentication.kubernetes.io/node-name"].items[0].startswith("n")
        with pytest.raises(errors.Forbidden, match="system:serviceaccount:default:default"):
            await api.secrets.list(namespace="default")
        cluster.steer("delete", "pod", pod)
        for _ in range(500):
            try:
                await auth_reviews.ask(api, SelfSubjectReview())
            except errors.Unauthenticated as error:
                assert "no longer exists" in error.message
                break
            await asyncio.wait([asyncio.create_task(reached(cluster))])
        else:
            pytest.fail("the token outlives its pod")


async def reached(cluster: World) -> None:
    """Wait for a state of the cluster, one request at a time."""
    await asyncio.to_thread(cluster.items, "pods")


def test_a_program_in_a_pod_finds_the_apiserver_and_is_its_account(cluster: World, tmp_path: Path) -> None:
    assert account_in_pod(cluster, tmp_path) == ["default", "system:serviceaccount:default:default"]
