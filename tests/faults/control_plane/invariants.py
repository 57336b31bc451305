"""The invariants, checked at each change in the store and at each start, stop and wipe of a pod on a node."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence

from steersman.batch.v1.job_pb2 import Job
from steersman.core.v1.node_pb2 import Node
from steersman.core.v1.pod_pb2 import Pod
from steersman.discovery.v1.endpoint_slice_pb2 import EndpointSlice
from steersman.rules.conditions import FINISHED, has_condition, is_active, is_ready, is_terminating
from steersman.rules.nodes.failover import is_replaceable

from apiserver.storage.interface import KEY_ROOT
from tests.faults.control_plane import node as events
from tests.faults.control_plane.cluster import Cluster
from tests.faults.control_plane.faults import FULL_STORE, POWER_CUT, Fault
from tests.faults.control_plane.node import SimulatedNode
from tests.faults.control_plane.processes import Machine
from tests.faults.control_plane.store import CHANGING

TOLERATION_S = 300
# A machine that stood still or was cut off for less than this counts as healthy.
HICCUP_S = 5.0
# Running pods by their label `app`, as in workloads.yaml.
REPLICAS = {"web": 3, "db": 1, "fenced": 3, "batch": 2, "daemon": 3, "bare": 1, "impatient": 3}
KINDS = {"pods": Pod, "nodes": Node, "endpointslices.discovery.k8s.io": EndpointSlice, "jobs.batch": Job}


def app_of(pod: Pod) -> str:
    return pod.metadata.labels.get("app", "")


class Invariants:
    """Observes a cluster, and collects the violations.

    Attributes:
        faults: the faults of the run, past and future.
        desired: the number of pods of each application.
    """

    def __init__(self, cluster: Cluster, trace: Callable[[str], None]) -> None:
        self.faults: Sequence[Fault] = ()
        self.desired = dict(REPLICAS)
        self.violations: list[str] = []
        self._cluster, self._trace = cluster, trace
        self._objects: dict[str, dict] = {plural: {} for plural in KINDS}
        self._nodes = {node.name: node for node in cluster.nodes}
        self._originals: set[str] = set()
        cluster.store.committed.on_change(self._stored)
        cluster.simulation.on_error = self.violate
        for node in cluster.nodes:
            node.on_event = self._happened

    def violate(self, text: str) -> None:
        self._trace(f"VIOLATION: {text}")
        self.violations.append(f"at {self._cluster.simulation.now:.2f} s: {text}")

    def pods(self, app: str = "") -> list[Pod]:
        return [pod for pod in self._objects["pods"].values() if app in ("", app_of(pod))]

    def protect_pods(self) -> None:
        """Take the current pods for the ones with data. Later ones are replacements."""
        self._originals = {pod.metadata.uid for pod in self.pods()}

    # -- what the faults excuse ------------------------------------------------------------------------------

    def _failed_s(self, machine: Machine, since_s: float = 0.0) -> float:
        """Return for how long a machine has not worked."""
        now_s = self._cluster.simulation.now
        begun = [fault for fault in self.faults if fault.start_s <= now_s]
        return sum(
            max(0.0, min(now_s, fault.end_s) - max(since_s, fault.start_s))
            for fault in begun
            if machine in fault.machines and not (fault.is_harmless_alone and len(begun) == 1)
        )

    def is_healthy(self, machine: Machine) -> bool:
        """Return whether a machine has had nothing worse than a hiccup."""
        failed_s = self._failed_s(machine)
        has_rebooted = any(fault.kind == POWER_CUT and machine in fault.machines for fault in self.faults)
        return failed_s == 0 or (failed_s < HICCUP_S and not has_rebooted and len(self.faults) == 1)

    def has_majority(self, since_s: float = 0.0) -> bool:
        """Return whether most control planes have worked all the time."""
        controls = self._cluster.controls
        return 2 * sum(self._failed_s(machine, since_s) == 0 for machine in controls) > len(controls)

    def is_down_at(self, when_s: float) -> bool:
        """Return whether no majority of the control planes worked at a moment."""
        failed = {each for fault in self.faults if fault.start_s < when_s < fault.end_s for each in fault.machines}
        controls = self._cluster.controls
        return 2 * sum(machine not in failed for machine in controls) <= len(controls)

    def _may_end(self, pod: Pod) -> bool:
        """Return whether a pod may be deleted, stopped or wiped."""
        app, node = app_of(pod), self._nodes.get(pod.spec.node_name)
        if node is None:
            return True
        if app == "impatient":
            return not self.is_healthy(node.machine)
        if app == "fenced":
            # With a full store, only the apiserver that wrote its lease last confirms heartbeats.
            is_only_full = [fault.kind for fault in self.faults] == [FULL_STORE] and len(self._cluster.controls) == 1
            is_confirmed = self.has_majority() or is_only_full
            return not (self.is_healthy(node.machine) and is_confirmed)
        if pod.metadata.uid not in self._originals and app in ("web", "new"):
            others = [each for each in self.pods(app) if is_active(each) and each.metadata.uid != pod.metadata.uid]
            if len(others) >= self.desired[app]:
                return True
        return app != "daemon" and self._failed_s(node.machine) >= TOLERATION_S

    def _check_end(self, pod: Pod, what: str) -> None:
        if not self._may_end(pod):
            machine = self._nodes[pod.spec.node_name].machine
            state = "is healthy" if self.is_healthy(machine) else f"had a gap of {self._failed_s(machine):.0f} s"
            self.violate(f"{pod.metadata.name} was {what}, and its node {machine} {state}")

    # -- events ----------------------------------------------------------------------------------------------

    def _stored(self, revision: int, changes) -> None:
        for change in changes:
            key = change.after.key.decode()
            if not key.startswith(KEY_ROOT):  # the history, which is read and not watched
                continue
            plural = key.split("/")[2]
            if self._cluster.store.is_settled and not key.startswith(CHANGING):
                self.violate(f"{key} has changed, and no apiserver watches it: add its kind to CHANGING")
            if plural.startswith("persistentvolume") and self._originals:
                self.violate(f"{key} was changed or deleted")
            if plural not in KINDS:
                continue
            old = self._objects[plural].pop(key, None)
            new = KINDS[plural].FromString(change.after.value) if change.after.version else None
            if new is not None:
                self._objects[plural][key] = new
            self._trace(f"store {revision} {key.removeprefix('/registry/')} {_summary(new)}")
            if (
                plural == "pods"
                and old is not None
                and not is_terminating(old)
                and (new is None or is_terminating(new))
            ):
                self._check_end(old, "deleted")
            if (
                isinstance(new, Pod)
                and is_replaceable(new)
                and self.is_healthy(self._nodes[new.spec.node_name].machine)
            ):
                self.violate(f"{new.metadata.name} may be replaced, and its node {new.spec.node_name} is healthy")

    def _happened(self, node: SimulatedNode, pod: Pod, event: str) -> None:
        self._trace(f"{node.name} {pod.metadata.name} {event}")
        if event == "started":
            running = [other.name for other in self._cluster.nodes for each in other.running() if _same_name(each, pod)]
            if len(running) > 1:
                self.violate(f"{pod.metadata.name} runs twice: on {' and '.join(running)}")
        elif event == events.FENCED:
            self._check_end(pod, "stopped by the fence")
        elif event in (events.DELETED, "wiped"):
            stored = [each for each in self.pods() if each.metadata.uid == pod.metadata.uid]
            if any(map(is_active, stored)):
                self.violate(f"{pod.metadata.name} was {event} on {node.name}, although it is to run there")

    # -- states ----------------------------------------------------------------------------------------------

    def serving(self, app: str) -> list[Pod]:
        """Return the pods that are ready, and really run."""
        running = {pod.metadata.uid for node in self._cluster.nodes for pod in node.running()}
        return [pod for pod in self.pods(app) if is_ready(pod) and is_active(pod) and pod.metadata.uid in running]

    def service_is_whole(self) -> bool:
        """Return whether the Service leads to enough pods, and to no dead one."""
        slices = [
            each
            for each in self._objects["endpointslices.discovery.k8s.io"].values()
            if each.metadata.labels.get("kubernetes.io/service-name") == "web"
        ]
        ready = {each.target_ref.uid for found in slices for each in found.endpoints if each.conditions.ready}
        return len(ready) >= self.desired["web"] and ready <= {pod.metadata.uid for pod in self.serving("web")}

    def differences(self) -> Iterator[str]:
        """Compare the cluster with its desired state."""
        nodes = self._objects["nodes"].values()
        if sum(is_ready(node) and not node.spec.taints for node in nodes) != len(self._nodes):
            yield f"nodes are not ready: {[_summary(node) for node in nodes]}"
        living = [pod for pod in self.pods() if pod.status.phase not in FINISHED or is_terminating(pod)]
        counts = Counter(map(app_of, living))
        for app, desired in self.desired.items():
            # Nothing replaces a pod without a controller, whose deletion was checked.
            is_replaced = app not in ("bare", "impatient") or not self._originals
            if counts[app] != len(self.serving(app)) or (is_replaced and counts[app] != desired):
                yield f"{app} has not {desired} ready pods: {[_summary(pod) for pod in self.pods(app)]}"
        stored = {pod.metadata.uid for pod in self.pods()}
        for node in self._cluster.nodes:
            yield from (
                f"{each.pod.metadata.name} is left on {node.name}"
                for uid, each in node.pods.items()
                if uid not in stored
            )
        if not self.service_is_whole():
            yield "the endpoints of web are not its ready pods"
        if not self.desired["batch"] and not all(
            has_condition(job, "Complete") for job in self._objects["jobs.batch"].values()
        ):
            yield "the Job is not complete"


def _same_name(one: Pod, other: Pod) -> bool:
    return one.metadata.name == other.metadata.name


def _summary(obj) -> str:
    if obj is None:
        return "removed"
    if isinstance(obj, EndpointSlice):
        return " ".join(each.addresses[0] for each in obj.endpoints if each.conditions.ready)
    words = [each.type for each in obj.status.conditions if each.status == "True" and each.type not in _ROUTINE]
    if isinstance(obj, Node):
        words += [f"{taint.key.rpartition('/')[2]}:{taint.effect}" for taint in obj.spec.taints]
    if isinstance(obj, Pod):
        words = [obj.metadata.uid[:4], obj.spec.node_name or "-", obj.status.phase, *words]
    return " ".join(words + ["terminating"] * is_terminating(obj))


_ROUTINE = ("PodScheduled", "Initialized", "PodReadyToStartContainers", "ContainersReady")
