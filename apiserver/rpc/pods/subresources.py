"""Pods/UpdateEphemeralContainers and Pods/Resize, which change parts of a pod's spec that are otherwise immutable."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any

import grpc
from steersman.core.v1.pod_pb2 import Pod, PodWriteRequest
from steersman.errors import FieldViolation
from steersman.rules.defaults.pod import pod as fill_in
from steersman.rules.validation.pods import pod as validation
from steersman.rules.validation.pods import subresources as pod_subresources

from apiserver import errors
from apiserver.authn.user import User
from apiserver.registry.registry import Registry
from apiserver.registry.updater import INTERNAL_UPDATE
from apiserver.rpc.context import HandlerContext
from apiserver.rpc.pipeline import RequestPipeline

CopyPart = Callable[["Pod", "Pod"], list[FieldViolation]]
"""Copies a part of the second pod into the first; returns the violations."""


PARTS: Mapping[str, CopyPart] = {
    "ephemeralcontainers": pod_subresources.take_ephemeral_containers,
    "resize": pod_subresources.take_resources,
}
"""By the name of the subresource."""


def with_part(old: Pod, wanted: Pod, copy_part: CopyPart) -> Pod:
    """Return a pod with one part of another pod, which has its defaults.

    Raises:
        InvalidObject: the part may not change like this.
    """
    new = type(old)()
    new.CopyFrom(old)
    violations = copy_part(new, wanted)
    fill_in(new.spec)
    violations += validation.validate(new)
    if violations:
        raise errors.InvalidObject("pods", old.metadata.name, violations)
    return new


class PodPartHandlers:
    """Handlers for ephemeral containers and resizes."""

    def __init__(self, pods: Registry, pipeline: RequestPipeline) -> None:
        self._pods = pods
        self._pipeline = pipeline

    def methods(self) -> dict[str, grpc.RpcMethodHandler[Any, Any]]:
        """Return the handlers by rpc name."""
        calls = {"UpdateEphemeralContainers": self.update_ephemeral_containers, "Resize": self.resize}
        return {
            name: grpc.unary_unary_rpc_method_handler(
                self._pipeline.unary("pods", name.lower(), call), request_deserializer=PodWriteRequest.FromString
            )
            for name, call in calls.items()
        }

    async def update_ephemeral_containers(self, user: User, request: PodWriteRequest, context: HandlerContext) -> bytes:
        """Pods/UpdateEphemeralContainers."""
        return await self._change(user, request, "ephemeralcontainers")

    async def resize(self, user: User, request: PodWriteRequest, context: HandlerContext) -> bytes:
        """Pods/Resize."""
        return await self._change(user, request, "resize")

    async def _change(self, user: User, request: PodWriteRequest, subresource: str) -> bytes:
        metadata = request.object.metadata
        requested = Pod()
        requested.CopyFrom(request.object)
        fill_in(requested.spec)

        async def change(old: Pod) -> Pod:
            return with_part(old, requested, PARTS[subresource])

        written = await self._pods.modify(
            user,
            metadata.namespace,
            metadata.name,
            change,
            request.options,
            resource_version=metadata.resource_version,
            uid=metadata.uid,
            update_kind=replace(INTERNAL_UPDATE, subresource=subresource),
        )
        return written.response()
