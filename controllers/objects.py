"""Objects as the event handlers of informers get them."""

from __future__ import annotations

from typing import TypeVar

from google.protobuf.message import Message

M = TypeVar("M", bound=Message)


def last_known(old: M | None, new: M | None) -> M:
    """Return the object after a change, or its last version if it was deleted."""
    obj = new if new is not None else old
    assert obj is not None
    return obj
