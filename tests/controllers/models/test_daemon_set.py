"""DaemonSets under random changes and failures."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from steersman.apps.v1 import DaemonSet
from steersman.core.v1 import Pod
from steersman.rules.conditions import is_active
from typing_extensions import override

from controllers.daemon_set.placement import node_of
from tests.support.controllers.daemon_sets import daemon_set, is_rolled_out
from tests.support.workload_model import Action, WorkloadModel, run_models


class DaemonSetModel(WorkloadModel):
    """Rolls out with and without surge: never two pods of a revision on a node."""

    async def create(self) -> None:
        obj = daemon_set()
        obj.metadata.namespace = self.namespace
        await self.api.daemonsets.create(obj)

    def actions(self) -> Sequence[Action]:
        return [self.roll_out, self.roll_out, self.change_strategy]

    async def roll_out(self) -> None:
        image = f"agent:{self.random.randrange(3)}"

        def change(found: DaemonSet) -> None:
            found.spec.template.spec.containers[0].image = image

        await self.api.daemonsets.modify("agent", change, namespace=self.namespace)

    async def change_strategy(self) -> None:
        surge = self.random.randrange(2)

        def change(found: DaemonSet) -> None:
            rolling = found.spec.update_strategy.rolling_update
            rolling.max_surge.int_val, rolling.max_unavailable.int_val = surge, 1 - surge

        await self.api.daemonsets.modify("agent", change, namespace=self.namespace)

    @override
    def check(self, old: Pod | None, new: Pod | None) -> None:
        active = filter(is_active, self.pods.shared.list())
        places = Counter((node_of(pod), pod.metadata.labels["controller-revision-hash"]) for pod in active)
        assert not places or max(places.values()) == 1, places

    async def is_settled(self) -> bool:
        found = await self.api.daemonsets.get("agent", namespace=self.namespace)
        return is_rolled_out(found) and len(list(filter(is_active, self.pods.list()))) == 3


def test_a_daemon_set_settles_whatever_happens(seeds: range) -> None:
    run_models(DaemonSetModel, seeds)
