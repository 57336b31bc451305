"""The temporary objects of one Backup or Restore: mover pods, claims and snapshots."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from datetime import datetime
from itertools import dropwhile
from typing import TypeVar

from steersman import errors
from steersman.client import Api
from steersman.core.v1 import PersistentVolume, PersistentVolumeClaim, Pod
from steersman.messages import codec
from steersman.meta.v1 import ObjectMeta
from steersman.resource import ResourceClient
from steersman.rules.conditions import is_terminating
from steersman.snapshot.v1.volume_snapshot_content_pb2 import VolumeSnapshotContent
from steersman.snapshot.v1.volume_snapshot_pb2 import VolumeSnapshot

from addons.backup.custom_objects import Backup, Repository, Restore, format_time
from addons.backup.model import (
    COMPLETED,
    GROUP,
    NAMESPACE,
    OWNER_LABEL,
    PROGRESS_PREFIX,
    RESULT_PREFIX,
    SKIPPED,
    STAGED,
    STEP_LABEL,
    Claim,
    MoverResult,
    StepFailed,
    Task,
    format_size,
)
from addons.backup.mover_pod import MoverSettings, mover_pod

T = TypeVar("T", Pod, PersistentVolume, PersistentVolumeClaim, VolumeSnapshot, VolumeSnapshotContent)
POLL_S = 0.5
# The runtime splits the line of a result at 16 KiB.
RESULT_LINES_MAX = 200


class Waiting(Exception):
    """A step is not done yet. The message says what it waits for."""


@contextmanager
def refusals_as_failures() -> Iterator[None]:
    """Raise StepFailed for the errors of the apiserver that a retry would repeat, such as an exceeded quota."""
    try:
        yield
    except (errors.Forbidden, errors.Invalid) as error:
        raise StepFailed(error.message) from error


def new_claim(claim: Claim) -> PersistentVolumeClaim:
    """Return a claim without metadata that has the size, class and access modes of a saved one."""
    spec = {
        "accessModes": claim["accessModes"],
        "storageClassName": claim.get("storageClassName", ""),
        "volumeMode": claim.get("volumeMode", "Filesystem"),
        "resources": {"requests": {"storage": claim["size"]}},
    }
    return codec.decode(PersistentVolumeClaim, {"spec": spec})


def _precedes_result(line: str) -> bool:
    return not line.startswith(RESULT_PREFIX)


class Workspace:
    """The temporary objects and the status of a run, for one reconcile.

    The objects have fixed names, so each step can be repeated. The garbage collector deletes them with the run.
    """

    def __init__(self, api: Api, settings: MoverSettings, run: Backup | Restore, now: datetime) -> None:
        self._api, self._settings, self._run, self._now = api, settings, run, now

    def name(self, suffix: str) -> str:
        """Return the name of a temporary object."""
        return f"{self._run.kind.lower()}-{self._run.metadata.uid}-{suffix}"

    def volume_name(self, claim: Claim) -> str:
        """Return the name of the temporary claim and snapshots for a claim of the status."""
        return self.name(str(self._run.status["claims"].index(claim)))

    def start_step(self) -> None:
        """Restart the timeout, and update the progress."""
        status = self._run.status
        status["stepStartTime"], status["message"] = format_time(self._now), ""
        if claims := [each for each in status.get("claims", ()) if each["phase"] != SKIPPED]:
            status["progress"] = f"{sum(each['phase'] in (STAGED, COMPLETED) for each in claims)}/{len(claims)}"
            done = (each.get("bytes", 0) for each in claims if each["phase"] in (STAGED, COMPLETED))
            status["size"] = format_size(sum(done))

    def finish(self, phase: str, message: str = "") -> None:
        """Set a final phase."""
        self.start_step()
        status = self._run.status
        status["phase"], status["message"], status["completionTime"] = phase, message, format_time(self._now)
        status["conditions"] = [{"type": "Complete" if phase == COMPLETED else "Failed", "status": "True"}]
        status.pop("step", None)

    def step_age_s(self) -> float:
        """Return the time since the current step began."""
        return (self._now - datetime.fromisoformat(self._run.status["stepStartTime"])).total_seconds()

    def waiting_for(self, subject: str) -> Exception:
        """Return the exception for a step that waits: Waiting, or StepFailed after the timeout."""
        timeout_s = self._run.spec["timeoutSeconds"]
        if self.step_age_s() > timeout_s:
            return StepFailed(f"timed out after {timeout_s} s waiting for {subject}")
        return Waiting(f"waiting for {subject}")

    async def ensure(self, obj: T, name: str, step: str, namespace: str = NAMESPACE) -> T:
        """Return a temporary object of a step, and create it if it is missing."""
        client: ResourceClient[T] = self._api.resource(type(obj))
        with suppress(errors.NotFound):
            return await client.get(name, namespace=namespace)
        run = self._run
        owner = {"apiVersion": f"{GROUP}/v1", "kind": run.kind, "name": run.metadata.name, "uid": run.metadata.uid}
        labels = {OWNER_LABEL: run.metadata.uid, STEP_LABEL: step}
        metadata = {"name": name, "namespace": namespace, "labels": labels, "ownerReferences": [owner]}
        obj.metadata.MergeFrom(codec.decode(ObjectMeta, metadata))
        try:
            return await client.create(obj)
        except errors.NotFound as error:
            raise StepFailed(error.message) from error

    async def move(
        self,
        step: str,
        repository: Repository,
        task: Task,
        volumes: Sequence[str] = (),
        node_selector: Mapping[str, str] | None = None,
    ) -> MoverResult:
        """Start the mover of a step if it is missing, and return its result.

        Raises:
            Waiting: it has not ended.
            StepFailed: it failed, or did not start in time.
        """
        task = {**task, "repository": repository.spec, "repositoryId": repository.status.get("id", "")}
        pod = await self.ensure(mover_pod(self._settings, task, volumes, node_selector or {}), self.name(step), step)
        name = pod.metadata.name
        if pod.status.phase == "Running" and not is_terminating(pod):
            raise Waiting(await self._progress(pod) or f"running {task['action']} on node {pod.spec.node_name}")
        if is_terminating(pod) or pod.status.phase not in ("Succeeded", "Failed"):
            raise self.waiting_for(f"the pod {NAMESPACE}/{name}{await self._last_warning(pod)}")
        try:
            lines = [line async for line in self._api.pods.logs(pod, tail_lines=RESULT_LINES_MAX)]
        except errors.ApiError as error:
            if pod.status.phase == "Succeeded":
                raise self.waiting_for(f"the log of the pod {NAMESPACE}/{name}: {error.message}") from error
            lines = []
        if pod.status.phase == "Failed" or not lines:
            ends = [each.state.terminated for each in pod.status.container_statuses]
            causes = [
                pod.status.message,
                *(f"exit code {end.exit_code} {end.message}" for end in ends),
                *(each for each in lines[-1:] if not each.startswith(PROGRESS_PREFIX)),
            ]
            raise StepFailed(f"the mover failed on node {pod.spec.node_name}: {' '.join(' '.join(causes).split())}")
        try:
            result: MoverResult = json.loads("".join(dropwhile(_precedes_result, lines)).removeprefix(RESULT_PREFIX))
        except ValueError as error:
            raise StepFailed(f"the mover printed an invalid result: {lines[-1]!r:.200}") from error
        if "error" in result:
            raise StepFailed(f"{result['error']} (node {pod.spec.node_name})")
        return result

    async def _progress(self, pod: Pod) -> str:
        """Return the latest progress of a running mover; empty without one."""
        with suppress(errors.ApiError):
            for line in [each async for each in self._api.pods.logs(pod, tail_lines=2)][::-1]:
                if line.startswith(PROGRESS_PREFIX):
                    return line.removeprefix(PROGRESS_PREFIX).strip()
        return ""

    async def _last_warning(self, pod: Pod) -> str:
        """Return why a pod does not start, since the pod is deleted when its step times out."""
        events = await self._api.events.list(
            namespace=NAMESPACE, field_selector=f"involvedObject.uid={pod.metadata.uid}"
        )
        warnings = [each for each in events if each.type == "Warning"]
        return f": {max(warnings, key=lambda each: each.last_timestamp.seconds).message}" if warnings else ""

    async def delete_pods(self, except_step: str = "") -> bool:
        """Delete the movers; return whether none was left."""
        return await self._delete(self._api.pods, except_step, NAMESPACE)

    async def delete_volumes(self, except_step: str = "") -> bool:
        """Delete the temporary claims, volumes and snapshots; return whether none was left."""
        return all(
            [
                await self._delete(self._api.persistentvolumeclaims, except_step, NAMESPACE),
                await self._delete(self._api.persistentvolumes, except_step, ""),
                await self._delete(self._api.volumesnapshots, except_step, ""),
                await self._delete(self._api.volumesnapshotcontents, except_step, ""),
            ]
        )

    async def _delete(self, client: ResourceClient[T], except_step: str, namespace: str) -> bool:
        found = await client.list(namespace=namespace, label_selector=f"{OWNER_LABEL}={self._run.metadata.uid}")
        obsolete = [each for each in found if each.metadata.labels.get(STEP_LABEL) != except_step]
        for each in obsolete:
            if not is_terminating(each):
                with suppress(errors.NotFound):
                    await client.delete(each)
        return not obsolete
