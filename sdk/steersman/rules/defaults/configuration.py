"""Defaults of Secrets."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from steersman.core.v1 import Secret


def secret(obj: Secret) -> None:
    """Set the type, and convert stringData to data."""
    obj.type = obj.type or "Opaque"
    for name, text in obj.string_data.items():
        obj.data[name] = text.encode()
    obj.ClearField("string_data")
