"""`until.gone`, for which `wait` returns None and not the last version of the object."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from contextvars import ContextVar
from functools import cache, wraps

from steersman.resource import ResourceClient
from steersman.until import Until

# A condition may be part of a combined one, so it reports here that it held.
_was_gone = ContextVar("was_gone", default=False)


def gone() -> Until:
    """Return the condition that the object does not exist."""
    _extend_wait()
    return Until("gone", _is_gone)


def _is_gone(obj: object) -> bool:
    _was_gone.set(obj is None)
    return obj is None


@cache
def _extend_wait() -> None:
    """Let `wait` return None after this condition. Only a program that uses it pays for that."""
    todays: Callable[..., Awaitable[object]] = ResourceClient.wait

    @wraps(todays)
    async def wait(*arguments: object, **keywords: object) -> object:
        _was_gone.set(False)
        found = await todays(*arguments, **keywords)
        return None if _was_gone.get() else found

    ResourceClient.wait = wait  # type: ignore[assignment]
