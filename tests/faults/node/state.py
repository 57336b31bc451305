"""Writes and reads the state of a node, in a machine whose power is cut.

    python -m tests.faults.node.state [--read KIND] [--write KIND] [--syncs-do-nothing]

It prints what it has read, then writes, prints what a reader has to find from now on, and waits for the power cut.
"""

from __future__ import annotations

import argparse
import asyncio
import os
from pathlib import Path

from csi.device_plugin_pb2 import ContainerAllocateResponse
from steersman.core.v1.pod_pb2 import Pod
from steersman.messages import codec

from addons.local_volumes.records import Record, Records, id_of
from host.services.program import Program
from host.services.workloads import workload
from nodeagent.devices.allocations import Allocation, Allocations
from nodeagent.paths import NodePaths
from nodeagent.pod.local_storage import CRITICAL_PRIORITY
from nodeagent.sources.checkpoints import Checkpoints
from nodeagent.volumes.persistent import records
from nodeagent.volumes.persistent.records import VolumeRecord
from tests.support.uml.machine import DISK

PATHS = NodePaths(Path(DISK))
ALLOCATIONS, POOL = PATHS.root / "allocations.json", PATHS.root / "volumes"


def control_plane_pod(service, uid):
    template = workload(Program(service, [service]), [Path("/usr")], [], 1)["spec"]["template"]
    pod = codec.decode_object({"apiVersion": "v1", "kind": "Pod", **template})
    assert isinstance(pod, Pod)
    pod.metadata.name, pod.metadata.namespace, pod.metadata.uid = uid, "kube-system", uid
    pod.spec.priority = CRITICAL_PRIORITY
    return pod


async def write_checkpoints():
    checkpoints, old = Checkpoints(PATHS.checkpoints), control_plane_pod("apiserver", "apiserver-1")
    checkpoints.note(None, control_plane_pod("store", "store-1"))
    checkpoints.note(None, old)
    checkpoints.note(old, control_plane_pod("apiserver", "apiserver-2"))
    await checkpoints.flush()


def read_checkpoints():
    return [pod.metadata.uid for pod in Checkpoints(PATHS.checkpoints).read()]


async def write_mounts():
    for is_complete in (False, True):
        records.write(PATHS.volume("db", "csi", "data"), VolumeRecord("driver", "disk-1", is_complete=is_complete))


def read_mounts():
    return [(uid, record.handle, record.is_complete) for uid, _, record in records.of_pods(PATHS)]


async def write_volumes():
    record = Record(id_of("data"), "data", 1, "ext4", 1, "", 0.0, 1)
    Records(POOL).create(record, lambda image: image.write_bytes(b"file system"))


def read_volumes():
    pool = Records(POOL)
    return [(record.name, pool.image(record.id).read_bytes()) for record in pool.every()]


async def write_allocations():
    allocations = Allocations(ALLOCATIONS)
    for number in range(2):
        await allocations.add(
            Allocation(f"pod-{number}", "main", "gpu", (f"gpu-{number}",), ContainerAllocateResponse())
        )


def read_allocations():
    return sorted(Allocations(ALLOCATIONS).used("gpu"))


KINDS = {
    "checkpoints": (write_checkpoints, read_checkpoints),
    "mounts": (write_mounts, read_mounts),
    "volumes": (write_volumes, read_volumes),
    "allocations": (write_allocations, read_allocations),
}


async def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--read", choices=KINDS)
    parser.add_argument("--write", choices=KINDS)
    parser.add_argument("--syncs-do-nothing", action="store_true")
    given = parser.parse_args()
    if given.syncs_do_nothing:
        os.fsync = lambda descriptor: None
    if given.read:
        print(f"read {given.read}: {KINDS[given.read][1]()}", flush=True)
    if given.write:
        write, read = KINDS[given.write]
        await write()
        print(f"wrote {given.write}: {read()}", flush=True)
        await asyncio.Event().wait()


if __name__ == "__main__":
    asyncio.run(main())
