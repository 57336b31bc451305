"""Bounds the time of an evaluation before it begins, because the engine cannot stop one.

The engine itself ends an evaluation after 10,000 iterations of loops. Within them an expression can still compare large
lists, search in long strings, or double a string with each step. So an upper bound of the work is calculated from the
syntax tree and the size of the values, in steps of about a nanosecond for each byte that is touched.

    object.spec.containers.all(c, c.name in object.metadata.finalizers)

The loop touches each container once, and may touch the finalizers once for each container: for an object of 4 KB that
is at most 10,000 times 4 KB. A larger object is measured first: with 5 containers it is 5 times. Only if the bound is
still too high, the evaluation is refused.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from google.protobuf.message import Message

from steersman.expression.v1.syntax_tree_pb2 import CheckedExpression, Node, Type
from steersman.rules.cel.field_names import EncodedMessage
from steersman.rules.cel.lowering import children

STEPS_MAX = 100_000_000
# Of all expressions about one object, which take about a second at most. Each evaluation costs some by itself.
BUDGET_STEPS, EVALUATION_STEPS = 1_000_000_000, 10_000
ITERATIONS_MAX = 10_000  # built into the engine
_RANGE_MAX, _RANGE_ELEMENT = 1_000_000, 300  # elements of lists.range(), and the cost of each
# Cost of a call of a function in Python, and of each byte that it converts.
_PYTHON_CALL, _PYTHON_BYTE = 5_000, 50
_SCALAR_BYTES = 8
_SCALAR_TYPES = frozenset({Type.PRIMITIVE_BOOL, Type.PRIMITIVE_INT, Type.PRIMITIVE_UINT, Type.PRIMITIVE_DOUBLE})
_DYNAMIC = Type()
_NODE = 20
UNLIMITED = 1 << 30
"""Values of this size do not exist."""

_SEARCHES = frozenset(
    {"contains", "indexOf", "lastIndexOf", "split", "matches", "sets.contains", "sets.intersects", "sets.equivalent"}
)
_COMPARISONS = frozenset({"_==_", "_!=_", "_<_", "_<=_", "_>_", "_>=_", "startsWith", "endsWith"})
_SORTS = frozenset({"sort", "distinct", "@sortByAssociatedKeys"})
_CHEAP = frozenset(
    {"_&&_", "_||_", "!_", "_?_:_", "_[_]", "_?._", "_[?_]", "size", "@not_strictly_false", "optional.of"}
    | {"optional.none", "hasValue", "value", "orValue", "or", "dyn", "type", "-_", "_-_", "_*_", "_/_", "_%_"}
)
_COPIES = frozenset(
    {
        "lowerAscii",
        "upperAscii",
        "trim",
        "substring",
        "charAt",
        "reverse",
        "slice",
        "flatten",
        "format",
        "first",
        "last",
    }
    | {"string", "int", "uint", "double", "bool", "bytes", "duration", "timestamp", "strings.quote"}
    | {"base64.encode", "base64.decode"}
)


@dataclass(frozen=True)
class Measure:
    """The size of the values of an evaluation.

    Attributes:
        size_bytes: size of all values together.
        elements_max: elements of the longest list or map.
    """

    size_bytes: int
    elements_max: int


_SMALL_OBJECT = Measure(2_000, 20)


class CostEstimate:
    """The upper bound of one expression's work.

    Attributes:
        safe_bytes: values of this size and less need no further look.
    """

    def __init__(self, expression: CheckedExpression) -> None:
        self._expression = expression
        self._by_size: dict[int, float] = {}
        self.safe_bytes = self._safe_bytes()

    def steps(self, measure: Measure) -> float:
        """Return the upper bound for values of a size."""
        estimator = _Estimator(self._expression.type_map, measure)
        estimator.visit(self._expression.expr, 1, {})
        return estimator.steps

    def steps_for_size(self, size_bytes: int) -> float:
        """Return an upper bound for all values of a size. It is higher than `steps`, and costs no time."""
        exponent = size_bytes.bit_length()
        if exponent not in self._by_size:
            self._by_size[exponent] = self.steps(Measure(1 << exponent, 1 << exponent))
        return self._by_size[exponent]

    @property
    def is_affordable(self) -> bool:
        """True if the expression is within the limit at least for small objects."""
        return self.steps(_SMALL_OBJECT) <= STEPS_MAX

    def _safe_bytes(self) -> int:
        # Most expressions end with the first size. The others need no exact answer.
        for exponent in range(30, 9, -2):
            if self.steps(Measure(1 << exponent, 1 << exponent)) <= STEPS_MAX:
                return 1 << exponent
        return 0


def size_of(values: Mapping[str, object]) -> int:
    """Return the approximate size of values in bytes."""
    return sum(_size(value) for value in values.values())


def measure(values: Mapping[str, object]) -> Measure:
    """Return size and longest list of values, by a walk through all of them."""
    return Measure(size_of(values), max((_longest(value) for value in values.values()), default=0))


def _size(value: object) -> int:
    if isinstance(value, EncodedMessage):
        return len(value.SerializePartialToString())
    if isinstance(value, Message):
        return value.ByteSize()
    if isinstance(value, (str, bytes)):
        return len(value)
    if isinstance(value, Mapping):
        return sum(_size(key) + _size(each) for key, each in value.items()) + _SCALAR_BYTES
    if isinstance(value, Sequence):
        return sum(map(_size, value)) + _SCALAR_BYTES
    return _SCALAR_BYTES


def _longest(value: object) -> int:
    if isinstance(value, EncodedMessage):
        value = value.decode()
    if isinstance(value, Message):
        return max((_longest(each) for _, each in value.ListFields()), default=0)
    if isinstance(value, (str, bytes)) or not isinstance(value, (Mapping, Sequence)):
        return 0
    inner = value.values() if isinstance(value, Mapping) else value
    return max(len(value), max((_longest(each) for each in inner), default=0))


@dataclass(frozen=True)
class _Size:
    """The size of a value in bytes: on average over the iterations of the loops around it, and at most."""

    mean: float
    most: float

    def __add__(self, other: _Size) -> _Size:
        return _Size(self.mean + other.mean, self.most + other.most)

    def times(self, factor: float) -> _Size:
        return _Size(self.mean * factor, self.most * factor)


_SCALAR = _Size(_SCALAR_BYTES, _SCALAR_BYTES)
_NOTHING = _Size(0, 0)


@dataclass(frozen=True)
class _Variable:
    """A variable of a loop; `key_of` is the number of keys if it goes through those of a map, each of them once."""

    size: _Size
    key_of: float = 0


class _Estimator:
    def __init__(self, types: Mapping[int, Type], measure: Measure) -> None:
        self._types = types
        self._given = _Size(measure.size_bytes, measure.size_bytes)
        self._longest = measure.elements_max
        self.steps = 0.0

    def visit(self, node: Node, times: float, variables: Mapping[str, _Variable]) -> _Size:
        """Add the steps of a node that is evaluated `times` times; return the size of its value."""
        kind = node.WhichOneof("kind")
        self.steps += _NODE * times
        if kind == "const_expr":
            length = len(node.const_expr.string_value) + len(node.const_expr.bytes_value)
            return _Size(length, length)
        if kind == "ident_expr":
            name = node.ident_expr.name
            size = variables[name].size if name in variables else self._given
        elif kind == "call_expr":
            size = self._call(node, times, variables)
        elif kind == "comprehension_expr":
            size = self._loop(node, times, variables)
        else:
            size = sum((self.visit(child, times, variables) for child in children(node)), _NOTHING)
        return _SCALAR if self._type(node).primitive in _SCALAR_TYPES else size

    def _type(self, node: Node) -> Type:
        return self._types.get(node.id, _DYNAMIC)

    def _call(self, node: Node, times: float, variables: Mapping[str, _Variable]) -> _Size:
        name, nodes = node.call_expr.function, list(children(node))
        arguments = [self.visit(child, times, variables) for child in nodes]
        total = sum(arguments, _NOTHING)
        if name == "_[_]" and nodes[1].ident_expr.name in variables:
            keys = variables[nodes[1].ident_expr.name].key_of
            return _Size(arguments[0].mean / max(keys, 1), arguments[0].most)
        if name in _CHEAP or (name == "@in" and self._type(nodes[1]).HasField("map_type")):
            return total
        touched, result = total.mean * 4, total
        if name in _COMPARISONS:
            touched = min(argument.mean for argument in arguments)
        elif name == "_+_":
            # A loop appends to its own result without copying it.
            is_append = nodes[0].ident_expr.name.startswith("@")
            touched = arguments[1].mean if is_append else total.mean
        elif name in _SEARCHES:
            wanted = max((argument.most for argument in arguments[1:]), default=0)
            touched = total.mean + arguments[0].mean * wanted / 32
        elif name in ("replace", "join"):
            inserted = arguments[-1].most if name == "join" or len(arguments) == 3 else arguments[2].most
            result = arguments[0].times(1 + inserted)
            touched = result.mean
        elif name == "lists.range":
            count = self._range(nodes[0])
            touched, result = count * _RANGE_ELEMENT, _Size(count, count)
        elif name in _SORTS:
            touched = total.mean * 40
        elif name not in _COPIES and name != "@in" and not name.startswith("math."):
            touched = _PYTHON_CALL + total.mean * _PYTHON_BYTE
        self.steps += times * touched
        return result

    def _range(self, node: Node) -> float:
        """Return how many numbers `lists.range()` makes at most."""
        if node.HasField("const_expr"):
            return min(max(node.const_expr.int64_value, 0), _RANGE_MAX)
        # The usual range is that of the indexes of a list.
        return min(self._longest, _RANGE_MAX) if node.call_expr.function == "size" else _RANGE_MAX

    def _loop(self, node: Node, times: float, variables: Mapping[str, _Variable]) -> _Size:
        loop = node.comprehension_expr
        whole = self.visit(loop.iter_range, times, variables)
        if loop.iter_range.HasField("list_expr"):
            iterations: float = len(loop.iter_range.list_expr.elements)
        else:
            # Variables of the expression itself can hold more elements than any value that came in.
            is_given = loop.iter_range.HasField("select_expr") or loop.iter_range.ident_expr.name not in (
                "",
                *variables,
            )
            iterations = min(self._longest if is_given else whole.most, ITERATIONS_MAX)
        first = self.visit(loop.accu_init, times, variables)
        repeated = min(times * iterations, ITERATIONS_MAX)
        # All elements together are as large as the list.
        element = _Size(whole.mean * times / max(repeated, 1), whole.most)
        keys = iterations if self._type(loop.iter_range).HasField("map_type") else 0
        inner = {**variables, loop.iter_var: _Variable(element, keys), loop.accu_var: _Variable(_NOTHING)}
        if loop.iter_var2:
            inner[loop.iter_var2] = _Variable(element)
        self.visit(loop.loop_condition, repeated, inner)
        added = self.visit(loop.loop_step, repeated, inner)
        result = first + _Size(added.mean * iterations, added.most * iterations)
        return self.visit(loop.result, times, {**variables, loop.accu_var: _Variable(result)})
