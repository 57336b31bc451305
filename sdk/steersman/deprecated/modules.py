"""Old modules, and old names in today's modules."""

from __future__ import annotations

import importlib
import sys
from importlib.abc import Loader
from importlib.machinery import ModuleSpec
from pkgutil import resolve_name
from types import ModuleType

from steersman.deprecated.names import ADAPTERS, MODULES, RENAMED
from steersman.deprecated.warning import warn_renamed


def old_name(module: str, name: str) -> object:
    """Warn, and return the object of an old name in a module."""
    if f"{module}.{name}" in MODULES:
        return importlib.import_module(f"{module}.{name}")
    old = f"{module}:{name}"
    target, advice = ADAPTERS.get(old) or (RENAMED[old], RENAMED[old])
    warn_renamed(old, advice)
    return resolve_name(target)


def spec(name: str) -> ModuleSpec:
    """Return the spec of an old module."""
    return ModuleSpec(name, _OldModuleLoader())


class _OldModuleLoader(Loader):
    def exec_module(self, module: ModuleType) -> None:
        name = module.__name__
        warn_renamed(name, MODULES[name])
        new = importlib.import_module(MODULES[name])
        old_names = [old.partition(":")[2] for old in (*RENAMED, *ADAPTERS) if old.startswith(f"{name}:")]
        if not old_names:
            # The same module, because the import also sets the attribute of the package: `steersman.finalizers`.
            sys.modules[name] = new
            return

        def __getattr__(attribute: str) -> object:
            if attribute in old_names:
                return old_name(name, attribute)
            if attribute.startswith("__") or not hasattr(new, attribute):
                raise AttributeError(f"module {name!r} has no attribute {attribute!r}")
            return getattr(new, attribute)

        public = [each for each in vars(new) if not each.startswith("_")]
        vars(module).update(__getattr__=__getattr__, __all__=[*public, *old_names])
