"""Rules of a schema in CEL: `x-kubernetes-validations`.

`self` is the value that the schema describes, as plain data (`rule_values.py`), so `has()` sees what a client sees.
`oldSelf` is its value before an update. Rules that use it are skipped for new values, unless they have
`optionalOldSelf`; elements of lists have an old value only if the list has keys.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import cache
from typing import TYPE_CHECKING, Any

from google.protobuf import duration_pb2, timestamp_pb2
from google.protobuf.message import Message

from steersman import kinds
from steersman.errors import FieldViolation
from steersman.messages import codec
from steersman.rules.cel.environment import (
    BOOL,
    DYNAMIC,
    STRING,
    Budget,
    BudgetExceeded,
    Environment,
    EvaluationError,
    Expression,
    ExpressionError,
    Values,
)
from steersman.rules.cel.field_names import FieldNames, identifier
from steersman.rules.crd_schema import rule_values
from steersman.rules.crd_schema.schema import LIST_TYPE, MAP_KEYS, VALIDATIONS, Schema, has_expressions

if TYPE_CHECKING:
    pass

_UNSET = object()
_OLD, _OLD_LISTED = "oldSelf", "oldSelf__listed"
# Errors for messages only: fields inside JSON, and comparisons of an integer with a double.
_VALID_FOR_PLAIN_DATA = ("RawExtension", "'(int, double)'", "'(double, int)'")
TOO_LONG = "the rules of the schema (x-kubernetes-validations) take too long for so many values: split the object"


@cache
def _names() -> FieldNames:
    """Return the message types, which all kinds share."""
    names = FieldNames()
    names.add(timestamp_pb2.DESCRIPTOR)
    names.add(duration_pb2.DESCRIPTOR)
    return names


@dataclass(frozen=True)
class _Rule:
    """One rule.

    Attributes:
        expression: the condition.
        message: text for people.
        message_expression: calculates the text; None: `message` is it.
        field: path of the field that the violation names, below the value.
        is_old_optional: `oldSelf` is an optional value, and the rule applies to new values too.
    """

    expression: Expression
    message: str
    message_expression: Expression | None
    field: str
    is_old_optional: bool


@dataclass(frozen=True)
class _Node:
    """A part of the schema that has rules, or contains such parts.

    Attributes:
        schema: the part.
        rules: the rules of the value itself.
        fields: the parts below it, by JSON name; "": the elements of a list or the values of a map.
    """

    schema: Schema
    rules: tuple[_Rule, ...]
    fields: Mapping[str, _Node]


class SchemaExpressions:
    """The rules of one schema."""

    def __init__(self, message: type[Message], schema: Schema, path: str = "") -> None:
        """Compile the rules.

        Args:
            message: message class of the objects.
            schema: the schema.
            path: path of the schema in the definition, for the errors.
        """
        self.violations: list[FieldViolation] = []
        self._root = self._node(message.DESCRIPTOR, schema, path)

    def _node(self, descriptor: Any, schema: Schema, path: str) -> _Node:
        """Compile a part of the schema. `descriptor` is its message type; None if it has none."""
        rules = [
            rule
            for index, data in enumerate(schema.get(VALIDATIONS) or ())
            if (rule := self._rule(descriptor, schema, data, f"{path}.{VALIDATIONS}[{index}]")) is not None
        ]
        fields: dict[str, _Node] = {}
        for name, inner in (schema.get("properties") or {}).items():
            if has_expressions(inner):
                fields[name] = self._node(_type_of(descriptor, name), inner, f"{path}.properties[{name}]")
        for name in ("items", "additionalProperties"):
            inner = schema.get(name)
            if isinstance(inner, Mapping) and has_expressions(inner):
                # The type of the elements is known where the list is a field.
                fields[""] = self._node(None, inner, f"{path}.{name}")
        return _Node(schema, tuple(rules), fields)

    def _rule(self, descriptor: Any, schema: Schema, data: Mapping[str, Any], path: str) -> _Rule | None:
        text, explanation = str(data.get("rule") or ""), str(data.get("messageExpression") or "")
        is_old_optional = data.get("optionalOldSelf") is True
        environment = _environment(is_old_optional)
        try:
            expression = environment.compile(text, returns=BOOL)
            shown = environment.compile(explanation, returns=STRING) if explanation else None
            if descriptor is not None and not is_old_optional and rule_values.has_types_of_message(schema):
                for each in filter(None, (text, explanation)):
                    _check_types(descriptor, each)
        except ExpressionError as error:
            self.violations.append(FieldViolation(f"{path}.rule", str(error)))
            return None
        message = str(data.get("message") or f"failed rule: {text}")
        return _Rule(expression, message, shown, str(data.get("fieldPath") or ""), is_old_optional)

    def check(self, new: Message, old: Message | None) -> list[FieldViolation]:
        """Return the violations of an object, which may replace another one."""
        found: list[FieldViolation] = []
        before = self._value(old) if old is not None else _UNSET
        try:
            found.extend(_check(self._root, self._value(new), before, (), Budget()))
        except BudgetExceeded:
            found.append(FieldViolation("", TOO_LONG))
        return found

    def _value(self, obj: Any) -> Any:
        content = type(obj)()
        content.CopyFrom(obj)
        content.ClearField("metadata")
        data = codec.encode(content)
        with suppress(kinds.UnknownKindError):
            kind = kinds.of(obj)
            data |= {"apiVersion": kind.api_version, "kind": kind.kind}
        # Rules see no other metadata, as in Kubernetes.
        names = {"name": obj.metadata.name, "generateName": obj.metadata.generate_name}
        data["metadata"] = {name: value for name, value in names.items() if value}
        return rule_values.converted(data, self._root.schema)


def _check_types(descriptor: Any, text: str) -> None:
    """Raise ExpressionError for misspelt fields and wrong types, which plain data would show only when it is used."""
    try:
        Environment(_names(), {"self": descriptor, _OLD: descriptor}).check_types(text)
    except ExpressionError as error:
        if not any(sign in str(error) for sign in _VALID_FOR_PLAIN_DATA):
            raise


@cache
def _environment(is_old_optional: bool) -> Environment:
    plain = Environment(_names(), {"self": DYNAMIC, _OLD: DYNAMIC})
    if not is_old_optional:
        return plain
    # The engine takes no optional values from Python, so the old value comes in a list of none or one.
    listed = Environment(_names(), {"self": DYNAMIC, _OLD_LISTED: DYNAMIC})
    optional = f"size({_OLD_LISTED}) > 0 ? optional.of({_OLD_LISTED}[0]) : optional.none()"
    return listed.define(_OLD, listed.compile(optional))


def _type_of(descriptor: Any, name: str) -> Any:
    """Return the message type of a field; None for scalars, lists, maps and JSON."""
    found = codec.field_named(descriptor, name) if descriptor is not None else None
    if found is None or found[1].is_repeated or found[1].message_type is None:
        return None
    return found[1].message_type if found[1].message_type.containing_type is not None else None


def _check(node: _Node, new: Any, old: Any, path: codec.Path, budget: Budget) -> Iterator[FieldViolation]:
    if new is None:
        return
    has_old = old is not _UNSET and old is not None
    # The rules of a value share its form for the engine.
    alone = Values(_names(), {"self": new})
    both = Values(_names(), {"self": new, _OLD: old}) if has_old else None
    for rule in node.rules:
        if rule.is_old_optional:
            listed = Values(_names(), {"self": new, _OLD_LISTED: [old] if has_old else []})
            yield from _evaluate(rule, listed, path, budget)
        elif _OLD not in rule.expression.variables:
            yield from _evaluate(rule, alone, path, budget)
        elif both is not None:
            yield from _evaluate(rule, both, path, budget)
    for name, inner in node.fields.items():
        for step, value, before in _below(node.schema, name, new, old):
            yield from _check(inner, value, before, (*path, step), budget)


def _below(schema: Schema, name: str, new: Any, old: Any) -> Iterator[tuple[str | int, Any, Any]]:
    """Yield a field of a value, or all its elements for the empty name: the step of the path, new and old value."""
    if isinstance(new, dict):
        known = old if isinstance(old, dict) else {}
        for step, key in [(name, identifier(name) or name)] if name else zip(new, new, strict=True):
            if key in new:
                yield step, new[key], known.get(key, _UNSET)
    elif isinstance(new, list) and not name:
        keys = schema.get(MAP_KEYS) if schema.get(LIST_TYPE) == "map" and isinstance(old, list) else None
        known = {_identity(item, keys): item for item in old} if keys else {}
        for index, item in enumerate(new):
            yield index, item, known.get(_identity(item, keys), _UNSET) if keys else _UNSET


def _identity(item: Any, keys: list[str]) -> str:
    values = [item.get(identifier(key) or key) for key in keys] if isinstance(item, dict) else None
    return json.dumps(values, default=str)


def _evaluate(rule: _Rule, values: Values, path: codec.Path, budget: Budget) -> Iterator[FieldViolation]:
    where = codec.show_path(path) + rule.field
    try:
        if rule.expression.evaluate(values, budget=budget) is True:
            return
    except BudgetExceeded:
        raise
    except EvaluationError as error:
        yield FieldViolation(where, f"rule {rule.expression.text!r} cannot be evaluated: {error}")
        return
    text = rule.message
    if rule.message_expression is not None:
        # If that fails, the fixed message takes its place, as in Kubernetes.
        with suppress(EvaluationError):
            text = str(rule.message_expression.evaluate(values, budget=budget)) or text
    yield FieldViolation(where, text)
