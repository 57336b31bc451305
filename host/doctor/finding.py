"""The result of a check."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass


@dataclass(frozen=True)
class Finding:
    """The result of one check.

    Attributes:
        check: name of the check.
        summary: the fact that holds if there is no failure and no warning.
        failures: problems that break the cluster, each with cause and remedy.
        warnings: problems that break a part of it, or may do so later.
    """

    check: str
    summary: str = ""
    failures: Sequence[str] = ()
    warnings: Sequence[str] = ()

    @property
    def line(self) -> str:
        """The finding as one line, which begins with ✓, ! or ✗."""
        mark = "✗" if self.failures else "!" if self.warnings else "✓"
        text = " | ".join((*self.failures, *self.warnings)) or self.summary
        # Messages come from nodes and programs, and may contain line breaks or a terminal's control characters.
        printable = "".join(each if each.isprintable() else " " for each in text)
        return f"{mark} {self.check}: {' '.join(printable.split())}"
