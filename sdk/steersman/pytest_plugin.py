"""A plugin for pytest, which loads it by itself: `assert found == wanted` shows the different lines of two objects."""

from __future__ import annotations

from difflib import unified_diff

# Lines of a difference; the longest objects have thousands.
LINES_MAX = 200


def pytest_assertrepr_compare(op: str, left: object, right: object) -> list[str] | None:
    """Return the explanation of a failed comparison; None for other values than two messages of a type."""
    # Importing protobuf here would slow down the tests of other projects.
    descriptor = getattr(type(left), "DESCRIPTOR", None)
    if op != "==" or type(left) is not type(right) or not getattr(descriptor, "full_name", "").startswith("steersman."):
        return None
    # pytest shows the first lines only, so there is one line of context, and no header.
    lines = [*unified_diff(str(left).splitlines(), str(right).splitlines(), n=1, lineterm="")][2:]
    shown = ["..." if line.startswith("@@") else line for line in lines]
    return [f"{type(left).__name__} == {type(right).__name__}", *shown[:LINES_MAX]]
