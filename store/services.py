"""The etcd services of a member, with expiry of leases, compaction and quota.

They depend on a `Proposer` only, so that tests run them with and without Raft.
"""

from __future__ import annotations

import asyncio
import random
import time

from etcd.log_pb2 import Identity
from steersman.server.grpc_server import GrpcServer

from store.config import StoreConfig
from store.lease.lessor import Lessor
from store.maintenance.compaction_worker import CompactionWorker
from store.maintenance.compactor import Compactor, Retention
from store.maintenance.quota import Quota
from store.raft.proposer import Proposer
from store.replica import Replica
from store.rpc import cluster, kv, lease, maintenance, transactions, watch
from store.rpc.calls import CallCounts, Headers
from store.rpc.leader_monitor import LeaderMonitor
from store.rpc.server import ServiceTable
from store.watch.hub import WatchHub


class EtcdServices:
    """The services of one member. Add listeners to `server` before `start`."""

    def __init__(
        self,
        config: StoreConfig,
        identity: Identity,
        replica: Replica,
        proposer: Proposer,
        *,
        history: asyncio.Lock,
        ops: maintenance.MaintenanceOps,
    ) -> None:
        """Create the services; nothing runs before `start`.

        Args:
            config: limits and intervals.
            identity: IDs of cluster and member.
            replica: state to read from.
            proposer: replicates changes.
            history: lock that keeps compaction from freeing old versions.
            ops: maintenance operations of the member.
        """
        self.calls = CallCounts()
        self.hub = WatchHub()
        self.compaction_worker = CompactionWorker(replica, history)
        self.lessor = Lessor(replica, proposer, time.monotonic)
        replica.on_change(self.hub.notify)
        replica.on_replaced(self.hub.mark_unsynced)
        headers = Headers(identity.cluster_id, identity.member_id, lambda: proposer.term)
        self.quota = Quota(replica, proposer, identity.member_id, config.quota_bytes)
        retention = Retention(config.auto_compaction_mode, config.auto_compaction_retention)
        self.compactor = Compactor(replica, proposer, retention, time.monotonic)
        self._compacts = config.auto_compaction_retention > 0
        keys = kv.KVServicer(
            replica,
            proposer,
            headers,
            self.quota,
            request_bytes_max=config.request_bytes_max,
            txn_operations_max=config.txn_operations_max,
            wait_compacted=self.compaction_worker.wait_idle,
        )
        leader = LeaderMonitor(lambda: bool(proposer.status().leader), config.election_s)
        self.watch = watch.WatchServicer(
            replica, self.hub, headers, leader, progress_interval_s=config.progress_interval_s
        )
        leases = lease.LeaseServicer(replica, proposer, self.lessor, headers, lambda: random.getrandbits(62) + 1)
        maintenance_servicer = maintenance.MaintenanceServicer(
            replica, proposer, headers, ops, quota_bytes=config.quota_bytes, history=history
        )
        members = cluster.ClusterServicer(
            replica, proposer, headers, lambda: random.getrandbits(62), can_grow=config.serve_peers
        )
        table = ServiceTable(self.calls)
        table.add(kv.SERVICE, keys.methods())
        table.add(transactions.SERVICE, transactions.TransactionServicer(keys.txn).methods())
        table.add(watch.SERVICE, {}, self.watch.streams())
        table.add(lease.SERVICE, leases.methods(), leases.streams())
        table.add(cluster.SERVICE, members.methods())
        table.add(maintenance.SERVICE, maintenance_servicer.methods(), maintenance_servicer.streams())
        self.server: GrpcServer = table.server(config.client_tls.callers)

    async def start(self) -> None:
        """Start background tasks and serve."""
        self.compaction_worker.start()
        self.lessor.start()
        self.quota.start()
        if self._compacts:
            self.compactor.start()
        await self.server.start()

    async def stop(self) -> None:
        """End watches, finish running calls, and stop."""
        self.watch.close()
        await self.server.stop()
        await self.lessor.stop()
        await self.quota.stop()
        await self.compactor.stop()
        await self.compaction_worker.stop()
