"""MutatingAdmissionPolicies: changes of objects before they are validated and stored."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

from google.protobuf.message import Message
from typing_extensions import override

from steersman.expression.v1.values_pb2 import JsonPatch
from steersman.messages import codec
from steersman.rules.admission import match_conditions
from steersman.rules.admission.environments import Decide, values
from steersman.rules.admission.match_conditions import MatchCondition
from steersman.rules.admission.policy import Policy
from steersman.rules.admission.request import ReviewedRequest
from steersman.rules.admission.reviewer import Compiler
from steersman.rules.cel.environment import Expression, Type, Values
from steersman.rules.cel.field_names import FieldNames
from steersman.rules.validation.admission.admission_policy import JSON_PATCH

if TYPE_CHECKING:
    from steersman.admissionregistration.v1 import MutatingAdmissionPolicySpec

PATCH = Type.List(Type(JsonPatch.DESCRIPTOR.full_name))


@dataclass(frozen=True)
class Mutation:
    """A change: fields to be merged, or a list of operations (JSON_PATCH), as plain data."""

    patch_type: str
    data: Any


@dataclass(frozen=True)
class _Changes:
    """A policy, compiled for one type of objects."""

    compiler: Compiler
    conditions: Sequence[MatchCondition]
    mutations: Sequence[tuple[str, Expression]]


class MutatingPolicy(Policy[_Changes]):
    """A policy, compiled for each kind when a request for it comes."""

    spec: MutatingAdmissionPolicySpec
    has_literals = True

    @override
    def compile(self, compiler: Compiler) -> _Changes:
        spec = self.spec
        conditions = compiler.conditions("spec.matchConditions", spec.match_conditions)
        compiler.define("spec.variables", spec.variables)
        mutations = []
        for index, each in enumerate(spec.mutations):
            is_patch = each.patch_type == JSON_PATCH
            field = f"spec.mutations[{index}].{'jsonPatch' if is_patch else 'applyConfiguration'}.expression"
            text = each.json_patch.expression if is_patch else each.apply_configuration.expression
            expression = compiler.compile(field, text, PATCH if is_patch else compiler.environment.object_type)
            if expression is not None:
                mutations.append((each.patch_type, expression))
        return _Changes(compiler, conditions, mutations)

    @property
    def count(self) -> int:
        """Number of mutations."""
        return len(self.spec.mutations)

    def applies(self, request: ReviewedRequest, decide: Decide, parameters: Message | None = None) -> bool:
        """Return whether the match conditions hold.

        Raises:
            ConditionError: a condition has no value.
        """
        changes, known = self._known(request, parameters)
        return match_conditions.hold(changes.conditions, known, decide)

    def mutation(
        self, index: int, request: ReviewedRequest, decide: Decide, parameters: Message | None = None
    ) -> Mutation:
        """Return one change, for the object as the changes before it left it.

        Raises:
            EvaluationError: the expression has no value.
        """
        changes, known = self._known(request, parameters)
        patch_type, expression = changes.mutations[index]
        return Mutation(
            patch_type, _plain(expression.evaluate(known, decide=decide), changes.compiler.environment.names)
        )

    def _known(self, request: ReviewedRequest, parameters: Message | None) -> tuple[_Changes, Values]:
        changes, is_typed = self.compiled_for(request)
        compiler = changes.compiler
        known = values(compiler.environment, request, parameters, is_typed=is_typed, needed=compiler.variables)
        return changes, known


def _plain(value: Any, names: FieldNames) -> Any:
    """Return a value without messages, which expressions can take from the object."""
    if isinstance(value, Message):
        return codec.encode(names.restore(value))
    if isinstance(value, dict):
        return {key: _plain(each, names) for key, each in value.items()}
    if isinstance(value, list):
        return [_plain(each, names) for each in value]
    return f"{value.astimezone(UTC):%Y-%m-%dT%H:%M:%SZ}" if isinstance(value, datetime) else value
