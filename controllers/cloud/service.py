"""Controller for Services of type LoadBalancer."""

from __future__ import annotations

from contextlib import suppress

import structlog
from steersman import errors
from steersman.cloud.v1.cloud_provider_pb2 import DeleteLoadBalancerRequest, EnsureLoadBalancerRequest
from steersman.cloud_provider import CloudProvider
from steersman.controller import finalizers
from steersman.controller.controller import TerminalError
from steersman.controller.informer import Key, key_of
from steersman.controller.manager import Manager
from steersman.core.v1.node_pb2 import Node
from steersman.core.v1.service_pb2 import LoadBalancerStatus, Service
from steersman.discovery.v1.endpoint_slice_pb2 import EndpointSlice
from steersman.rules.defaults import service as defaulting

from controllers.cloud import service_plan as planning
from controllers.cloud.provider_client import retry_queue
from controllers.cloud.service_plan import Action
from controllers.endpoint_slice.distribution import SERVICE_LABEL

log = structlog.get_logger(__name__)

MANAGER = "service-controller"
BY_SERVICE = "service"


def service_of(endpoints: EndpointSlice) -> list[str]:
    """Index EndpointSlices by namespace and name of their Service."""
    name = endpoints.metadata.labels.get(SERVICE_LABEL)
    return [f"{endpoints.metadata.namespace}/{name}"] if name else []


class ServiceController:
    """Creates, updates and deletes load balancers; one key per Service.

    After a restart every load balancer is ensured once, which repairs those that were changed by others.
    """

    def __init__(self, manager: Manager, provider: CloudProvider) -> None:
        self._api = manager.api
        self._recorder = manager.recorder
        self._services = manager.informer(Service)
        self._nodes = manager.informer(Node)
        self._slices = manager.informer(EndpointSlice)
        self._provider = provider
        # The last successful request for each Service, and its result.
        self._ensured: dict[Key, tuple[EnsureLoadBalancerRequest, LoadBalancerStatus]] = {}
        self._slices.add_index(BY_SERVICE, service_of)
        manager.reconciler(
            Service,
            watches={Node: self._affected, EndpointSlice: self._moved},
            name="service-load-balancer",
            queue=retry_queue(),
        )(self.reconcile)

    def _affected(self, old: Node | None, new: Node | None) -> list[Key]:
        """Return all Services with load balancers if a node starts or stops taking traffic."""
        if planning.is_target(old) == planning.is_target(new):
            return []
        return [key_of(each) for each in self._services.shared.list() if planning.action(each) is Action.ENSURE]

    def _moved(self, old: EndpointSlice | None, new: EndpointSlice | None) -> list[Key]:
        """Return the Service of a slice if it takes traffic only on the nodes of its pods."""
        names = {name for each in (old, new) if each is not None for name in service_of(each)}
        keys = [Key(*name.split("/")) for name in names]
        return [key for key in keys if planning.is_local(self._services.shared.get(key))]

    async def reconcile(self, key: Key) -> None:
        """Ensure or delete the load balancer of a Service."""
        service = self._services.get(key)
        action = planning.action(service) if service is not None else Action.NOTHING
        if action is not Action.ENSURE:
            self._ensured.pop(key, None)
        if service is None or action is Action.NOTHING:
            return
        try:
            if action is Action.ENSURE:
                await self._ensure(service)
            else:
                await self._delete(service)
        except errors.Conflict:
            raise
        except errors.ApiError as error:
            reason = "SyncLoadBalancerFailed"
            self._recorder.event(service, "Warning", reason, f"Error syncing load balancer: {error.message}")
            if isinstance(error, errors.Unsupported):
                raise TerminalError(error.message) from error
            raise

    async def _ensure(self, service: Service) -> None:
        key = key_of(service)
        slices = self._slices.shared.by_index(BY_SERVICE, str(key))
        request = planning.request(service, self._nodes.shared.list(), slices)
        known = self._ensured.get(key)
        if known is None or known[0] != request:
            if not finalizers.has(service, planning.FINALIZER):
                service = await finalizers.add(self._api.services, service, planning.FINALIZER)
            if known is None:
                self._recorder.event(service, "Normal", "EnsuringLoadBalancer", "Ensuring load balancer")
            if not request.nodes:
                message = "There are no available nodes for LoadBalancer"
                self._recorder.event(service, "Warning", "UnAvailableLoadBalancer", message)
            status = await self._provider.ensure_load_balancer(request)
            self._ensured[key] = (request, status)
            if known is None:
                self._recorder.event(service, "Normal", "EnsuredLoadBalancer", "Ensured load balancer")
            else:
                self._recorder.event(service, "Normal", "UpdatedLoadBalancer", "Updated load balancer")
            log.info("load balancer ensured", service=str(key), name=request.name, nodes=len(request.nodes))
        await self._write_status(service, self._ensured[key][1])

    async def _delete(self, service: Service) -> None:
        self._recorder.event(service, "Normal", "DeletingLoadBalancer", "Deleting load balancer")
        # A provider without load balancers has none to delete.
        with suppress(errors.Unsupported):
            await self._provider.delete_load_balancer(DeleteLoadBalancerRequest(name=planning.name_of(service)))
        await self._write_status(service, LoadBalancerStatus())
        await finalizers.remove(self._api.services, service, planning.FINALIZER)
        self._recorder.event(service, "Normal", "DeletedLoadBalancer", "Deleted load balancer")
        log.info("load balancer deleted", service=str(key_of(service)))

    async def _write_status(self, service: Service, status: LoadBalancerStatus) -> None:
        defaulting.load_balancer(status)
        if service.status.load_balancer == status:
            return

        def change(found: Service) -> None:
            if found.metadata.uid == service.metadata.uid:
                found.status.load_balancer.CopyFrom(status)

        await self._api.services.modify(
            service.metadata.name, change, namespace=service.metadata.namespace, status=True, field_manager=MANAGER
        )
