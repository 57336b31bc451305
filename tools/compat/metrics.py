"""Names, types and labels of the Prometheus metrics, read from the source.

A scrape would need running services, and shows no metric that has no sample yet. Many names are computed:

    for unit in ("bytes", "inodes"):
        Gauge(f"volume_{unit}", "Usage.", [*LABELS, "claim"])

So `_Reader` follows constants, loops and calls of helper functions. Any other value is `UNKNOWN`, and an `if` on one
takes both branches. A declaration whose name or labels stay unknown is an error, so that no metric goes unnoticed.
"""

from __future__ import annotations

import ast
import re
from collections import ChainMap
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tools.compat.surface import Surface, collect

UNKNOWN = object()
_LIBRARY = re.compile(r"prometheus_client\b.*\.(Counter|Gauge|Histogram|Summary|Info|Enum|StateSet)(MetricFamily)?")
# The metrics of objects are written without the library.
_SAMPLE = "controllers.kube_state.samples.Sample"
_DEPTH_MAX = 6

Scope = ChainMap[str, Any]


def read(tree: Path) -> Surface:
    """Return the metrics of a tree.

    Raises:
        SystemExit: the name or the labels of a metric cannot be read.
    """
    tops = [top for top in tree.iterdir() if top.name not in ("build", "tests", "tools") and top.name[0] != "."]
    texts = {path: path.read_text() for top in tops for path in sorted(top.rglob("*.py"))}
    reader = _Reader(
        {
            ".".join(path.relative_to(tree).with_suffix("").parts): ast.parse(text)
            for path, text in texts.items()
            if "prometheus_client" in text or "kube_state" in path.parts
        }
    )
    if unread := [f"{module}, line {call.lineno}" for call, module in reader.calls.items() if call not in reader.known]:
        raise SystemExit(f"cannot read the name or the labels of a metric; write them out: {'; '.join(unread)}")
    return collect(reader.found)


def compare(old: str, new: str) -> Iterator[str]:
    """Yield the reasons why a query for one form of a metric fails with another."""
    (old_type, *old_labels), (new_type, *new_labels) = old.split(), new.split()
    if old_type != new_type:
        yield f"was a {old_type}, is a {new_type}"
    yield from (f"has no label {label}" for label in old_labels if label not in new_labels)


@dataclass(frozen=True)
class _Imported:
    name: str


@dataclass(frozen=True)
class _Function:
    node: ast.FunctionDef | ast.AsyncFunctionDef
    scope: Scope


class _Reader:
    """Runs through modules, and through each of their functions.

    Attributes:
        found: the metrics with their forms.
        calls: the declarations, with their modules.
        known: the declarations that were read.
    """

    def __init__(self, modules: dict[str, ast.Module]) -> None:
        self.found: list[tuple[str, str]] = []
        self.calls: dict[ast.Call, str] = {}
        self.known: set[ast.Call] = set()
        self._modules = modules
        self._scopes: dict[str, Scope] = {}
        self._depth = 0
        for name in modules:
            self._module(name)

    def _module(self, name: str) -> Scope:
        if name not in self._scopes:
            self._scopes[name] = ChainMap({"__name__": name})
            self._body(self._modules[name].body, self._scopes[name])
        return self._scopes[name]

    def _body(self, body: list[ast.stmt], scope: Scope) -> None:
        """Run statements, then the functions that they define, with unknown arguments."""
        defined: list[_Function] = []
        for statement in body:
            self._run(statement, scope, defined)
        for function in defined:
            self._call(function, [], {})

    def _run(self, node: ast.AST, scope: Scope, defined: list[_Function]) -> None:
        match node:
            case ast.ImportFrom(module=str(module)):
                exported = self._module(module) if module in self._modules else {}
                for alias in node.names:
                    name = f"{module}.{alias.name}"
                    found = exported.get(alias.name, _Imported(name)) if name != _SAMPLE else _Imported(name)
                    scope[alias.asname or alias.name] = found
            case ast.Import():
                scope.update({alias.asname or alias.name: _Imported(alias.name) for alias in node.names})
            case ast.FunctionDef() | ast.AsyncFunctionDef():
                scope[node.name] = _Function(node, scope)
                defined.append(scope[node.name])
            case ast.ClassDef():
                scope[node.name] = _Imported(f"{scope['__name__']}.{node.name}")
                for statement in node.body:
                    self._run(statement, scope.new_child(), defined)
            case (
                ast.Assign(targets=[target, *_], value=value) | ast.AnnAssign(target=target, value=ast.expr() as value)
            ):
                _bind(target, self._value(value, scope), scope)
            case ast.For():
                for item in _items(self._value(node.iter, scope)):
                    _bind(node.target, item, scope)
                    for statement in node.body:
                        self._run(statement, scope, defined)
            case ast.If(test=ast.Compare() | ast.BoolOp()) if self._value(node.test, scope) is False:
                for statement in node.orelse:
                    self._run(statement, scope, defined)
            case ast.expr():
                self._value(node, scope)
            case _:
                for child in ast.iter_child_nodes(node):
                    self._run(child, scope, defined)

    def _value(self, node: ast.expr, scope: Scope) -> Any:
        match node:
            case ast.Constant():
                return node.value
            case ast.Name():
                return scope.get(node.id, UNKNOWN)
            case ast.FormattedValue() | ast.Starred():
                return self._value(node.value, scope)
            case ast.Attribute():
                owner = self._value(node.value, scope)
                return _Imported(f"{owner.name}.{node.attr}") if isinstance(owner, _Imported) else UNKNOWN
            case ast.JoinedStr():
                parts = [self._value(part, scope) for part in node.values]
                return "".join(parts) if all(isinstance(part, str) for part in parts) else UNKNOWN
            case ast.Tuple() | ast.List():
                values = [(isinstance(each, ast.Starred), self._value(each, scope)) for each in node.elts]
                return [item for is_starred, value in values for item in (_items(value) if is_starred else [value])]
            case ast.Dict():
                pairs: dict[Any, Any] = {}
                for key, value in zip(node.keys, [self._value(each, scope) for each in node.values], strict=True):
                    if key is not None:
                        pairs[_hashable(self._value(key, scope))] = value
                    else:
                        pairs |= value if isinstance(value, dict) else {UNKNOWN: UNKNOWN}
                return pairs
            case ast.Subscript():
                table, key = self._value(node.value, scope), self._value(node.slice, scope)
                return table.get(_hashable(key), UNKNOWN) if isinstance(table, dict) else UNKNOWN
            case ast.Compare(ops=[ast.Eq() | ast.NotEq() as operator]):
                left, right = self._value(node.left, scope), self._value(node.comparators[0], scope)
                return UNKNOWN if UNKNOWN in (left, right) else (left == right) == isinstance(operator, ast.Eq)
            case ast.BoolOp(op=ast.And()):
                return False if False in [self._value(each, scope) for each in node.values] else UNKNOWN
            case ast.IfExp():
                test, body, otherwise = (self._value(each, scope) for each in (node.test, node.body, node.orelse))
                return UNKNOWN if not isinstance(test, bool) else body if test else otherwise
            case ast.ListComp() | ast.GeneratorExp():
                return [self._value(node.elt, each) for each in self._loops(node.generators, scope)]
            case ast.DictComp():
                loops = self._loops(node.generators, scope)
                return {_hashable(self._value(node.key, each)): self._value(node.value, each) for each in loops}
            case ast.Call():
                return self._result(node, scope)
        for child in ast.iter_child_nodes(node):
            self._run(child, scope, [])
        return UNKNOWN

    def _loops(self, generators: list[ast.comprehension], scope: Scope) -> Iterator[Scope]:
        if not generators:
            yield scope
            return
        for item in _items(self._value(generators[0].iter, scope)):
            _bind(generators[0].target, item, inner := scope.new_child())
            yield from self._loops(generators[1:], inner)

    def _result(self, call: ast.Call, scope: Scope) -> Any:
        if isinstance(call.func, ast.Attribute) and isinstance(table := self._value(call.func.value, scope), dict):
            views = {"items": [[*pair] for pair in table.items()], "values": [*table.values()], "keys": [*table]}
            if call.func.attr in views:
                return views[call.func.attr]
        function = self._value(call.func, scope)
        arguments = [self._value(each, scope) for each in call.args]
        keywords = {each.arg: self._value(each.value, scope) for each in call.keywords}
        if isinstance(call.func, ast.Name) and call.func.id == "enumerate":
            return [[UNKNOWN, item] for item in _items(arguments[0])]
        if isinstance(function, _Function):
            self._call(function, arguments, keywords)
        elif function == _Imported(_SAMPLE):
            name, labels, *_ = [*arguments, UNKNOWN, UNKNOWN]
            self._declare(call, scope, "counter" if str(name).endswith("_total") else "gauge", name, labels)
        elif isinstance(function, _Imported) and (match := _LIBRARY.fullmatch(function.name)):
            positional = arguments[2] if len(arguments) > 2 and not match[2] else []
            labels = keywords.get("labels", keywords.get("labelnames", positional))
            parts = [keywords.get("namespace"), keywords.get("subsystem"), *arguments[:1], keywords.get("name")]
            name = UNKNOWN if UNKNOWN in parts else "_".join(filter(None, [*parts, keywords.get("unit")]))
            self._declare(call, scope, match[1].lower(), name, labels)
        return UNKNOWN

    def _call(self, function: _Function, arguments: list[Any], keywords: dict[str | None, Any]) -> None:
        if self._depth < _DEPTH_MAX:
            names = [each.arg for each in (*function.node.args.args, *function.node.args.kwonlyargs)]
            given = dict.fromkeys(names, UNKNOWN) | dict(zip(names, arguments, strict=False)) | keywords
            self._depth += 1
            self._body(function.node.body, function.scope.new_child(given))
            self._depth -= 1

    def _declare(self, call: ast.Call, scope: Scope, kind: str, name: Any, labels: Any) -> None:
        self.calls[call] = scope["__name__"]
        if name and all(isinstance(each, str) for each in (name, *_items(labels))):
            self.known.add(call)
            exposed = f"{name.removesuffix('_total')}_total" if kind == "counter" else name
            self.found.append((f"metric {exposed}", " ".join([kind, *sorted(labels)])))


def _items(value: Any) -> list[Any]:
    return [*value] if isinstance(value, list | dict) else [UNKNOWN]


def _hashable(key: Any) -> Any:
    return UNKNOWN if isinstance(key, list | dict) else key


def _bind(target: ast.expr, value: Any, scope: Scope) -> None:
    if isinstance(target, ast.Name):
        scope[target.id] = value
    elif isinstance(target, ast.Tuple):
        fits = isinstance(value, list) and len(value) == len(target.elts)
        for number, each in enumerate(target.elts):
            _bind(each, value[number] if fits else UNKNOWN, scope)
