"""Objects as the event handlers of informers get them."""

from __future__ import annotations

from typing import TYPE_CHECKING, TypeVar

from google.protobuf.message import Message

if TYPE_CHECKING:
    from steersman.meta.v1 import ObjectMeta

M = TypeVar("M", bound=Message)


class ApiObject(Message):
    """The static type of an object whose kind is known at run time only. No message class inherits from it."""

    metadata: ObjectMeta


def last_known(old: M | None, new: M | None) -> M:
    """Return the object after a change, or its last version if it was deleted."""
    obj = new if new is not None else old
    assert obj is not None
    return obj
