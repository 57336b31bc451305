"""The cgroups of the node's pods and containers, for their metrics."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from pathlib import Path

from steersman.core.v1.pod_pb2 import Pod
from steersman.nodeagent.v1.usage_pb2 import PodUsage

from nodeagent.node.cgroups import Cgroups
from nodeagent.pod import quantity, resources
from nodeagent.pod.state import ContainerRecord, PodRuntime
from nodeagent.usage import cgroup, network
from nodeagent.usage.cadvisor import Measured


def measured_pods(
    pods: Iterable[tuple[Pod, PodRuntime]], cgroups: Cgroups, root: str, disk_bytes: Mapping[str, int], disk: Path
) -> Iterator[Measured]:
    """Return what the node measures: itself, each pod, and each running container.

    Args:
        pods: the pods, with their state in the runtime.
        cgroups: the cgroups of pods.
        root: parent cgroup of all pods, "/" if the node has the whole machine.
        disk_bytes: sizes of writable layers by the ID of the container.
        disk: a folder on the disk of the node.
    """
    space = os.statvfs(disk)
    yield Measured(
        cgroup=root,
        disk_bytes=(space.f_blocks - space.f_bfree) * space.f_frsize,
        disk_limit_bytes=space.f_blocks * space.f_frsize,
    )
    for pod, runtime in pods:
        if not runtime.alive:
            continue
        parent = cgroups.parent_of(pod.metadata.uid, resources.qos_class(pod))
        sandbox = runtime.sandbox
        own_network = f"{parent}/{sandbox.id}" if sandbox is not None and not sandbox.host_network else ""
        whole = Measured(
            cgroup=parent,
            pod=pod.metadata.name,
            pod_uid=pod.metadata.uid,
            namespace=pod.metadata.namespace,
            network_cgroup=own_network,
            started_at=pod.status.start_time.seconds or pod.metadata.creation_timestamp.seconds,
            claims=tuple(
                (each.name, claim)
                for each in pod.spec.volumes
                if (claim := each.volume_source.persistent_volume_claim.claim_name)
            ),
        )
        yield whole
        for record in runtime.alive:
            yield replace(
                whole,
                network_cgroup="",
                cgroup=f"{parent}/{record.id}",
                name=record.id,
                image=record.image,
                container=record.name,
                started_at=record.started_at.timestamp() if record.started_at is not None else 0.0,
                memory_limit_bytes=_memory_limit(record),
                disk_bytes=disk_bytes.get(record.id, 0),
            )


def _memory_limit(record: ContainerRecord) -> int:
    limit = quantity.of(record.resources.limits, "memory") if record.resources is not None else None
    return quantity.whole(limit) if limit is not None else 0


def pod_usages(mount: Path, measured: Iterable[Measured]) -> Iterator[PodUsage]:
    """Return the usage of each pod as a whole; it blocks shortly on the kernel."""
    disk_bytes: dict[str, int] = {}
    pods = []
    for each in measured:
        if each.container:
            disk_bytes[each.pod_uid] = disk_bytes.get(each.pod_uid, 0) + each.disk_bytes
        elif each.pod_uid:
            pods.append(each)
    for each in pods:
        pid = cgroup.first_process(mount, each.network_cgroup) if each.network_cgroup else None
        traffic = network.of_process(pid).values() if pid is not None else ()
        try:
            processes = cgroup.read(mount, each.cgroup).processes
        except (OSError, KeyError, ValueError):
            # It has just ended.
            continue
        yield PodUsage(
            pod_uid=each.pod_uid,
            received_bytes=sum(received.bytes for received, _ in traffic),
            sent_bytes=sum(sent.bytes for _, sent in traffic),
            disk_bytes=disk_bytes.get(each.pod_uid, 0),
            processes=processes,
        )
