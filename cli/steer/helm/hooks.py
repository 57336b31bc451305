"""Hooks of a chart, and the order in which they run."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass

from steer.selection.resources import Target

HOOK, HOOK_WEIGHT, HOOK_DELETE_POLICY = "helm.sh/hook", "helm.sh/hook-weight", "helm.sh/hook-delete-policy"


@dataclass(frozen=True)
class Hook:
    """An object that a chart creates at certain moments.

    Attributes:
        target: the object.
        events: the moments, such as pre-install.
        weight: hooks of one moment run in the order of their weights.
        delete_policies: when the object is deleted.
    """

    target: Target
    events: frozenset[str]
    weight: int
    delete_policies: frozenset[str]


def in_order(targets: Iterable[Target], rank: Callable[[Target], int]) -> list[Hook]:
    """Return the hooks of annotated objects: by weight, then by the rank of their kind, then by name."""
    return sorted(map(_hook, targets), key=lambda hook: (hook.weight, rank(hook.target), hook.target.name))


def _hook(target: Target) -> Hook:
    annotations = target.manifest.metadata.annotations
    return Hook(
        target,
        events=_words(annotations[HOOK]),
        weight=_weight(annotations.get(HOOK_WEIGHT, "0")),
        delete_policies=_words(annotations.get(HOOK_DELETE_POLICY, "before-hook-creation")),
    )


def _words(text: str) -> frozenset[str]:
    return frozenset(word.strip() for word in text.split(",") if word.strip())


def _weight(text: str) -> int:
    try:
        return int(text)
    except ValueError:
        return 0
