"""Closest matches for mistyped words."""

from __future__ import annotations

from collections.abc import Iterable


def closest(word: str, known: Iterable[str]) -> str | None:
    """Return the known word most similar to `word`; None if none is similar."""
    from difflib import get_close_matches

    by_lower = {one.lower(): one for one in known}
    lower = word.lower()
    if lower in by_lower:
        return by_lower[lower]
    close = get_close_matches(lower, by_lower, n=1, cutoff=0.6)
    if close:
        return by_lower[close[0]]
    begins = [one for one in by_lower if len(lower) > 1 and one.startswith(lower)]
    return by_lower[begins[0]] if len(begins) == 1 else None


def did_you_mean(word: str, known: Iterable[str]) -> str:
    """Return "; did you mean 'pods'?" to append to an error message, or ""."""
    found = closest(word, known)
    return f"; did you mean {found!r}?" if found else ""
