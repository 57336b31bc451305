"""Keeps a browser inside `proxy`: the redirects and links of a pod get the prefix under which it is reached."""

from __future__ import annotations

import re
from collections.abc import AsyncIterator

from component_base.http_client import ResponseStream

# A longer tag is passed on unchanged.
TAG_BYTES_MAX = 64 * 1024
_TAG = re.compile(rb"<[a-zA-Z][^<>]*>")
_BEFORE_PATH = rb"""\s(?:href|src|action|formaction|poster|cite|data|background)\s*=\s*["']?(?=/)(?!//|%s)"""


def rewritten(response: ResponseStream, prefix: str, host: str) -> ResponseStream:
    """Return a response whose absolute paths begin with a percent-encoded prefix. `host` is the pod's own name."""
    headers = [
        (name, _location(value, prefix, host) if name == "location" else value) for name, value in response.headers
    ]
    given = dict(headers)
    is_page = given.get("content-type", "").partition(";")[0].strip() == "text/html"
    if not is_page or "content-encoding" in given or "content-range" in given:
        return ResponseStream(response.status, headers, response.body)
    headers = [(name, value) for name, value in headers if name != "content-length"]
    return ResponseStream(response.status, headers, _page(response.body, prefix.encode()))


def _location(url: str, prefix: str, host: str) -> str:
    path = re.sub(rf"^https?://{re.escape(host)}(:\d+)?(?=/)", "", url)
    return prefix + path if path.startswith("/") and not path.startswith(("//", prefix)) else url


async def _page(body: AsyncIterator[bytes], prefix: bytes) -> AsyncIterator[bytes]:
    before_path = re.compile(_BEFORE_PATH % re.escape(prefix), re.IGNORECASE)
    unfinished = b""
    async for data in body:
        text = unfinished + data
        start = text.rfind(b"<")
        end = start if start > text.rfind(b">") and len(text) - start < TAG_BYTES_MAX else len(text)
        unfinished = text[end:]
        yield _TAG.sub(lambda tag: before_path.sub(lambda found: found[0] + prefix, tag[0]), text[:end])
    yield unfinished
