"""StatefulSets under random changes and failures."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from steersman.apps.v1 import StatefulSet
from steersman.core.v1 import Pod
from typing_extensions import override

from tests.support.controllers.stateful_sets import is_rolled_out, stateful_set
from tests.support.workload_model import Action, WorkloadModel, run_models


class StatefulSetModel(WorkloadModel):
    """Scales and rolls out: never two pods of an ordinal, whatever became of their nodes."""

    async def create(self) -> None:
        wanted = stateful_set(3)
        wanted.metadata.namespace = self.namespace
        if self.random.random() < 0.5:
            wanted.spec.pod_management_policy = "Parallel"
        await self.api.statefulsets.create(wanted)

    def actions(self) -> Sequence[Action]:
        return [self.scale, self.roll_out, self.roll_out]

    async def scale(self) -> None:
        await self.api.statefulsets.scale("db", self.random.randrange(5), namespace=self.namespace)

    async def roll_out(self) -> None:
        image = f"db:{self.random.randrange(3)}"

        def change(found: StatefulSet) -> None:
            found.spec.template.spec.containers[0].image = image

        await self.api.statefulsets.modify("db", change, namespace=self.namespace)

    @override
    def check(self, old: Pod | None, new: Pod | None) -> None:
        identities = Counter(pod.spec.hostname for pod in self.pods.shared.list())
        assert not identities or max(identities.values()) == 1, identities

    async def is_settled(self) -> bool:
        return is_rolled_out(await self.api.statefulsets.get("db", namespace=self.namespace))


def test_a_stateful_set_settles_whatever_happens(seeds: range) -> None:
    run_models(StatefulSetModel, seeds)
