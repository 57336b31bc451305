"""Pods/Evict: deletes a pod if its PodDisruptionBudget allows it."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import grpc
from steersman.clock import Clock, to_timestamp
from steersman.meta.v1.options_pb2 import DeleteOptions
from steersman.meta.v1.requests_pb2 import WriteOptions
from steersman.policy.v1.eviction_pb2 import Eviction
from steersman.policy.v1.pod_disruption_budget_pb2 import PodDisruptionBudget

from apiserver import errors, eviction_budget
from apiserver.authn.user import MASTERS, User
from apiserver.registry.registry import Registry
from apiserver.registry.updater import STATUS_UPDATE
from apiserver.registry.write_steps import ATTEMPTS, WriteResult
from apiserver.rpc.context import HandlerContext
from apiserver.rpc.pipeline import RequestPipeline

if TYPE_CHECKING:
    from steersman.core.v1 import Pod

# The apiserver updates the budget itself. The caller needs no permission to write it.
_USER = User("system:apiserver", (MASTERS,))


class EvictionHandlers:
    """Evicts pods."""

    def __init__(self, pods: Registry, budgets: Registry, pipeline: RequestPipeline, clock: Clock) -> None:
        self._pods = pods
        self._budgets = budgets
        self._pipeline = pipeline
        self._clock = clock

    def methods(self) -> dict[str, grpc.RpcMethodHandler[Any, Any]]:
        """Return the handler by rpc name."""
        return {
            "Evict": grpc.unary_unary_rpc_method_handler(
                self._pipeline.unary("pods", "evict", self.evict), request_deserializer=Eviction.FromString
            )
        }

    async def evict(self, user: User, request: Eviction, context: HandlerContext) -> bytes:
        """Pods/Evict."""
        written = await self._evict(user, request)
        return written.response()

    async def _evict(self, user: User, request: Eviction) -> WriteResult:
        namespace, name = request.metadata.namespace, request.metadata.name
        options = request.delete_options
        for _ in range(ATTEMPTS):
            pod, revision = await self._pods.get_object(namespace, name)
            self._pods.check_preconditions(pod, revision, options)
            budget = None
            if not eviction_budget.bypasses_budget(pod):
                budget = eviction_budget.find_budget(pod, await self._budgets_of(namespace))
            if budget is None or eviction_budget.is_exempt_from_budget(pod, budget):
                # Delete exactly the version that was checked. If the pod has changed, check it again.
                try:
                    if not options.dry_run:
                        revision = await self._set_disruption_target(user, pod, revision)
                    return await self._pods.delete(user, namespace, name, _for_version(options, pod, revision))
                except errors.Conflict:
                    continue
            # A dry run first: an eviction that fails must not use up the budget.
            await self._pods.delete(user, namespace, name, _dry_run(_for_pod(options, pod)))
            await self._record(namespace, budget.metadata.name, name, dry_run=bool(options.dry_run))
            if not options.dry_run:
                await self._set_disruption_target(user, pod)
            return await self._pods.delete(user, namespace, name, _for_pod(options, pod))
        raise errors.Conflict("pods", name, f"it changed during each of {ATTEMPTS} attempts to evict it")

    async def _budgets_of(self, namespace: str) -> list[PodDisruptionBudget]:
        """Read the budgets of a namespace from the store, so that a budget created a moment ago counts."""
        return [PodDisruptionBudget.FromString(stored.value) async for stored in self._budgets.scan(namespace)]

    async def _record(self, namespace: str, budget: str, pod: str, *, dry_run: bool) -> None:
        """Record the eviction in the budget's status. The write is guarded, so no two evictions use one allowance."""
        now = to_timestamp(self._clock.now(), whole_seconds=True)

        async def change(old: PodDisruptionBudget) -> PodDisruptionBudget:
            eviction_budget.record_eviction(old, pod, now)
            return old

        options = WriteOptions(dry_run=dry_run)
        await self._budgets.modify(_USER, namespace, budget, change, options, update_kind=STATUS_UPDATE)

    async def _set_disruption_target(self, user: User, pod: Pod, revision: int | None = None) -> int:
        """Set the condition DisruptionTarget, so that controllers do not count the eviction as a failure.

        Args:
            user: the user who evicts the pod.
            pod: the pod.
            revision: the revision that it must have; None: any.

        Returns:
            its new revision.
        """
        now = to_timestamp(self._clock.now(), whole_seconds=True)

        async def change(old: Pod) -> Pod:
            kept = [each for each in old.status.conditions if each.type != "DisruptionTarget"]
            del old.status.conditions[:]
            old.status.conditions.extend(kept)
            old.status.conditions.add(
                type="DisruptionTarget",
                status="True",
                reason="EvictionByEvictionAPI",
                message="evicted on request",
                last_transition_time=now,
            )
            return old

        metadata = pod.metadata
        written = await self._pods.modify(
            user,
            metadata.namespace,
            metadata.name,
            change,
            WriteOptions(),
            resource_version=str(revision) if revision is not None else "",
            uid=metadata.uid,
            update_kind=STATUS_UPDATE,
        )
        return written.revision


def _for_pod(options: DeleteOptions, pod: Pod) -> DeleteOptions:
    """Return the options for this uid, without the resource version, which the apiserver itself has changed."""
    made = DeleteOptions()
    made.CopyFrom(options)
    made.preconditions.uid = pod.metadata.uid
    made.preconditions.ClearField("resource_version")
    return made


def _dry_run(options: DeleteOptions) -> DeleteOptions:
    options.dry_run[:] = ["All"]
    return options


def _for_version(options: DeleteOptions, pod: Pod, revision: int) -> DeleteOptions:
    made = _for_pod(options, pod)
    made.preconditions.resource_version = str(revision)
    return made
