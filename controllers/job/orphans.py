"""Removes the finalizer of pods whose job is gone. It would keep them for ever."""

from __future__ import annotations

from contextlib import suppress

from steersman import errors
from steersman.batch.v1.job_pb2 import Job
from steersman.controller.indexes import BY_CONTROLLER, controller_uid_of
from steersman.controller.informer import Key, key_of
from steersman.controller.manager import Manager
from steersman.core.v1.pod_pb2 import Pod
from steersman.rules.owners import controller_of

from controllers.job.pods import FINALIZER, is_tracked


class JobOrphans:
    """Releases pods that no job counts."""

    def __init__(self, manager: Manager) -> None:
        self._api = manager.api
        self._jobs = manager.informer(Job)
        self._pods = manager.informer(Pod)
        self._pods.add_index(BY_CONTROLLER, controller_uid_of)
        manager.reconciler(
            Pod,
            name="job-orphan",
            when=lambda _old, new: self._may_be_orphan(new),
            watches={Job: self._pods_of_deleted},
        )(self.reconcile)

    def _may_be_orphan(self, pod: Pod | None) -> bool:
        if pod is None or not is_tracked(pod):
            return False
        owner = controller_of(pod)
        if owner is None:
            return True
        job = self._jobs.shared.get(Key(pod.metadata.namespace, owner.name))
        return owner.kind == "Job" and (job is None or job.metadata.uid != owner.uid)

    def _pods_of_deleted(self, old: Job | None, new: Job | None) -> list[Key]:
        if old is None or new is not None:
            return []
        return [key_of(pod) for pod in self._pods.shared.by_index(BY_CONTROLLER, old.metadata.uid)]

    async def reconcile(self, key: Key) -> None:
        """Remove the finalizer if the apiserver confirms that the job is gone."""
        pod = self._pods.get(key)
        if pod is None or not self._may_be_orphan(pod):
            return
        owner = controller_of(pod)
        if owner is not None:
            try:
                job = await self._api.jobs.get(owner.name, namespace=key.namespace)
            except errors.NotFound:
                pass
            else:
                if job.metadata.uid == owner.uid:
                    return

        def release(found: Pod) -> None:
            # Another job may have adopted the pod a moment ago, and counts it.
            if found.metadata.uid == pod.metadata.uid and controller_of(found) == owner and is_tracked(found):
                found.metadata.finalizers.remove(FINALIZER)

        with suppress(errors.NotFound):
            await self._api.pods.modify(key.name, release, namespace=key.namespace)
