"""The controllers of Backups and of Restores: observe, plan, execute, write the status."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Generic, TypeVar

from google.protobuf.message import Message
from steersman import errors
from steersman.controller import finalizers
from steersman.controller.controller import Result
from steersman.controller.informer import Key
from steersman.controller.manager import Manager
from steersman.controller.workqueue import WorkQueue
from steersman.core.v1 import Node, Pod
from steersman.rules.conditions import is_terminating
from steersman.rules.nodes.failover import is_lost
from steersman.rules.volumes.persistent_volumes import ClaimKey

from addons.backup.custom_objects import CustomClient, CustomClients, state_of
from addons.backup.executor import execute
from addons.backup.model import (
    FINISHED,
    GROUP,
    NAMESPACE,
    OWNER_LABEL,
    BackupSpec,
    CustomObject,
    Phase,
    RestoreSpec,
    RunStatus,
    StepFailed,
)
from addons.backup.observer import Observer
from addons.backup.plan.values import Delete, Managed, Needs, Observed, Plan
from addons.backup.plan.workspace import Waiting, Workspace, is_in_place

Spec = TypeVar("Spec", bound=BackupSpec | RestoreSpec)
FINALIZER = f"{GROUP}/in-place"
RETRY_LIMIT_S = 10.0
# A retry would get the same answer.
_REFUSALS = (errors.Exhausted, errors.FailedPrecondition, errors.Forbidden, errors.Invalid, errors.NotFound)


@dataclass(frozen=True)
class Planner(Generic[Spec]):
    """The decisions for one kind. A committed run has begun to delete claims, and retries even refusals."""

    needs: Callable[[CustomObject[Spec, RunStatus]], Needs]
    plan: Callable[[CustomObject[Spec, RunStatus], Observed], Plan]
    fail: Callable[[CustomObject[Spec, RunStatus], Workspace, str], None]
    is_committed: Callable[[CustomObject[Spec, RunStatus]], bool] = lambda _: False


class RunController(Generic[Spec]):
    """Reconciles the runs of one kind. With a single worker, runs that exclude each other never both start."""

    def __init__(
        self,
        manager: Manager,
        clients: CustomClients,
        client: CustomClient[Spec, RunStatus],
        observer: Observer,
        planner: Planner[Spec],
    ) -> None:
        self._api = manager.api
        self._clock = manager.clock
        self._clients = clients
        self._client = client
        self._observer = observer
        self._planner = planner
        self._queue: WorkQueue[Key] = WorkQueue(retry_limit_s=RETRY_LIMIT_S)
        self._working: set[Key] = set()
        self._waiting: set[Key] = set()
        self._pod_watches: dict[Key, asyncio.Task[None]] = {}
        observer.handlers.append(self._enqueue)
        others = {each.kind.message: self._waiting_for for each in (clients.backups, clients.restores)}
        manager.reconciler(
            client.kind.message, owns=[clients.restores.kind.message], watches=others, workers=1, queue=self._queue
        )(self.reconcile)

    def _enqueue(self, temporary: Managed | None) -> None:
        if temporary is None or not temporary.metadata.owner_references:
            keys = self._working
        else:
            keys = {Key("", it.name) for it in temporary.metadata.owner_references if it.kind == self._client.kind.kind}
        for key in keys:
            self._queue.add(key)

    def _waiting_for(self, old: Message | None, new: Message | None) -> set[Key]:
        return self._waiting if self._waiting and state_of(old) != state_of(new) else set()

    async def reconcile(self, key: Key) -> Result | None:
        """Make the next step of a run."""
        run = await self._client.find(key.name)
        if run is not None and await self._update_finalizer(run):
            return None
        if run is None or (is_terminating(run) and not finalizers.has(run, FINALIZER)):
            self._follow(key, Needs(), is_working=False)
            return None
        needs = self._planner.needs(run)
        self._follow(
            key, needs, is_working=run.status.phase in (Phase.RUNNING, Phase.DELETING) or finalizers.has(run, FINALIZER)
        )
        if run.status.phase in FINISHED and not self._observer.temporary_objects(run):
            return None
        observed = await self._observer.observe(run, needs)
        plan = self._planner.plan(run, observed)
        for action in plan.cleanup:
            await execute(self._api, self._clients, action)
        for action, claims in plan.actions:
            try:
                await execute(self._api, self._clients, action)
            except errors.Conflict:
                raise
            except (errors.ApiError, StepFailed) as error:
                now = replace(observed, now=self._clock.now())
                await self._client.write_status(run, self._after_failure(run, now, error, claims))
                return Result(requeue_after_s=1)
        status = plan.status
        if status.step_start_time != run.status.step_start_time:
            # A command in a pod may have taken minutes.
            status = replace(status, step_start_time=self._clock.now())
        await self._client.write_status(run, status)
        return Result(requeue_after_s=plan.requeue_after_s)

    async def _update_finalizer(self, run: CustomObject[Spec, RunStatus]) -> bool:
        """Give a restore in place the finalizer until it has cleaned up; return whether that has changed it."""
        is_needed = is_in_place(run) and (
            run.status.phase not in FINISHED or bool(self._observer.temporary_objects(run))
        )
        if is_needed == finalizers.has(run, FINALIZER) or (is_needed and is_terminating(run)):
            return False
        await (finalizers.add if is_needed else finalizers.remove)(self._client.resource, run, FINALIZER)
        return True

    def _follow(self, key: Key, needs: Needs, *, is_working: bool) -> None:
        """Choose the changes that bring a run back into the queue."""
        (self._working.add if is_working else self._working.discard)(key)
        (self._waiting.add if needs.other_runs else self._waiting.discard)(key)
        if needs.waits_for_pods and key not in self._pod_watches:
            self._pod_watches[key] = self._observer.watch_pods(needs.pods_of)
        elif not needs.waits_for_pods and key in self._pod_watches:
            self._pod_watches.pop(key).cancel()

    def _after_failure(
        self,
        run: CustomObject[Spec, RunStatus],
        observed: Observed,
        error: errors.ApiError | StepFailed,
        claims: tuple[ClaimKey, ...],
    ) -> RunStatus:
        work = Workspace(run, observed)
        message = str(error)
        if isinstance(error, errors.ApiError):
            message = error.message
            is_final = (
                isinstance(error, _REFUSALS) and error.reason != "TOO_BUSY" and not self._planner.is_committed(run)
            )
            if not is_final and isinstance(work.waiting_for(message), Waiting):
                return replace(run.status, message=f"retrying: {message}")
        if claims:
            work.fail_claims(claims, message)
        else:
            self._planner.fail(run, work, message)
        return work.status


def release_lost_pods(manager: Manager, clients: CustomClients) -> None:
    """Remove the deleted temporary pods of lost nodes, which would keep their claims and snapshots for ever."""
    pods = manager.informer(Pod, namespace=NAMESPACE, label_selector=OWNER_LABEL)
    nodes = manager.informer(Node)

    def all_pods(_old: Node | None, new: Node | None) -> set[Key]:
        return pods.shared.keys() if is_lost(new) else set()

    @manager.reconciler(Pod, namespace=NAMESPACE, label_selector=OWNER_LABEL, watches={Node: all_pods}, workers=1)
    async def reconcile(pod: Pod) -> None:
        if is_terminating(pod) and is_lost(nodes.shared.get(Key("", pod.spec.node_name))):
            await execute(manager.api, clients, Delete(pod, is_forced=True))
