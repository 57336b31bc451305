"""A model of the Deployment controller."""

from __future__ import annotations

from collections.abc import Sequence

from steersman.apps.v1 import Deployment

from tests.support.deployments import deployment
from tests.support.workload_model import Action, WorkloadModel


class DeploymentModel(WorkloadModel):
    """Scales and rolls out; in the end the present template has the desired number of available pods."""

    async def create(self) -> None:
        web = deployment("web", 3)
        web.metadata.namespace = self.namespace
        await self.api.deployments.create(web)

    def actions(self) -> Sequence[Action]:
        return [self.scale, self.roll_out, self.roll_out]

    async def scale(self) -> None:
        await self.api.deployments.scale("web", self.random.randrange(6), namespace=self.namespace)

    async def roll_out(self) -> None:
        image = f"web:{self.random.randrange(3)}"

        def change(web: Deployment) -> None:
            web.spec.template.spec.containers[0].image = image

        await self.api.deployments.modify("web", change, namespace=self.namespace)

    async def is_settled(self) -> bool:
        web = await self.api.deployments.get("web", namespace=self.namespace)
        wanted, status = web.spec.replicas, web.status
        return (
            status.observed_generation == web.metadata.generation
            and status.replicas == status.updated_replicas == status.available_replicas == wanted
        )
