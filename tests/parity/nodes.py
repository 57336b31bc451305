"""The stand-in for kubelets and node agents, the same for both clusters. It writes status and runs nothing.

The image of a pod's first container decides its fate: `unready` runs without becoming ready, `succeed` and `fail` end
at once, and any other image runs and is ready.
"""

from __future__ import annotations

import ipaddress
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager, suppress
from datetime import UTC, datetime

from tests.parity.clusters import POD, Cluster, Object
from tests.parity.scenario import manifest

ZONES = {"node-1": "a", "node-2": "b"}
FINISHED = ("Succeeded", "Failed")
_EXIT_CODES = {"succeed": 0, "fail": 1}


@contextmanager
def running(cluster: Cluster) -> Iterator[None]:
    """Register the nodes, and report the pods of all nodes."""
    for name, zone in ZONES.items():
        node = manifest(f"node {{name: {name}, spec: DROP}}")
        node["metadata"]["labels"] = {"kubernetes.io/hostname": name, "topology.kubernetes.io/zone": zone}
        cluster.create(node)
    addresses = map(str, ipaddress.ip_network("10.244.0.0/16").hosts())
    syncs: list[Future[None]] = []

    def sync(pod: Object) -> None:
        deleted = "deletionTimestamp" in pod["metadata"]
        if pod["status"]["phase"] in FINISHED:
            if deleted:
                cluster.delete(POD, pod)
        elif deleted or "startTime" not in pod["status"]:
            address = pod["status"].get("podIP") or next(addresses)
            cluster.patch_status(POD, pod, _status(pod, address, killed=deleted))

    def submit(pod: Object) -> None:
        if pod["spec"].get("nodeName"):
            # Pods still change while the worker shuts down.
            with suppress(RuntimeError):
                syncs.append(worker.submit(sync, pod))

    with ThreadPoolExecutor(1) as worker:
        cluster.watch_pods(submit)
        yield
    for each in syncs:
        each.result()


def _status(pod: Object, address: str, *, killed: bool) -> Object:
    now = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    fate = pod["spec"]["containers"][0]["image"].partition(":")[0]
    code = 137 if killed else _EXIT_CODES.get(fate)
    ready = code is None and fate != "unready"

    def container(spec: Object, exit_code: int | None, is_ready: bool) -> Object:
        state: Object = {"running": {"startedAt": now}}
        if exit_code is not None:
            reason = "Error" if exit_code else "Completed"
            state = {"terminated": {"exitCode": exit_code, "reason": reason, "startedAt": now, "finishedAt": now}}
        identity = {
            "name": spec["name"],
            "image": spec["image"],
            "imageID": "stand-in",
            "resources": spec.get("resources", {}),
        }
        return {**identity, "ready": is_ready, "started": exit_code is None, "restartCount": 0, "state": state}

    conditions = {"PodScheduled": True, "Initialized": True, "ContainersReady": ready, "Ready": ready}
    return {
        "phase": "Running" if code is None else "Failed" if code else "Succeeded",
        "podIP": address,
        "podIPs": [{"ip": address}],
        "startTime": pod["status"].get("startTime", now),
        "conditions": [
            *(each for each in pod["status"].get("conditions", []) if each["type"] not in conditions),
            *({"type": name, "status": str(holds), "lastTransitionTime": now} for name, holds in conditions.items()),
        ],
        "initContainerStatuses": [container(each, 0, True) for each in pod["spec"].get("initContainers", [])],
        "containerStatuses": [container(each, code, ready) for each in pod["spec"]["containers"]],
    }
