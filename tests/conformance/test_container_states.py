"""How containers start and end: exit codes, termination messages, init containers and ephemeral containers."""

from __future__ import annotations

from typing import Any

import pytest
from steersman.core.v1 import ContainerStatus, EphemeralContainer, Pod
from steersman.messages.codec import decode

from tests.conformance.behaviour import behaviour
from tests.conformance.real_pods import FOREVER, IDLE, WAIT_S, RealPods, container, main_status, pod

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.long]

# The first run of the container fails, the second succeeds, the third stays.
RUNS = "echo >> /runs/n; case $(wc -l < /runs/n) in 1) exit 1;; 2) exit 0;; esac" + FOREVER
RUNS_VOLUME = [{"name": "runs", "emptyDir": {}}]
ORDER = "echo {} >> /runs/order"


def counted(script: str, name: str = "main", **fields: Any) -> dict[str, Any]:
    return container(script, name, volumeMounts=[{"name": "runs", "mountPath": "/runs"}], **fields)


def is_running(status: ContainerStatus) -> bool:
    return status.state.HasField("running")


@behaviour("starting a container that exits should run with the expected status", real=True)
def test_the_restart_policy_decides_after_each_exit(pods: RealPods) -> None:
    for policy in ("Never", "OnFailure", "Always"):
        pods.create(pod(f"exits-{policy.lower()}", counted(RUNS), volumes=RUNS_VOLUME, restartPolicy=policy))
    never, on_failure = main_status(pods.ended("exits-never")), main_status(pods.ended("exits-onfailure"))
    assert (never.restart_count, never.state.terminated.exit_code, never.ready) == (0, 1, False)
    assert (on_failure.restart_count, on_failure.state.terminated.exit_code, on_failure.ready) == (1, 0, False)
    always = pods.wait(
        "exits-always", lambda found: [e.restart_count for e in found.status.container_statuses if e.ready] == [2]
    )
    assert always.status.phase == "Running"
    assert is_running(main_status(always))
    assert [pods.api.pods.get(f"exits-{each}").status.phase for each in ("never", "onfailure")] == [
        "Failed",
        "Succeeded",
    ]


FALLBACK = {"terminationMessagePolicy": "FallbackToLogsOnError"}
OTHER_PATH = {"terminationMessagePath": "/dev/other-log", "securityContext": {"runAsUser": 1000}}


@pytest.mark.parametrize(
    ("script", "fields", "message"),
    [
        pytest.param("echo DONE", FALLBACK, "", id="termination message as empty ... FallbackToLogsOnError"),
        pytest.param(
            "printf OK > /dev/termination-log; echo DONE",
            FALLBACK,
            "OK",
            id="termination message from file when pod succeeds",
        ),
        pytest.param("printf DONE; exit 1", FALLBACK, "DONE", id="termination message from log output"),
        pytest.param(
            "printf DONE > /dev/other-log",
            OTHER_PATH,
            "DONE",
            id="TerminationMessagePath ... non-root user and non-default path",
        ),
    ],
)
def test_a_termination_message(pods: RealPods, script: str, fields: dict[str, Any], message: str) -> None:
    pods.create(pod("message", container(script, **fields), restartPolicy="Never"))
    assert main_status(pods.ended("message")).state.terminated.message == message
    pods.delete("message")


@behaviour(
    "command that always fails ... terminated reason", "command that always fails ... possible to delete", real=True
)
def test_a_pod_that_always_fails_has_a_reason_and_can_be_deleted(pods: RealPods) -> None:
    pods.create(pod("fails", container("exit 1")))
    found = pods.wait("fails", lambda found: any(each.restart_count for each in found.status.container_statuses))
    states = (main_status(found).state, main_status(found).last_state)
    assert {each.terminated.reason for each in states if each.HasField("terminated")} == {"Error"}
    pods.delete("fails")


def with_init(name: str, policy: str, first: str, main: str) -> Pod:
    """Return a pod with two init containers, of which the first runs a script."""
    init = [counted(f"{ORDER.format('one')}; {first}", "one"), counted(ORDER.format("two"), "two")]
    app = counted(f"{ORDER.format('main')}; cat /runs/order{main}")
    return pod(name, app, initContainers=init, volumes=RUNS_VOLUME, restartPolicy=policy)


@behaviour("invoke init containers on a RestartNever pod", "invoke init containers on a RestartAlways pod", real=True)
def test_init_containers_run_in_order_before_the_others(pods: RealPods) -> None:
    pods.create(with_init("init-never", "Never", "true", ""), with_init("init-always", "Always", "true", FOREVER))
    assert pods.ended("init-never").status.phase == "Succeeded"
    for found in (pods.api.pods.get("init-never"), pods.ready("init-always")):
        assert pods.log(found.metadata.name).split() == ["one", "two", "main"]
        assert {each.type: each.status for each in found.status.conditions}["Initialized"] == "True"
        assert [(each.ready, each.state.terminated.exit_code) for each in found.status.init_container_statuses] == [
            (True, 0),
            (True, 0),
        ]


@behaviour(
    "not start app containers and fail the pod ... RestartNever",
    "not start app containers if init containers fail on a RestartAlways pod",
    real=True,
)
def test_the_other_containers_wait_for_init_containers_that_fail(pods: RealPods) -> None:
    pods.create(with_init("init-failed", "Never", "false", ""), with_init("init-retried", "Always", "false", ""))
    assert pods.ended("init-failed").status.phase == "Failed"
    pods.wait("init-retried", lambda found: any(e.restart_count >= 2 for e in found.status.init_container_statuses))
    for name, phase in (("init-failed", "Failed"), ("init-retried", "Pending")):
        found = pods.api.pods.get(name)
        assert found.status.phase == phase
        assert {each.type: each.status for each in found.status.conditions}["Initialized"] == "False"
        for waiting in (found.status.init_container_statuses[1], main_status(found)):
            assert waiting.state.waiting.reason == "PodInitializing"
            assert waiting.restart_count == 0
            assert not waiting.container_id


@behaviour(
    "will start an ephemeral container in an existing pod",
    "update the ephemeral containers in an existing pod",
    real=True,
)
def test_ephemeral_containers_start_in_a_running_pod(pods: RealPods) -> None:
    pods.create(pod("debugged", container("echo main" + FOREVER)))
    found = pods.ready("debugged")
    running: list[bool] = []
    for name in ("first", "second"):
        debugger = container(f"echo hello from {name}{FOREVER}", name)
        found.spec.ephemeral_containers.append(decode(EphemeralContainer, debugger))
        pods.api.pods.update_ephemeral_containers(found)
        running.append(True)
        found = pods.wait(
            "debugged", lambda pod: running == [is_running(e) for e in pod.status.ephemeral_container_statuses]
        )
        assert pods.log("debugged", name) == f"hello from {name}"
        assert pods.run("debugged", "echo", "polo", container=name) == "polo\n"
    assert main_status(found).restart_count == 0


@behaviour("kubelet managed /etc/hosts file", real=True)
def test_the_hosts_file_belongs_to_pods_with_a_network_of_their_own(pods: RealPods) -> None:
    own = {"volumeMounts": [{"name": "hosts", "mountPath": "/etc/hosts"}]}
    mounted = {"volumes": [{"name": "hosts", "hostPath": {"path": "/etc/hosts", "type": "File"}}]}
    show = "cat /etc/hosts" + FOREVER
    pods.create(
        pod("hosts", container(show), container(show, "own", **own), **mounted),
        pod("host-hosts", container(show), hostNetwork=True),
    )
    found = pods.ready("hosts")
    assert f"{found.status.pod_ip}\thosts" in pods.log("hosts", "main").splitlines()
    node = pods.log("hosts", "own")
    assert "localhost" in node
    assert "hosts" not in node
    node_ip = pods.ready("host-hosts").status.pod_ip
    assert f"{node_ip}\thost-hosts" not in (shown := pods.log("host-hosts"))
    assert node in shown
    assert pods.log("hosts", "main").startswith("# Kubernetes-managed hosts file.\n")
    assert shown.startswith("# Kubernetes-managed hosts file (host network).\n")


@behaviour("validates basic preemption works", real=True)
def test_a_node_offers_the_extended_resource_of_an_administrator_and_pods_preempt_for_it(pods: RealPods) -> None:
    resource = "example.com/dongle"
    needy = container(IDLE, resources={"limits": {resource: "1"}})
    pods.api.nodes.patch("n1", {"status": {"capacity": {resource: "1"}}}, subresource="status")
    pods.create(pod("low", needy))
    pods.ready("low")
    pods.create(pod("high", needy, priorityClassName="system-cluster-critical"))
    pods.ready("high")
    assert not pods.api.pods.list(label_selector="app=low")
    pods.api.nodes.patch("n1", {"status": {"capacity": {resource: None}}}, subresource="status")
    pods.api.nodes.wait("n1", lambda node: resource not in node.status.allocatable, timeout_s=WAIT_S)
