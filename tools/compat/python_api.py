"""Names and signatures of the public Python modules, read and compared by griffe.

griffe reads source code, so it finds the lazy exports by their imports under `TYPE_CHECKING`. It cannot see whether
they exist at run time, nor the old names that `steersman.deprecated` installs. So those are added from that package's
tables, and `missing_at_run_time` imports every name of a module.
"""

from __future__ import annotations

import ast
import copy
import importlib
import re
import runpy
import warnings
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

import griffe

from tools.compat.surface import Surface, collect

PAGE = "docs/sdk/public-api.md"
TABLES = "sdk/steersman/deprecated/names.py"
_OPERATORS = re.compile(r"__(init|call|a?enter|a?exit|a?iter|len|contains|getitem|or|and)__")

Member = griffe.Object | griffe.Alias
Forms = Iterator[tuple[str, str]]


def public_modules(tree: Path) -> list[str]:
    """Return the modules in the last column of the first table of the page that lists them."""
    table = (tree / PAGE).read_text().partition("\n|")[2].partition("\n\n")[0]
    return re.findall(r"`([a-z_.]+)`", "".join(row.split("|")[-2] for row in table.splitlines()))


def read(tree: Path, modules: Iterable[str]) -> Surface:
    """Return the surface of modules, with the old names that the tree keeps. A missing module has no elements."""
    modules = sorted(modules)
    sources = _Sources(tree, {module.partition(".")[0] for module in modules})
    if (tree / TABLES).exists():
        sources.add_old_names(runpy.run_path(str(tree / TABLES)))
    return collect((f"python {name}", form) for module in modules for name, form in sources.describe(module))


def compare(old: str, new: str) -> Iterator[str]:
    """Yield the reasons why a program for one form of a name fails with another."""
    old_kind, _, old_rest = old.partition("(")
    new_kind, _, new_rest = new.partition("(")
    if old_kind == "value":
        return
    if old_kind != new_kind:
        yield f"was {old_kind}, is {new_kind}"
    elif old_kind == "class":
        lost = set(re.findall(r"\w+", old_rest)) - set(re.findall(r"\w+", new_rest))
        yield from (f"is no longer a {base}" for base in sorted(lost))
    elif old_rest:
        before, after = (griffe.visit("m", None, f"def f({rest}: ...") for rest in (old_rest, new_rest))
        for each in griffe.find_breaking_changes(before, after):
            yield f"{each.kind.value.lower()}: {(each.old_value or each.new_value).name}"


def missing_at_run_time(surface: Surface) -> list[str]:
    """Return the names of modules that the source declares, and that cannot be imported."""
    missing = []
    for element in surface:
        if match := re.fullmatch(r"python ([\w.]+):(\w+)", element):
            with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
                if not hasattr(importlib.import_module(match[1]), match[2]):
                    missing.append(element)
    return missing


class _Sources:
    """The packages of a tree."""

    def __init__(self, tree: Path, packages: set[str]) -> None:
        self._exports = _Exports()
        extensions = griffe.load_extensions(self._exports)
        loader = griffe.GriffeLoader(extensions=extensions, allow_inspection=False)
        loader.finder = _WithoutMessages([tree / "sdk", tree])
        for package in sorted(packages):
            with suppress(ModuleNotFoundError):
                loader.load(package, try_relative_path=False)
        self._modules = loader.modules_collection
        self._old_calls: dict[str, griffe.Function] = {}

    def add_old_names(self, tables: dict[str, Any]) -> None:
        """Add the names of `steersman.deprecated.names`, as that package does at run time."""
        for old in tables["MODULES"]:
            package, _, name = old.rpartition(".")
            self._modules[package].set_member(name, griffe.Module(name, filepath=Path(name)))
        adapters = {old: adapter for old, (adapter, _) in tables["ADAPTERS"].items()}
        for old, new in {**tables["RENAMED"], **adapters}.items():
            owner, name = re.split(r"[:.](?=\w+$)", old)
            self._add(self._find(owner), name, self._find(new if ":" in new else f"{owner}.{new}"))
        for old, new in tables["MODULES"].items():
            for member in self._exported(self._find(new)):
                if member.name not in self._find(old).members:
                    self._add(self._find(old), member.name, member)
        for name, (_, adapter, _) in tables["CALLS"].items():
            self._old_calls[self._find(name).path] = self._find(adapter)

    def _add(self, owner: griffe.Object, name: str, target: Member) -> None:
        owner.set_member(name, griffe.Alias(name, _final(target) or target.path))
        self._exports.names.setdefault(owner.path, set()).add(name)

    def _find(self, name: str) -> Any:
        """Return the object "module:Class.member"."""
        module, _, path = name.partition(":")
        found = self._modules[module]
        if found.is_alias:
            raise KeyError(name)
        for step in filter(None, path.split(".")):
            found = _final(member := found.all_members[step]) or member
        return found

    def describe(self, module: str) -> Forms:
        """Yield the names in a module with their forms."""
        try:
            found = self._find(module)
        except KeyError:
            return
        yield module, "module"
        for member in self._exported(found):
            yield from self._forms(f"{module}:{member.name}", member)

    def _exported(self, module: griffe.Module) -> list[Member]:
        declared = self._exports.names.get(module.path, set())
        return [
            # A submodule may have the name of a function that the package imports from it.
            griffe.Alias(name, module.imports.get(name, member.path), parent=module)
            if _is_submodule(member)
            else member
            for name, member in module.members.items()
            if name in declared or (not member.is_alias and not _is_submodule(member) and _is_public(member))
        ]

    def _forms(self, name: str, member: Member) -> Forms:
        found = _final(member)
        if isinstance(found, griffe.Function):
            yield name, _signature(found)
            if found.path in self._old_calls:
                yield name, _signature(self._old_calls[found.path])
        elif isinstance(found, griffe.Class):
            lineage = [found, *found.mro()]
            bases = {re.sub(r"\[.*|.*\.", "", str(base)) for each in lineage for base in each.bases}
            # Programs catch exceptions by their bases.
            is_exception = any(base.endswith(("Error", "Exception")) for base in bases)
            yield name, f"class({', '.join(sorted(bases))})" if is_exception else "class"
            if "NamedTuple" in bases:
                yield f"{name}.__init__", _tuple_signature(found)
            for key, inner in found.all_members.items():
                if not key.startswith("_") or _OPERATORS.fullmatch(key):
                    yield from self._forms(f"{name}.{key}", inner)
        else:
            yield name, "value"


def _final(member: Member) -> griffe.Object | None:
    """Return the object that a name stands for; None for one of a module that was not read."""
    try:
        return member.final_target if isinstance(member, griffe.Alias) else member
    except griffe.AliasResolutionError:
        return None


def _is_submodule(member: Member) -> bool:
    return isinstance(member, griffe.Module)


def _is_public(member: Member) -> bool:
    is_boilerplate = str(getattr(member, "value", "")).startswith(("TypeVar(", "get_logger(", "logging.getLogger("))
    return not member.name.startswith("_") and member.name != "TYPE_CHECKING" and not is_boilerplate


def _is_private(parameter: griffe.Parameter) -> bool:
    """Return whether it is that of a private field of a dataclass."""
    return parameter.name.startswith("_") and not parameter.required and "variadic" not in parameter.kind.value


def _signature(function: griffe.Function) -> str:
    parameters = [copy.copy(each) for each in function.parameters if not _is_private(each)]
    for each in parameters:
        each.annotation = None
        if each.kind in (griffe.ParameterKind.var_positional, griffe.ParameterKind.var_keyword):
            each.default = None
        elif each.default is not None:
            each.default = _literal(each.default)
    plain = griffe.Function("def", parameters=griffe.Parameters(*parameters)).signature()
    # An asynchronous generator is not awaited.
    is_awaited = "async" in function.labels and not str(function.returns).startswith(("AsyncGen", "AsyncIter"))
    return f"async {plain}" if is_awaited else plain


def _tuple_signature(named_tuple: griffe.Class) -> str:
    fields = [each for each in named_tuple.members.values() if isinstance(each, griffe.Attribute) and each.annotation]
    shown = [
        each.name + (f"={_literal(each.value)}" if each.value else "") for each in fields if each.labels != {"property"}
    ]
    return f"def(self, {', '.join(shown)})"


def _literal(default: object) -> str:
    """Return a default as text. The name of a constant is not part of the interface."""
    try:
        return repr(ast.literal_eval(str(default)))
    except (ValueError, SyntaxError):
        return "..."


class _WithoutMessages(griffe.ModuleFinder):
    """Leaves out generated messages, which `protos.py` compares. Reading them would take most of the time."""

    def submodules(self, module: griffe.Module) -> list[griffe.NamePartsAndPathType]:
        return [each for each in super().submodules(module) if not re.fullmatch(r"v\d\w*", each[1].parent.name)]


class _Exports(griffe.Extension):
    """Finds the imports that a module exports, by `__all__` or `import a as a`, and the names in `A, B = 1, 2`."""

    def __init__(self) -> None:
        self.names: dict[str, set[str]] = {}

    def on_module_instance(self, *, node: ast.AST | griffe.ObjectNode, mod: griffe.Module, **_: object) -> None:
        names = self.names.setdefault(mod.path, set())
        for each in _statements(node):
            if isinstance(each, ast.ImportFrom):
                names.update(alias.name for alias in each.names if alias.asname == alias.name)
            elif isinstance(each, ast.Assign) and isinstance(target := each.targets[0], ast.Tuple):
                each.targets = target.elts
            elif isinstance(each, ast.Assign) and getattr(each.targets[0], "id", "") == "__all__":
                names.update(part.value for part in ast.walk(each.value) if isinstance(part, ast.Constant))


def _statements(node: object) -> Iterator[ast.stmt]:
    """Yield the statements of a block, and of the blocks in it."""
    if isinstance(body := getattr(node, "body", None), list):
        for each in body:
            yield each
            yield from _statements(each)
