"""Diagnosis of pods: pending, restarting, not ready, failed or terminating."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from steersman.core.v1 import ContainerStatus
from steersman.rules.conditions import condition
from steersman.rules.pods.denials import denial_of
from steersman.rules.services import kube_api
from steersman.rules.volumes.persistent_volumes import SELECTED_NODE, claims_in

from steer.columns import registry
from steer.why import lost_nodes, permissions, scheduling
from steer.why.facts import Explanation, Facts, Finding, ago, deletion, format_event, newest, one_line

if TYPE_CHECKING:
    from steersman.core.v1 import ContainerStateTerminated, Event, Node, Pod, Probe
    from steersman.meta.v1 import IntOrString

# Meaning of common exit codes.
EXITS = {
    1: "application error, see the log",
    2: "application error or invalid arguments",
    126: "command not executable",
    127: "command not found in the image",
    128: "the runtime could not start it",
    134: "aborted (SIGABRT)",
    137: "killed (SIGKILL)",
    139: "segmentation fault (SIGSEGV)",
    143: "terminated (SIGTERM)",
}
IMAGE_REASONS = ("ErrImagePull", "ImagePullBackOff", "InvalidImageName", "ErrImageNeverPull", "ImageInspectError")
CONFIG_REASONS = ("CreateContainerConfigError",)
CREATE_REASONS = ("CreateContainerError", "RunContainerError", "PostStartHookError", "ContainerCannotRun")


def diagnose_pod(facts: Facts[Pod]) -> Explanation:
    """Diagnose a pod."""
    pod = facts.obj
    name = f"pod/{pod.metadata.name}"
    word = registry.pod_status(pod)
    findings = [finding for finding in _findings(facts) if finding is not None]
    findings += [Finding(f"could not read {what}", good=True) for what in facts.unreadable]
    bad = [finding for finding in findings if not finding.good]
    since = ago(pod.metadata.creation_timestamp, facts.now)
    ready = condition(pod, "Ready")
    is_ready = ready is not None and ready.status == "True"
    if pod.metadata.HasField("deletion_timestamp"):
        headline = f"{name} is terminating"
    elif pod.status.phase == "Succeeded":
        headline = f"{name} has completed"
    elif pod.status.phase == "Failed":
        headline = f"{name} has failed" + (f": {pod.status.reason}" if pod.status.reason else "")
    elif is_ready:
        headline = f"{name} is {word} and ready" + (", but there are problems" if bad else "")
    elif pod.status.phase == "Running" and word == "Running":
        headline = f"{name} is running but not ready"
    else:
        headline = f"{name} is {word}, created {since} ago"
    good = (is_ready or pod.status.phase == "Succeeded") and not bad and not headline.endswith("terminating")
    return Explanation(headline, tuple(sorted(findings, key=lambda finding: finding.good)), good)


def _findings(facts: Facts[Pod]) -> Iterator[Finding | None]:
    pod = facts.obj
    yield _terminating(facts)
    if (deleted := newest(facts.events, "Deleted")) is not None:
        yield Finding(one_line(deleted.message), good=True)
    if pod.status.phase != "Succeeded":
        yield from permissions.missing_permissions(facts)
    if pod.status.phase in ("Succeeded", "Failed"):
        yield _finished(facts)
        yield from _containers(facts)
        return
    yield from lost_nodes.stranded_volumes(facts, claims_in(pod))
    if not pod.spec.node_name:
        yield from _unscheduled(facts)
        return
    yield lost_nodes.unreachable_node(facts) or _node(facts)
    yield from _not_started(facts)
    yield from _containers(facts)
    yield from _not_ready(facts)
    yield _resize(facts)
    yield from _other_warnings(facts)


def _terminating(facts: Facts[Pod]) -> Finding | None:
    pod = facts.obj
    if not pod.metadata.HasField("deletion_timestamp"):
        return None
    name = f"pod/{pod.metadata.name}"
    if pod.metadata.finalizers:
        return deletion(facts, name)
    grace_s = pod.metadata.deletion_grace_period_seconds
    deadline = pod.metadata.deletion_timestamp
    late_s = int(facts.now.timestamp() - deadline.seconds)
    hook = newest(facts.events, "FailedPreStopHook")
    details = (format_event(hook, facts.now),) if hook is not None else ()
    if late_s < 0:
        running = [s.name for s in pod.status.container_statuses if s.state.HasField("running")]
        still = f"; still running: {', '.join(running)}" if running else ""
        return Finding(
            f"{-late_s} s left of the {grace_s} s grace period{still}",
            details,
            ("to stop faster, handle SIGTERM in the container's main process (PID 1)",),
        )
    node = _node_of(facts)
    if node is not None and not _is_ready(node):
        return Finding(
            f"node {pod.spec.node_name} is not responding, so it is unknown whether the containers have stopped",
            details,
            (
                f"steer why node/{pod.spec.node_name}",
                f"if the node will not return: steer delete {name} --grace-period 0",
            ),
        )
    if node is None and pod.spec.node_name and facts.nodes:
        return Finding(
            f"node {pod.spec.node_name} no longer exists, so the deletion cannot be confirmed",
            details,
            (f"steer delete {name} --grace-period 0",),
        )
    return Finding(
        f"the grace period ended {max(0, late_s)} s ago, but node {pod.spec.node_name} has not confirmed the deletion",
        details,
        (f"steer describe {name}", f"check the nodeagent's log on {pod.spec.node_name}"),
    )


def _finished(facts: Facts[Pod]) -> Finding | None:
    status = facts.obj.status
    if status.phase == "Succeeded":
        return Finding("all containers exited successfully", good=True)
    if not status.reason and not status.message:
        return None
    advice = {
        "Evicted": "the node ran out of a resource: set requests that match the usage, and limits",
        "DeadlineExceeded": "spec.activeDeadlineSeconds exceeded",
        "NodeLost": f"steer why node/{facts.obj.spec.node_name}",
    }.get(status.reason)
    return Finding(
        ": ".join(part for part in (status.reason, one_line(status.message)) if part), (), (advice,) if advice else ()
    )


def _unscheduled(facts: Facts[Pod]) -> Iterator[Finding | None]:
    pod = facts.obj
    gates = [gate.name for gate in pod.spec.scheduling_gates]
    if gates:
        yield Finding(
            f"not scheduled because of spec.schedulingGates: {', '.join(gates)}",
            (),
            ("the controller that added a gate removes it",),
        )
        return
    yield from _claims(facts)
    yield from lost_nodes.pinned_volumes(facts)
    scheduled = condition(pod, "PodScheduled")
    if scheduled is not None and scheduled.status == "False":
        if pod.status.nominated_node_name:
            yield Finding(
                f"preempting pods of lower priority on {pod.status.nominated_node_name}",
                (one_line(scheduled.message),),
                ("the pod is scheduled once they have terminated",),
            )
            return
        yield scheduling.finding(facts, scheduled.message)
        return
    waiting = _waiting_for_volumes(facts)
    if waiting is not None:
        yield waiting
        return
    other = pod.spec.scheduler_name not in ("", "default-scheduler")
    text = f"no scheduler has processed it since its creation {ago(pod.metadata.creation_timestamp, facts.now)} ago"
    if other:
        text += f"; it requires the scheduler {pod.spec.scheduler_name!r}"
    advice = (
        f"start the scheduler {pod.spec.scheduler_name!r}, or remove spec.schedulerName"
        if other
        else "check that the scheduler is running: steer get leases -n kube-system (local cluster: steer status)"
    )
    yield Finding(text, (), (advice,))


def _claims(facts: Facts[Pod]) -> Iterator[Finding]:
    for volume in facts.obj.spec.volumes:
        name = volume.volume_source.persistent_volume_claim.claim_name
        if not name or name not in facts.claims:
            continue
        claim = facts.claims[name]
        if claim is None:
            yield Finding(f"volume {volume.name}: claim {name!r} not found", (), (f"create pvc/{name}",))
        elif claim.status.phase != "Bound":
            yield Finding(
                f"volume {volume.name}: claim {name} is {claim.status.phase or 'Pending'}",
                (),
                (f"steer why pvc/{name}",),
            )


def _waiting_for_volumes(facts: Facts[Pod]) -> Finding | None:
    """Return the node that the scheduler has selected, if it waits until the volumes of claims are made there."""
    pending = (claim for claim in facts.claims.values() if claim is not None and claim.status.phase != "Bound")
    nodes = {claim.metadata.annotations.get(SELECTED_NODE, "") for claim in pending} - {""}
    if not nodes:
        return None
    return Finding(f"the scheduler has selected node {min(nodes)}, and waits for the volumes there")


def _node_of(facts: Facts[Pod]) -> Node | None:
    return next((node for node in facts.nodes if node.metadata.name == facts.obj.spec.node_name), None)


def _is_ready(node: Node) -> bool:
    found = condition(node, "Ready")
    return found is not None and found.status == "True"


def _node(facts: Facts[Pod]) -> Finding | None:
    pod, node = facts.obj, _node_of(facts)
    if node is None:
        if not facts.nodes:
            return None
        return Finding(f"node {pod.spec.node_name} not found", (), ("steer get nodes",))
    if not _is_ready(node):
        found = condition(node, "Ready")
        said = f": {one_line(found.message)}" if found is not None and found.message else ""
        return Finding(f"node {pod.spec.node_name} is not ready{said}", (), (f"steer why node/{pod.spec.node_name}",))
    return None


def _not_started(facts: Facts[Pod]) -> Iterator[Finding]:
    """Explain why none of the containers has started."""
    pod = facts.obj
    if facts.missing and pod.status.phase == "Pending":
        yield Finding(
            f"references to missing objects: {', '.join(facts.missing)}",
            (),
            ("create them in the pod's namespace, or mark the references as optional",),
        )
    if pod.status.phase != "Pending":
        return
    statuses = [*pod.status.init_container_statuses, *pod.status.container_statuses]
    if any(s.state.HasField("running") or s.restart_count for s in statuses):
        return
    for reasons, text, advice in (
        (
            ("FailedMount", "FailedAttachVolume"),
            "a volume cannot be mounted",
            "check that the volume's source exists: steer get pvc",
        ),
        (("FailedCreatePodSandBox",), "the pod sandbox or its network cannot be created", "check the nodeagent's log"),
        (
            ("NetworkNotReady",),
            "the node's pod network is not ready",
            "check that the node has a pod CIDR: steer get nodes -o wide",
        ),
    ):
        event = newest(facts.events, *reasons)
        if event is not None:
            yield Finding(text, (format_event(event, facts.now),), (advice,))
    if not statuses and not facts.events:
        yield Finding(
            f"node {pod.spec.node_name} has not reported a status for it yet",
            (),
            (f"steer why node/{pod.spec.node_name}",),
        )


def _containers(facts: Facts[Pod]) -> Iterator[Finding]:
    """Yield the problems of each container."""
    pod = facts.obj
    for kind, statuses in (
        ("init container", pod.status.init_container_statuses),
        ("container", pod.status.container_statuses),
    ):
        for status in statuses:
            found = _container(facts, kind, status)
            if found is not None:
                yield replace(found, advice=(*found.advice, *_about_kube_api(facts, status)))


def _about_kube_api(facts: Facts[Pod], status: ContainerStatus) -> tuple[str, ...]:
    """Return the remedy for a program that has failed, if its own account suggests that it calls the API."""
    has_failed = status.last_state.terminated.exit_code or status.state.terminated.exit_code
    if not facts.lacks_kube_api or not has_failed or facts.obj.spec.service_account_name in ("", "default"):
        return ()
    return (f"if it calls Kubernetes' REST API: {kube_api.REMEDY}, then delete the pod",)


def _container(facts: Facts[Pod], kind: str, status: ContainerStatus) -> Finding | None:
    pod, state = facts.obj, status.state
    what = f"{kind} {status.name}"
    if state.HasField("waiting"):
        return _waiting(facts, kind, status)
    if state.HasField("terminated"):
        ended = state.terminated
        if ended.exit_code == 0 or ended.reason == "Completed":
            return None
        return Finding(
            f"{what} {_describe_exit(ended, facts)}", _termination_message(ended), _log_advice(pod, status, again=False)
        )
    if state.HasField("running") and status.restart_count and status.last_state.HasField("terminated"):
        ended = status.last_state.terminated
        times = f"{status.restart_count} time{'s' if status.restart_count > 1 else ''}"
        recent = facts.now.timestamp() - ended.finished_at.seconds < 600
        killed = _liveness(facts, status.name)
        last = ago(ended.finished_at, facts.now)
        return Finding(
            f"{what} restarted {times}, last {last} ago: it {_describe_exit(ended, facts)}",
            (*_termination_message(ended), *killed),
            _log_advice(pod, status, again=True) + _after_exit(ended, killed),
            good=not recent and status.ready,
        )
    if kind == "init container" and state.HasField("running") and pod.status.phase == "Pending":
        spec = next((c for c in pod.spec.init_containers if c.name == status.name), None)
        if spec is None or spec.restart_policy != "Always":
            return Finding(
                f"{what} is running since {ago(state.running.started_at, facts.now)} ago; the others start after it",
                (),
                (f"steer logs {pod.metadata.name} -c {status.name}",),
            )
    return None


def _waiting(facts: Facts[Pod], kind: str, status: ContainerStatus) -> Finding | None:
    pod, waiting = facts.obj, status.state.waiting
    what, reason = f"{kind} {status.name}", waiting.reason
    message = one_line(waiting.message)
    if reason in IMAGE_REASONS:
        return _image(facts, what, status)
    if reason in CONFIG_REASONS:
        missing = (f"create {', '.join(facts.missing)}",) if facts.missing else ()
        return Finding(
            f"{what} cannot be created: {message or reason}",
            (),
            missing or ("correct the references in its configuration",),
        )
    if reason in CREATE_REASONS:
        return Finding(
            f"{what} cannot be started: {message or reason}", (), (f"steer describe pod {pod.metadata.name}",)
        )
    if reason == "CrashLoopBackOff":
        ended = status.last_state.terminated
        killed = _liveness(facts, status.name)
        return Finding(
            f"{what} keeps crashing ({status.restart_count} restarts): it {_describe_exit(ended, facts)}; "
            "restarts are delayed by up to 5 minutes",
            (*_termination_message(ended), *killed),
            _log_advice(pod, status, again=True) + _after_exit(ended, killed),
        )
    if reason in ("PodInitializing", "ContainerCreating", ""):
        return None
    return Finding(f"{what} is waiting: {reason}" + (f": {message}" if message else ""))


def _image(facts: Facts[Pod], what: str, status: ContainerStatus) -> Finding:
    pod = facts.obj
    spec = next((c for c in [*pod.spec.containers, *pod.spec.init_containers] if c.name == status.name), None)
    image = spec.image if spec is not None else status.image
    event = newest(facts.events, "Failed", "ErrImageNeverPull", containing=image) or newest(facts.events, "Failed")
    message = one_line(status.state.waiting.message or (event.message if event is not None else ""))
    lower = message.lower()
    if status.state.waiting.reason == "InvalidImageName":
        advice = [f"{image!r} is not a valid image name; correct spec.containers[].image"]
    elif status.state.waiting.reason == "ErrImageNeverPull":
        advice = ["the image is not present on the node, and imagePullPolicy is Never"]
    elif image.startswith("localhost/"):
        advice = [f"node {pod.spec.node_name} lacks this local image: repeat steer build or steer operator deploy"]
    elif any(word in lower for word in ("unauthorized", "authentication", "denied", "forbidden", "401", "403")):
        secrets = [s.name for s in pod.spec.image_pull_secrets]
        used = (
            f"the registry rejected the credentials in {', '.join(secrets)}"
            if secrets
            else "the registry requires credentials"
        )
        advice = [f"{used}: use steer create secret docker-registry, and spec.imagePullSecrets"]
    elif any(word in lower for word in ("not found", "404", "manifest unknown", "no such image", "does not exist")):
        advice = ["check the name and tag of the image"]
    elif any(word in lower for word in ("no such host", "timeout", "refused", "unreachable", "i/o", "dial")):
        advice = ["check that the node can reach the registry: DNS, network, proxy"]
    else:
        advice = ["check the name of the image, and the node's access to the registry"]
    if ":" not in image.rpartition("/")[2] and "@" not in image:
        advice.append("the name has no tag, so the tag is 'latest'")
    word = "retrying with back-off" if "BackOff" in status.state.waiting.reason else "retrying"
    return Finding(f"{what}: cannot pull image {image}; {word}", (message,) if message else (), tuple(advice))


def _describe_exit(ended: ContainerStateTerminated, facts: Facts[Pod]) -> str:
    """Describe how a container exited: "exited with code 137: killed (SIGKILL)"."""
    if ended.reason == "OOMKilled":
        return "exceeded its memory limit and was killed (OOMKilled)"
    if ended.reason == "DeadlineExceeded":
        return "exceeded its deadline"
    code = ended.exit_code
    meaning = EXITS.get(code, f"terminated by signal {code - 128}" if 128 < code < 160 else "")
    if code == 0:
        return (
            "exited successfully, but restartPolicy is Always"
            if facts.obj.spec.restart_policy == "Always"
            else "exited successfully"
        )
    return f"exited with code {code}" + (f": {meaning}" if meaning else "")


def _termination_message(ended: ContainerStateTerminated) -> tuple[str, ...]:
    return (f"termination message: {one_line(ended.message)}",) if ended.message else ()


def _log_advice(pod: Pod, status: ContainerStatus, *, again: bool) -> tuple[str, ...]:
    several = len(pod.spec.containers) + len(pod.spec.init_containers) > 1
    container = f" -c {status.name}" if several else ""
    return (f"steer logs {pod.metadata.name}{container}" + (" --previous" if again else ""),)


def _after_exit(ended: ContainerStateTerminated, killed: Sequence[str]) -> tuple[str, ...]:
    if ended.reason == "OOMKilled":
        return ("raise resources.limits.memory, or reduce the memory usage",)
    if killed:
        return ("allow more time (initialDelaySeconds, startupProbe), or correct the probe",)
    if ended.exit_code in (126, 127):
        return ("check command and args: the program must exist in the image",)
    if ended.exit_code == 0:
        return ("use a Job for a program that exits; a server must stay in the foreground",)
    return ()


def _liveness(facts: Facts[Pod], container: str) -> tuple[str, ...]:
    for sort in ("liveness", "startup"):
        event = newest(facts.events, "Unhealthy", containing=f"{sort} probe")
        if event is not None and _concerns(event, container):
            return (f"restarted because its {sort} probe failed: {format_event(event, facts.now)}",)
    return ()


def _concerns(event: Event, container: str) -> bool:
    path = event.involved_object.field_path
    return not path or f"{{{container}}}" in path


def _not_ready(facts: Facts[Pod]) -> Iterator[Finding]:
    """Explain why a running pod is not ready."""
    pod = facts.obj
    if pod.status.phase != "Running":
        return
    conditions = {each.type: each for each in pod.status.conditions}
    for gate in pod.spec.readiness_gates:
        found = conditions.get(gate.condition_type)
        if found is None or found.status != "True":
            said = f": {one_line(found.message)}" if found is not None and found.message else ""
            yield Finding(
                f"readiness gate {gate.condition_type} is not True{said}",
                (),
                ("check the controller that sets this condition",),
            )
    for status in pod.status.container_statuses:
        if status.ready or not status.state.HasField("running"):
            continue
        spec = next((c for c in pod.spec.containers if c.name == status.name), None)
        events = [e for e in facts.events if e.reason == "Unhealthy" and _concerns(e, status.name)]
        starting = spec is not None and spec.HasField("startup_probe") and not status.started
        sort = "startup" if starting else "readiness"
        event = newest(events, "Unhealthy", containing=f"{sort} probe")
        probe = (spec.startup_probe if starting else spec.readiness_probe) if spec is not None else None
        asks = f" ({probe_words(probe)})" if probe is not None else ""
        if event is not None or (spec is not None and spec.HasField(f"{sort}_probe")):
            yield Finding(
                f"container {status.name} is not ready: its {sort} probe{asks} "
                + ("fails" if event is not None else "has not succeeded yet"),
                (format_event(event, facts.now),) if event is not None else (),
                (
                    *_log_advice(pod, status, again=False),
                    "Services send no traffic to the pod until the probe succeeds",
                ),
            )
        else:
            yield Finding(f"container {status.name} is running but not ready yet", (), ())


def probe_words(probe: Probe) -> str:
    """Describe a probe: "GET /healthz on 8080, every 10 s, failure threshold 3"."""
    handler = probe.handler
    asks = "?"
    if handler.HasField("http_get"):
        asks = f"GET {handler.http_get.path or '/'} on {_port(handler.http_get.port)}"
    elif handler.HasField("tcp_socket"):
        asks = f"connect to {_port(handler.tcp_socket.port)}"
    elif handler.HasField("grpc"):
        asks = f"gRPC health on {handler.grpc.port}"
    elif handler.HasField("exec"):
        asks = one_line(" ".join(handler.exec.command), 80)
    return f"{asks}, every {probe.period_seconds or 10} s, failure threshold {probe.failure_threshold or 3}"


def _port(port: IntOrString) -> str:
    return str(port.str_val if port.type == 1 else port.int_val)


def _resize(facts: Facts[Pod]) -> Finding | None:
    """Explain why a pod does not have the resources that it asks for."""
    pending = condition(facts.obj, "PodResizePending")
    if pending is None or pending.status != "True":
        return None
    when = "waits for room on its node" if pending.reason == "Deferred" else "is impossible on its node"
    return Finding(f"the change of its resources {when}: {one_line(pending.message)}")


def _other_warnings(facts: Facts[Pod]) -> Iterator[Finding]:
    """Yield recent warnings that no other finding covers."""
    covered = {"Unhealthy", "BackOff", "Failed", "FailedScheduling", "FailedMount", "FailedCreatePodSandBox"}
    covered |= {
        "ResizeDeferred",
        "ResizeInfeasible",
        "FailedAttachVolume",
        "NetworkNotReady",
        "ErrImageNeverPull",
        "FailedPreStopHook",
    }
    for reason in sorted({e.reason for e in facts.events if e.type == "Warning" and not denial_of(e)} - covered):
        event = newest(facts.events, reason)
        if event is not None:
            yield Finding(format_event(event, facts.now), good=False)
