"""`steer grep`, with a real apiserver and the log search of real node agents."""

from __future__ import annotations

import contextlib
import io
import re
import shlex
import textwrap
from collections.abc import Iterator
from contextlib import ExitStack
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from steersman.core.v1 import Node, Pod
from steersman.rbac.v1 import Role, RoleBinding
from steersman.server.pki import write_identity
from steersman.server.tls import TLSFiles

from tests.docs.programs import REPOSITORY
from tests.support.cli.cluster import Cluster
from tests.support.eventually import eventually_sync
from tests.support.node_logs import NodeLogs
from tests.support.terminal import run_on_terminal

NAMES = ("logs-1", "logs-2")


@pytest.fixture(scope="module")
def nodes(cluster: Cluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[NodeLogs]]:
    """Register two nodes that only search their logs."""
    made = [NodeLogs(tmp_path_factory.mktemp(name)) for name in NAMES]
    with ExitStack() as cleanup:
        for name, logs in zip(NAMES, made, strict=True):
            node = Node(metadata={"name": name})
            node.status.addresses.add(type="InternalIP", address="127.0.0.1")
            node.status.daemon_endpoints.kubelet_endpoint.port = serve(cluster, name, logs, cleanup)
            cluster.create(node)
            cleanup.callback(cluster.steer, "delete", f"node/{name}")
        yield made


def serve(cluster: Cluster, name: str, logs: NodeLogs, cleanup: ExitStack) -> int:
    identity: dict[str, Any] = {"groups": ["system:nodes"], "hosts": [name], "now": datetime.now(UTC)}
    write_identity(cluster.folder, name, cluster.authority, f"system:node:{name}", **identity)
    file = cluster.folder / f"{name}.pem"

    async def start() -> Any:
        server = logs.server()
        port = server.listen("127.0.0.1:0", TLSFiles(file, file, cluster.folder / "ca.crt"))
        await server.start()
        return server, port

    server, port = cluster.inside(start())
    cleanup.callback(lambda: cluster.inside(server.stop(0)))
    return int(port)


@pytest.fixture
def shop(namespace: str, nodes: list[NodeLogs]) -> str:
    """Log from two pods on two nodes, of which one no longer exists."""
    now = datetime.now(UTC)
    for number, logs in enumerate(nodes):
        pod = logs.pod(f"shop-{number}", namespace, app="shop")
        for second in range(number, 6, 2):
            logs.write(pod, f"timeout {second} during payment", "all is well", since=now + timedelta(seconds=second))
    nodes[0].remove(pod=nodes[0].pod("shop-0", namespace, app="shop"))
    return namespace


def test_lines_of_all_nodes_are_merged_by_time(cluster: Cluster, shop: str) -> None:
    said = cluster.steer("grep", "timeout.*payment", "-n", shop, "-l", "app=shop", "--since", "6h")
    lines = [line.split(maxsplit=2) for line in said.splitlines()]
    assert [(source, text) for _, source, text in lines] == [
        (f"shop-{number % 2}/main", f"timeout {number} during payment") for number in range(6)
    ]
    assert [time for time, _, _ in lines] == sorted(time for time, _, _ in lines)
    assert cluster.steer("grep", "TIMEOUT 3", "-n", shop, "-i", "--no-prefix") == "timeout 3 during payment\n"
    assert cluster.steer("grep", "timeout", "shop-1", "-n", shop).count("shop-1/main") == 3
    assert f" {shop}/shop-0/main  timeout 0" in cluster.steer("grep", "timeout", "-A")


def test_the_newest_lines_are_printed(cluster: Cluster, shop: str) -> None:
    done = cluster.run("grep", "timeout", "-n", shop, "--limit", "2", "--no-prefix")
    assert (done.code, done.out) == (0, "timeout 4 during payment\ntimeout 5 during payment\n")
    assert "older lines may match too" in done.err
    done = cluster.run("grep", "-F", "time.ut", "-n", shop)
    assert (done.code, done.out, done.err) == (0, "", "No matching lines found\n")


def test_a_node_that_does_not_answer_is_named(cluster: Cluster, shop: str) -> None:
    lost, silent, closed = (Node(metadata={"name": name}) for name in ("lost", "silent", "closed"))
    for node in (lost, closed):
        node.status.addresses.add(type="InternalIP", address="127.0.0.1")
        node.status.daemon_endpoints.kubelet_endpoint.port = 1
    lost.status.conditions.add(type="Ready", status="Unknown")
    cluster.create(lost, silent, closed)
    try:
        done = cluster.run("grep", "timeout", "-n", shop)
    finally:
        cluster.steer("delete", "node/lost", "node/silent", "node/closed")
    assert (done.code, done.out.count("timeout")) == (1, 6)
    assert "logs of node lost are missing: the node is lost" in done.err
    assert "logs of node silent are missing: it has not reported the address of its agent" in done.err
    assert "logs of node closed are missing: " in done.err


def test_logs_of_an_earlier_namespace_with_the_same_name_stay_hidden(
    cluster: Cluster, namespace: str, nodes: list[NodeLogs]
) -> None:
    nodes[0].write(nodes[0].pod("old", namespace), "secret", since=datetime.now(UTC) - timedelta(days=1))
    assert cluster.steer("grep", "secret", "-n", namespace) == ""
    assert "secret" in cluster.steer("grep", "secret", "-A")


def test_lines_of_a_pod_that_outlived_an_earlier_namespace_stay_hidden(
    cluster: Cluster, namespace: str, nodes: list[NodeLogs]
) -> None:
    now = datetime.now(UTC)
    pods = [Pod(metadata={"name": "db", "namespace": namespace, "uid": uid}) for uid in ("earlier", "current")]
    for pod, created in zip(pods, (now - timedelta(days=1), now), strict=True):
        pod.metadata.creation_timestamp.FromDatetime(created)
        nodes[0].archive.record_labels(pod)
        nodes[0].write(pod, f"{pod.metadata.uid} tenant", since=now)
    assert cluster.steer("grep", "tenant", "-n", namespace, "--no-prefix") == "current tenant\n"
    for pod in pods:
        nodes[0].remove(pod)
    assert cluster.steer("grep", "tenant", "-n", namespace, "--no-prefix") == "current tenant\n"
    assert "earlier tenant" in cluster.steer("grep", "tenant", "-A")


def test_the_right_to_read_logs_is_needed(cluster: Cluster, shop: str) -> None:
    as_reader = ("--as", "reader")
    done = cluster.run("grep", "timeout", "-n", shop, *as_reader)
    assert (done.code, "pods/log" in done.err) == (1, True)
    role = Role(metadata={"name": "logs", "namespace": shop})
    role.rules.add(verbs=["get"], api_groups=[""], resources=["pods/log"], resource_names=["shop-1"])
    binding = RoleBinding(metadata={"name": "logs", "namespace": shop})
    binding.subjects.add(kind="User", name="reader", api_group="rbac.authorization.k8s.io")
    binding.role_ref.kind, binding.role_ref.name, binding.role_ref.api_group = (
        "Role",
        "logs",
        "rbac.authorization.k8s.io",
    )
    cluster.create(role, binding)
    eventually_sync(lambda: cluster.run("grep", "timeout", "shop-1", "-n", shop, *as_reader).out.count("timeout") == 3)
    assert cluster.run("grep", "timeout", "-n", shop, *as_reader).code == 1
    role.rules[0].ClearField("resource_names")
    cluster.do(lambda api: api.roles.update(role))
    eventually_sync(lambda: cluster.run("grep", "timeout", "-n", shop, *as_reader).out.count("timeout") == 6)
    assert cluster.run("grep", "timeout", "-A", *as_reader).code == 1


def test_control_characters_do_not_reach_a_terminal(cluster: Cluster, namespace: str, nodes: list[NodeLogs]) -> None:
    lines = (b"a\x1b[31mred \x1b[2Jcaf\xc3 b\rc\r", "next")
    nodes[1].write(nodes[1].pod("odd", namespace), *lines, since=datetime.now(UTC))
    words = ["grep", "", "-n", namespace, "--no-prefix"]
    seen = run_on_terminal(cluster.config, *words, until=b"next")
    assert seen.startswith(b"a\x1b[31mred \\x1b[2Jcaf\\xc3 b\\rc\x1b[0m\r\nnext")


def test_commands_and_program_of_the_documentation(cluster: Cluster, nodes: list[NodeLogs]) -> None:
    page = (REPOSITORY / "docs/logs.md").read_text()
    commands = [shlex.split(text.partition(r" \|")[0]) for text in re.findall(r"`steer (grep [^`]+)`", page)]
    assert len(commands) > 3
    for words in commands:
        cluster.steer(*words)
    pod = nodes[0].pod("shop-0", app="shop")
    nodes[0].write(pod, "timeout of a request")
    [program] = re.findall(r"```python\n(.*?)```", page, re.DOTALL)
    scope: dict[str, Any] = {}
    exec(f"async def program(api):\n{textwrap.indent(program, '    ')}", scope)
    with contextlib.redirect_stdout(io.StringIO()) as printed:
        cluster.do(scope["program"])
    assert printed.getvalue().endswith("Z shop-0 timeout of a request\n")


def test_an_invalid_pattern_is_explained(cluster: Cluster) -> None:
    done = cluster.run("grep", "(")
    assert (done.code, done.err) == (1, "error: pattern: invalid regular expression: missing ): (\n")


@pytest.mark.parametrize("words", [["a", "--since", "1m", "--until", "2m"], ["a", "--limit", "0"], []])
def test_invalid_arguments(cluster: Cluster, words: list[str]) -> None:
    done = cluster.run("grep", *words)
    assert (done.code, len(done.err.splitlines())) == (2, 1), done.err
