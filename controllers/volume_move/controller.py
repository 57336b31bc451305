"""Controller for moves of local volumes: carries out the steps of the plan."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from functools import partial

import structlog
from steersman import errors
from steersman.controller.controller import Result
from steersman.controller.informer import Key
from steersman.controller.manager import Manager
from steersman.controller.workqueue import WorkQueue
from steersman.core.v1.node_pb2 import Node
from steersman.core.v1.persistent_volume_pb2 import PersistentVolume
from steersman.core.v1.pod_pb2 import Pod
from steersman.rules.conditions import FINISHED, is_terminating
from steersman.rules.owners import controller_of
from steersman.rules.volumes import volume_moves as moves
from steersman.rules.volumes.persistent_volumes import claims_in
from steersman.rules.volumes.volume_moves import COPYING, SWITCHING, SYNCED, Move
from steersman.storage.v1.storage_class_pb2 import StorageClass

from controllers.csi.client import CSIClient
from controllers.objects import last_known
from controllers.persistent_volume import retention
from controllers.volume_move.plan import Cancel, Copy, Step, Switch, is_synced, plan
from controllers.volume_move.status import MovingVolumes
from controllers.volume_move.transfer import Report, Transfer, TransferError

log = structlog.get_logger(__name__)

# Between passes while the pods run, as when a disruption budget delays their eviction.
SYNC_PERIOD_S = 5.0
REPORT_PERIOD_S = 1.0
MIB = 1024 * 1024
_BY_SOURCE, _BY_CLAIM = "node that a volume leaves", "claims of a pod on its node"


def _source_of(volume: PersistentVolume) -> list[str]:
    move = moves.move_of(volume)
    return [move.source] if move is not None else []


def _claims_of(pod: Pod) -> list[str]:
    if not pod.spec.node_name or pod.status.phase in FINISHED:
        return []
    return [f"{pod.spec.node_name}/{pod.metadata.namespace}/{name}" for name in claims_in(pod)]


def _keys(volumes: Iterable[PersistentVolume | None]) -> set[Key]:
    found = (moves.move_of(each) for each in volumes if each is not None)
    return {Key("", move.encode()) for move in found if move is not None}


def _changed(old: PersistentVolume | None, new: PersistentVolume | None) -> set[Key]:
    """Return the moves of a changed volume, unless only their status has changed."""

    def inputs(volume: PersistentVolume) -> tuple[object, ...]:
        return moves.request_of(volume), moves.move_of(volume), volume.status.phase, is_terminating(volume)

    return _keys((old, new)) if old is None or new is None or inputs(old) != inputs(new) else set()


class _Interrupted(Exception):
    """A pass was given up for another step."""

    def __init__(self, step: Step) -> None:
        super().__init__(step)
        self.step = step


class VolumeMoveController:
    """Moves volumes; one key per move, which is its request. So all volumes of a move take each step together."""

    def __init__(self, manager: Manager, drivers: CSIClient) -> None:
        self._api = manager.api
        self._clock = manager.clock
        self._recorder = manager.recorder
        self._drivers = drivers
        self._volumes = manager.informer(PersistentVolume)
        self._pods = manager.informer(Pod)
        self._nodes = manager.informer(Node)
        self._classes = manager.informer(StorageClass)
        self._volumes.add_index(_BY_SOURCE, _source_of)
        self._pods.add_index(_BY_CLAIM, _claims_of)
        manager.reconciler(
            PersistentVolume,
            when=lambda _old, _new: False,
            watches={PersistentVolume: _changed, Pod: self._of_stopped, Node: self._of_uncordoned},
            name="volume-move",
            queue=WorkQueue(retry_base_s=0.1, retry_limit_s=2.0),
        )(self.reconcile)

    def _of_stopped(self, old: Pod | None, new: Pod | None) -> set[Key]:
        if new is not None and new.status.phase not in FINISHED:
            return set()
        return _keys(self._volumes.shared.by_index(_BY_SOURCE, last_known(old, new).spec.node_name))

    def _of_uncordoned(self, old: Node | None, new: Node | None) -> set[Key]:
        if new is not None and new.spec.unschedulable:
            return set()
        return _keys(self._volumes.shared.by_index(_BY_SOURCE, last_known(old, new).metadata.name))

    def _users(self, volumes: MovingVolumes) -> list[Pod]:
        """Return the pods on the source that use a volume of the move."""
        claims = [each.spec.claim_ref for each in volumes.existing]
        keys = [f"{volumes.move.source}/{claim.namespace}/{claim.name}" for claim in claims]
        return [pod for key in keys for pod in self._pods.shared.by_index(_BY_CLAIM, key)]

    async def _next_step(self, volumes: MovingVolumes) -> Step:
        await volumes.read()
        move = volumes.move
        source, target = await self._node(move.source), await self._node(move.target)
        return plan(move, volumes.existing, source, target, is_used=bool(self._users(volumes)))

    async def _node(self, name: str) -> Node | None:
        """Return a node. The cache may lack the cordon that precedes a request, so only a cordon is taken from it."""
        cached = self._nodes.shared.get(Key("", name))
        if cached is not None and cached.spec.unschedulable:
            return cached
        try:
            return await self._api.nodes.get(name)
        except (errors.NotFound, errors.Invalid):
            return None

    def _transfer(self, move: Move, volume: PersistentVolume) -> Transfer:
        return Transfer(self._drivers, move, volume.spec.persistent_volume_source.csi.volume_handle)

    async def reconcile(self, key: Key) -> Result | None:
        """Take a move as far as it can go.

        Raises:
            ApiError: a node or the apiserver failed. The status has the error.
        """
        move = moves.parse_move(key.name)
        assert move is not None
        volumes = MovingVolumes(self._api, move)
        step = await self._next_step(volumes)
        if not volumes.members:
            return None
        try:
            if isinstance(step, Copy):
                step = await self._copy(volumes, step)
            if isinstance(step, Switch):
                await self._switch(volumes)
            elif isinstance(step, Cancel):
                await self._cancel(volumes, step.reason)
        except (errors.ApiError, TransferError) as error:
            if not isinstance(error, errors.Conflict):
                await self._report_error(volumes, error.message if isinstance(error, errors.ApiError) else str(error))
            raise
        return Result(requeue_after_s=SYNC_PERIOD_S) if isinstance(step, Copy) else None

    async def _report_error(self, volumes: MovingVolumes, message: str) -> None:
        # Read again, since a write of the commit point may have been applied although it failed.
        step = await self._next_step(volumes)
        if volumes.phase:
            await volumes.set_status(SWITCHING if isinstance(step, Switch) else COPYING, f"retrying: {message}")

    async def _copy(self, volumes: MovingVolumes, step: Copy) -> Step:
        """Copy until the pods may stop, or through the final pass. Return the next step."""
        if not volumes.phase or any(moves.status_of(each) is None for each in volumes.members):
            # Before the first call of a driver: the status delays the deletion of a volume until the move has ended.
            await volumes.set_status(COPYING, "starting")
        sizes: list[int] = []
        while True:
            try:
                passes = [
                    await self._transfer(volumes.move, each).copy(
                        is_final=step.is_final, report=self._reporter(volumes, each, len(sizes) + 1)
                    )
                    for each in volumes.members
                ]
            except TransferError as error:
                return Cancel(str(error))
            except _Interrupted as interrupted:
                return interrupted.step
            following = await self._next_step(volumes)
            if not isinstance(following, Copy):
                return following
            if all(each.is_final for each in passes):
                return Switch()
            step = following
            sizes.append(sum(each.changed_bytes for each in passes))
            if not step.is_final and is_synced(sizes):
                await volumes.set_status(SYNCED)
                return step

    def _reporter(self, volumes: MovingVolumes, volume: PersistentVolume, number: int) -> Report:
        """Return a function that publishes the progress of a long pass, and interrupts it if the move is cancelled."""
        name = volume.spec.claim_ref.name or volume.metadata.name
        due_s = self._clock.monotonic() + REPORT_PERIOD_S

        async def report(done: int, total: int) -> None:
            nonlocal due_s
            if self._clock.monotonic() < due_s:
                return
            step = await self._next_step(volumes)
            if not isinstance(step, Copy):
                raise _Interrupted(step)
            await volumes.set_status(COPYING, f"{name}, pass {number}: {done // MIB} of {total // MIB} MiB")
            due_s = self._clock.monotonic() + REPORT_PERIOD_S

        return report

    async def _switch(self, volumes: MovingVolumes) -> None:
        move = volumes.move
        await volumes.set_status(SWITCHING)
        for each in volumes.members:
            if moves.node_of(each) == move.source:
                await self._publish(self._transfer(move, each))
        await volumes.change(partial(moves.set_node, node=move.target))
        for pod in self._users(volumes):
            # It was scheduled during the switch, and can never start there.
            if pod.status.phase == "Pending" and controller_of(pod) is not None:
                with suppress(errors.NotFound):
                    await self._api.pods.delete(
                        pod.metadata.name, namespace=pod.metadata.namespace, uid=pod.metadata.uid
                    )
        has_source = await self._node(move.source) is not None
        for each in volumes.members:
            request, _ = retention.keep_request(each, self._classes.get(Key("", each.spec.storage_class_name)))
            # Not the claim's UID: an undo of its deletion must never get this outdated data.
            request.origin.uid = f"{each.metadata.uid}/{move.source}"
            if has_source:
                await self._transfer(move, each).delete_original(request)
            self._recorder.event(each, "Normal", "Moved", f"moved from node {move.source} to node {move.target}")
        await volumes.finish()
        log.info("volumes moved", volumes=move.volumes, source=move.source, target=move.target)

    @staticmethod
    async def _publish(transfer: Transfer) -> None:
        async def ignore(_done: int, _total: int) -> None:
            return

        try:
            await transfer.publish()
        except errors.Expired:
            # The target has lost the copy. The source still has the sealed volume.
            await transfer.copy(is_final=True, report=ignore)
            await transfer.publish()

    async def _cancel(self, volumes: MovingVolumes, reason: str) -> None:
        move = volumes.move
        if any((status := moves.status_of(each)) and status.phase == SWITCHING for each in volumes.members):
            # Before the seals go: a target that returns must not get its outdated copy published.
            await volumes.set_status(COPYING, reason)
        has_source = await self._node(move.source) is not None
        for each in volumes.members:
            if moves.status_of(each) is not None:
                transfer = self._transfer(move, each)
                if has_source:
                    with suppress(TransferError):
                        await transfer.end_sending()
                # A target that cannot be reached deletes the copy by itself, and must not keep the volume sealed.
                with suppress(TransferError, errors.ApiError):
                    await transfer.end_receiving()
            self._recorder.event(each, "Warning", "MoveFailed", f"not moved to node {move.target}: {reason}")
        await volumes.finish(reason)
        log.warning("volumes not moved", volumes=move.volumes, target=move.target, reason=reason)
