"""Compiles expressions, and evaluates them.

    environment = Environment(FieldNames(), {"self": Deployment.DESCRIPTOR})
    expression = environment.compile("self.spec.replicas <= 5", returns=BOOL)
    expression.evaluate({"self": environment.names.convert(deployment)})

`compile` finds errors of syntax and type with their position. `evaluate` takes about ten microseconds.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Mapping
from typing import Any

from cel_expr_python import cel
from google.protobuf.any_pb2 import Any as AnyMessage
from google.protobuf.descriptor import Descriptor

from steersman.expression.v1 import values_pb2
from steersman.expression.v1.syntax_tree_pb2 import CheckedExpression
from steersman.rules.cel import cost
from steersman.rules.cel.errors import BudgetExceeded as BudgetExceeded
from steersman.rules.cel.errors import EvaluationError as EvaluationError
from steersman.rules.cel.errors import ExpressionError as ExpressionError
from steersman.rules.cel.field_names import FieldNames
from steersman.rules.cel.functions import (
    T,
    addresses,
    authorizer,
    declared,
    formats,
    implemented,
    lists,
    patterns,
    quantities,
    urls,
    versions,
)
from steersman.rules.cel.lowering import lower, references, without_escapes
from steersman.rules.cel.object_literals import Source, resolve

BOOL, STRING, INT, NULL, DYNAMIC = T.BOOL, T.STRING, T.INT, T.NULL, T.DYN
Type = cel.Type

# Syntax trees of long expressions take a second to compile.
CHARACTERS_MAX = 20_000
TREE_BYTES_MAX = 100_000
_LIBRARIES = ("strings", "optional", "bindings", "lists", "math", "sets", "encoders", "two-var-comprehensions")
_MODULES = (quantities, addresses, urls, patterns, lists, versions, formats, authorizer)
_FUNCTIONS = [function for module in _MODULES for function in module.FUNCTIONS]
_DECLARED, _IMPLEMENTED = declared(_FUNCTIONS), implemented(_FUNCTIONS)
_POSITION = re.compile(r"ERROR: <input>:(-?\d+):(-?\d+): (.*)")


class Values:
    """The values of variables, for several expressions of environments with the same message types."""

    def __init__(self, names: FieldNames, values: Mapping[str, Any]) -> None:
        """Set the values.

        Args:
            names: the message types.
            values: plain data, and messages as `FieldNames.convert` returns them. A variable that is missing is an
                error only for an expression that needs it.
        """
        self._names = names
        self._values = values
        self._activation: Any = None
        self._size_bytes: int | None = None
        self._measure: cost.Measure | None = None

    @property
    def size_bytes(self) -> int:
        """The approximate size of all values."""
        if self._size_bytes is None:
            self._size_bytes = cost.size_of(self._values)
        return self._size_bytes

    @property
    def measure(self) -> cost.Measure:
        """Their size and longest list."""
        if self._measure is None:
            self._measure = cost.measure(self._values)
        return self._measure

    def activation(self) -> Any:
        """Return the values as the engine takes them."""
        if self._activation is None:
            self._activation = _runtime(self._names).Activation(self._values)
        return self._activation


class Budget:
    """Bounds the time of several evaluations, such as those of a rule for each element of a list."""

    def __init__(self) -> None:
        self._left: float = cost.BUDGET_STEPS

    def spend(self, estimate: cost.CostEstimate, values: Values) -> None:
        """Take the cost of an evaluation.

        Raises:
            BudgetExceeded: not enough is left.
        """
        steps = estimate.steps_for_size(values.size_bytes)
        if steps > cost.EVALUATION_STEPS and self._left < cost.BUDGET_STEPS / 2:
            # A closer look takes time, too, and few objects need one.
            steps = estimate.steps(values.measure)
        self._left -= steps + cost.EVALUATION_STEPS
        if self._left < 0:
            raise BudgetExceeded


class Expression:
    """A compiled expression.

    Attributes:
        text: the expression as it was written.
        type: type of the result.
        variables: names of the variables that it uses.
        tree: its syntax tree.
    """

    def __init__(self, text: str, compiled: Any, returns: cel.Type, tree: CheckedExpression, names: FieldNames) -> None:
        self.text = text
        self.type = returns
        self.variables = references(tree)
        self.tree = tree
        self._compiled = compiled
        self._names = names
        self._cost = cost.CostEstimate(tree)
        self._asks_authorizer = authorizer.is_asked_by(tree)

    @property
    def is_affordable(self) -> bool:
        """True if the expression is within the limit at least for small objects."""
        return self._cost.is_affordable

    def evaluate(
        self,
        values: Mapping[str, Any] | Values,
        *,
        decide: authorizer.Decide | None = None,
        budget: Budget | None = None,
    ) -> Any:
        """Return the value for some variables, as plain data.

        Args:
            values: the variables; see `Values`, which saves time if several expressions use the same ones.
            decide: answers the questions to `authorizer`.
            budget: bounds the time together with that of other evaluations.

        Raises:
            EvaluationError: there is none, or it would take too long.
        """
        if not isinstance(values, Values):
            values = Values(self._names, values)
        self._check_cost(values)
        if budget is not None:
            budget.spend(self._cost, values)
        token = authorizer.decide.set(decide) if self._asks_authorizer and decide is not None else None
        try:
            result = self._compiled.eval(values.activation())
            value = result.plain_value()
            # Most results are true or false, and have no other type to look at.
            if not isinstance(value, bool) and result.type() == T.ERROR:
                raise EvaluationError(_reason(str(result.value())))
            return value
        except RuntimeError as error:
            raise EvaluationError(_reason(str(error))) from error
        finally:
            if token is not None:
                authorizer.decide.reset(token)

    def _check_cost(self, values: Values) -> None:
        safe = self._cost.safe_bytes
        if safe < cost.UNLIMITED and values.size_bytes > safe:
            steps = self._cost.steps(values.measure)
            if steps > cost.STEPS_MAX:
                raise EvaluationError(
                    f"the expression could take {steps:.0e} steps for objects of this size, and at most "
                    f"{cost.STEPS_MAX:.0e} are possible: loop over smaller lists, or compare smaller values"
                )


class Environment:
    """The variables that expressions can use, and their types.

    Attributes:
        names: the message types.
    """

    def __init__(
        self,
        names: FieldNames,
        variables: Mapping[str, Descriptor | cel.Type],
        *,
        literals: Descriptor | None = None,
    ) -> None:
        """Declare variables.

        Args:
            names: the message types; environments can share it.
            variables: the type of each variable by its name; a name may contain dots.
            literals: the type that `Object{...}` stands for in expressions.
        """
        self.names = names
        self._literals = literals
        if literals is not None:
            names.message_class(literals)
        names.add(values_pb2.DESCRIPTOR)
        for each in variables.values():
            if isinstance(each, Descriptor):
                names.message_class(each)
        self._types = {
            name: T(each.full_name) if isinstance(each, Descriptor) else each for name, each in variables.items()
        }
        self._checker = _engine(names, _DECLARED, self._types)
        self._definitions: dict[str, CheckedExpression] = {}

    def define(self, name: str, expression: Expression) -> Environment:
        """Return an environment with another variable, whose value is that of an expression.

        The value is calculated where it is used, so that an expression without a value matters only there.
        """
        extended = Environment(self.names, {**self._types, name: expression.type}, literals=self._literals)
        extended._definitions = {**self._definitions, name: expression.tree}
        return extended

    @property
    def object_type(self) -> cel.Type:
        """The type of `Object{...}`."""
        return T(self._literals.full_name) if self._literals is not None else DYNAMIC

    def check_syntax(self, text: str) -> None:
        """Check the syntax of an expression, and no types.

        Raises:
            ExpressionError: it is wrong.
        """
        source = Source(without_escapes(text))
        try:
            self._checker.compile(source.text, disable_check=True)
        except (RuntimeError, ValueError) as error:
            raise _expression_error(str(error), source) from None

    def check_types(self, text: str) -> None:
        """Check the syntax and the types of an expression.

        Raises:
            ExpressionError: they are wrong.
        """
        source = Source(without_escapes(text))
        try:
            self._checker.compile(source.text)
        except (RuntimeError, ValueError) as error:
            raise _expression_error(str(error), source) from None

    def compile(self, text: str, *, returns: cel.Type | Iterable[cel.Type] = ()) -> Expression:
        """Compile an expression.

        Args:
            text: the expression.
            returns: the type or types that its value may have; empty: any.

        Raises:
            ExpressionError: syntax or types are wrong, or it would take too long.
        """
        if not text.strip():
            raise ExpressionError("required: an expression in CEL")
        if len(text) > CHARACTERS_MAX:
            raise ExpressionError(f"the expression has {len(text)} characters, at most {CHARACTERS_MAX} are possible")
        source = resolve(without_escapes(text), self._literals)
        try:
            checked = self._checker.compile(source.text)
        except (RuntimeError, ValueError) as error:
            raise _expression_error(str(error), source) from None
        returned = checked.return_type()
        wanted = [returns] if isinstance(returns, cel.Type) else list(returns)
        if wanted and returned != T.DYN and returned not in wanted:
            names = " or ".join(_show_type(each) for each in wanted)
            raise ExpressionError(f"the result must be {names}, and is {_show_type(returned)}")
        packed = AnyMessage.FromString(checked.serialize())
        tree = CheckedExpression.FromString(packed.value)
        lower(tree, self.names, self._definitions)
        if tree.ByteSize() > TREE_BYTES_MAX:
            raise ExpressionError("the expression is too long with all the variables that it uses")
        packed.value = tree.SerializeToString()
        # Variables have their types only while types are checked, because an `oldObject` can be null.
        compiled = _runtime(self.names).deserialize(packed.SerializeToString())
        expression = Expression(text, compiled, returned, tree, self.names)
        if not expression.is_affordable:
            raise ExpressionError("the expression takes too long even for small objects: nest fewer loops and joins")
        return expression


def _engine(names: FieldNames, functions: cel.CelExtension, variables: Mapping[str, cel.Type]) -> Any:
    config: dict[str, Any] = {"extensions": [{"name": name} for name in _LIBRARIES]}
    # The engine takes the types of optional values only in this form.
    optional = {name: each for name, each in variables.items() if each.name().startswith("optional_type<")}
    if optional:
        config["variables"] = [{"name": name, **_described(each.name())} for name, each in optional.items()]
    return cel.NewEnv(
        names.pool,
        config=cel.NewEnvConfigFromYaml(json.dumps(config)),
        variables={name: each for name, each in variables.items() if name not in optional},
        extensions=[functions],
    )


def _described(type_name: str) -> dict[str, Any]:
    """Return a type such as "optional_type<MAP<STRING, STRING>>" in the form of the engine's configuration."""
    outer, bracket, inner = type_name.partition("<")
    found: dict[str, Any] = {"type_name": outer.lower() if outer.isupper() else outer}
    if bracket:
        # The keys of maps have no parameters.
        parts = inner.removesuffix(">").split(", ", 1) if outer == "MAP" else [inner.removesuffix(">")]
        found["params"] = [_described(part) for part in parts]
    return found


def _runtime(names: FieldNames) -> Any:
    if names.runtime is None:
        names.runtime = _engine(names, _IMPLEMENTED, {})
    return names.runtime


def _show_type(each: cel.Type) -> str:
    return str(each.name()).lower()


def _expression_error(text: str, source: Source) -> ExpressionError:
    found = _POSITION.search(text)
    if found is None:
        return ExpressionError(_reason(text))
    return ExpressionError(found[3].partition(" (in container")[0], *source.position(int(found[1]), int(found[2])))


def _reason(text: str) -> str:
    """Return an error of the engine without its codes."""
    text = re.sub(r"^[A-Z_]+: ", "", text.strip())
    return re.sub(r"\s*\[[A-Z_]+\]$", "", text)
