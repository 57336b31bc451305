"""The reports of a node without containers, for `FakeNode` and for the nodes of `steer up --simulated`."""

from __future__ import annotations

from contextlib import suppress
from datetime import datetime

from steersman import errors
from steersman.client import Api
from steersman.clock import Clock, to_timestamp
from steersman.coordination.v1 import Lease
from steersman.core.v1 import ContainerStatus, Pod
from steersman.rules.conditions import FINISHED
from steersman.streams.duplex import Duplex
from steersman.streams.heartbeats import HeartbeatStream

CAPACITY = {"cpu": "4", "memory": "8Gi", "pods": "110", "ephemeral-storage": "100Gi"}
LEASES = "kube-node-lease"
LEASE_S = 40
RENEW_S = 10.0
POD_CONDITIONS = ("Initialized", "PodReadyToStartContainers", "ContainersReady", "Ready")


async def renew_lease(api: Api, node: str, clock: Clock) -> None:
    """Renew a node's Lease, or create it."""
    lease = Lease(metadata={"name": node, "namespace": LEASES})
    lease.spec.holder_identity = node
    lease.spec.lease_duration_seconds = LEASE_S
    lease.spec.renew_time.CopyFrom(to_timestamp(clock.now()))
    try:
        await api.leases.update(lease)
    except errors.NotFound:
        await api.leases.create(lease)


async def keep_lease(api: Api, node: str, clock: Clock) -> None:
    """Renew a node's Lease regularly, until cancelled."""
    while True:
        await clock.sleep(RENEW_S)
        # Ignore errors until the next renewal, as the kubelet does.
        with suppress(errors.ApiError):
            await renew_lease(api, node, clock)


async def open_silent_stream(api: Api, node: str, clock: Clock) -> Duplex:
    """Return a heartbeat stream that stays open and silent, like the connection of a machine without power."""
    stream = HeartbeatStream(api, node, clock).open()
    await stream.open()
    await stream.read()
    return stream


async def confirm_deletion(api: Api, pod: Pod) -> None:
    """Remove a terminating pod, as a node does when its containers have ended."""
    metadata = pod.metadata
    if metadata.finalizers and pod.status.phase not in FINISHED:
        # Others will see how it ended.
        metadata.resource_version = ""
        pod.status.phase = "Failed"
        with suppress(errors.NotFound):
            await api.pods.update_status(pod)
    with suppress(errors.NotFound, errors.Conflict):
        await api.pods.delete(metadata.name, namespace=metadata.namespace, uid=metadata.uid, grace_period_s=0)


def running_container(pod: Pod, name: str, image: str, now: datetime) -> ContainerStatus:
    """Return the status of a container that is running and ready."""
    status = ContainerStatus(name=name, image=image, ready=True, started=True)
    status.container_id = f"fake://{pod.metadata.uid}/{name}"
    status.state.running.started_at.CopyFrom(to_timestamp(now, whole_seconds=True))
    return status


def start_pod(pod: Pod, address: str, now: datetime) -> None:
    """Set the status of a new pod: all of its containers are running and ready."""
    status = pod.status
    status.phase = "Running"
    status.pod_ip = address
    status.pod_ips.add(ip=address)
    status.start_time.CopyFrom(to_timestamp(now, whole_seconds=True))
    for type in POD_CONDITIONS:
        status.conditions.add(type=type, status="True", last_transition_time=status.start_time)
    status.container_statuses.extend(running_container(pod, each.name, each.image, now) for each in pod.spec.containers)
