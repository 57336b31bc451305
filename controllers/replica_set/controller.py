"""Controller for ReplicaSets and ReplicationControllers: observes them and their pods, and executes the plan."""

from __future__ import annotations

from typing import TYPE_CHECKING

from steersman import errors, kinds
from steersman.apps.v1.replica_set_pb2 import ReplicaSet
from steersman.controller.controller import Result
from steersman.controller.informer import Key
from steersman.controller.manager import Manager
from steersman.controller.status import write_status
from steersman.core.v1.pod_pb2 import Pod
from steersman.core.v1.replication_controller_pb2 import ReplicationController
from steersman.resource import ResourceClient
from steersman.rules.conditions import is_active
from steersman.rules.nodes.failover import REPLACES

from controllers.ownership.owned_objects import OwnedObjects
from controllers.ownership.template import pod_from
from controllers.replica_set import plan as planning

if TYPE_CHECKING:
    from controllers.ownership.kinds import ReplicaOwner


class ReplicaSetController:
    """Manages the pods of one of the two kinds, which differ only in their selectors."""

    def __init__(self, manager: Manager, kind: type[ReplicaSet] | type[ReplicationController] = ReplicaSet) -> None:
        self._clock = manager.clock
        self._client: ResourceClient[ReplicaOwner] = manager.api.resource(kind)
        self._replica_sets = manager.informer(kind)
        self._manager = f"{kinds.of(kind).singular}-controller"
        self._pods: OwnedObjects[ReplicaOwner, Pod] = OwnedObjects(manager, kind, Pod, field_manager=self._manager)
        manager.reconciler(kind, owns=[Pod], watches={Pod: self._pods.adopters}, workers=8)(self.reconcile)

    async def reconcile(self, key: Key) -> Result | None:
        """Create or delete pods of one object, and update its status."""
        replica_set = self._replica_sets.get(key)
        if replica_set is None:
            return None
        pods = await self._pods.claim(replica_set, may_adopt=is_active)
        decided = planning.plan(replica_set, pods, self._clock.now())
        failure: errors.ApiError | None = None
        try:
            created = [pod_from(replica_set.spec.template, key.name) for _ in range(decided.create)]
            for pod, group in zip(created, decided.replaces, strict=False):
                pod.metadata.annotations[REPLACES] = group
            await self._pods.create(replica_set, created)
            await self._pods.delete(replica_set, decided.delete)
        except (errors.Unavailable, errors.DeadlineExceeded):
            raise
        except errors.ApiError as error:
            failure = error
        await self._update_status(replica_set, failure.message if failure else "", decided.held_back)
        if failure:
            raise failure
        return Result(requeue_after_s=decided.look_again_s)

    async def _update_status(self, replica_set: ReplicaOwner, failure: str, held_back: str) -> None:
        pods = self._pods.controlled_by(replica_set)
        wanted = planning.status(replica_set, pods, failure, self._clock.now(), held_back=held_back)
        await write_status(self._client, replica_set, wanted, field_manager=self._manager, any_version=True)
