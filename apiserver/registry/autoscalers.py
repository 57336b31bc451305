"""Finds the autoscaler of an object, whose replicas a declarative apply leaves alone."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

from steersman.autoscaling.v2.horizontal_pod_autoscaler_pb2 import HorizontalPodAutoscaler
from steersman.kinds import Kind

from apiserver.watchcache.watcher import WatchSelector

Select = Callable[[WatchSelector], Awaitable[list[HorizontalPodAutoscaler]]]
SERVICE = "steersman.autoscaling.v2.HorizontalPodAutoscalers"


class Autoscalers:
    """The HorizontalPodAutoscalers of the cluster."""

    def __init__(self) -> None:
        self._select: Select | None = None

    def use(self, select: Select) -> None:
        """Read them with this function. Their registry is made together with the registries that need it."""
        self._select = select

    async def name_for(self, kind: Kind, namespace: str, name: str) -> str:
        """Return the name of the autoscaler that scales an object; empty if there is none."""
        if self._select is None or not namespace:
            return ""
        for autoscaler in await self._select(WatchSelector(namespace=namespace)):
            target = autoscaler.spec.scale_target_ref
            group = target.api_version.rpartition("/")[0] if target.api_version else kind.group
            if (group, target.kind, target.name) == (kind.group, kind.kind, name):
                return autoscaler.metadata.name
        return ""
