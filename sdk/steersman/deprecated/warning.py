"""The DeprecationWarning, at the line of the user's program."""

from __future__ import annotations

import sys
import warnings

# Frames between the user's line and the warning.
_MACHINERY = ("steersman.deprecated.", "importlib.", "_frozen_importlib.", "_frozen_importlib_external.", "argparse.")


def warn(text: str) -> None:
    """Warn at the first caller outside of this package. Python shows it if that is the main program, or a test."""
    frame = sys._getframe(1)
    while frame.f_back is not None and f"{frame.f_globals.get('__name__')}.".startswith(_MACHINERY):
        frame = frame.f_back
    registry = frame.f_globals.setdefault("__warningregistry__", {})
    module = frame.f_globals.get("__name__", "<string>")
    warnings.warn_explicit(text, DeprecationWarning, frame.f_code.co_filename, frame.f_lineno, module, registry)


def warn_renamed(old: str, new: str) -> None:
    """Warn about a name; both may be written as in `names.py`."""
    warn(f"{old} is deprecated; use {new}".replace(":", "."))
