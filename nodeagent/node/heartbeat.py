"""The node's lease: renewed every few seconds as a heartbeat."""

from __future__ import annotations

import asyncio

import structlog
from steersman._base.retry import Backoff
from steersman.client import Api
from steersman.clock import Clock, to_timestamp
from steersman.coordination.v1.lease_pb2 import Lease
from steersman.core.v1.node_pb2 import Node
from steersman.errors import AlreadyExists, ApiError, Conflict, NotFound
from steersman.meta.v1.object_meta_pb2 import OwnerReference
from steersman.rules.nodes import heartbeats

from nodeagent.config import AgentConfig
from nodeagent.metrics import Metrics

NAMESPACE = "kube-node-lease"

log = structlog.get_logger(__name__)


class LeaseRenewer:
    """Renews the lease of one node."""

    def __init__(self, api: Api, config: AgentConfig, clock: Clock, metrics: Metrics) -> None:
        self._api = api
        self._config = config
        self._clock = clock
        self._metrics = metrics
        self._lease: Lease | None = None
        self._announced = asyncio.Event()

    async def wait_until_announced(self) -> None:
        """Wait until the node controller cannot take this node's fence for shorter than it is."""
        if self._config.heartbeat_interval_s > heartbeats.INTERVAL_S:
            await self._announced.wait()

    async def run(self, node: Node) -> None:
        """Renew the lease until cancelled; `node` owns it, so that it is deleted with the node."""
        backoff = Backoff(base_s=0.2, limit_s=min(7.0, self._config.lease_renew_s))
        while True:
            try:
                await self._renew(node)
            except (Conflict, NotFound) as error:
                # The lease was deleted or changed, or its namespace does not exist yet. Read it again.
                log.debug("cannot renew lease", error=error.message)
                self._lease = None
                self._metrics.heartbeats.labels("conflict").inc()
                await self._clock.sleep(backoff.next_s())
            except ApiError as error:
                self._metrics.heartbeats.labels("error").inc()
                log.warning("cannot renew lease", error=error.message)
                await self._clock.sleep(backoff.next_s())
            else:
                self._metrics.heartbeats.labels("ok").inc()
                self._announced.set()
                backoff.reset()
                await self._clock.sleep(self._config.lease_renew_s)

    async def _renew(self, node: Node) -> None:
        now = to_timestamp(self._clock.now())
        if self._lease is None:
            try:
                self._lease = await self._api.leases.get(self._config.node_name, namespace=NAMESPACE)
            except NotFound:
                lease = Lease()
                lease.metadata.name = self._config.node_name
                lease.metadata.namespace = NAMESPACE
                lease.metadata.owner_references.append(
                    OwnerReference(api_version="v1", kind="Node", name=node.metadata.name, uid=node.metadata.uid)
                )
                self._fill(lease)
                lease.spec.renew_time.CopyFrom(now)
                try:
                    self._lease = await self._api.leases.create(lease)
                except AlreadyExists as error:
                    raise Conflict(error.message) from error
                return
        # The write fails while the store is full.
        if heartbeats.interval_of(self._lease) >= self._config.heartbeat_interval_s:
            self._announced.set()
        fresh = Lease()
        fresh.CopyFrom(self._lease)
        self._fill(fresh)
        fresh.spec.renew_time.CopyFrom(now)
        self._lease = await self._api.leases.update(fresh)

    def _fill(self, lease: Lease) -> None:
        lease.metadata.annotations[heartbeats.INTERVAL] = str(self._config.heartbeat_interval_s)
        lease.spec.holder_identity = self._config.node_name
        lease.spec.lease_duration_seconds = self._config.lease_duration_s
