"""The start, end and deletion of the pods on simulated nodes."""

from __future__ import annotations

from contextlib import suppress
from ipaddress import ip_network

from steersman import errors
from steersman.clock import from_timestamp
from steersman.controller.controller import Controller, Result
from steersman.controller.informer import Key, key_of
from steersman.controller.manager import Manager
from steersman.core.v1 import Node, Pod
from steersman.rules.conditions import FINISHED, is_terminating
from steersman.testing._node_agent import confirm_deletion

from lab.simulated.nodes import status
from lab.simulated.nodes.power import NodePower
from lab.simulated.state import ADDRESS

# Time from the start of a pod that may end, such as a Job's, to its success.
RUN_S = 2.0
# A new node gets its network from a controller, and a full network has room when a pod ends.
ADDRESS_RETRY_S = 0.5
WORKERS = 16
_BY_NODE = "node"


class PodSync:
    """Reports the pods of the nodes that are on."""

    def __init__(self, manager: Manager, power: NodePower) -> None:
        self._api = manager.api
        self._clock = manager.clock
        self._power = power
        self._nodes = manager.informer(Node)
        self._pods = manager.informer(Pod)
        # By the UID of the pod. It includes addresses that the cache does not show yet.
        self._addresses: dict[str, str] = {}
        self._used: set[str] = set()
        self._controller: Controller[Key] = Controller("pod", self._reconcile, workers=WORKERS)
        self._pods.add_index(_BY_NODE, lambda pod: [pod.spec.node_name])
        self._pods.on_change(self._on_pod)
        power.on_change(self._enqueue_pods_of)
        manager.add(self._controller)

    def _on_pod(self, old: Pod | None, new: Pod | None) -> None:
        is_live = new is not None and new.status.phase not in FINISHED
        if old is not None and (new is None or not is_live or new.metadata.uid != old.metadata.uid):
            self._used.discard(self._addresses.pop(old.metadata.uid, ""))
        if new is not None and new.spec.node_name:
            if is_live and new.status.pod_ip:
                self._reserve(new, new.status.pod_ip)
            self._controller.enqueue(key_of(new))

    def _enqueue_pods_of(self, node: str) -> None:
        for pod in self._pods.shared.by_index(_BY_NODE, node):
            self._controller.enqueue(key_of(pod))

    async def _reconcile(self, key: Key) -> Result | None:
        pod = self._pods.get(key)
        if pod is None or not self._power.is_on(pod.spec.node_name):
            return None
        if is_terminating(pod):
            await confirm_deletion(self._api, pod)
            return None
        before = pod.status.SerializeToString(deterministic=True)
        again_s = self._advance(pod)
        if pod.status.SerializeToString(deterministic=True) != before:
            with suppress(errors.NotFound):
                await self._api.pods.update_status(pod)
        return None if again_s is None else Result(requeue_after_s=again_s)

    def _advance(self, pod: Pod) -> float | None:
        """Change the status of a pod; return the seconds until its next change, if one is due."""
        now = self._clock.now()
        if pod.status.phase in FINISHED:
            return None
        if not pod.status.HasField("start_time"):
            address = ADDRESS if pod.spec.host_network else self._allocate(pod)
            if not address:
                return ADDRESS_RETRY_S
            status.start(pod, address, now)
        status.follow(pod, now)
        if pod.spec.restart_policy == "Always":
            return None
        remaining_s = RUN_S - (now - from_timestamp(pod.status.start_time)).total_seconds()
        if remaining_s > 0:
            return remaining_s
        status.succeed(pod, now)
        return None

    def _allocate(self, pod: Pod) -> str:
        """Return the pod's address in the network of its node; empty if there is none."""
        node = self._nodes.shared.get(Key("", pod.spec.node_name))
        if pod.metadata.uid not in self._addresses and node is not None and node.spec.pod_cidr:
            hosts = map(str, ip_network(node.spec.pod_cidr).hosts())
            if free := next((each for each in hosts if each not in self._used), ""):
                self._reserve(pod, free)
        return self._addresses.get(pod.metadata.uid, "")

    def _reserve(self, pod: Pod, address: str) -> None:
        self._addresses[pod.metadata.uid] = address
        self._used.add(address)
