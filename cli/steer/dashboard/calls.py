"""The calls of a page over its WebSocket.

A browser opens few connections to a server, and a page has many streams, so all share one. Each message is JSON:

    page:    {"call": 7, "method": "Table", "request": {...}}      or   {"call": 7, "cancel": true}
    server:  {"call": 7, "response": {...}}, ..., {"call": 7, "end": true}   or   {"call": 7, "error": "..."}

Requests and responses are the messages of steersman.dashboard.v1.Dashboard in protobuf's JSON form. An error has
`"accessEnded": true` if the apiserver no longer accepts the credentials.
"""

from __future__ import annotations

import asyncio
import json
from collections.abc import AsyncIterable, Awaitable, Callable, Mapping
from contextlib import aclosing
from functools import partial
from typing import TYPE_CHECKING, Any
from weakref import WeakSet

from google.protobuf import json_format
from steersman import errors

from steer.dashboard.methods import Method
from steer.errors import describe_error

if TYPE_CHECKING:
    from google.protobuf.message import Message

CALLS_MAX = 50

Send = Callable[[str], Awaitable[None]]


async def serve(received: AsyncIterable[str | bytes], send: Send, methods: Mapping[str, Method]) -> None:
    """Serve the calls of a page until it is closed."""
    running: dict[int, asyncio.Task[None]] = {}
    cancellable: WeakSet[asyncio.Task[None]] = WeakSet()
    try:
        async for text in received:
            message = _parse(text)
            number = message.get("call") if message is not None else None
            if message is None or not isinstance(number, int):
                return
            if message.get("cancel"):
                if running.get(number) in cancellable:
                    running.pop(number).cancel()
                continue
            method = methods.get(str(message.get("method")))
            if number in running or len(running) >= CALLS_MAX or method is None:
                text = "unknown method" if method is None else f"more than {CALLS_MAX} calls at once"
                await send(json.dumps({"call": number, "error": text}))
                continue
            task = running[number] = asyncio.create_task(_call(number, method, message.get("request") or {}, send))
            task.add_done_callback(partial(_forget, running, number))
            if method.is_cancellable:
                cancellable.add(task)
    finally:
        for task in cancellable:
            task.cancel()
        await asyncio.gather(*running.values(), return_exceptions=True)


def _forget(running: dict[int, asyncio.Task[None]], number: int, _task: asyncio.Task[None]) -> None:
    running.pop(number, None)


def _parse(text: str | bytes) -> dict[str, Any] | None:
    try:
        message = json.loads(text)
    except (ValueError, RecursionError):
        return None
    return message if isinstance(message, dict) else None


async def _call(number: int, method: Method, data: Any, send: Send) -> None:
    async def respond(response: Message) -> None:
        await send(json.dumps({"call": number, "response": json_format.MessageToDict(response)}))

    try:
        request = json_format.ParseDict(data, method.request())
        if method.unary is not None:
            await respond(await method.unary(request))
        elif method.stream is not None:
            async with aclosing(method.stream(request)) as responses:  # type: ignore[type-var]
                async for response in responses:
                    await respond(response)
    except json_format.ParseError as error:
        await send(json.dumps({"call": number, "error": f"invalid request: {error}"}))
    except errors.Unauthenticated as error:
        await send(json.dumps({"call": number, "error": error.message, "accessEnded": True}))
    except ConnectionError:
        return
    except Exception as error:
        # Any error belongs to this call, not to the others of the page.
        lines, _ = describe_error(error)
        await send(json.dumps({"call": number, "error": "\n".join(lines)}))
    else:
        await send(json.dumps({"call": number, "end": True}))
