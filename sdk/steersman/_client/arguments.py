"""Arguments of a client's verbs: dictionaries as selectors and patches, and functions."""

from __future__ import annotations

import inspect
import json
import re
from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Any

from google.protobuf.message import Message

SelectorLike = str | Mapping[str, str]
PatchLike = bytes | str | Mapping[str, Any] | Sequence[Mapping[str, Any]]

# Characters with a meaning in selectors.
_OPERATORS = re.compile(r"[\s,=!<>()]")


def selector_text(selector: SelectorLike) -> str:
    """Return a selector as text: {"app": "web", "tier": "front"} is "app=web,tier=front".

    Raises:
        TypeError: a name or a value is no text.
        ValueError: it would mean something else in the text.
    """
    if isinstance(selector, str):
        return selector
    for word in (*selector, *selector.values()):
        if not isinstance(word, str):
            raise TypeError(f"selector: expected text, got {word!r}")
        if _OPERATORS.search(word):
            raise ValueError(f"selector: {word!r} is no name or value; write other selectors as text: 'app in (a,b)'")
    return ",".join(f"{name}={value}" for name, value in selector.items())


def patch_json(patch: PatchLike) -> bytes:
    """Return a patch as JSON. It may contain messages and their maps."""
    if isinstance(patch, bytes):
        return patch
    return patch.encode() if isinstance(patch, str) else json.dumps(patch, default=_json_of).encode()


def applied_part(obj: Message, subresource: str) -> dict[str, Any]:
    """Return the manifest that applies the status or the scale of an object."""
    from steersman.messages import codec

    data = codec.encode(obj)
    if subresource != "scale":
        return data
    return {"metadata": data.get("metadata"), "spec": {"replicas": data.get("spec", {}).get("replicas")}}


def _json_of(value: object) -> object:
    from steersman.messages import codec

    if isinstance(value, Message):
        return codec.encode_value(value)
    if isinstance(value, Mapping):
        return dict(value)
    if isinstance(value, Sequence):
        return list(value)
    if isinstance(value, datetime):
        return value.isoformat()
    raise TypeError(f"a patch cannot contain {value!r}")


def check_plain(function: object, what: str) -> None:
    """Refuse a function that would not run when it is called.

    Raises:
        TypeError: it is a coroutine function, or no function.
    """
    if not callable(function):
        raise TypeError(f"expected {what}, got {function!r:.80}")
    if inspect.iscoroutinefunction(function):
        name = getattr(function, "__qualname__", repr(function))
        raise TypeError(f"expected {what}; {name} is declared with `async def`, and would not run")
