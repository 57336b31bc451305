"""`steer top --since` and the apiserver's metrics history, with a real VictoriaMetrics."""

from __future__ import annotations

import asyncio
import subprocess
import time
import urllib.request
from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from steer.columns import usage_history
from steer.dashboard.data import containers
from steersman import errors
from steersman.autoscaling.v2 import MetricSpec
from steersman.client import Api
from steersman.clock import RealClock
from steersman.core.v1 import Namespace
from steersman.dashboard.v1 import UsageRequest
from steersman.metrics.v1.metrics_pb2 import QueryRangeRequest, QueryRangeResponse
from steersman.server.pki import Authority
from steersman.server.tls import TLSFiles

from addons.metrics.tenant_labels import ListedNamespace, TenantLabels
from apiserver.bootstrap import Apiserver
from apiserver.config import ApiserverSettings, ServiceRange
from apiserver.storage.memory import MemoryStorage
from component_base.node_channels import node_channels
from controllers.horizontal_pod_autoscaler.queried_metrics import QueriedMetrics
from tests.apiserver.access import binding
from tests.store.process import free_port
from tests.support.apiserver.server import Served
from tests.support.cli.write_commands import Steer
from tests.support.eventually import eventually
from tests.support.prerequisites import need

MIB = 1024 * 1024


class Database:
    """A VictoriaMetrics with the usage of some pods in the last hour."""

    def __init__(self, folder: Path) -> None:
        need("victoria-metrics")
        self.url = f"http://127.0.0.1:{free_port()}"
        address = self.url.removeprefix("http://")
        command = ["victoria-metrics", f"-httpListenAddr={address}", f"-storageDataPath={folder}", "-loggerLevel=ERROR"]
        rules = folder.with_name("relabel.json")
        rules.write_text("[]")
        self._process = subprocess.Popen([*command, f"-relabelConfig={rules}", "-search.latencyOffset=1s"])
        self.labels = TenantLabels(rules, address, self._process.pid)

    def is_ready(self) -> bool:
        try:
            return self._request("/health") == b"OK"
        except OSError:
            return False

    def add_pod(self, namespace: str, name: str, cores: float, memory: int, *, minutes: int = 60) -> None:
        """Record a constant usage from an hour ago on, for some minutes."""
        now = int(time.time())
        labels = f'{{namespace="{namespace}",pod="{name}"}}'
        lines = []
        for second in range(0, minutes * 60 + 1, 15):
            at = (now - 3600 + second) * 1000
            lines.append(f"container_cpu_usage_seconds_total{labels} {second * cores} {at}")
            lines.append(f"container_memory_working_set_bytes{labels} {memory} {at}")
        self._request("/api/v1/import/prometheus", "\n".join(lines).encode())
        self._request("/internal/force_flush")

    def add_sample(self, namespace: str, name: str) -> None:
        """Record a pod's memory in the next second, which is after the creation of all namespaces."""
        labels = f'{{namespace="{namespace}",pod="{name}"}}'
        line = f"container_memory_working_set_bytes{labels} 1 {int(time.time() + 1) * 1000}"
        self._request("/api/v1/import/prometheus", line.encode())
        self._request("/internal/force_flush")

    def _request(self, path: str, body: bytes | None = None) -> bytes:
        with urllib.request.urlopen(self.url + path, body, timeout=10) as response:
            content: bytes = response.read()
            return content

    def stop(self) -> None:
        self._process.terminate()
        self._process.wait(20)


@pytest.fixture
async def database(tmp_path: Path) -> AsyncIterator[Database]:
    made = Database(tmp_path / "metrics")
    try:
        await eventually(made.is_ready)
        yield made
    finally:
        await asyncio.to_thread(made.stop)


@pytest.fixture
async def served(database: Database, identities: tuple[Path, Authority]) -> AsyncIterator[Served]:
    """An apiserver that uses the database."""
    folder, authority = identities
    tls = TLSFiles(folder / "apiserver.pem", folder / "apiserver.pem", folder / "ca.crt")
    ranges = ServiceRange(("10.96.0.0/24",), 30000, 30005)
    storage = MemoryStorage()
    settings = ApiserverSettings(["localhost:0"], tls, ranges=ranges, metrics_url=database.url)
    apiserver = Apiserver(settings, storage, node_channel=node_channels(tls))
    made = Served(apiserver, storage, folder, authority)
    await apiserver.start()
    try:
        await apiserver.ready()
        yield made
    finally:
        for api in made.opened:
            await api.close()
        await apiserver.stop(grace_s=0)


async def query(api: Api, text: str, namespace: str = "") -> QueryRangeResponse:
    """Return the last ten minutes of an expression."""
    now = int(time.time())
    request = QueryRangeRequest(namespace=namespace, query=text)
    request.start_time.seconds, request.end_time.seconds, request.step.seconds = now - 600, now, 60
    method = api.channel.unary_unary(
        "/steersman.metrics.v1.Metrics/QueryRange",
        request_serializer=QueryRangeRequest.SerializeToString,
        response_deserializer=QueryRangeResponse.FromString,
    )
    found = await api.unary(method, request)
    assert isinstance(found, QueryRangeResponse)
    return found


async def pods_in(api: Api, expression: str) -> set[str]:
    """Return the pods that an expression finds in the namespace mine."""
    return {each.labels["pod"] for each in (await query(api, f"count by (pod) ({expression})", "mine")).series}


async def test_the_usage_of_the_last_hour_is_drawn(database: Database, steer: Steer) -> None:
    database.add_pod("default", "web", 0.25, 30 * MIB)
    database.add_pod("default", "removed", 0.5, 90 * MIB, minutes=20)
    database.add_pod("other", "db", 0.1, 50 * MIB)
    # Nodes as a whole have samples without these labels.
    database.add_pod("", "", 0.9, 500 * MIB)
    lines = (await steer.ok("top", "pods", "--since", "1h")).splitlines()
    assert lines[0].split() == ["NAME", "CPU", "MAX", "CPU", "OVER", "TIME", "MEMORY", "MAX", "MEMORY", "OVER", "TIME"]
    assert [line.split()[0] for line in lines[1:]] == ["removed", "web"]
    assert lines[1].split()[1] == "-"
    assert lines[2].split()[1] in ("250m", "251m") and "30Mi" in lines[2] and "\u2588" * 20 in lines[2]
    everywhere = await steer.ok("top", "pods", "-A", "--since", "1h", "--sort-by", "memory", "--no-headers")
    assert [line.split()[1] for line in everywhere.splitlines()] == ["removed", "db", "web"]


async def test_pictures_of_usage_begin_an_hour_ago(database: Database, served: Served) -> None:
    database.add_pod("default", "web", 0.25, 30 * MIB)
    api = served.as_user("admin", "system:masters")
    responses = containers.usage(api, UsageRequest(namespace="default", name="web"))
    first = await anext(responses)
    await responses.aclose()  # type: ignore[attr-defined]
    assert 3000 < time.time() - first.time <= 3700
    assert [(each.name, round(each.cpu, 2), each.memory) for each in first.samples] == [("web", 0.25, 30 * MIB)]


async def test_an_autoscaler_reads_the_database(database: Database, served: Served) -> None:
    database.add_pod("default", "web", 1, 30 * MIB)
    database.add_pod("other", "web", 1, 70 * MIB)
    source = QueriedMetrics(served.as_user("admin", "system:masters"), RealClock())
    names = ("container_memory_working_set_bytes", "nothing", "sum(")
    metrics = [MetricSpec(type="External", external={"metric": {"name": name}}) for name in names]
    metrics.append(MetricSpec(type="Pods", pods={"metric": {"name": names[0]}}))
    memory, nothing, broken, of_pods = await source.read(metrics, "default", "")
    assert memory == 30 * MIB
    assert "there are no samples in the namespace 'default'" in str(nothing)
    assert "sum(sum()" in str(broken)
    assert isinstance(of_pods, dict)
    assert {name: sample.value for name, sample in of_pods.items()} == {"web": 30 * MIB}


async def test_a_user_sees_the_metrics_of_permitted_namespaces_only(database: Database, served: Served) -> None:
    database.add_pod("other", "secret", 1, MIB)
    admin, ann = served.as_user("admin", "system:masters"), served.as_user("ann")
    mine = Namespace()
    mine.metadata.name = "mine"
    await admin.namespaces.create(mine)
    await admin.rolebindings.create(binding("ann", "view", "ann", kind="ClusterRole", namespace="mine"))
    database.add_sample("mine", "web")
    assert await eventually(lambda: pods_in(ann, '{__name__=~"container.*"} or {namespace="other"}')) == {"web"}
    for namespace in ("", "other"):
        with pytest.raises(errors.Forbidden):
            await query(ann, "up", namespace)
    assert len((await query(admin, "count by (pod) (container_memory_working_set_bytes)")).series) == 2


async def test_no_expression_reaches_the_earlier_tenant_of_a_name(database: Database, served: Served) -> None:
    database.add_pod("mine", "earlier", 1, MIB)
    admin = served.as_user("admin", "system:masters")
    ann = served.as_user("ann")
    made = (await admin.namespaces.create(Namespace(metadata={"name": "mine"}))).metadata
    await admin.rolebindings.create(binding("ann", "view", "ann", kind="ClusterRole", namespace="mine"))
    memory = "container_memory_working_set_bytes"
    for expression in (memory, f"{memory} offset 30m", f"max_over_time({memory}[1d])"):
        assert await pods_in(admin, expression) == {"earlier"}
        assert not await pods_in(ann, expression)
        assert not await pods_in(served.as_user("system:kube-controller-manager"), expression)
    await database.labels.update([ListedNamespace(made.name, made.uid, made.creation_timestamp.seconds)])

    async def collected() -> set[str]:
        await asyncio.to_thread(database.add_sample, "mine", "own")
        return await pods_in(ann, f"max_over_time({memory}[1d])")

    assert await eventually(collected, 30) == {"own"}


async def test_errors_name_the_expression_or_the_database(database: Database, served: Served, steer: Steer) -> None:
    api = served.as_user("admin", "system:masters")
    with pytest.raises(errors.Invalid, match="unexpected token"):
        await query(api, "up(")
    await asyncio.to_thread(database.stop)
    with pytest.raises(errors.Unavailable, match="steer addons enable metrics"):
        await query(api, "up")
    # The cluster does not depend on it.
    assert (await steer("get", "pods")).code == 0


def test_a_curve_has_blanks_where_samples_are_missing() -> None:
    nan = float("nan")
    assert usage_history.draw([0, nan, 5, 10], 10) == "\u2581 \u2585\u2588"
    assert usage_history.draw([0, 0], 0) == "\u2581\u2581"
    assert usage_history.is_stale([[1, 1, nan, nan]])
