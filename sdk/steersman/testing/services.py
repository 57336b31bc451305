"""Loads the services of a control plane, even where the user's project has packages with their names.

With a package `controllers` of the user first on `sys.path`, ours is imported as `_steersman_controllers`. Services
never import each other, so only a service's imports of itself have to be redirected.
"""

from __future__ import annotations

import builtins
import importlib
import importlib.util
import sys
from collections.abc import Mapping, Sequence
from importlib import metadata
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from pathlib import Path
from types import ModuleType

from typing_extensions import override

PREFIX = "_steersman_"


def load(entry: metadata.EntryPoint) -> object:
    """Return the object of an entry point, from its own distribution."""
    package = entry.module.partition(".")[0]
    directory = _directory_of(entry, package)
    if directory is None or not _is_shadowed(package, directory):
        return entry.load()
    if PREFIX + package not in sys.modules:
        sys.meta_path.insert(0, _AliasFinder(package, directory))
    return getattr(importlib.import_module(PREFIX + entry.module), entry.attr)


def _directory_of(entry: metadata.EntryPoint, package: str) -> Path | None:
    """Return the directory of a package that the distribution's .pth file puts on `sys.path`."""
    for file in (entry.dist.files if entry.dist else None) or ():
        if file.suffix == ".pth":
            for line in file.read_text().splitlines():
                directory = Path(str(file.locate())).parent / line / package
                if directory.is_dir():
                    return directory
    return None


def _is_shadowed(package: str, directory: Path) -> bool:
    """Return whether `import package` gives something other than the package in this directory."""
    spec = importlib.util.find_spec(package)
    if spec is None or spec.origin is None:
        return True
    found = Path(spec.origin).parent
    # Another checkout of Steersman on PYTHONPATH is meant to win.
    return not (found.samefile(directory) or (found.parent / "sdk" / "steersman").is_dir())


class _AliasFinder:
    """Finds the modules of a package under its alias."""

    def __init__(self, package: str, directory: Path) -> None:
        self._package = package
        self._directory = directory

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        if name.partition(".")[0] != PREFIX + self._package:
            return None
        found = PathFinder.find_spec(name.removeprefix(PREFIX), path or [str(self._directory.parent)])
        if found is None or found.origin is None:
            return None
        return importlib.util.spec_from_file_location(name, found.origin, loader=_AliasLoader(name, found.origin))


class _AliasLoader(SourceFileLoader):
    """Runs a module whose imports of its own package lead to the alias."""

    @override
    def exec_module(self, module: ModuleType) -> None:
        vars(module)["__builtins__"] = {**vars(builtins), "__import__": self._import}
        super().exec_module(module)

    def _import(
        self,
        name: str,
        globals: Mapping[str, object] | None = None,
        locals: Mapping[str, object] | None = None,
        fromlist: Sequence[str] = (),
        level: int = 0,
    ) -> ModuleType:
        if level == 0 and PREFIX + name.partition(".")[0] == self.name.partition(".")[0]:
            name = PREFIX + name
        return builtins.__import__(name, globals, locals, fromlist, level)
