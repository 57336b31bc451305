"""Checks of a cluster whose faults were healed. Each returns the differences, and none if it holds."""

from __future__ import annotations

import contextlib
import os
import re
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from host.machine import Machine
from host.subprocesses import run
from lab.machines import process_tree
from tests.e2e.cluster import World, command_of, is_ready
from tests.support.eventually import eventually_sync

RECHECK_S = 0.5
UID = re.compile(r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}")
CONTAINER = re.compile(r"\b[0-9a-f]{64}\b")


def assert_holds(check: Callable[[], list[str]], timeout_s: float) -> None:
    """Wait until a check finds no difference; fail with the last ones."""
    found: list[str] = []

    def holds() -> bool:
        if found:
            # A check takes CPU time from the cluster that it waits for.
            time.sleep(RECHECK_S)
        found[:] = check()
        return not found

    try:
        eventually_sync(holds, timeout_s)
    except AssertionError as error:
        raise AssertionError("\n".join([f"within {timeout_s:g} s:", *found])) from error


def apiservers(cluster: World) -> list[str]:
    """Compare the apiservers that clients are told of with the control planes."""
    done = cluster.run("--request-timeout", "5s", "get", "endpointslice", "kubernetes", "-o", "json")
    if done.code:
        return [f"no apiserver answers: {done.err}"]
    return [
        f"{control.name}: its apiserver is not in the EndpointSlice kubernetes"
        for control in cluster.recorded_lab().controls
        if f'"{control.address}"' not in done.out
    ]


def nodes(cluster: World) -> list[str]:
    """Look for nodes that are not ready, or that no pod may use."""
    return [
        f"{node['metadata']['name']}: not ready or tainted: {node['spec'].get('taints')}"
        for node in cluster.items("nodes")
        if not is_ready(node) or node["spec"].get("taints")
    ]


def pods(cluster: World, replicas: int) -> list[str]:
    """Compare the pods of the example's Deployment with the number it should have."""
    found = cluster.items("pods", "-l", "app=web")
    # An evicted pod stays as a record.
    living = [pod for pod in found if pod["status"].get("phase") != "Failed"]
    different = [f"{_name(pod)}: not ready, or terminating" for pod in living if not is_ready(pod)]
    if len(living) != replicas:
        different.append(f"{len(living)} pods instead of {replicas}")
    status = cluster.json("deployment", "web")["status"]
    if status.get("updatedReplicas") != replicas or status.get("replicas") != replicas:
        different.append(f"deployment/web: {status}")
    return different


def remains(cluster: World) -> list[str]:
    """Look for parts of pods on nodes that have no such pod."""
    existing = cluster.items("pods", "--all-namespaces")
    found = []
    for node in cluster.lab.nodes:
        own = [pod for pod in existing if pod["spec"].get("nodeName") == node.name]
        found += [f"{node.name}: {each}" for each in _remains_on(cluster, node, own)]
    return found


def _remains_on(cluster: World, node: Machine, own: list[Any]) -> Iterator[str]:
    uids = {pod["metadata"]["uid"] for pod in own}
    running = [pod for pod in own if pod["status"].get("phase") == "Running"]
    containerd = ("ctr", "--address", str(node.containerd_socket), "--namespace", "k8s.io")
    containers = set(run(*containerd, "containers", "list", "--quiet").split())
    of_pods = {
        container
        for uid in uids
        for container in run(
            *containerd, "containers", "list", "--quiet", f'labels."io.kubernetes.pod.uid"=={uid}'
        ).split()
    }
    yield from (f"container {container}" for container in containers - of_pods)

    def is_foreign(text: str) -> bool:
        return not uids.issuperset(UID.findall(text)) or not of_pods.issuperset(CONTAINER.findall(text))

    mounts = [line.split()[4] for line in run(*process_tree.shell(node, ["cat", "/proc/self/mountinfo"])).splitlines()]
    namespaces = [mount for mount in mounts if "/netns/cni-" in mount]
    yield from (f"mount {mount}" for mount in mounts if mount not in namespaces and is_foreign(mount))
    yield from (
        f"folder {folder}" for folder in (node.home / "nodeagent" / "pods").iterdir() if is_foreign(folder.name)
    )
    yield from (f"process {words}" for words in _processes(cluster, node) if is_foreign(words))
    for hierarchy in process_tree.CGROUPS.iterdir():
        # Unlike Path.rglob, os.walk accepts that folders vanish.
        cgroups = (Path(folder) for folder, _, _ in os.walk(hierarchy / cluster.lab.cgroup.strip("/") / node.name))
        yield from (f"cgroup {cgroup}" for cgroup in cgroups if cgroup.match("pod*-*") and is_foreign(cgroup.name))
    reservations = [path for path in (node.home / "nodeagent" / "cni").rglob("*.*.*.*") if path.is_file()]
    yield from (f"address {path.name}" for path in reservations if is_foreign(path.read_text()))
    # Neither of these names its pod.
    links = run("ip", "-n", node.namespace, "-oneline", "link", "show", "type", "veth").splitlines()
    cables = [link for link in links if ": eth0@" not in link]
    for kind, parts in (("network namespaces", namespaces), ("veth devices", cables)):
        if len(parts) != len(running):
            yield f"{len(parts)} {kind} for {len(running)} pods: {parts}"


def _processes(cluster: World, node: Machine) -> Iterator[str]:
    """Yield the cgroup and the command line of each process of a node's containers, and of their shims."""
    for entry in Path("/proc").iterdir():
        if entry.name.isdigit():
            with contextlib.suppress(OSError):
                cgroups = (entry / "cgroup").read_text()
                words = command_of(int(entry.name))
                is_shim = "containerd-shim" in " ".join(words[:1]) and str(node.containerd_socket) in words
                if is_shim or f"{cluster.lab.cgroup}/{node.name}/" in cgroups:
                    yield " ".join([cgroups.splitlines()[0], *words])


def _name(pod: Any) -> str:
    return f"{pod['metadata']['name']} on {pod['spec'].get('nodeName', 'no node')}"
