"""The static type of objects in code that serves all kinds."""

from __future__ import annotations

from typing import TYPE_CHECKING

from google.protobuf.message import Message

if TYPE_CHECKING:
    from steersman.meta.v1 import ObjectMeta


class ApiObject(Message):
    """An object whose kind is known at run time only. No message class inherits from it."""

    metadata: ObjectMeta
