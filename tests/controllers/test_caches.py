"""No controller modifies the shared caches."""

from __future__ import annotations

import asyncio
from typing import Any

from steersman import kinds, testing, until
from steersman.controller.manager import Manager
from steersman.core.v1 import Service
from steersman.policy.v1 import PodDisruptionBudget
from steersman.testing import run_virtual

from controllers.bootstrap import NAME, ControllerSettings, control
from controllers.node.controller import NodeSettings as NodeSettings
from controllers.node.ipam import PodNetwork
from tests.support.deployments import deployment


def test_after_busy_minutes_the_caches_are_what_the_apiserver_has() -> None:
    async def main() -> None:
        async with testing.control_plane("scheduler") as plane:
            api = plane.api
            manager = Manager(await plane.connect("system:kube-controller-manager"), NAME, clock=plane.clock)
            control(manager, ControllerSettings(node=NodeSettings([PodNetwork("10.244.0.0/16")])))
            async with manager:
                for name in ("n1", "n2"):
                    await plane.node(name)
                service = Service(metadata={"name": "web", "namespace": "default"}, spec={"selector": {"app": "web"}})
                service.spec.ports.add(port=80)
                await api.services.create(service)
                budget = PodDisruptionBudget(metadata={"name": "web", "namespace": "default"})
                budget.spec.selector.match_labels["app"] = "web"
                budget.spec.max_unavailable.int_val = 1
                await api.poddisruptionbudgets.create(budget)
                await api.deployments.create(deployment("web", 4))
                await api.deployments.wait("web", until.condition("Available"), timeout_s=60)

                def change(found: Any) -> None:
                    found.spec.template.spec.containers[0].image = "web:2"
                    found.spec.replicas = 3

                await api.deployments.modify("web", change)
                await api.deployments.wait("web", lambda web: web.status.updated_replicas == 3, timeout_s=60)
                await (await plane.node("n3")).stop()
                await asyncio.sleep(600)
                compared = 0
                for kind in kinds.every():
                    if kind.kind in ("Event", "Lease"):
                        continue
                    stored = {obj.metadata.uid: obj for obj in await api.resource(kind).list()}
                    cached = {obj.metadata.uid: obj for obj in manager.informer(kind).shared.list()}
                    assert cached == stored, kind.kind
                    compared += len(stored)
                assert compared > 20

    run_virtual(main())
