"""MutatingAdmissionPolicies: changes objects as policies say."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING

from steersman.kinds import Kind
from steersman.messages import codec
from steersman.meta.v1 import requests_pb2
from steersman.rules.admission.binding import Binding
from steersman.rules.admission.match_conditions import ConditionError
from steersman.rules.cel.errors import EvaluationError
from steersman.rules.validation.admission.admission_policy import JSON_PATCH
from typing_extensions import override

from apiserver import errors
from apiserver.admission.mutations import MutationStep, Mutator
from apiserver.admission.plugin import CONNECT, DELETE, WriteAttributes
from apiserver.admission.policies import parameters
from apiserver.admission.policies.index import PolicyIndex
from apiserver.admission.reviewed_requests import OPERATIONS, decider, reviewed_request, subresource_of
from apiserver.apply import fieldset, schema
from apiserver.apply.merge import merged, overwritten
from apiserver.authz.authorizer import Authorizer
from apiserver.patch import patches
from apiserver.registry.registry import Registry
from apiserver.watchcache.cache import WatchCache
from component_base.api_object import ApiObject

if TYPE_CHECKING:
    from steersman.rules.admission.mutating_policy import MutatingPolicy, Mutation

POLICIES = "steersman.admissionregistration.v1.MutatingAdmissionPolicies"
BINDINGS = "steersman.admissionregistration.v1.MutatingAdmissionPolicyBindings"
IF_NEEDED = "IfNeeded"


class MutatingPolicies(Mutator):
    """The policies that are bound, in the order of their names."""

    def __init__(self, registries: Mapping[str, Registry], authorizer: Authorizer) -> None:
        self._registries = registries
        self._namespaces = registries["steersman.core.v1.Namespaces"]
        self._index: PolicyIndex[MutatingPolicy] = PolicyIndex(registries[POLICIES], registries[BINDINGS])
        self._authorizer = authorizer

    @override
    def configuration(self) -> Sequence[WatchCache]:
        return (self._registries[BINDINGS].cache,)

    def steps(self, write: WriteAttributes) -> Sequence[MutationStep]:
        """Return a step for each binding."""
        if write.operation in (DELETE, CONNECT):
            return []
        return [
            MutationStep(
                f"MutatingAdmissionPolicy {policy.name!r} with binding {binding.name!r}",
                partial(self._run, policy, binding),
                sees_later_changes=policy.spec.reinvocation_policy == IF_NEEDED,
            )
            for policy, bindings in self._index.find(write.kind, subresource_of(write), OPERATIONS[write.operation])
            for binding in bindings
        ]

    async def _run(self, policy: MutatingPolicy, binding: Binding, write: WriteAttributes) -> None:
        before = type(write.obj).FromString(write.obj.SerializeToString())
        try:
            await self._change(policy, binding, write)
        except (EvaluationError, ConditionError, parameters.ParametersMissing, errors.ApiserverError) as error:
            # Nothing is half done.
            write.obj.CopyFrom(before)
            if policy.ignores_failures:
                return
            rule = f"MutatingAdmissionPolicy {policy.name!r} with binding {binding.name!r}"
            name = write.obj.metadata.name
            raise errors.AdmissionDenied(rule, write.kind.qualified_plural, name, str(error)) from error

    async def _change(self, policy: MutatingPolicy, binding: Binding, write: WriteAttributes) -> None:
        request = reviewed_request(write, self._namespaces)
        if not policy.matcher.matches(request) or (binding.matcher and not binding.matcher.matches(request)):
            return
        decide = decider(self._authorizer, write.user)
        for found in parameters.find(self._registries, policy.parameter_kind, binding.parameters, request):
            if not policy.applies(request, decide, found):
                continue
            for index in range(policy.count):
                await _apply(write.obj, write.kind, policy.mutation(index, request, decide, found))
                # The next one sees the changed object.
                request = reviewed_request(write, self._namespaces)


async def _apply(obj: ApiObject, kind: Kind, mutation: Mutation) -> None:
    """Change an object.

    Raises:
        ApiserverError: the change does not fit the object.
    """
    if mutation.patch_type == JSON_PATCH:
        changed = await patches.apply_patch(
            obj, mutation.data, requests_pb2.JSON_PATCH, kind=kind, strict=True, warn=lambda text: None, pause=_no_pause
        )
        obj.CopyFrom(changed)
        return
    try:
        codec.decode(type(obj), mutation.data)
    except codec.DecodeError as error:
        raise errors.BadRequest("applyConfiguration", str(error)) from error
    stored, topology = codec.encode(obj), schema.of_object(obj.DESCRIPTOR)
    field = overwritten(stored, mutation.data, topology)
    if field is not None:
        why = (
            f"{fieldset.show(field)} can only be replaced as a whole, which loses what others have set: use a JSONPatch"
        )
        raise errors.BadRequest("applyConfiguration", why)
    obj.CopyFrom(codec.decode(type(obj), merged(stored, mutation.data, topology)))


async def _no_pause() -> None:
    """Go on: a policy has few operations."""
