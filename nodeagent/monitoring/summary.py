"""/stats/summary: the usage of the node, its pods and their containers, in the kubelet's JSON."""

from __future__ import annotations

import asyncio
import os
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Mapping
from pathlib import Path

from nodeagent.node.capacity import memory_info
from nodeagent.usage.cadvisor import CAdvisorMetrics, Measured
from nodeagent.usage.cgroup import CgroupUsage
from nodeagent.usage.meter import MeasuredUsage, UsageMeter
from nodeagent.usage.network import Traffic
from nodeagent.volumes.persistent.usage import VolumeUsage

Stats = dict[str, object]


class StatsSummary:
    """Measures on request."""

    def __init__(
        self,
        node_name: str,
        meter: UsageMeter,
        cadvisor: CAdvisorMetrics,
        volumes: VolumeUsage,
        roots: Callable[[], tuple[Path, Path]],
    ) -> None:
        """`roots` returns a directory on the file system of the pods, and one on the file system of the images."""
        self._node_name = node_name
        self._meter = meter
        self._cadvisor = cadvisor
        self._volumes = volumes
        self._roots = roots
        self._measuring = asyncio.Lock()

    async def measure(self) -> Stats:
        """Return the summary. Raises RuntimeFailedError."""
        async with self._measuring:
            return await asyncio.to_thread(self._document, await self._meter.measure())

    def _document(self, rates: MeasuredUsage) -> Stats:
        now = _timestamp(time.time())
        # By the ID of a container, and by the UID of a pod.
        nanocores: Counter[str] = Counter()
        for container, rate in rates.containers:
            nanocores.update(dict.fromkeys((container.container_id, container.pod_uid), rate.cpu_nanocores))
        root, image_root = self._roots()
        images = _file_system(image_root, now)
        node: Stats = {"nodeName": self._node_name, "fs": _file_system(root, now), "runtime": {"imageFs": images}}
        node["startTime"] = _timestamp(time.time() - time.clock_gettime(time.CLOCK_BOOTTIME))
        pods: dict[str, Stats] = {}
        containers: dict[str, list[Stats]] = defaultdict(list)
        for each, use in self._cadvisor.read():
            if each.container:
                stats = _usage(use, nanocores[each.name], each.memory_limit_bytes, now)
                stats["rootfs"] = {**images, "usedBytes": each.disk_bytes, "inodesUsed": None}
                stats |= {"name": each.container, "startTime": _timestamp(each.started_at)}
                containers[each.pod_uid].append(stats)
            elif each.pod:
                pods[each.pod_uid] = self._pod(each, use, now) | _usage(use, nanocores[each.pod_uid], 0, now)
            else:
                node |= _usage(use, rates.node.cpu_nanocores if rates.node else 0, memory_info()["MemTotal"], now)
                node |= _network(self._cadvisor.traffic_of(each), now)
        return {"node": node, "pods": [{**pod, "containers": containers[uid]} for uid, pod in pods.items()]}

    def _pod(self, pod: Measured, use: CgroupUsage, now: str) -> Stats:
        return {
            "podRef": {"name": pod.pod, "namespace": pod.namespace, "uid": pod.pod_uid},
            "startTime": _timestamp(pod.started_at),
            "process_stats": {"process_count": use.processes},
            "volume": [
                {"time": now, "name": name, "pvcRef": {"name": claim, "namespace": pod.namespace}, **figures}
                for name, claim in pod.claims
                if (figures := self._volumes.figures_of(pod.namespace, claim))
            ],
            **_network(self._cadvisor.traffic_of(pod), now),
        }


def _timestamp(seconds: float) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))


def _usage(use: CgroupUsage, nanocores: int, limit_bytes: int, now: str) -> Stats:
    memory = {"usageBytes": use.memory_bytes, "workingSetBytes": use.working_set_bytes, "rssBytes": use.rss_bytes}
    if limit_bytes:
        memory["availableBytes"] = max(0, limit_bytes - use.working_set_bytes)
    cpu = {"usageNanoCores": nanocores, "usageCoreNanoSeconds": use.cpu_ns}
    return {"cpu": {"time": now, **cpu}, "memory": {"time": now, **memory}}


def _network(devices: Mapping[str, tuple[Traffic, Traffic]], now: str) -> Stats:
    found = {
        name: {"name": name, "rxBytes": rx.bytes, "rxErrors": rx.errors, "txBytes": tx.bytes, "txErrors": tx.errors}
        for name, (rx, tx) in devices.items()
    }
    return {"network": {"time": now, **found.get("eth0", {}), "interfaces": list(found.values())}} if found else {}


def _file_system(directory: Path, now: str) -> Stats:
    disk = os.statvfs(directory)
    return {
        "time": now,
        "availableBytes": disk.f_bavail * disk.f_frsize,
        "capacityBytes": disk.f_blocks * disk.f_frsize,
        "usedBytes": (disk.f_blocks - disk.f_bfree) * disk.f_frsize,
        "inodes": disk.f_files,
        "inodesFree": disk.f_ffree,
        "inodesUsed": disk.f_files - disk.f_ffree,
    }
