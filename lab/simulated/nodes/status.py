"""The status of simulated nodes and their pods."""

from __future__ import annotations

from datetime import datetime

from steersman.clock import to_timestamp
from steersman.core.v1 import ContainerStatus, Node, Pod
from steersman.quantity import canonical
from steersman.rules.conditions import condition, has_condition, set_condition
from steersman.rules.nodes.simulated import LABEL, NO_CONTAINERS
from steersman.testing._node_agent import CAPACITY, running_container, start_pod

from lab.simulated.state import ADDRESS

# In place of a version, which `get nodes` of steer and kubectl and the dashboard all show.
VERSION = "simulated-no-containers"
_GATES_NOT_READY = "ReadinessGatesNotReady"


def new_node(name: str) -> Node:
    """Return a node without a status."""
    labels = {"kubernetes.io/hostname": name, "kubernetes.io/os": "linux", "kubernetes.io/arch": "amd64", LABEL: "true"}
    return Node(metadata={"name": name, "labels": labels})


def report_ready(node: Node, agent_port: int, now: datetime) -> None:
    """Set the status of a node that is on. A capacity that the user has written stays."""
    status = node.status
    for fields in (status.capacity, status.allocatable):
        for resource in CAPACITY.keys() - fields.keys():
            fields[resource] = canonical(CAPACITY[resource])
    for pressure in ("MemoryPressure", "DiskPressure", "PIDPressure"):
        set_condition(status, pressure, "False", "Simulated", "", now)
    set_condition(status, "Ready", "True", "Simulated", NO_CONTAINERS, now)
    for each in status.conditions:
        each.last_heartbeat_time.CopyFrom(to_timestamp(now, whole_seconds=True))
    status.ClearField("addresses")
    status.addresses.add(type="InternalIP", address=ADDRESS)
    status.daemon_endpoints.kubelet_endpoint.port = agent_port
    status.node_info.kubelet_version = VERSION
    status.node_info.operating_system = "linux"
    status.node_info.architecture = "amd64"
    status.node_info.os_image = "none"
    status.node_info.kernel_version = "none"
    status.node_info.container_runtime_version = "none"


def start(pod: Pod, address: str, now: datetime) -> None:
    """Set the status of a new pod: its init containers have succeeded, and all others run."""
    start_pod(pod, address, now)
    pod.status.host_ip = ADDRESS
    for container in pod.spec.init_containers:
        status = running_container(pod, container.name, container.image, now)
        if container.restart_policy != "Always":
            _exit(status, now)
        pod.status.init_container_statuses.append(status)


def follow(pod: Pod, now: datetime) -> None:
    """Update the status of a running pod after changes of its spec, its readiness gates, or the return of its node.

    A pod that the user has marked as not ready stays so.
    """
    status = pod.status
    status.observed_generation = pod.metadata.generation
    images = {each.name: each.image for each in pod.spec.containers}
    for container in status.container_statuses:
        container.image = images.get(container.name, container.image)
    for added in pod.spec.ephemeral_containers[len(status.ephemeral_container_statuses) :]:
        common = added.ephemeral_container_common
        status.ephemeral_container_statuses.append(running_container(pod, common.name, common.image, now))
    closed = [each.condition_type for each in pod.spec.readiness_gates if not has_condition(pod, each.condition_type)]
    ready = condition(pod, "Ready")
    if closed:
        set_condition(status, "Ready", "False", _GATES_NOT_READY, f"conditions not true: {', '.join(closed)}", now)
    elif ready is not None and ready.reason in ("NodeNotReady", _GATES_NOT_READY):
        set_condition(status, "Ready", "True", "", "", now)


def succeed(pod: Pod, now: datetime) -> None:
    """Set the status of a pod whose containers have all ended with exit code 0."""
    status = pod.status
    status.phase = "Succeeded"
    for container in (*status.init_container_statuses, *status.container_statuses):
        if container.state.HasField("running"):
            container.ready = False
            _exit(container, now)
    for name in ("ContainersReady", "Ready"):
        set_condition(status, name, "False", "PodCompleted", "", now)


def _exit(container: ContainerStatus, now: datetime) -> None:
    ended = container.state.terminated
    ended.started_at.CopyFrom(container.state.running.started_at)
    ended.finished_at.CopyFrom(to_timestamp(now, whole_seconds=True))
    ended.exit_code = 0
    ended.reason = "Completed"
    ended.message = NO_CONTAINERS
    container.state.ClearField("running")
    container.started = False
