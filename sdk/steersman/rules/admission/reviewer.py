"""Base of policies and webhooks: the requests that they match, and their typed expressions."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, Generic, TypeVar

from steersman import kinds
from steersman.errors import FieldViolation
from steersman.rules.admission.environments import VARIABLES, environment, object_type
from steersman.rules.admission.match_conditions import MatchCondition
from steersman.rules.admission.matcher import Matcher, exact_kinds
from steersman.rules.admission.request import ReviewedRequest
from steersman.rules.cel.environment import BOOL, Environment, EvaluationError, Expression, ExpressionError, Type

if TYPE_CHECKING:
    from google.protobuf.descriptor import Descriptor

    from steersman.admissionregistration.v1 import MatchCondition as MatchConditionMessage
    from steersman.admissionregistration.v1 import NamedRuleWithOperations, ParamKind, RuleWithOperations, Variable

IGNORE = "Ignore"
# Types are checked for this many of the kinds that a policy names.
CHECKED_KINDS_MAX = 10
# Types of objects for which compiled expressions are kept.
TYPES_MAX = 256

Compiled = TypeVar("Compiled")


class Compiler:
    """Compiles the expressions of a policy, and collects their errors by field.

    Attributes:
        environment: the variables; grows with each that the policy defines.
        violations: the errors.
        variables: names of the variables that the expressions use.
    """

    def __init__(self, environment: Environment, *, syntax_only: bool = False) -> None:
        """Create a compiler.

        Args:
            environment: the variables at first.
            syntax_only: do not check types, because the type of the objects is not known.
        """
        self.environment = environment
        self._syntax_only = syntax_only
        self.variables: frozenset[str] = frozenset()
        self.violations: list[FieldViolation] = []

    def compile(self, field: str, text: str, returns: Type | Iterable[Type] = ()) -> Expression | None:
        """Compile an expression; None: it has an error."""
        try:
            if self._syntax_only:
                self.environment.check_syntax(text)
                return None
            expression = self.environment.compile(text, returns=returns)
            self.variables |= expression.variables & VARIABLES
            return expression
        except ExpressionError as error:
            self.violations.append(FieldViolation(field, str(error)))
            return None

    def conditions(self, field: str, messages: Iterable[MatchConditionMessage]) -> list[MatchCondition]:
        """Compile match conditions."""
        found = []
        for index, each in enumerate(messages):
            expression = self.compile(f"{field}[{index}].expression", each.expression, BOOL)
            if expression is not None:
                found.append(MatchCondition(each.name, expression))
        return found

    def define(self, field: str, variables: Iterable[Variable]) -> None:
        """Compile variables, each of which can use the ones before it."""
        for index, each in enumerate(variables):
            expression = self.compile(f"{field}[{index}].expression", each.expression)
            if expression is not None and each.name.isidentifier():
                self.environment = self.environment.define(f"variables.{each.name}", expression)


class Reviewer(ABC, Generic[Compiled]):
    """A policy or webhook. Its expressions are compiled for each type of objects, when the first of them comes.

    Attributes:
        name: name of the policy or webhook.
        rules: the requests that it is for, as `RuleWithOperations` or `NamedRuleWithOperations`.
        ignores_failures: a reviewer without an answer does not reject the request.
    """

    has_literals = False
    """True if expressions can contain `Object{...}`, which needs the type of the object."""

    def __init__(
        self, name: str, rules: Iterable[NamedRuleWithOperations | RuleWithOperations], failure_policy: str
    ) -> None:
        self.name = name
        self.rules = list(rules)
        self.ignores_failures = failure_policy == IGNORE
        self._compiled: dict[Any, tuple[Compiled, bool]] = {}

    @property
    @abstractmethod
    def matcher(self) -> Matcher:
        """The requests that it is for."""

    @property
    def parameter_kind(self) -> ParamKind | None:
        """The `ParamKind` of a policy with parameters."""
        return None

    @abstractmethod
    def compile(self, compiler: Compiler) -> Compiled:
        """Compile all expressions. Errors are in `compiler.violations`."""

    def compiled_for(self, request: ReviewedRequest) -> tuple[Compiled, bool]:
        """Return the compiled policy for a request, and whether objects are messages for it, and not plain data.

        Raises:
            EvaluationError: the expressions do not fit this kind of object, such as parameters whose type has changed.
        """
        # A custom kind gets another type when its definition changes.
        descriptor = object_type(request.kind, request.subresource)
        found = self._compiled.get(descriptor)
        if found is None:
            if len(self._compiled) >= TYPES_MAX:
                self._compiled.clear()
            compiler = self._compiler(descriptor)
            compiled, is_typed = self.compile(compiler), not compiler.violations
            if not is_typed:
                compiler = self._compiler(descriptor, is_typed=False)
                compiled = self.compile(compiler)
                if compiler.violations:
                    raise EvaluationError("; ".join(map(str, compiler.violations)))
            found = self._compiled[descriptor] = (compiled, is_typed)
        return found

    def violations(self) -> list[FieldViolation]:
        """Return the errors that hold for objects of any type. As in Kubernetes, the others are warnings."""
        return self._checked()[0]

    def warnings(self) -> list[tuple[str, str]]:
        """Return the fields of expressions that do not fit all kinds, each with the kind and the reason."""
        return self._checked()[1]

    def _checked(self) -> tuple[list[FieldViolation], list[tuple[str, str]]]:
        rules = self.rules
        named = exact_kinds(rules)[:CHECKED_KINDS_MAX]
        if not named:
            compiler = self._compiler(None)
            self.compile(compiler)
            return compiler.violations, []
        warnings: list[tuple[str, str]] = []
        for kind, subresource in named:
            descriptor = object_type(kind, subresource)
            typed = self._compiler(descriptor)
            self.compile(typed)
            if typed.violations:
                plain = self._compiler(descriptor, is_typed=False)
                self.compile(plain)
                if plain.violations:
                    # It would fail for each object.
                    return typed.violations, []
            shown = f"{kind}/{subresource}" if subresource else str(kind)
            warnings += [(each.field, f"{shown}: {each.description}") for each in typed.violations]
        return [], warnings

    def _compiler(self, descriptor: Descriptor | None, *, is_typed: bool = True) -> Compiler:
        """Return a compiler for a type of objects; None: any type. Objects can be plain data all the same."""
        wanted, parameters = self.parameter_kind, None
        if wanted is not None:
            try:
                kind = kinds.by_api(wanted.api_version, wanted.kind)
                parameters = kind.message.DESCRIPTOR
            except kinds.UnknownKindError:
                # It may be defined later.
                pass
        literals = descriptor if self.has_literals else None
        known = environment(descriptor if is_typed else None, parameters, literals, has_parameters=wanted is not None)
        return Compiler(known, syntax_only=self.has_literals and descriptor is None)
