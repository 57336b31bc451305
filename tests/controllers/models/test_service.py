"""EndpointSlices, Endpoints and PodDisruptionBudgets of a workload under random changes and failures."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress

from steersman import errors
from steersman.core.v1 import Service
from steersman.policy.v1 import PodDisruptionBudget
from steersman.rules.conditions import is_active
from typing_extensions import override

from tests.support.controllers.deployment_model import DeploymentModel
from tests.support.workload_model import Action, run_models


class ServiceModel(DeploymentModel):
    """In the end, each ready pod is exactly one endpoint, and the budget counts all of them."""

    @override
    async def create(self) -> None:
        service = Service(metadata={"name": "web", "namespace": self.namespace}, spec={"selector": {"app": "web"}})
        service.spec.ports.add(name="http", port=80)
        await self.api.services.create(service)
        budget = PodDisruptionBudget(metadata={"name": "web", "namespace": self.namespace})
        budget.spec.selector.match_labels["app"] = "web"
        budget.spec.max_unavailable.int_val = 1
        await self.api.poddisruptionbudgets.create(budget)
        await super().create()

    @override
    def actions(self) -> Sequence[Action]:
        return [*super().actions(), self.evict_pod, self.evict_pod]

    async def evict_pod(self) -> None:
        """Evict a random pod, if its budget allows it."""
        if pods := sorted(pod.metadata.name for pod in self.pods.list() if is_active(pod)):
            with suppress(errors.Exhausted, errors.NotFound):
                await self.api.pods.evict(self.random.choice(pods), namespace=self.namespace)

    @override
    async def is_settled(self) -> bool:
        if not await super().is_settled():
            return False
        ready = sorted(pod.status.pod_ip for pod in self.pods.list() if is_active(pod))
        slices = await self.api.endpointslices.list(namespace=self.namespace)
        in_slices = [address for one in slices for each in one.endpoints for address in each.addresses]
        endpoints = await self.api.endpoints.get("web", namespace=self.namespace)
        in_endpoints = [address.ip for subset in endpoints.subsets for address in subset.addresses]
        status = (await self.api.poddisruptionbudgets.get("web", namespace=self.namespace)).status
        healthy = status.current_healthy == status.expected_pods == len(ready) and not status.disrupted_pods
        return healthy and sorted(in_slices) == sorted(in_endpoints) == ready


def test_endpoints_and_budgets_settle_whatever_happens(seeds: range) -> None:
    run_models(ServiceModel, seeds)
