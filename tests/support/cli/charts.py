"""Charts that a test writes."""

from __future__ import annotations

from collections.abc import Callable

Chart = Callable[..., str]


def config_map(name: str, value: str = "1", annotations: str = "") -> str:
    """Return a ConfigMap as a YAML document."""
    return (
        f"---\napiVersion: v1\nkind: ConfigMap\nmetadata: {{name: {name}, annotations: {{{annotations}}}}}\n"
        f"data: {{x: '{value}'}}\n"
    )
