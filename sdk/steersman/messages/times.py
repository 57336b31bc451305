"""Times compare with each other and with datetimes, and subtract from them.

    max(pods, key=lambda pod: pod.metadata.creation_timestamp)
    datetime.now(UTC) - pod.metadata.creation_timestamp > timedelta(hours=1)

protobuf subtracts datetimes without a time zone only. Datetimes without one are UTC, as protobuf's own are.
"""

from __future__ import annotations

import operator
from collections.abc import Callable
from datetime import UTC, datetime
from functools import cache
from typing import Any

from google.protobuf.timestamp_pb2 import Timestamp

from steersman.messages.display import extend_value


@cache
def extend() -> None:
    """Extend protobuf's Timestamp once."""
    message_class: Any = Timestamp
    extend_value(message_class)
    message_class.__eq__ = _compared(operator.eq, message_class.__eq__)
    # That of messages does not ask __eq__.
    message_class.__ne__ = object.__ne__
    for compare in (operator.lt, operator.le, operator.gt, operator.ge):
        setattr(message_class, f"__{compare.__name__}__", _compared(compare, lambda _self, _other: NotImplemented))
    original = message_class.__sub__
    message_class.__sub__ = lambda self, other: (
        _like(self, other) - other if isinstance(other, datetime) else original(self, other)
    )
    message_class.__rsub__ = lambda self, other: other - _like(self, other)


def _like(stamp: Timestamp, other: datetime) -> datetime:
    """Return the time as a datetime that can be compared with another one."""
    return stamp.ToDatetime(UTC if other.tzinfo is not None else None)


def _compared(compare: Callable[[Any, Any], Any], otherwise: Callable[[Any, Any], Any]) -> Callable[[Any, Any], Any]:
    def compared(self: Timestamp, other: object) -> Any:
        if isinstance(other, Timestamp):
            return compare((self.seconds, self.nanos), (other.seconds, other.nanos))
        return compare(_like(self, other), other) if isinstance(other, datetime) else otherwise(self, other)

    return compared
