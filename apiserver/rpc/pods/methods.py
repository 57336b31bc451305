"""The gRPC methods that only pods have, by rpc name."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import grpc
from steersman.clock import Clock

from apiserver.registry.registry import Registry
from apiserver.rpc.pipeline import RequestPipeline
from apiserver.rpc.pods.bindings import BindingHandlers
from apiserver.rpc.pods.eviction import EvictionHandlers
from apiserver.rpc.pods.log_search import LogSearchHandlers
from apiserver.rpc.pods.streams import StreamHandlers
from apiserver.rpc.pods.subresources import PodPartHandlers
from component_base.node_channels import NodeChannel

PODS = "steersman.core.v1.Pods"
NODES = "steersman.core.v1.Nodes"
NAMESPACES = "steersman.core.v1.Namespaces"
BUDGETS = "steersman.policy.v1.PodDisruptionBudgets"


def pod_methods(
    registries: Mapping[str, Registry], pipeline: RequestPipeline, clock: Clock, node_channel: NodeChannel
) -> dict[str, grpc.RpcMethodHandler[Any, Any]]:
    """Return the handlers by rpc name."""
    pods = registries[PODS]
    return {
        **BindingHandlers(pods, pipeline, clock).methods(),
        **EvictionHandlers(pods, registries[BUDGETS], pipeline, clock).methods(),
        **PodPartHandlers(pods, pipeline).methods(),
        **StreamHandlers(pods, registries[NODES], pipeline, node_channel).methods(),
        **LogSearchHandlers(registries[NAMESPACES], pods, registries[NODES], pipeline, node_channel).methods(),
    }
