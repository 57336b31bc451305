"""ValidatingAdmissionPolicies: rules that objects must satisfy."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from steersman.rules.admission import match_conditions
from steersman.rules.admission.environments import Decide, values
from steersman.rules.admission.match_conditions import ConditionError, MatchCondition
from steersman.rules.admission.policy import Policy
from steersman.rules.admission.request import ReviewedRequest
from steersman.rules.admission.reviewer import Compiler
from steersman.rules.cel.environment import BOOL, NULL, STRING, Budget, Environment, EvaluationError, Expression

if TYPE_CHECKING:
    from google.protobuf.message import Message

    from steersman.admissionregistration.v1 import ValidatingAdmissionPolicySpec

MESSAGE_CHARACTERS_MAX = 5 * 1024
INVALID = "Invalid"


@dataclass(frozen=True)
class PolicyViolation:
    """A rule that a request does not satisfy.

    Attributes:
        index: number of the validation in the policy.
        message: the message for the user.
        reason: "Invalid", "Forbidden", "Unauthorized" or "RequestEntityTooLarge".
        is_error: the expression has no value, and the policy's failure policy is Fail.
    """

    index: int
    message: str
    reason: str = INVALID
    is_error: bool = False


@dataclass
class Verdict:
    """The decision of a policy about a request.

    Attributes:
        violations: the rules that it does not satisfy.
        audit_annotations: annotations for the audit log, without the name of the policy.
    """

    violations: list[PolicyViolation] = field(default_factory=list)
    audit_annotations: dict[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class _Validation:
    expression: Expression
    message: str
    reason: str
    message_expression: Expression | None


@dataclass(frozen=True)
class _Rules:
    """A policy, compiled for one type of objects."""

    environment: Environment
    conditions: Sequence[MatchCondition]
    validations: Sequence[_Validation]
    annotations: Sequence[tuple[str, Expression]]
    variables: frozenset[str]


class ValidatingPolicy(Policy[_Rules]):
    """A policy, compiled for each kind when a request for it comes."""

    spec: ValidatingAdmissionPolicySpec

    def compile(self, compiler: Compiler) -> _Rules:
        """Compile all expressions; see `Policy`."""
        spec = self.spec
        conditions = compiler.conditions("spec.matchConditions", spec.match_conditions)
        compiler.define("spec.variables", spec.variables)
        validations = []
        for index, each in enumerate(spec.validations):
            here = f"spec.validations[{index}]"
            expression = compiler.compile(f"{here}.expression", each.expression, BOOL)
            text = None
            if each.message_expression:
                text = compiler.compile(f"{here}.messageExpression", each.message_expression, STRING)
            if expression is not None:
                message = each.message.strip() or f"failed expression: {' '.join(each.expression.split())}"
                validations.append(_Validation(expression, message, each.reason or INVALID, text))
        annotations = []
        for index, annotation in enumerate(spec.audit_annotations):
            value = compiler.compile(
                f"spec.auditAnnotations[{index}].valueExpression", annotation.value_expression, (STRING, NULL)
            )
            if value is not None:
                annotations.append((annotation.key, value))
        return _Rules(compiler.environment, conditions, validations, annotations, compiler.variables)

    def evaluate(self, request: ReviewedRequest, decide: Decide, parameters: Message | None = None) -> Verdict:
        """Return what the policy says about a request that it matches.

        Args:
            request: the request.
            decide: answers the questions to `authorizer`.
            parameters: the parameters; None: the policy has none.
        """
        verdict = Verdict()
        try:
            rules, is_typed = self.compiled_for(request)
        except EvaluationError as error:
            self._fail(verdict, 0, str(error))
            return verdict
        known = values(rules.environment, request, parameters, is_typed=is_typed, needed=rules.variables)
        try:
            if not match_conditions.hold(rules.conditions, known, decide):
                return verdict
        except ConditionError as error:
            self._fail(verdict, 0, str(error))
            return verdict
        budget = Budget()
        for index, each in enumerate(rules.validations):
            try:
                if each.expression.evaluate(known, decide=decide, budget=budget) is True:
                    continue
            except EvaluationError as error:
                self._fail(verdict, index, f"expression {each.expression.text.strip()!r} has no value: {error}")
                continue
            message = each.message
            if each.message_expression is not None:
                with suppress(EvaluationError):
                    message = (
                        _one_line(each.message_expression.evaluate(known, decide=decide, budget=budget)) or message
                    )
            verdict.violations.append(PolicyViolation(index, message, each.reason))
        for key, expression in rules.annotations:
            try:
                text = expression.evaluate(known, decide=decide, budget=budget)
            except EvaluationError as error:
                self._fail(verdict, 0, f"audit annotation {key!r} has no value: {error}")
                continue
            if text is not None:
                verdict.audit_annotations[key] = str(text)[: 10 * 1024]
        return verdict

    def _fail(self, verdict: Verdict, index: int, message: str) -> None:
        if not self.ignores_failures:
            verdict.violations.append(PolicyViolation(index, message, is_error=True))


def _one_line(text: object) -> str:
    """Return a message, or "" if it cannot be one."""
    message = str(text).strip()
    return "" if "\n" in message or len(message) > MESSAGE_CHARACTERS_MAX else message
