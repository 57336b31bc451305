"""Keeps the programs of earlier releases working, with a DeprecationWarning that names today's form.

`names.py` lists the old names. A module that has some ends with `deprecated.install(__name__)`, and otherwise knows
nothing of them. They are added at run time, so type checkers and completion offer today's names only. The other
modules of this package are imported when an old name is used.
"""

# `import steersman` runs this module, so it imports nothing that Python has not loaded at its start.
from __future__ import annotations

import sys

from steersman.deprecated import names

TYPE_CHECKING = False
if TYPE_CHECKING:
    import argparse
    from collections.abc import Sequence
    from importlib.machinery import ModuleSpec

_installed: set[str] = set()


def install(module_name: str) -> None:
    """Add the old names to a module, and to its classes."""
    _installed.add(module_name)
    module, prefix = sys.modules[module_name], f"{module_name}:"
    paths = [name[len(prefix) :] for name in (*names.RENAMED, *names.ADAPTERS) if name.startswith(prefix)]
    members = [path for path in paths if "." in path]
    calls = [name[len(prefix) :] for name in names.CALLS if name.startswith(prefix)]
    if members or calls:
        from steersman.deprecated import classes

        classes.install(module, members, calls)
    old_names = {path for path in paths if "." not in path}
    old_names |= {old.rpartition(".")[2] for old in names.MODULES if old.rpartition(".")[0] == module_name}
    if not old_names:
        return
    todays = vars(module).get("__getattr__")

    def __getattr__(name: str) -> object:
        # Today's names come first: `steersman.finalizers` is an old module, and a current attribute.
        if todays is not None:
            try:
                return todays(name)
            except AttributeError:
                if name not in old_names:
                    raise
        if name not in old_names:
            raise AttributeError(f"module {module_name!r} has no attribute {name!r}")
        from steersman.deprecated import modules

        return modules.old_name(module_name, name)

    vars(module)["__getattr__"] = __getattr__


def add_flags(parser: argparse.ArgumentParser) -> None:
    """Add the old flags of a service to its parser. Its help does not show them."""
    from steersman.deprecated import flags

    flags.add(parser)


class _OldModuleFinder:
    """Finds old modules. Python asks it last, for a module that has no file."""

    @staticmethod
    def find_spec(name: str, path: Sequence[str] | None, target: object = None) -> ModuleSpec | None:
        if name in names.MOVED or name.startswith(tuple(f"{package}." for package in names.MOVED)):
            from steersman.deprecated import modules

            return modules.moved_spec(name)
        # A user's own package `scheduler` has none.
        if name not in names.MODULES or name.rpartition(".")[0] not in _installed:
            return None
        from steersman.deprecated import modules

        return modules.spec(name)


sys.meta_path.append(_OldModuleFinder)
