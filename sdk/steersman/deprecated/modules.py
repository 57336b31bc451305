"""Old modules, and old names in today's modules."""

from __future__ import annotations

import importlib
import importlib.util
import sys
from importlib.abc import Loader
from importlib.machinery import ModuleSpec
from pkgutil import resolve_name
from types import ModuleType

from steersman.deprecated.names import ADAPTERS, MODULES, MOVED, PUBLIC_FORMS, RENAMED
from steersman.deprecated.warning import warn, warn_renamed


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


def moved_spec(name: str) -> ModuleSpec | None:
    """Return the spec of a module of `MOVED`, or of one in such a package; None if today has no such module."""
    old = max((each for each in MOVED if f"{name}.".startswith(f"{each}.")), key=len)
    found = importlib.util.find_spec(MOVED[old] + name.removeprefix(old))
    if found is None:
        return None
    return ModuleSpec(name, _MovedModuleLoader(found.name), is_package=found.submodule_search_locations is not None)


class _MovedModuleLoader(Loader):
    def __init__(self, new_name: str) -> None:
        self._new_name = new_name

    def exec_module(self, module: ModuleType) -> None:
        if public := PUBLIC_FORMS.get(self._new_name):
            warn_renamed(module.__name__, public)
        else:
            warn(f"{module.__name__} is internal and deprecated; use only the modules in docs/sdk/public-api.md")
        new = importlib.import_module(self._new_name)
        if hasattr(new, "__path__"):
            # With the new package's path, Python would load its modules a second time.
            vars(module)["__getattr__"] = lambda attribute: getattr(new, attribute)
        else:
            sys.modules[module.__name__] = new


class _OldModuleLoader(Loader):
    def exec_module(self, module: ModuleType) -> None:
        name = module.__name__
        warn_renamed(name, PUBLIC_FORMS.get(MODULES[name], MODULES[name]))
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
