"""Namespaces/Finalize."""

from __future__ import annotations

from typing import Any

import grpc
from steersman.core.v1.namespace_pb2 import Namespace, NamespaceWriteRequest

from apiserver import errors
from apiserver.authn.user import User
from apiserver.registry.registry import Registry
from apiserver.registry.updater import UpdateKind
from apiserver.rpc.context import HandlerContext
from apiserver.rpc.pipeline import RequestPipeline
from apiserver.strategies.namespace import finalizer_violations

_FINALIZE = UpdateKind(internal=True, is_prepared=True, subresource="finalize")


class NamespaceHandlers:
    """Changes the finalizers of namespaces."""

    def __init__(self, namespaces: Registry, pipeline: RequestPipeline) -> None:
        self._namespaces = namespaces
        self._pipeline = pipeline

    def methods(self) -> dict[str, grpc.RpcMethodHandler[Any, Any]]:
        """Return the handlers by rpc name."""
        return {
            "Finalize": grpc.unary_unary_rpc_method_handler(
                self._pipeline.unary(self._namespaces.resource, "finalize", self.finalize),
                request_deserializer=NamespaceWriteRequest.FromString,
            )
        }

    async def finalize(self, user: User, request: NamespaceWriteRequest, context: HandlerContext) -> bytes:
        """Namespaces/Finalize."""
        metadata = request.object.metadata

        async def change(namespace: Namespace) -> Namespace:
            violations = finalizer_violations(request.object, allowed=namespace.spec.finalizers)
            if violations:
                raise errors.InvalidObject(self._namespaces.resource, metadata.name, violations)
            namespace.spec.CopyFrom(request.object.spec)
            return namespace

        written = await self._namespaces.modify(
            user,
            "",
            metadata.name,
            change,
            request.options,
            resource_version=metadata.resource_version,
            uid=metadata.uid,
            update_kind=_FINALIZE,
        )
        return written.response()
