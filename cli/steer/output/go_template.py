"""Go templates for `-o go-template`, applied to the JSON form of objects.

    {{range .items}}{{.metadata.name}}{{"\\t"}}{{len .spec.containers}}{{"\\n"}}{{end}}

Supported: the actions `if`, `range`, `with` and `else`, variables, pipelines, parentheses, and the functions in
FUNCTIONS. Not supported: `define`, `template`, `block`, `break` and `continue`.
"""

from __future__ import annotations

import base64
import binascii
import json
import re
from collections import ChainMap
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

_ACTION = re.compile(r"\{\{(- )?\s*(/\*.*?\*/|(?:\"(?:\\.|[^\"\\])*\"|`[^`]*`|[^\"`}]|\}(?!\}))*?)\s*( -)?\}\}", re.S)
_TOKEN = re.compile(
    r"""\s*(?:(?P<string>"(?:\\.|[^"\\])*"|`[^`]*`)|(?P<number>-?\d+(?:\.\d+)?)|(?P<assign>:=|=)"""
    r"""|(?P<close>\)(?:\.\w+)*)|(?P<mark>[(|,])|(?P<chain>\$?[\w]*(?:\.[\w]+)+|\$\w*|\.)|(?P<word>[A-Za-z_]\w*))"""
)
_VERB = re.compile(r"%([-+ #0]*\d*(?:\.\d+)?)([a-zA-Z%])")
# An option among the variables, whose own names start with $.
_ALLOW_MISSING = "allow missing keys"


class GoTemplateError(ValueError):
    """A template is invalid, or does not fit the data."""


@dataclass(frozen=True)
class FieldChain:
    """A field path of the current value or of a variable: `.a.b`, `$x.a`."""

    variable: str
    names: tuple[str, ...]


@dataclass(frozen=True)
class Fields:
    """A field path of an expression in parentheses: `(index .items 0).a.b`."""

    of: Any
    names: tuple[str, ...]


@dataclass(frozen=True)
class TemplateLiteral:
    """A string, a number, true, false or nil."""

    value: Any


@dataclass(frozen=True)
class Call:
    """A function call."""

    name: str
    arguments: tuple[Any, ...]


@dataclass(frozen=True)
class Pipeline:
    """Commands connected by `|`, and the variables assigned the result.

    `declares` distinguishes `:=` from `=`, which assigns to a variable of an enclosing block.
    """

    commands: tuple[Any, ...]
    variables: tuple[str, ...] = ()
    declares: bool = True


@dataclass(frozen=True)
class Block:
    """An `if`, `range` or `with` action with its branches."""

    word: str
    pipeline: Pipeline
    body: Sequence[Any]
    otherwise: Sequence[Any] = field(default=())


Node = str | Pipeline | Block


def parse(text: str) -> Sequence[Node]:
    """Parse a template.

    Raises:
        GoTemplateError: the template is invalid.
    """
    nodes, rest = _nodes(_pieces(text), ())
    assert rest == "", "only the end of the text ends the outermost nodes"
    return nodes


def _pieces(text: str) -> Iterator[tuple[bool, str]]:
    """Yield text (False) and the content of actions (True)."""
    position, trims = 0, False
    for match in _ACTION.finditer(text):
        plain = text[position : match.start()]
        plain = plain.lstrip() if trims else plain
        yield False, plain.rstrip() if match[1] else plain
        if not match[2].startswith("/*"):
            yield True, match[2]
        position, trims = match.end(), bool(match[3])
    rest = text[position:]
    if "{{" in rest:
        raise GoTemplateError(f"{{{{ without }}}} at {rest[rest.index('{{') :][:30]!r}")
    yield False, rest.lstrip() if trims else rest


def _nodes(pieces: Iterator[tuple[bool, str]], ends: Sequence[str]) -> tuple[list[Node], str]:
    """Parse nodes up to `end`, `else` or the end of the text; also return what ended them."""
    nodes: list[Node] = []
    for is_action, piece in pieces:
        if not is_action:
            if piece:
                nodes.append(piece)
            continue
        word = piece.split(maxsplit=1)[0] if piece else ""
        if word in ("end", "else"):
            if not ends:
                raise GoTemplateError(f"{{{{{piece}}}}} without if, range or with")
            return nodes, piece
        if word in ("if", "range", "with"):
            nodes.append(_block(word, piece[len(word) :], pieces))
        elif word in ("define", "template", "block", "break", "continue"):
            raise GoTemplateError(f"{{{{{word}}}}} is not supported; consider -o jsonpath, or -o json with jq")
        else:
            nodes.append(_pipeline(piece))
    if ends:
        raise GoTemplateError("missing {{end}}")
    return nodes, ""


def _block(word: str, condition: str, pieces: Iterator[tuple[bool, str]]) -> Block:
    body, ended_by = _nodes(pieces, ("end",))
    otherwise: list[Node] = []
    if ended_by != "end":
        further = ended_by.removeprefix("else").strip()
        if further:
            inner, _, rest = further.partition(" ")
            otherwise = [_block(inner, rest, pieces)]
        else:
            otherwise, ended_by = _nodes(pieces, ("end",))
            if ended_by != "end":
                raise GoTemplateError("duplicate {{else}}")
    return Block(word, _pipeline(condition), body, otherwise)


class _Tokens:
    def __init__(self, text: str) -> None:
        self._text = text
        self._found: list[tuple[str, str]] = []
        position = 0
        while text[position:].strip():
            match = _TOKEN.match(text, position)
            if match is None or match.end() == position:
                raise GoTemplateError(f"unexpected {text[position:].strip()!r}")
            self._found.append((str(match.lastgroup), match[str(match.lastgroup)]))
            position = match.end()

    def peek(self) -> tuple[str, str]:
        return self._found[0] if self._found else ("", "")

    def take(self) -> tuple[str, str]:
        if not self._found:
            raise GoTemplateError(f"{{{{{self._text.strip()}}}}} is incomplete")
        return self._found.pop(0)

    def variables(self) -> tuple[tuple[str, ...], bool]:
        """Consume a leading `$x :=` or `$i, $x :=`; also return whether it declares the variables."""
        for count in (2, 4):
            head = self._found[:count]
            if len(head) == count and head[-1][0] == "assign":
                del self._found[:count]
                return tuple(text for kind, text in head if kind == "chain"), head[-1][1] == ":="
        return (), True


def _pipeline(text: str) -> Pipeline:
    tokens = _Tokens(text)
    variables, declares = tokens.variables()
    found = _commands(tokens)
    if tokens.peek()[1]:
        raise GoTemplateError(f"unexpected {tokens.peek()[1]!r} in {{{{{text.strip()}}}}}")
    return Pipeline(found, variables, declares)


def _commands(tokens: _Tokens) -> tuple[Any, ...]:
    commands = [_command(tokens)]
    while tokens.peek() == ("mark", "|"):
        tokens.take()
        commands.append(_command(tokens))
    return tuple(commands)


def _command(tokens: _Tokens) -> Any:
    operands = [_operand(tokens)]
    while tokens.peek()[0] not in ("", "close") and tokens.peek()[1] != "|":
        operands.append(_operand(tokens))
    first = operands[0]
    if isinstance(first, Call):
        return Call(first.name, tuple(operands[1:]))
    if len(operands) > 1:
        raise GoTemplateError("only functions take arguments")
    return first


def _operand(tokens: _Tokens) -> Any:
    kind, text = tokens.take()
    if kind == "string":
        return TemplateLiteral(text[1:-1] if text[0] == "`" else _unquoted(text))
    if kind == "number":
        return TemplateLiteral(float(text) if "." in text else int(text))
    if kind == "chain":
        variable, _, rest = text.partition(".")
        return FieldChain(variable, tuple(filter(None, rest.split("."))))
    if kind == "word":
        if text in ("true", "false", "nil"):
            return TemplateLiteral({"true": True, "false": False, "nil": None}[text])
        if text not in FUNCTIONS:
            raise GoTemplateError(f"unknown function {text!r}; available: {', '.join(sorted(FUNCTIONS))}")
        return Call(text, ())
    if text == "(":
        inner = Pipeline(_commands(tokens))
        end, fields = tokens.take()
        if end != "close":
            raise GoTemplateError("missing )")
        return Fields(inner, tuple(filter(None, fields[1:].split("."))))
    raise GoTemplateError(f"unexpected {text!r}")


def _unquoted(text: str) -> str:
    try:
        return str(json.loads(text, strict=False))
    except ValueError as error:
        raise GoTemplateError(f"{text} is not a string: {error}") from error


def render(nodes: Sequence[Node], data: object, *, allow_missing_keys: bool = True) -> str:
    """Apply a template to plain data.

    Raises:
        GoTemplateError: the template does not fit the data.
    """
    return "".join(_rendered(nodes, data, ChainMap({"$": data, _ALLOW_MISSING: allow_missing_keys})))


def _rendered(nodes: Sequence[Any], dot: Any, variables: ChainMap[str, Any]) -> Iterator[str]:
    for node in nodes:
        if isinstance(node, str):
            yield node
        elif isinstance(node, Pipeline):
            value = _value(node, dot, variables)
            if node.variables:
                name = node.variables[0]
                scope = variables if node.declares else next((m for m in variables.maps if name in m), variables)
                scope[name] = value
            else:
                yield _text(value)
        else:
            yield from _block_rendered(node, dot, variables)


def _block_rendered(block: Block, dot: Any, variables: ChainMap[str, Any]) -> Iterator[str]:
    value = _value(block.pipeline, dot, variables)
    inner = variables.new_child()
    if not _is_true(value):
        yield from _rendered(block.otherwise, dot, inner)
        return
    names = block.pipeline.variables
    if block.word != "range":
        inner.update(dict.fromkeys(names, value))
        yield from _rendered(block.body, value if block.word == "with" else dot, inner)
        return
    if isinstance(value, Mapping):
        items: Any = sorted(value.items())
    elif isinstance(value, list):
        items = enumerate(value)
    else:
        raise GoTemplateError(f"cannot range over {_text(value)!r}: not a list or map")
    for key, each in items:
        inner.update(zip(names, (key, each) if len(names) == 2 else (each,), strict=False))
        yield from _rendered(block.body, each, inner)


def _value(node: Any, dot: Any, variables: Mapping[str, Any]) -> Any:
    if isinstance(node, TemplateLiteral):
        return node.value
    if isinstance(node, FieldChain):
        if node.variable and node.variable not in variables:
            raise GoTemplateError(f"undefined variable {node.variable}")
        return _field(variables[node.variable] if node.variable else dot, node.names, variables)
    if isinstance(node, Fields):
        return _field(_value(node.of, dot, variables), node.names, variables)
    if isinstance(node, Pipeline):
        passed: tuple[Any, ...] = ()
        for command in node.commands:
            passed = (_called(command, dot, variables, passed),)
        return passed[0]
    return _called(node, dot, variables, ())


def _field(value: Any, names: Sequence[str], variables: Mapping[str, Any]) -> Any:
    for name in names:
        if value is None:
            return None
        if not isinstance(value, Mapping):
            raise GoTemplateError(f"{_text(value)[:40]!r} has no field {name!r}")
        if name not in value and not variables[_ALLOW_MISSING]:
            raise GoTemplateError(f"{name} is not found")
        value = value.get(name)
    return value


def _called(node: Any, dot: Any, variables: Mapping[str, Any], passed: tuple[Any, ...]) -> Any:
    if not isinstance(node, Call):
        if passed:
            raise GoTemplateError("only functions can follow |")
        return _value(node, dot, variables)
    arguments = [_value(each, dot, variables) for each in node.arguments]
    try:
        return FUNCTIONS[node.name](*arguments, *passed)
    except (TypeError, IndexError, ValueError) as error:
        raise GoTemplateError(f"{node.name}: {error}") from error


def _is_true(value: object) -> bool:
    return bool(value)


def _text(value: object) -> str:
    """Format a value as Go prints it."""
    if value is None:
        return "<no value>"
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, Mapping):
        return f"map[{' '.join(f'{key}:{_text(each)}' for key, each in sorted(value.items()))}]"
    if isinstance(value, list):
        return f"[{' '.join(map(_text, value))}]"
    return str(value)


def _index(value: Any, *keys: Any) -> Any:
    for key in keys:
        if value is None:
            return None
        value = value.get(key) if isinstance(value, Mapping) else value[key]
    return value


def _exists(value: Any, *keys: Any) -> bool:
    try:
        return _index(value, *keys) is not None
    except (IndexError, TypeError, KeyError):
        return False


def _printf(pattern: str, *arguments: Any) -> str:
    left = list(arguments)

    def written(match: re.Match[str]) -> str:
        flags, verb = match.groups()
        if verb == "%":
            return "%"
        if not left:
            raise ValueError(f"{pattern!r} has more verbs than there are arguments")
        value = left.pop(0)
        if verb in "vst":
            return f"%{flags}s" % _text(value)
        if verb == "q":
            return json.dumps(_text(value), ensure_ascii=False)
        if verb in "dxXofeg":
            return str(f"%{flags}{verb}" % value)
        raise ValueError(f"%{verb} is not supported")

    return _VERB.sub(written, pattern)


def _decoded(text: str) -> str:
    try:
        return base64.b64decode(text, validate=True).decode(errors="replace")
    except binascii.Error as error:
        raise ValueError(str(error)) from error


FUNCTIONS: dict[str, Callable[..., Any]] = {
    "and": lambda *values: next((each for each in values if not _is_true(each)), values[-1]),
    "base64decode": _decoded,
    "eq": lambda first, *others: any(first == each for each in others),
    "exists": _exists,
    "ge": lambda one, other: one >= other,
    "gt": lambda one, other: one > other,
    "index": _index,
    "le": lambda one, other: one <= other,
    "len": lambda value: len(value or ()),
    "lt": lambda one, other: one < other,
    "ne": lambda one, other: one != other,
    "not": lambda value: not _is_true(value),
    "or": lambda *values: next((each for each in values if _is_true(each)), values[-1]),
    "print": lambda *values: "".join(map(_text, values)),
    "printf": _printf,
    "println": lambda *values: " ".join(map(_text, values)) + "\n",
    "slice": lambda value, *bounds: value[slice(*bounds)] if len(bounds) > 1 else value[bounds[0] :],
}
