"""Removes what the cloud's controllers have left in a lab that now runs without them.

Otherwise Services of the type LoadBalancer could not be deleted, and a node that was off would never get pods again.
"""

from __future__ import annotations

from contextlib import suppress

from steersman import errors
from steersman.client import Api
from steersman.controller import finalizers
from steersman.core.v1 import Node, Service
from steersman.rules.nodes.cloud import LOAD_BALANCER_FINALIZER, NO_ROUTE, SHUT_DOWN
from steersman.rules.tolerations import UNINITIALIZED

OUT_OF_SERVICE = "node.kubernetes.io/out-of-service"


async def remove_cloud(api: Api) -> None:
    """Delete the load balancers of a lab, and the taints and conditions that wait for its cloud. Idempotent.

    Raises:
        ApiError: the cluster refused a change.
    """
    for service in await api.services.list():
        # Load balancers with a class belong to other controllers, which may use the same finalizer.
        if finalizers.has(service, LOAD_BALANCER_FINALIZER) and not service.spec.HasField("load_balancer_class"):
            with suppress(errors.NotFound):
                name, namespace = service.metadata.name, service.metadata.namespace
                service = await api.services.modify(name, _clear_addresses, namespace=namespace, status=True)
                await finalizers.remove(api.services, service, LOAD_BALANCER_FINALIZER)
    for node in await api.nodes.list():
        with suppress(errors.NotFound):
            if any(taint.key in (SHUT_DOWN, UNINITIALIZED) for taint in node.spec.taints):
                await api.nodes.modify(node.metadata.name, _remove_taints)
            if any(each.reason == NO_ROUTE for each in node.status.conditions):
                await api.nodes.modify(node.metadata.name, _remove_condition, status=True)


def _clear_addresses(service: Service) -> None:
    service.status.load_balancer.Clear()


def _remove_taints(node: Node) -> None:
    removed = {SHUT_DOWN, UNINITIALIZED}
    # An out-of-service taint without the other one was set by an administrator.
    if any(taint.key == SHUT_DOWN for taint in node.spec.taints):
        removed.add(OUT_OF_SERVICE)
    kept = [taint for taint in node.spec.taints if taint.key not in removed]
    del node.spec.taints[:]
    node.spec.taints.extend(kept)


def _remove_condition(node: Node) -> None:
    kept = [each for each in node.status.conditions if each.reason != NO_ROUTE]
    del node.status.conditions[:]
    node.status.conditions.extend(kept)
