"""Reports pods that got no node, and deletes the victims of preemption."""

from __future__ import annotations

import asyncio

import structlog
from steersman import errors
from steersman.client import Api
from steersman.clock import Clock, to_timestamp
from steersman.controller.event_recorder import EventRecorder
from steersman.core.v1 import Pod

from scheduler.binding.background_tasks import BackgroundTasks
from scheduler.core.results import UNSCHEDULABLE_REASON, SchedulingFailure
from scheduler.model.pod import PodInfo
from scheduler.plugins.default_preemption import DISRUPTION_TARGET, PREEMPTED_REASON, Preemption

log = structlog.get_logger(__name__)

UPDATES_MAX = 16
CONFLICTS_MAX = 5
POD_SCHEDULED = "PodScheduled"


class FailureHandler:
    """Writes conditions and events about unschedulable pods."""

    def __init__(self, api: Api, recorder: EventRecorder, clock: Clock) -> None:
        self._api = api
        self._recorder = recorder
        self._clock = clock
        self._slots = asyncio.Semaphore(UPDATES_MAX)
        self._tasks = BackgroundTasks()

    def handle(self, failure: SchedulingFailure) -> None:
        """Start to write the pod's condition, unless it is unchanged, and to delete the victims."""
        pod = failure.pod
        if failure.reason == UNSCHEDULABLE_REASON:
            self._recorder.event(pod, "Warning", "FailedScheduling", failure.message)
        if failure.preemption is not None:
            self._tasks.start(self._preempt(pod, failure.preemption))
        for condition in pod.status.conditions:
            if (
                failure.preemption is None
                and condition.type == POD_SCHEDULED
                and condition.status == "False"
                and (condition.reason, condition.message) == (failure.reason, failure.message)
                and pod.status.nominated_node_name == failure.nominated
            ):
                return
        self._tasks.start(self._update_status(failure))

    async def drain(self, timeout_s: float) -> None:
        """Finish the writes in progress and cancel those that exceed the timeout."""
        await self._tasks.finish(timeout_s)

    async def _update_status(self, failure: SchedulingFailure) -> None:
        async with self._slots:
            pod = failure.pod
            for _ in range(CONFLICTS_MAX):
                try:
                    await self._api.pods.update_status(self._with_condition(pod, failure))
                except errors.Conflict:
                    try:
                        pod = await self._api.pods.get(pod.metadata.name, namespace=pod.metadata.namespace)
                    except errors.ApiError:
                        return
                    if pod.metadata.uid != failure.pod.metadata.uid or pod.spec.node_name:
                        return
                except errors.NotFound:
                    return
                except errors.ApiError as error:
                    log.warning("cannot update pod condition", pod=pod.metadata.name, error=error.message)
                    return
                else:
                    return

    def _with_condition(self, pod: Pod, failure: SchedulingFailure) -> Pod:
        changed = Pod()
        changed.CopyFrom(pod)
        changed.status.nominated_node_name = failure.nominated
        self._set_condition(changed, POD_SCHEDULED, "False", failure.reason, failure.message)
        return changed

    def _set_condition(self, pod: Pod, name: str, status: str, reason: str, message: str) -> None:
        conditions = pod.status.conditions
        condition = next((one for one in conditions if one.type == name), None) or conditions.add(type=name)
        if condition.status != status:
            condition.last_transition_time.CopyFrom(to_timestamp(self._clock.now(), whole_seconds=True))
        condition.status, condition.reason, condition.message = status, reason, message
        if not pod.spec.scheduling_gates:
            condition.observed_generation = pod.metadata.generation

    async def _preempt(self, pod: Pod, preemption: Preemption) -> None:
        """Delete the victims, each with its own grace period."""
        preemptor = f"{pod.metadata.namespace}/{pod.metadata.name}"
        for victim in preemption.victims:
            if victim.terminating:
                continue
            await self._mark_victim(victim, preemptor)
            try:
                await self._api.pods.delete(victim.name, namespace=victim.namespace, uid=victim.uid)
            except errors.NotFound:
                continue
            except errors.ApiError as error:
                log.warning("cannot delete victim", victim=str(victim), preempted_by=preemptor, error=error.message)
                continue
            log.info("pod preempted", victim=str(victim), node=preemption.node, preempted_by=preemptor)
            text = f"Preempted by pod {preemptor} on node {preemption.node}"
            self._recorder.event(victim.message, "Normal", "Preempted", text)

    async def _mark_victim(self, victim: PodInfo, preemptor: str) -> None:
        """Set the victim's DisruptionTarget condition. It is deleted even if that fails."""
        try:
            present = await self._api.pods.get(victim.name, namespace=victim.namespace)
            if present.metadata.uid != victim.uid:
                return
            message = f"Preempted by pod {preemptor}, which has a higher priority"
            self._set_condition(present, DISRUPTION_TARGET, "True", PREEMPTED_REASON, message)
            await self._api.pods.update_status(present)
        except errors.ApiError as error:
            log.debug("cannot set DisruptionTarget condition", victim=str(victim), error=error.message)
