"""Hooks of charts, `--wait`, and warnings about programs that need Kubernetes' REST API."""

from __future__ import annotations

import asyncio

import pytest
from steersman.batch.v1 import Job
from steersman.client import Api

from host.addons import kube_api
from tests.support.cli.charts import Chart, config_map
from tests.support.cli.write_commands import Steer
from tests.support.eventually import eventually

pytestmark = pytest.mark.usefixtures("helm")

JOB = """---
apiVersion: batch/v1
kind: Job
metadata:
  name: %s
  annotations: {helm.sh/hook: "%s", helm.sh/hook-weight: "%s", helm.sh/hook-delete-policy: "%s"}
spec:
  template:
    spec: {restartPolicy: Never, containers: [{name: c, image: "migrate:1"}]}
"""


async def finish(api: Api, name: str, condition: str) -> None:
    """End a Job as its pod would."""

    async def find() -> bool:
        return name in [each.metadata.name for each in await api.jobs.list(namespace="default")]

    await eventually(find)

    def end(job: Job) -> None:
        job.status.start_time.GetCurrentTime()
        if condition == "Complete":
            job.status.completion_time.GetCurrentTime()
        for each in ("SuccessCriteriaMet" if condition == "Complete" else "FailureTarget", condition):
            job.status.conditions.add(type=each, status="True")

    await api.jobs.modify(name, end, status=True)


async def test_hooks_run_in_order_before_and_after_the_objects(api: Api, steer: Steer, chart: Chart) -> None:
    templates = (
        config_map("a")
        + JOB % ("second", "pre-install", 2, "hook-succeeded")
        + JOB % ("first", "pre-install,pre-upgrade", 1, "before-hook-creation")
        + JOB % ("after", "post-install", 0, "before-hook-creation")
        + JOB % ("test", "test", 0, "before-hook-creation")
    )
    command = asyncio.create_task(steer("install", "web", chart(templates), "--timeout", "10s"))
    await finish(api, "first", "Complete")
    assert await api.configmaps.list(namespace="default") == []
    await finish(api, "second", "Complete")
    await finish(api, "after", "Complete")
    assert (await command).out.splitlines() == [
        "job.batch/first pre-install hook started",
        "job.batch/second pre-install hook started",
        "configmap/a created",
        "job.batch/after post-install hook started",
        "release web installed: revision 1, shop-1.0.0",
    ]
    assert [each.metadata.name for each in await api.jobs.list(namespace="default")] == ["after", "first"]
    # The hook of the last time makes way for the new one.
    former = await api.jobs.get("first")
    command = asyncio.create_task(steer("upgrade", "web", chart(templates), "--timeout", "10s"))

    async def is_new() -> bool:
        return former.metadata.uid not in [each.metadata.uid for each in await api.jobs.list(namespace="default")]

    await eventually(is_new)
    await finish(api, "first", "Complete")
    assert (await command).code == 0
    await steer.ok("uninstall", "web")
    assert await api.jobs.list(namespace="default") == []


async def test_a_failed_hook_stops_the_change(api: Api, steer: Steer, chart: Chart) -> None:
    templates = config_map("a") + JOB % ("migrate", "pre-install", 0, "before-hook-creation")
    command = asyncio.create_task(steer("install", "web", chart(templates), "--timeout", "10s"))
    await finish(api, "migrate", "Failed")
    done = await command
    assert done.code == 1
    assert "pre-install hook job.batch/migrate failed; see steer logs job.batch/migrate -n default" in done.err
    assert "or run steer uninstall web" in done.err
    assert await api.configmaps.list(namespace="default") == []
    await steer.ok("install", "web", chart(templates), "--no-hooks")


async def test_the_logs_of_a_failed_hook_are_found_after_its_deletion(api: Api, steer: Steer, chart: Chart) -> None:
    templates = JOB % ("migrate", "pre-install", 0, "hook-failed")
    command = asyncio.create_task(steer("install", "web", chart(templates), "--timeout", "10s"))
    await finish(api, "migrate", "Failed")
    assert "failed; see steer grep '' -l job-name=migrate -n default" in (await command).err
    assert await api.jobs.list(namespace="default") == []


async def test_wait_names_the_workloads_that_are_not_ready(steer: Steer, chart: Chart) -> None:
    templates = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: "web:1"}]}
"""
    done = await steer("install", "web", chart(templates), "--wait", "--timeout", "200ms")
    assert done.code == 1
    assert "not ready after 0.2 s: deployment.apps/web; see steer why deployment.apps/web" in done.err


async def test_a_program_that_calls_the_api_is_recognized_by_its_rights(api: Api, steer: Steer, chart: Chart) -> None:
    templates = """
apiVersion: v1
kind: ServiceAccount
metadata: {name: operator}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: operator}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}
subjects: [{kind: ServiceAccount, name: operator, namespace: default}]
"""
    done = await steer("install", "operator", chart(templates))
    assert done.code == 0, done
    assert "lets serviceaccount/operator call the API, which is gRPC here" in done.err
    assert "steer addons enable kube-api" in done.err
    await kube_api.publish(api, is_enabled=True)
    assert "warning" not in (await steer("upgrade", "operator", chart(templates))).err


async def test_an_aggregated_api_is_installed(api: Api, steer: Steer, chart: Chart) -> None:
    service = """
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: {name: v1beta1.external.metrics.k8s.io}
spec: {group: external.metrics.k8s.io, version: v1beta1, groupPriorityMinimum: 100, versionPriority: 100}
---
"""
    done = await steer("install", "metrics", chart(service + config_map("a")))
    assert done.code == 0, done
    assert len(await api.apiservices.list()) == 1
    assert (await steer("diff", "metrics", chart(service + config_map("a")))).code == 0
    await steer.ok("uninstall", "metrics")
