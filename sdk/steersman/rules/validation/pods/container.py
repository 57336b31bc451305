"""Rules of containers."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import PurePosixPath
from typing import TYPE_CHECKING, NamedTuple

from steersman.errors import FieldViolation
from steersman.messages.memo import by_content
from steersman.rules.validation import names
from steersman.rules.validation.meta import one_of
from steersman.rules.validation.names import is_local_path, show, violation
from steersman.rules.validation.networking.addresses import address
from steersman.rules.validation.pods import resources, security
from steersman.rules.validation.pods.environment import environment
from steersman.rules.validation.pods.probe import probes
from steersman.rules.validation.pods.volumes import PULL_POLICIES

if TYPE_CHECKING:
    from steersman.core.v1 import ContainerPort, ContainerResizePolicy, PodSpec, VolumeMount
    from steersman.messages.types import ContainerLike

RESTART_POLICIES = ("Always", "OnFailure", "Never")
RESTART_RULES_MAX = 20
EXIT_CODES_MAX = 255

HostPorts = set[tuple[str, str, int]]


class _PodFacts(NamedTuple):
    """The fields of a pod on which the validity of a container depends."""

    volumes: frozenset[str]
    resource_claims: frozenset[str]
    restart_policy: str
    host_users: bool
    grace_s: int


def containers(field: str, spec: PodSpec, volumes: set[str]) -> list[FieldViolation]:
    """Return the violations in the containers of a pod's spec; `volumes` are the names of the pod's volumes."""
    found: list[FieldViolation] = []
    if not spec.containers:
        found += violation(f"{field}.containers", "required: at least one container")
    seen: set[str] = set()
    host_ports: HostPorts = set()
    pod = _PodFacts(
        volumes=frozenset(volumes),
        resource_claims=frozenset(each.name for each in spec.resource_claims),
        restart_policy=spec.restart_policy,
        host_users=spec.host_users or not spec.HasField("host_users"),
        grace_s=spec.termination_grace_period_seconds,
    )
    groups: Sequence[tuple[str, Sequence[ContainerLike]]] = (
        ("initContainers", spec.init_containers),
        ("containers", spec.containers),
        ("ephemeralContainers", [each.ephemeral_container_common for each in spec.ephemeral_containers]),
    )
    for group, members in groups:
        for index, container in enumerate(members):
            here = f"{field}.{group}[{index}]"
            found += names.label_1123(f"{here}.name", container.name)
            if container.name in seen:
                found += violation(f"{here}.name", f"{container.name!r} is a duplicate name")
            seen.add(container.name)
            # Init containers run one by one, so they may share port numbers.
            taken = host_ports if group == "containers" else set()
            if _is_valid(container, pod):
                found += _ports(f"{here}.ports", container.ports, taken)
            else:
                found += _container(here, container, pod, taken)
            if group == "initContainers":
                found += _init(here, container)
    return found


def _init(field: str, container: ContainerLike) -> list[FieldViolation]:
    sidecar = container.HasField("restart_policy") and container.restart_policy == "Always"
    found: list[FieldViolation] = []
    for name, shown in (
        ("liveness_probe", "livenessProbe"),
        ("readiness_probe", "readinessProbe"),
        ("startup_probe", "startupProbe"),
        ("lifecycle", "lifecycle"),
    ):
        if container.HasField(name) and not sidecar:
            found += violation(f"{field}.{shown}", "only for init containers whose restartPolicy is Always")
    return found


@by_content
def _is_valid(container: ContainerLike, pod: _PodFacts) -> bool:
    return not _container("", container, pod, set())


def _container(field: str, container: ContainerLike, pod: _PodFacts, host_ports: HostPorts) -> list[FieldViolation]:
    found = [] if container.image else violation(f"{field}.image", "required")
    found += one_of(f"{field}.imagePullPolicy", container.image_pull_policy, PULL_POLICIES)
    found += one_of(
        f"{field}.terminationMessagePolicy", container.termination_message_policy, ("File", "FallbackToLogsOnError")
    )
    found += _ports(f"{field}.ports", container.ports, host_ports)
    found += environment(field, container)
    found += resources.requirements(f"{field}.resources", container.resources)
    found += resources.claims(f"{field}.resources", container.resources, set(pod.resource_claims))
    found += _resize(f"{field}.resizePolicy", container.resize_policy, pod.restart_policy)
    found += _restart(field, container)
    found += _mounts(field, container, set(pod.volumes))
    found += _devices(field, container, set(pod.volumes))
    found += security.of_container(f"{field}.securityContext", container.security_context, host_users=pod.host_users)
    return found + probes(field, container, pod.grace_s)


def _ports(field: str, ports: Sequence[ContainerPort], host_ports: HostPorts) -> list[FieldViolation]:
    found: list[FieldViolation] = []
    seen: set[str] = set()
    for index, port in enumerate(ports):
        here = f"{field}[{index}]"
        if port.name:
            found += names.port_name(f"{here}.name", port.name)
            if port.name in seen:
                found += violation(f"{here}.name", f"{port.name!r} is a duplicate name")
            seen.add(port.name)
        found += names.port_number(f"{here}.containerPort", port.container_port)
        found += one_of(f"{here}.protocol", port.protocol, ("TCP", "UDP", "SCTP"))
        if port.host_ip and port.host_port:
            # The address becomes part of an iptables rule on the node.
            found += address(f"{here}.hostIP", port.host_ip)
        if port.host_port:
            found += names.port_number(f"{here}.hostPort", port.host_port)
            taken = (port.host_ip, port.protocol, port.host_port)
            if taken in host_ports:
                found += violation(f"{here}.hostPort", f"{port.protocol} {port.host_port} is a duplicate in the pod")
            host_ports.add(taken)
    return found


def _resize(field: str, policies: Sequence[ContainerResizePolicy], restart_policy: str) -> list[FieldViolation]:
    found: list[FieldViolation] = []
    seen: set[str] = set()
    for index, policy in enumerate(policies):
        here = f"{field}[{index}]"
        found += one_of(f"{here}.resourceName", policy.resource_name, ("cpu", "memory"))
        if policy.resource_name in seen:
            found += violation(f"{here}.resourceName", f"{policy.resource_name!r} is a duplicate")
        seen.add(policy.resource_name)
        found += one_of(f"{here}.restartPolicy", policy.restart_policy, ("NotRequired", "RestartContainer"))
        if restart_policy == "Never" and policy.restart_policy == "RestartContainer":
            found += violation(f"{here}.restartPolicy", "must be NotRequired where the pod's restartPolicy is Never")
    return found


def _restart(field: str, container: ContainerLike) -> list[FieldViolation]:
    found: list[FieldViolation] = []
    if container.HasField("restart_policy"):
        found += one_of(f"{field}.restartPolicy", container.restart_policy, RESTART_POLICIES)
    rules, here = container.restart_policy_rules, f"{field}.restartPolicyRules"
    if rules and not container.HasField("restart_policy"):
        found += violation(f"{field}.restartPolicy", "required with restartPolicyRules")
    if len(rules) > RESTART_RULES_MAX:
        found += violation(here, f"{len(rules)} rules, at most {RESTART_RULES_MAX}")
    for index, rule in enumerate(rules):
        found += one_of(f"{here}[{index}].action", rule.action, ("Restart", "RestartAllContainers"))
        found += one_of(f"{here}[{index}].exitCodes.operator", rule.exit_codes.operator, ("In", "NotIn"))
        if len(rule.exit_codes.values) > EXIT_CODES_MAX:
            found += violation(f"{here}[{index}].exitCodes.values", f"more than {EXIT_CODES_MAX}")
    return found


def _mounts(field: str, container: ContainerLike, volumes: set[str]) -> list[FieldViolation]:
    found: list[FieldViolation] = []
    seen: set[str] = set()
    for index, mount in enumerate(container.volume_mounts):
        here = f"{field}.volumeMounts[{index}]"
        if mount.name not in volumes:
            found += violation(f"{here}.name", f"the pod has no volume {mount.name!r}")
        if not mount.mount_path:
            found += violation(f"{here}.mountPath", "required")
        elif mount.mount_path in seen:
            found += violation(f"{here}.mountPath", f"{mount.mount_path!r} is mounted twice")
        seen.add(mount.mount_path)
        for shown, path in (("subPath", mount.sub_path), ("subPathExpr", mount.sub_path_expr)):
            if path and not is_local_path(path):
                found += violation(f"{here}.{shown}", f"{show(path)} is not a relative path without '..'")
        if mount.sub_path and mount.sub_path_expr:
            found += violation(f"{here}.subPathExpr", "not allowed where subPath is given")
        found += _propagation(here, mount, privileged=container.security_context.privileged)
    return found


def _propagation(field: str, mount: VolumeMount, *, privileged: bool) -> list[FieldViolation]:
    found: list[FieldViolation] = []
    if mount.HasField("mount_propagation"):
        choices = ("None", "HostToContainer", "Bidirectional")
        found += one_of(f"{field}.mountPropagation", mount.mount_propagation, choices)
        if mount.mount_propagation == "Bidirectional" and not privileged:
            found += violation(f"{field}.mountPropagation", "Bidirectional is for privileged containers")
    if not mount.HasField("recursive_read_only"):
        return found
    here = f"{field}.recursiveReadOnly"
    found += one_of(here, mount.recursive_read_only, ("Disabled", "IfPossible", "Enabled"))
    if mount.recursive_read_only in ("IfPossible", "Enabled"):
        if not mount.read_only:
            found += violation(here, "only where readOnly is true")
        if mount.mount_propagation not in ("", "None"):
            found += violation(here, "only without mountPropagation")
    return found


def _devices(field: str, container: ContainerLike, volumes: set[str]) -> list[FieldViolation]:
    found: list[FieldViolation] = []
    mounted = {mount.name for mount in container.volume_mounts}
    paths = {mount.mount_path for mount in container.volume_mounts}
    for index, device in enumerate(container.volume_devices):
        here = f"{field}.volumeDevices[{index}]"
        if device.name not in volumes:
            found += violation(f"{here}.name", f"the pod has no volume {device.name!r}")
        elif device.name in mounted:
            found += violation(f"{here}.name", f"{device.name!r} is used already")
        mounted.add(device.name)
        if not device.device_path or ".." in PurePosixPath(device.device_path).parts:
            found += violation(f"{here}.devicePath", f"{show(device.device_path)} is not a path without '..'")
        elif device.device_path in paths:
            found += violation(f"{here}.devicePath", f"{device.device_path!r} is used already")
        paths.add(device.device_path)
    return found
