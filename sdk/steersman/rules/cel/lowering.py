"""Maps the fields of manifests to those of messages, in the syntax tree of a checked expression.

volumes[0].hostPath        volumes[0].volumeSource.hostPath
rollingUpdate.maxSurge     a number or a string, from the message IntOrString
object.?spec.?maxSurge     the same, as an optional value
has(spec.hosts)            also true for the `[]` of a custom resource, which is a note beside the field
format.uuid().validate(s)  an optional value, from a list of errors
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any

from google.protobuf.descriptor import FieldDescriptor

from steersman.expression.v1.syntax_tree_pb2 import CheckedExpression, Node, Type
from steersman.messages import exact_values
from steersman.messages.conversion import semantics
from steersman.rules.cel.errors import ExpressionError
from steersman.rules.cel.field_names import NOTES, STORED_SUFFIX, FieldNames, identifier
from steersman.rules.cel.functions import formats

_STRING_TYPE = 1  # of an IntOrString
_OPTIONAL_SELECT = "_?._"

# Kubernetes escapes words that CEL reserves. As names of fields CEL accepts these ones.
_ESCAPED = re.compile(
    r"""("(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*')|(?<=\.)__(as|break|const|continue|else|for|function|if|import|let|loop"""
    r"""|package|namespace|return|var|void|while)__(?!\w)"""
)


def without_escapes(text: str) -> str:
    """Return an expression with `self.__namespace__` as `self.namespace`; positions stay the same."""
    if "__" not in text:
        return text
    return _ESCAPED.sub(lambda found: found[1] or f"{found[2]}    ", text)


def children(node: Node) -> Iterator[Node]:
    """Return the nodes directly below a node."""
    match node.WhichOneof("kind"):
        case "select_expr":
            yield node.select_expr.operand
        case "call_expr":
            if node.call_expr.HasField("target"):
                yield node.call_expr.target
            yield from node.call_expr.args
        case "list_expr":
            yield from node.list_expr.elements
        case "struct_expr":
            for entry in node.struct_expr.entries:
                if entry.HasField("map_key"):
                    yield entry.map_key
                yield entry.value
        case "comprehension_expr":
            loop = node.comprehension_expr
            yield from (loop.iter_range, loop.accu_init, loop.loop_condition, loop.loop_step, loop.result)


def references(expression: CheckedExpression) -> frozenset[str]:
    """Return the names of the variables that an expression uses."""
    return frozenset(each.name for each in expression.reference_map.values() if each.name)


def lower(
    expression: CheckedExpression, names: FieldNames, definitions: Mapping[str, CheckedExpression] | None = None
) -> None:
    """Replace what the engine and the messages do not have, and the variables that have definitions."""
    _Lowering(expression, names, definitions or {}).visit(expression.expr)


class _Lowering:
    def __init__(
        self, expression: CheckedExpression, names: FieldNames, definitions: Mapping[str, CheckedExpression]
    ) -> None:
        self._expression = expression
        self._names = names
        self._definitions = definitions
        self._used = frozenset().union(*map(references, definitions.values()))
        self._next_id = 1 + max([*expression.type_map, *expression.reference_map, 0]) + 1_000_000

    def visit(self, node: Node) -> None:
        """Replace below a node, then at the node itself."""
        if node.HasField("comprehension_expr") and node.comprehension_expr.iter_var in self._used:
            # A definition that is put into the loop would mean the loop's variable.
            raise ExpressionError(f"the variable {node.comprehension_expr.iter_var!r} of a loop needs another name")
        for child in children(node):
            self.visit(child)
        if node.HasField("select_expr"):
            self._select(node)
        elif node.HasField("call_expr"):
            if node.call_expr.function == _OPTIONAL_SELECT:
                self._optional_select(node)
            elif node.call_expr.function == "validate":
                self._validate(node)
        elif node.HasField("struct_expr") and node.struct_expr.message_name:
            self._literal(node)
        elif node.HasField("ident_expr") and node.ident_expr.name in self._definitions:
            self._define(node, self._definitions[node.ident_expr.name])

    def _literal(self, node: Node) -> None:
        """Make a map of the literal of a message."""
        node.struct_expr.message_name = ""
        for entry in node.struct_expr.entries:
            entry.map_key.CopyFrom(self._new())
            entry.map_key.const_expr.string_value = entry.field_key.removesuffix(STORED_SUFFIX)
            entry.ClearField("field_key")

    def _define(self, node: Node, definition: CheckedExpression) -> None:
        """Replace a variable by its definition, whose nodes get new numbers."""
        copy = Node()
        copy.CopyFrom(definition.expr)
        numbers: dict[int, int] = {}
        pending = [copy]
        while pending:
            each = pending.pop()
            numbers[each.id] = each.id = self._new().id
            pending += children(each)
        for old, new in numbers.items():
            if old in definition.reference_map:
                self._expression.reference_map[new] = definition.reference_map[old]
            if old in definition.type_map:
                self._expression.type_map[new] = definition.type_map[old]
        node.CopyFrom(copy)

    def _select(self, node: Node) -> None:
        select = node.select_expr
        message, is_optional = self._message(select.operand)
        path, stored = self._field(message, select.field)
        self._go_through(select.operand, path)
        noted = self._names.noted_field(message, select.field)
        if noted is not None and select.test_only:
            node.CopyFrom(self._call("_||_", "logical_or", node, self._is_empty(select.operand, noted, is_optional)))
        elif noted is not None and is_optional:
            self._or_empty(node, select.operand, noted, is_optional)
        elif stored is not None:
            select.field = stored.name
            if not select.test_only:
                node.CopyFrom(self._plain_optional(node) if is_optional else self._plain(node))

    def _optional_select(self, node: Node) -> None:
        operand, field = node.call_expr.args
        message, is_optional = self._message(operand)
        path, stored = self._field(message, field.const_expr.string_value)
        self._go_through(operand, path)
        noted = self._names.noted_field(message, field.const_expr.string_value)
        if noted is not None:
            self._or_empty(node, operand, noted, is_optional)
        elif stored is not None:
            field.const_expr.string_value = stored.name
            node.CopyFrom(self._plain_optional(node))

    def _or_empty(self, node: Node, operand: Node, field: FieldDescriptor, is_optional: bool) -> None:
        """Give the optional value of a list or map a value if the document has `[]` or `{}`."""
        empty = self._new()
        is_map = field.message_type is not None and field.message_type.GetOptions().map_entry
        (empty.struct_expr if is_map else empty.list_expr).SetInParent()
        some = self._call("optional.of", "optional_of", empty)
        node.CopyFrom(self._call("_?_:_", "conditional", self._is_empty(operand, field, is_optional), some, node))

    def _is_empty(self, operand: Node, field: FieldDescriptor, is_optional: bool) -> Node:
        """Return the condition that the document has `[]` or `{}` in a field of a custom resource."""
        if is_optional:
            inside = self._is_empty(self._member("value", "optional_value", operand), field, False)
            return self._call("_&&_", "logical_and", self._member("hasValue", "optional_hasValue", operand), inside)
        notes, values, number, empty = (self._new() for _ in range(4))
        for select, name in ((notes, NOTES), (values, identifier(field.json_name))):
            select.select_expr.operand.CopyFrom(operand)
            select.select_expr.field = name
        number.const_expr.int64_value = field.number
        empty.const_expr.string_value = exact_values.EMPTY
        noted = self._call("_==_", "equals", self._call("_[_]", "index_map", notes, number), empty)
        has_note = self._call("@in", "in_map", number, notes)
        if semantics(field).always:
            says_empty = self._call("_||_", "logical_or", self._call("!_", "logical_not", has_note), noted)
        else:
            says_empty = self._call("_&&_", "logical_and", has_note, noted)
        values.select_expr.test_only = True
        has_no_values = self._call("!_", "logical_not", values)
        return self._call("_&&_", "logical_and", has_no_values, says_empty)

    def _validate(self, node: Node) -> None:
        call = node.call_expr
        errors = self._member(formats.ERRORS, formats.ERRORS, call.target)
        errors.call_expr.args.extend(call.args)
        zero = self._new()
        zero.const_expr.int64_value = 0
        is_valid = self._call("_==_", "equals", self._call("size", "size_list", errors), zero)
        none, some = self._call("optional.none", "optional_none"), self._call("optional.of", "optional_of", errors)
        node.CopyFrom(self._call("_?_:_", "conditional", is_valid, none, some))

    def _message(self, operand: Node) -> tuple[str, bool]:
        """Return the message type of a node, and whether its value is optional."""
        found = self._expression.type_map[operand.id] if operand.id in self._expression.type_map else Type()
        if found.abstract_type.name == "optional_type" and found.abstract_type.parameter_types:
            return found.abstract_type.parameter_types[0].message_type, True
        return found.message_type, False

    def _field(self, message: str, name: str) -> tuple[tuple[str, ...], FieldDescriptor | None]:
        """Return the inline fields that lead to a field, and the stored field if it is an IntOrString."""
        if not message or message.startswith("google."):
            return (), None
        path = self._names.inline_path(message, name)
        descriptor: Any = self._names.pool.FindMessageTypeByName(message)
        for part in path:
            descriptor = descriptor.fields_by_name[part].message_type
        return path, descriptor.fields_by_name.get(name + STORED_SUFFIX)

    def _go_through(self, operand: Node, path: tuple[str, ...]) -> None:
        for name in path:
            outer = self._new()
            outer.select_expr.operand.CopyFrom(operand)
            outer.select_expr.field = name
            operand.CopyFrom(outer)

    def _plain_optional(self, stored: Node) -> Node:
        """Return the number or the string of an optional IntOrString, as an optional value."""
        is_set = self._member("hasValue", "optional_hasValue", stored)
        some = self._call("optional.of", "optional_of", self._plain(self._member("value", "optional_value", stored)))
        return self._call("_?_:_", "conditional", is_set, some, self._call("optional.none", "optional_none"))

    def _plain(self, stored: Node) -> Node:
        """Return the number or the string of an IntOrString."""
        parts = []
        for name in ("type", "strVal", "intVal"):
            part = self._new()
            part.select_expr.operand.CopyFrom(stored)
            part.select_expr.field = name
            parts.append(part)
        one = self._new()
        one.const_expr.int64_value = _STRING_TYPE
        return self._call("_?_:_", "conditional", self._call("_==_", "equals", parts[0], one), parts[1], parts[2])

    def _call(self, function: str, overload: str, *arguments: Node) -> Node:
        node = self._new()
        node.call_expr.function = function
        node.call_expr.args.extend(arguments)
        self._expression.reference_map.get_or_create(node.id).overload_id.append(overload)
        return node

    def _member(self, function: str, overload: str, target: Node) -> Node:
        node = self._call(function, overload)
        node.call_expr.target.CopyFrom(target)
        return node

    def _new(self) -> Node:
        self._next_id += 1
        return Node(id=self._next_id)
