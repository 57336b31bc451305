"""Jobs."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest
from steersman import until
from steersman.batch.v1 import Job
from steersman.rules.conditions import condition, has_condition, job_end
from steersman.testing import ControlPlane

from controllers.job.pods import index_of
from tests.conformance.behaviour import behaviour
from tests.conformance.workloads import active_pods, check_collection, check_status
from tests.controllers.job.jobs import end_all, ended, job, running, settled
from tests.e2e.cluster import World

INDEX = "batch.kubernetes.io/job-completion-index"
INDEXED: dict[str, Any] = {"completions": 4, "parallelism": 2, "completion_mode": "Indexed"}


async def run_to_end(plane: ControlPlane, made: Job, exit_codes: dict[int, int | None] | None = None) -> Job:
    """Create a job, end its pods with the exit codes of their indexes, and return it when it has ended.

    The code None lets a pod run on.
    """
    await plane.api.jobs.create(made)
    for _ in range(30):
        await asyncio.sleep(10)
        found = await plane.api.jobs.get("sum")
        if job_end(found) is not None:
            return found
        for pod in await running(plane.api):
            code = (exit_codes or {}).get(index_of(found, pod) or 0, 0)
            if code is not None:
                await plane.api.pods.update_status(ended(pod, code, plane.clock.now()))
    raise AssertionError(f"the job does not end: {found.status}")


def reason(of: Job) -> str:
    end = job_end(of)
    assert end is not None
    return f"{end.type}: {end.reason}"


@behaviour("adopt matching orphans and release non-matching pods")
async def test_adoption_and_release(plane: ControlPlane) -> None:
    await plane.api.jobs.create(job(parallelism=2, completions=2))
    await settled(plane.api, lambda found: found.status.ready == 2)
    orphan, released = await running(plane.api)
    await plane.api.pods.modify(orphan.metadata.name, lambda pod: pod.metadata.ClearField("owner_references"))
    await asyncio.sleep(10)
    adopted = await plane.api.pods.get(orphan.metadata.name)
    assert [owner.name for owner in adopted.metadata.owner_references] == ["sum"]
    await plane.api.pods.modify(released.metadata.name, lambda pod: pod.metadata.labels.clear())
    await asyncio.sleep(10)
    found = (await plane.api.pods.get(released.metadata.name)).metadata
    assert (list(found.owner_references), list(found.finalizers)) == ([], [])


@behaviour("pod failure policy to ignore failure matching on DisruptionTarget")
async def test_ignored_evictions(plane: ControlPlane) -> None:
    rule = {"action": "Ignore", "on_pod_conditions": [{"type": "DisruptionTarget", "status": "True"}]}
    await plane.api.jobs.create(job(backoff_limit=0, pod_failure_policy={"rules": [rule]}))
    await settled(plane.api, lambda found: found.status.ready == 1)
    [pod] = await running(plane.api)
    await plane.api.pods.evict(pod.metadata.name)
    await asyncio.sleep(60)
    assert await end_all(plane.api, plane.clock.now) == 1
    found = await settled(plane.api, lambda found: job_end(found) is not None)
    assert (reason(found), found.status.failed) == ("Complete: CompletionsReached", 0)


@behaviour("pod failure policy on exit code to fail the job early")
async def test_a_fatal_exit_code(plane: ControlPlane) -> None:
    rule = {"action": "FailJob", "on_exit_codes": {"operator": "In", "values": [42]}}
    found = await run_to_end(plane, job(pod_failure_policy={"rules": [rule]}, **INDEXED), {0: 42})
    assert (reason(found), len(await plane.api.pods.list()) <= 2) == ("Failed: PodFailurePolicy", True)


@behaviour("apply changes to a job status")
async def test_the_status(plane: ControlPlane) -> None:
    await plane.api.jobs.create(job())
    await settled(plane.api, lambda found: found.status.ready == 1)
    await check_status(plane.api.jobs, "sum")


@behaviour("Indexed job with completion indexes and specified hostname")
async def test_indexes_and_host_names(plane: ControlPlane) -> None:
    found = await run_to_end(plane, job(**INDEXED))
    assert (reason(found), found.status.completed_indexes) == ("Complete: CompletionsReached", "0-3")
    pods = await plane.api.pods.list(namespace="default")
    assert sorted(pod.spec.hostname for pod in pods) == ["sum-0", "sum-1", "sum-2", "sum-3"]
    assert {pod.spec.containers[0].env[0].name for pod in pods} == {"JOB_COMPLETION_INDEX"}
    for pod in pods:
        assert pod.metadata.annotations[INDEX] == pod.metadata.labels[INDEX] == pod.spec.hostname[-1]
        assert INDEX in pod.spec.containers[0].env[0].value_from.field_ref.field_path


@behaviour("should delete a job")
async def test_a_deleted_job(plane: ControlPlane) -> None:
    await plane.api.jobs.create(job(parallelism=2, completions=4))
    await settled(plane.api, lambda found: found.status.ready == 2)
    await plane.api.jobs.delete("sum", propagation_policy="Foreground")
    await plane.api.jobs.wait("sum", until.deleted(), timeout_s=60)
    assert await plane.api.pods.list() == []


@behaviour("execute all indexes despite some failing ... backoffLimitPerIndex")
async def test_limits_by_index(plane: ControlPlane) -> None:
    found = await run_to_end(plane, job(backoff_limit_per_index=1, **INDEXED), {0: 1, 2: 1})
    status = found.status
    assert (reason(found), status.failed_indexes, status.completed_indexes) == ("Failed: FailedIndexes", "0,2", "1,3")
    assert (status.failed, status.succeeded) == (4, 2)


@behaviour("manage the lifecycle of a job")
async def test_the_lifecycle(plane: ControlPlane) -> None:
    api = plane.api
    await api.jobs.create(job(suspend=True, parallelism=2, completions=2))
    await settled(api, lambda found: has_condition(found, "Suspended"))
    assert await active_pods(api) == []
    patched = await api.jobs.patch("sum", b'{"metadata":{"labels":{"patched":"yes"}},"spec":{"suspend":false}}')
    assert patched.metadata.labels["patched"] == "yes"
    await settled(api, lambda found: found.status.ready == 2)
    updated = await api.jobs.get("sum")
    updated.metadata.resource_version = ""
    updated.metadata.annotations["updated"] = "yes"
    assert (await api.jobs.update(updated)).metadata.annotations["updated"] == "yes"
    await end_all(api, plane.clock.now)
    await settled(api, lambda found: has_condition(found, "Complete"))
    await api.jobs.delete("sum")
    await api.jobs.wait("sum", until.deleted(), timeout_s=60)
    await check_collection(api.jobs, job, count=2)


@behaviour("mark indexes as failed when the FailIndex action")
async def test_an_exit_code_that_fails_the_index(plane: ControlPlane) -> None:
    rule = {"action": "FailIndex", "on_exit_codes": {"operator": "In", "values": [42]}}
    spec = {"backoff_limit_per_index": 1, "pod_failure_policy": {"rules": [rule]}, **INDEXED}
    found = await run_to_end(plane, job(**spec), {0: 42, 1: 1})
    assert (found.status.failed_indexes, found.status.completed_indexes) == ("0,1", "2,3")
    pods = await plane.api.pods.list(namespace="default")
    assert sorted(pod.spec.hostname for pod in pods) == ["sum-0", "sum-1", "sum-1", "sum-2", "sum-3"]


@behaviour("terminate job execution when ... exceeds maxFailedIndexes")
async def test_too_many_failed_indexes(plane: ControlPlane) -> None:
    made = job(backoff_limit_per_index=0, max_failed_indexes=0, **INDEXED)
    found = await run_to_end(plane, made, {0: 1, 1: 1})
    assert (reason(found), found.status.completed_indexes) == ("Failed: MaxFailedIndexesExceeded", "")


@behaviour("with successPolicy should succeeded when all indexes succeeded")
async def test_a_success_policy_for_all_indexes(plane: ControlPlane) -> None:
    rule = {"succeeded_indexes": "0-3", "succeeded_count": 4}
    found = await run_to_end(plane, job(success_policy={"rules": [rule]}, **INDEXED))
    met = condition(found, "SuccessCriteriaMet")
    assert (reason(found), met is not None and met.reason) == ("Complete: SuccessPolicy", "SuccessPolicy")


async def check_early_success(plane: ControlPlane, found: Job) -> None:
    """Check that index 1 has completed the job, and that the pod of index 0 was stopped."""
    assert (reason(found), found.status.completed_indexes) == ("Complete: SuccessPolicy", "1")
    assert condition(found, "SuccessCriteriaMet").reason == "SuccessPolicy"
    assert (found.status.active, found.status.ready, found.status.terminating) == (0, 0, 0)
    assert await active_pods(plane.api) == []


@behaviour("successPolicy succeededCount rule")
async def test_a_success_policy_with_a_count(plane: ControlPlane) -> None:
    found = await run_to_end(plane, job(success_policy={"rules": [{"succeeded_count": 1}]}, **INDEXED), {0: None})
    await check_early_success(plane, found)


@behaviour("successPolicy succeededIndexes rule")
async def test_a_success_policy_with_indexes(plane: ControlPlane) -> None:
    found = await run_to_end(plane, job(success_policy={"rules": [{"succeeded_indexes": "1"}]}, **INDEXED), {0: None})
    await check_early_success(plane, found)


RESTARTED = """
apiVersion: batch/v1
kind: Job
metadata: {name: restarted}
spec:
  completions: 3
  parallelism: 2
  completionMode: Indexed
  template:
    spec:
      restartPolicy: OnFailure
      containers:
      - name: main
        image: steersman.local/busybox:1
        command: [sh, -c, "[ -e /data/seen ] && exec echo index $JOB_COMPLETION_INDEX; touch /data/seen; exit 1"]
        volumeMounts: [{name: data, mountPath: /data}]
      volumes: [{name: data, emptyDir: {}}]
"""


@pytest.mark.root
@pytest.mark.e2e
@behaviour("run a job to completion when tasks sometimes fail and are locally restarted", real=True)
def test_restarted_containers(cluster: World) -> None:
    cluster.steer("apply", "-f", "-", stdin=RESTARTED)
    try:
        cluster.steer("wait", "job/restarted", "--for=condition=Complete", "--timeout=100s")
        status = cluster.json("job/restarted")["status"]
        assert (status["succeeded"], status.get("failed", 0), status["completedIndexes"]) == (3, 0, "0-2")
        pods = cluster.items("pods", "-l", "job-name=restarted")
        assert [pod["status"]["containerStatuses"][0]["restartCount"] for pod in pods] == [1, 1, 1]
        logs = [cluster.steer("logs", pod["metadata"]["name"]).strip() for pod in pods]
        assert sorted(logs) == ["index 0", "index 1", "index 2"]
    finally:
        cluster.steer("delete", "job/restarted", "--ignore-not-found")
