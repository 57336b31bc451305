"""Memoization by the content of a message.

The pods of a StatefulSet, a DaemonSet or an indexed Job differ in a few fields, and have the same containers.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import lru_cache, wraps
from typing import Concatenate, ParamSpec, TypeVar

from google.protobuf.message import Message

M = TypeVar("M", bound=Message)
P = ParamSpec("P")
T = TypeVar("T")

RESULTS_MAX, MESSAGE_BYTES_MAX = 256, 16_384


def by_content(function: Callable[Concatenate[M, P], T]) -> Callable[Concatenate[M, P], T]:
    """Remember the recent results of a function of a message and of hashable arguments.

    The function gets a copy of the message. Callers must not change a result.
    """

    def compute(kind: type[M], data: bytes, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return function(kind.FromString(data), *args, **kwargs)

    remembered: Callable[..., T] = lru_cache(RESULTS_MAX)(compute)

    @wraps(function)
    def call(message: M, /, *args: P.args, **kwargs: P.kwargs) -> T:
        data = message.SerializeToString()
        return (remembered if len(data) <= MESSAGE_BYTES_MAX else compute)(type(message), data, *args, **kwargs)

    return call
