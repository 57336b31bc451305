"""Controllers killed between any two writes finish their work after a restart, and do nothing twice."""

from __future__ import annotations

import asyncio
from collections import Counter

from steersman import until
from steersman.apps.v1 import Deployment
from steersman.client import Api
from steersman.controller.manager import Manager

from controllers.deployment.controller import DeploymentController
from controllers.replica_set.controller import ReplicaSetController
from tests.support.deployments import deployment
from tests.support.killed_process import run_with_kills


def workloads(manager: Manager) -> None:
    DeploymentController(manager)
    ReplicaSetController(manager)


async def roll_out(api: Api, namespace: str) -> tuple[Counter[str], list[int]]:
    """Roll out a second image; return the images of all pods and the sizes of all ReplicaSets."""
    web = deployment("web", 2)
    web.metadata.namespace = namespace
    await api.deployments.create(web)
    await api.deployments.wait("web", until.condition("Available"), namespace=namespace, timeout_s=60)

    def change(web: Deployment) -> None:
        web.spec.template.spec.containers[0].image = "web:2"

    await api.deployments.modify("web", change, namespace=namespace)
    await asyncio.sleep(20)
    pods = await api.pods.list(namespace=namespace)
    sizes = sorted(replica_set.spec.replicas for replica_set in await api.replicasets.list(namespace=namespace))
    return Counter(pod.spec.containers[0].image for pod in pods), sizes


def test_a_rollout_survives_a_kill_after_any_write(kill_every: int) -> None:
    assert run_with_kills(workloads, roll_out, every=kill_every) == (Counter({"web:2": 2}), [0, 2])
