"""Controller for HorizontalPodAutoscalers: reads scales and metrics periodically, and sets the replicas."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from steersman import errors, kinds
from steersman.autoscaling.v1.scale_pb2 import Scale
from steersman.autoscaling.v2.horizontal_pod_autoscaler_pb2 import (
    HorizontalPodAutoscaler,
    HorizontalPodAutoscalerStatus,
)
from steersman.controller.controller import Result
from steersman.controller.indexes import BY_LABEL, BY_NAMESPACE, label_of, namespace_of, selected_by
from steersman.controller.informer import Key, key_of
from steersman.controller.manager import Manager
from steersman.controller.status import write_status
from steersman.core.v1.pod_pb2 import Pod
from steersman.rules import selectors

from controllers.horizontal_pod_autoscaler import plan as planning
from controllers.horizontal_pod_autoscaler.behavior import ScalingHistory
from controllers.horizontal_pod_autoscaler.metrics import MetricsError, MetricsSource, Reading
from controllers.horizontal_pod_autoscaler.node_usage import NodeUsage
from controllers.horizontal_pod_autoscaler.plan import ABLE, ACTIVE, AutoscalerSettings

MANAGER = "horizontal-pod-autoscaler"


class TargetError(Exception):
    """The target cannot be scaled. The message says why."""


class HorizontalPodAutoscalerController:
    """Adjusts the replicas of any kind with a scale. Metrics are the only state that is read periodically."""

    def __init__(
        self, manager: Manager, settings: AutoscalerSettings, sources: Mapping[str, MetricsSource] | None = None
    ) -> None:
        """Use a source for each type of metric in `sources`, besides the usage that node agents measure."""
        usage = NodeUsage(manager.api)
        self._sources: dict[str, MetricsSource] = {"Resource": usage, "ContainerResource": usage, **(sources or {})}
        self._api = manager.api
        self._clock = manager.clock
        self._recorder = manager.recorder
        self._settings = settings
        self._autoscalers = manager.informer(HorizontalPodAutoscaler)
        self._pods = manager.informer(Pod)
        self._pods.add_index(BY_NAMESPACE, namespace_of)
        self._pods.add_index(BY_LABEL, label_of)
        self._autoscalers.add_index(BY_NAMESPACE, namespace_of)
        self._histories: dict[Key, ScalingHistory] = {}
        self._selectors: dict[Key, selectors.Selector] = {}
        manager.reconciler(HorizontalPodAutoscaler, when=_is_relevant, workers=8)(self.reconcile)

    async def reconcile(self, key: Key) -> Result | None:
        """Scale the target of one autoscaler, and calculate again after the sync period."""
        autoscaler = self._autoscalers.get(key)
        if autoscaler is None or autoscaler.metadata.HasField("deletion_timestamp"):
            self._histories.pop(key, None)
            self._selectors.pop(key, None)
            return None
        status = await self._scale(key, autoscaler)
        client = self._api.horizontalpodautoscalers
        await write_status(client, autoscaler, status, field_manager=MANAGER, any_version=True)
        return Result(requeue_after_s=self._settings.sync_period_s)

    async def _scale(self, key: Key, autoscaler: HorizontalPodAutoscaler) -> HorizontalPodAutoscalerStatus:
        """Set the replicas of the target if necessary; return the new status."""
        try:
            client = self._api.resource(_target_kind(autoscaler))
            scale = await client.get_scale(autoscaler.spec.scale_target_ref.name, namespace=key.namespace)
        except (TargetError, errors.NotFound, errors.Unsupported, errors.Forbidden) as error:
            self._selectors.pop(key, None)
            return self._fail(autoscaler, ABLE, "FailedGetScale", f"cannot read the scale of the target: {error}")
        selector = selectors.parse(scale.status.selector)
        if not selector.requirements:
            return self._fail(autoscaler, ACTIVE, "InvalidSelector", "the scale of the target has no selector")
        self._selectors[key] = selector
        pods = selected_by(self._pods.shared, key.namespace, selector)
        rivals = self._rivals(key, pods)
        if rivals:
            text = (
                f"pods of the target are also scaled by {', '.join(rivals)}: change the selectors or delete autoscalers"
            )
            return self._fail(autoscaler, ACTIVE, "AmbiguousSelector", text)
        readings = await self._read(autoscaler, scale) if planning.needs_metrics(autoscaler, scale) else ()
        observed = planning.Observed(autoscaler, scale, pods, readings, self._histories.get(key, ScalingHistory()))
        decided = planning.plan(observed, self._settings, self._clock.now(), self._clock.monotonic())
        for reason, message in decided.warnings:
            self._recorder.event(autoscaler, "Warning", reason, message)
        if decided.replicas != scale.spec.replicas:
            text = f"New size: {decided.replicas}; reason: {decided.reason}"
            scale.spec.replicas = decided.replicas
            try:
                await client.update_scale(scale, field_manager=MANAGER)
            except (errors.Unavailable, errors.DeadlineExceeded, errors.Conflict):
                raise
            except errors.ApiError as error:
                self._recorder.event(autoscaler, "Warning", "FailedRescale", f"{text}; error: {error.message}")
                text = f"cannot set the replicas of the target: {error.message}"
                return planning.failed_status(autoscaler, ABLE, "FailedUpdateScale", text, self._clock.now())
            self._recorder.event(autoscaler, "Normal", "SuccessfulRescale", text)
        self._histories[key] = decided.history
        return decided.status

    def _fail(
        self, autoscaler: HorizontalPodAutoscaler, condition: str, reason: str, message: str
    ) -> HorizontalPodAutoscalerStatus:
        self._recorder.event(autoscaler, "Warning", reason, message)
        return planning.failed_status(autoscaler, condition, reason, message, self._clock.now())

    def _rivals(self, key: Key, pods: Sequence[Pod]) -> list[str]:
        """Return the names of other autoscalers whose targets select some of the same pods."""
        others = map(key_of, self._autoscalers.shared.by_index(BY_NAMESPACE, key.namespace))
        return sorted(
            other.name
            for other in others
            if other != key
            and (selector := self._selectors.get(other)) is not None
            and any(selector.matches(pod.metadata.labels) for pod in pods)
        )

    async def _read(self, autoscaler: HorizontalPodAutoscaler, scale: Scale) -> list[Reading]:
        """Return a reading for each metric, with one call for each source."""
        metrics = list(autoscaler.spec.metrics)
        readings: list[Reading] = [
            MetricsError(f"no source of metrics of type {metric.type} is configured") for metric in metrics
        ]
        chosen: dict[int, tuple[MetricsSource, list[int]]] = {}
        for index, metric in enumerate(metrics):
            source = self._sources.get(metric.type)
            if source is not None:
                chosen.setdefault(id(source), (source, []))[1].append(index)
        for source, indexes in chosen.values():
            asked = [metrics[index] for index in indexes]
            found = await source.read(asked, autoscaler.metadata.namespace, scale.status.selector)
            for index, reading in zip(indexes, found, strict=True):
                readings[index] = reading
        return readings


def _is_relevant(old: HorizontalPodAutoscaler | None, new: HorizontalPodAutoscaler | None) -> bool:
    """Return whether a change is one of the spec, so that status updates do not cause calculations."""
    return old is None or new is None or old.metadata.generation != new.metadata.generation


def _target_kind(autoscaler: HorizontalPodAutoscaler) -> kinds.Kind:
    """Return the kind of the target. Manifests may name an older version of its group.

    Raises:
        TargetError: the kind is not served.
    """
    reference = autoscaler.spec.scale_target_ref
    group = reference.api_version.rpartition("/")[0]
    for kind in kinds.every():
        if (kind.group, kind.kind) == (group, reference.kind):
            return kind
    raise TargetError(f"kind {reference.kind} of {reference.api_version} is not served")
