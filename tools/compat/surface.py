"""The interface that programs can rely on, as a table that is stored as text."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator

Surface = dict[str, list[str]]
"""Elements ("metric apiserver_open_streams") with their forms. An element has several if it can be used in each."""

Comparison = Callable[[str, str], Iterator[str]]
"""Yields the reasons why programs for the first form of an element fail with the second."""


def collect(pairs: Iterable[tuple[str, str]]) -> Surface:
    """Return the surface with these elements and forms."""
    found: Surface = {}
    for element, form in pairs:
        if form not in found.setdefault(element, []):
            found[element].append(form)
    return found


def dump(surface: Surface) -> str:
    """Return a line for each form of each element."""
    return "".join(f"{element}\t{form}\n" for element in sorted(surface) for form in surface[element])


def parse(text: str) -> Surface:
    """Return the surface that `dump` wrote. Lines that begin with `#` are comments."""
    lines = (line.partition("\t") for line in text.splitlines() if not line.startswith("#"))
    return collect((element, form) for element, _, form in lines)


def breaks(released: Surface, current: Surface, comparisons: dict[str, Comparison]) -> dict[str, str]:
    """Return the released elements that no longer work, with the reasons.

    Args:
        released: the surface of a release.
        current: a later one.
        comparisons: by the first word of an element.
    """
    found = {}
    for element, forms in released.items():
        if element not in current:
            found[element] = "removed"
            continue
        compare = comparisons[element.partition(" ")[0]]
        for form in forms:
            if form not in current[element]:
                reasons = [list(compare(form, each)) for each in current[element]]
                if all(reasons):
                    found[element] = "; ".join(reasons[0])
    return found
