"""Wire the parts of a member together and run it."""

from __future__ import annotations

import asyncio
import gc
import random
import ssl
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any

import grpc
import structlog
from etcd.log_pb2 import Identity, MemberAttributes
from etcd.rpc_pb2 import Member
from prometheus_client import CollectorRegistry
from steersman._base import atomic_file
from steersman._base.formats import UnsupportedFormat
from steersman.server.grpc_server import GrpcServer
from steersman.server.run import StartError
from steersman.server.tls import TLSFiles, client_context

from component_base.metrics import MetricsServer
from store import membership as membership
from store.config import Certificates, MemberURL, StoreConfig, StoreConfigError
from store.data_dir import DataDir, DataDirInUse, Recovery
from store.errors import StoreError
from store.metrics import StoreMetrics
from store.raft import peer_discovery
from store.raft import proposer as kinds
from store.raft.log.fsync import DataCorrupt
from store.raft.log.snapshotter import Snapshotter
from store.raft.log.syncer import ThreadSyncer
from store.raft.peers import PeerEvents, PeerNetwork, identify
from store.raft.pysyncobj_node import LogApplier, PySyncObjNode, Timing
from store.raft.raft_proposer import RaftProposer
from store.raft.snapshot_sender import SnapshotSender
from store.raft.transport import RaftTransport
from store.replica import Replica
from store.rpc import peer
from store.rpc.calls import CallCounts
from store.rpc.maintenance import MaintenanceOps
from store.rpc.server import ServiceTable
from store.services import EtcdServices

log = structlog.get_logger(__name__)

PUBLISH_RETRY_S = 0.2
BACKUP_NAME = "backup.new"


class Store:
    """One running member."""

    def __init__(self, config: StoreConfig, directory: DataDir, recovery: Recovery) -> None:
        """Create the parts; nothing runs before `start`. Call it from within the event loop."""
        self.config = config
        self._directory = directory
        self._recovery = recovery
        identity = recovery.identity
        self._history = history = asyncio.Lock()
        self.replica = Replica(recovery.state_machine)
        self.network = PeerNetwork(
            cluster=identity.cluster_id,
            member=identity.member_id,
            peer_urls=config.advertise_peer_urls,
            tls=peer_context(config),
            now=time.monotonic,
            events=PeerEvents(self._connected, self._disconnected, lambda: self.proposer.mark_removed()),
        )
        self.transport = RaftTransport(
            cluster=identity.cluster_id,
            member=identity.member_id,
            peers=self.network,
            clock=time.monotonic,
            leader_timeout_s=config.election_s,
            wake=lambda: None,
        )
        self.proposer = self._create_proposer()
        self.snapshots = Snapshotter(
            replica=self.replica,
            node=self.proposer.node,
            call_when_durable=self.proposer.call_when_durable,
            journal=recovery.journal,
            file=recovery.snapshot,
            cluster_id=identity.cluster_id,
            history=history,
            index=recovery.snapshot_index,
            entries_kept=config.catchup_entries,
        )
        self._sender = SnapshotSender(self.proposer, self.network, recovery.snapshot, self.snapshots)
        self.services = EtcdServices(
            config,
            identity,
            self.replica,
            self.proposer,
            history=history,
            ops=MaintenanceOps(disk_bytes=self.disk_bytes, defragment=self._defragment, export=self._export),
        )
        self._peer_calls = CallCounts()
        self._peer_server: GrpcServer | None = None
        self._metrics: list[MetricsServer] = []
        self._publishing: asyncio.Task[None] | None = None
        self._monitoring: asyncio.Task[None] | None = None
        self._discovering: asyncio.Task[None] | None = None
        self.client_ports: list[int] = []

    def _create_proposer(self) -> RaftProposer:
        recovery, config = self._recovery, self.config
        identity = recovery.identity
        timing = Timing(config.heartbeat_s, config.election_s)

        def make_node(apply: LogApplier) -> PySyncObjNode:
            return PySyncObjNode(
                identity.member_id,
                members=lambda: self.replica.state_machine.members,
                journal=recovery.journal,
                applied=max(1, recovery.state_machine.applied),
                transport=self.transport,
                timing=timing,
                random=random.random,
                apply=apply,
            )

        return RaftProposer(
            member=identity.member_id,
            replica=self.replica,
            journal=recovery.journal,
            transport=self.transport,
            make_node=make_node,
            syncer=ThreadSyncer(asyncio.get_running_loop(), time.monotonic),
            timing=timing,
            clock=time.monotonic,
            first_batch=random.getrandbits(30) << 32,
            ask=self.network.ask,
        )

    def _connected(self, member: int) -> None:
        self.proposer.node.connected(member)
        self.proposer.wake()

    def _disconnected(self, member: int) -> None:
        self.proposer.node.disconnected(member)

    def disk_bytes(self) -> int:
        """Return the size of log and snapshot on the disk."""
        file = self._recovery.snapshot.path
        return self._recovery.wal.size() + (file.stat().st_size if file.exists() else 0)

    async def _defragment(self) -> None:
        await self.services.compaction_worker.wait_idle()
        await self.snapshots.take()

    async def _export(self) -> Path:
        path = self._recovery.snapshot.path.with_name(f"{BACKUP_NAME}.{random.getrandbits(32):08x}")
        try:
            await self.snapshots.export(path)
        except BaseException:
            path.unlink(missing_ok=True)
            raise
        return path

    async def start(self) -> None:
        """Join the cluster and serve clients.

        Raises:
            BindError, TLSFileError, OSError: an address or a certificate cannot be used.
        """
        config = self.config
        if self._recovery.cut_bytes:
            log.warning("truncated torn write at the end of the log", bytes=self._recovery.cut_bytes)
        for url in config.client_urls:
            endpoint = MemberURL.parse(url)
            tls = _tls_files(config.client_tls) if endpoint.secure else None
            self.client_ports.append(
                self.services.server.listen(endpoint.address, tls, require_client=config.client_tls.require_client)
            )
        if config.serve_peers:
            await self._serve_peers()
        self.proposer.start()
        self.snapshots.start()
        await self.services.start()
        self._start_metrics()
        self._publishing = asyncio.create_task(self._publish_attributes())
        log.info(
            "serving",
            name=config.name,
            member=f"{self._recovery.identity.member_id:x}",
            cluster=f"{self._recovery.identity.cluster_id:x}",
            clients=",".join(config.client_urls),
            revision=self.replica.state_machine.keyspace.revision,
        )

    async def _serve_peers(self) -> None:
        service = peer.PeerServicer(
            identity=self._recovery.identity,
            member=self.proposer,
            transport=self.transport,
            network=self.network,
            lessor=self.services.lessor,
            file=self._recovery.snapshot,
            history=self._history,
            on_snapshot_installed=self.snapshots.installed,
        )
        table = ServiceTable(self._peer_calls)
        table.add(peer.SERVICE, service.methods(), service.streams())
        server = table.server(self.config.peer_tls.callers)
        for url in self.config.peer_urls:
            endpoint = MemberURL.parse(url)
            server.listen(endpoint.address, _tls_files(self.config.peer_tls) if endpoint.secure else None)
        self._peer_server = server
        await server.start()
        self.proposer.node.on_configuration = self.network.configure
        self.network.configure(self.proposer.node.configuration)
        self._monitoring = asyncio.create_task(self.network.monitor())
        if seeds := self.config.discovery_urls:
            cluster = self._recovery.identity.cluster_id
            self._discovering = asyncio.create_task(peer_discovery.run(self.network, cluster, seeds))

    def _start_metrics(self) -> None:
        registry = CollectorRegistry()
        registry.register(
            StoreMetrics(
                replica=self.replica,
                proposer=self.proposer,
                wal=self._recovery.wal,
                hub=self.services.hub,
                watch_streams=lambda: self.services.watch.stream_count,
                calls=self.services.calls,
                quota_bytes=self.config.quota_bytes,
                disk_bytes=self.disk_bytes,
                dropped=self.transport.dropped,
            )
        )
        for url in self.config.metrics_urls:
            endpoint = MemberURL.parse(url)
            tls = _tls_files(self.config.client_tls) if endpoint.secure else None
            server = MetricsServer.start(endpoint.address, tls, registry, callers=self.config.client_tls.callers)
            if server is not None:
                self._metrics.append(server)

    async def _publish_attributes(self) -> None:
        """Publish the name and client URLs of this member through the log, then report that it is serving."""
        attributes = MemberAttributes(
            ID=self._recovery.identity.member_id,
            name=self.config.name,
            client_urls=self.config.advertise_client_urls,
        )
        while True:
            known = self.replica.state_machine.members
            mine = known.get(attributes.ID) if attributes.ID in known else None
            if mine and (mine.name, list(mine.clientURLs)) == (attributes.name, list(attributes.client_urls)):
                break
            try:
                await self.proposer.propose_as_member(kinds.MEMBER_ATTRIBUTES, attributes.SerializeToString())
            except StoreError as error:
                log.info("waiting for cluster to accept member attributes", reason=type(error).__name__)
            await asyncio.sleep(PUBLISH_RETRY_S)
        await self.services.server.set_serving(True)

    async def stop(self) -> None:
        """Transfer leadership, finish running calls, leave the cluster's traffic and close the data directory."""
        for task in (self._publishing, self._monitoring, self._discovering):
            if task is not None:
                task.cancel()
                await asyncio.gather(task, return_exceptions=True)
        if not self.proposer.failed.done():
            await self.proposer.resign()
        await self.services.stop()
        await self._sender.stop()
        await self.snapshots.stop()
        self.proposer.stop()
        await self.network.close()
        if self._peer_server is not None:
            await self._peer_server.stop(0)
        for server in self._metrics:
            await asyncio.to_thread(server.stop)
        self._directory.close()


async def open_store(config: StoreConfig) -> Store:
    """Return a member that is ready to start, from its data directory or as a new one.

    Raises:
        StartError: the configuration or the data directory does not allow it; the message says what and where.
    """
    try:
        config.check()
        directory = DataDir(config.data_dir)
    except (StoreConfigError, DataDirInUse, OSError) as error:
        raise StartError(str(error)) from error
    try:
        marker = config.member_marker
        if directory.is_new:
            if marker is not None and marker.exists():
                # Alone it would serve an empty cluster, and with others it would vote without its log.
                raise StartError(f"the data of this member is missing in {config.data_dir}; see steer status")
            config.check_initial()
            directory.create(await new_identity(config))
        recovery = directory.recover()
        if marker is not None and not marker.exists():
            # A full disk must not keep the member from starting.
            with suppress(OSError):
                atomic_file.write(marker, f"{recovery.identity.cluster_id:x}")
    except (StoreConfigError, DataCorrupt, UnsupportedFormat, OSError) as error:
        directory.close()
        raise StartError(str(error)) from error
    except StartError:
        directory.close()
        raise
    return Store(config, directory, recovery)


async def new_identity(config: StoreConfig) -> Identity:
    """Return the identity of a new member, either of a new cluster or of the running one that it was added to.

    The IDs of a new cluster are hashes of its URLs, so that all initial members compute the same.

    Raises:
        StartError: the running cluster cannot be reached, or this member was not added to it.
    """
    if config.initial_state == "existing":
        return await _joining_identity(config)
    token = config.cluster_token
    members: list[Member] = [
        Member(ID=membership.member_id(urls, token), name="", peerURLs=urls) for urls in config.initial_cluster.values()
    ]
    members.sort(key=lambda member: member.ID)
    mine = membership.member_id(config.initial_cluster[config.name], token)
    return Identity(
        cluster_id=membership.cluster_id(members, token),
        member_id=mine,
        members=members,
        name=config.name,
        first_revision=1,
    )


async def _joining_identity(config: StoreConfig) -> Identity:
    tls = peer_context(config)
    mine = set(config.advertise_peer_urls)
    others = [url for urls in config.initial_cluster.values() for url in urls if url not in mine]
    reasons = []
    for url in others:
        try:
            reply = await identify(url, tls)
        except grpc.aio.AioRpcError as error:
            reasons.append(f"{url}: {error.details()}")
            continue
        for member in reply.members:
            if set(member.peerURLs) == mine:
                genesis = reply.genesis
                return Identity(
                    cluster_id=genesis.cluster_id,
                    member_id=member.ID,
                    members=genesis.members,
                    name=config.name,
                    first_revision=genesis.first_revision,
                )
        raise StartError(
            f"the cluster at {url} has no member with the peer URLs {','.join(sorted(mine))}: add it with "
            "`etcdctl member add` first"
        )
    raise StartError(f"no member of the cluster can be reached: {'; '.join(reasons) or '--initial-cluster names none'}")


def peer_context(config: StoreConfig) -> ssl.SSLContext | None:
    """Return the TLS context for connections to other members; None if they use plain text.

    Raises:
        TLSFileError: a file cannot be used.
    """
    tls = config.peer_tls
    if tls.certificate is None:
        return None
    return client_context(tls.authority, tls.certificate, tls.key)


def _tls_files(certificates: Certificates) -> TLSFiles:
    certificate = _required(certificates.certificate)
    return TLSFiles(certificate, _required(certificates.key), certificates.authority or certificate)


def _required(path: Path | None) -> Path:
    if path is None:
        raise StartError("an https URL needs a certificate and a key")
    return path


async def run(config: StoreConfig, stop: asyncio.Event, started: Callable[[Store], None] | None = None) -> None:
    """Run a member until `stop` is set, or the cluster removes it.

    Raises:
        StartError: the member cannot start, or has failed.
    """
    store = await open_store(config)
    # The loaded state lives as long as the process. Keep the garbage collector from walking it, and run it less often
    # than its defaults for small programs.
    gc.collect()
    gc.freeze()
    gc.set_threshold(50_000, 20, 100)
    try:
        await store.start()
        if started is not None:
            started(store)
        stopping = asyncio.create_task(stop.wait())
        waited: set[asyncio.Future[Any]] = {stopping, store.proposer.failed, store.proposer.removed}
        await asyncio.wait(waited, return_when=asyncio.FIRST_COMPLETED)
        stopping.cancel()
        if store.proposer.failed.done():
            raise StartError(f"member failed: {store.proposer.failed.exception()}")
        if store.proposer.removed.done():
            log.warning("member removed from cluster, stopping")
    finally:
        await store.stop()
