"""`url("https://example.com/path")` and its methods."""

from __future__ import annotations

from urllib.parse import SplitResult, parse_qs, quote, urlsplit

from steersman.expression.v1.values_pb2 import Url
from steersman.rules.cel.functions import Function, T, function, message_type, method

_URL = message_type(Url)


def _split(text: str) -> SplitResult:
    """Parse an absolute URL or path.

    Raises:
        ValueError: the text is neither.
    """
    parts = urlsplit(text)
    _ = parts.port  # raises if it is no number
    is_absolute = bool(parts.scheme) or text.startswith("/")
    if not is_absolute or " " in text or any(ord(character) < 0x20 for character in text):
        raise ValueError(f"{text!r} is not an absolute URL or path")
    return parts


def is_url(text: str) -> bool:
    """Return whether a text is an absolute URL or path."""
    try:
        _split(text)
    except ValueError:
        return False
    return True


def _parse(text: str) -> Url:
    _split(text)
    return Url(text=text)


def _host(value: Url) -> str:
    return _split(value.text).netloc.rpartition("@")[2]


def _host_name(value: Url) -> str:
    host = _host(value)
    if host.startswith("["):
        return host[1:].partition("]")[0]
    return host.partition(":")[0]


def _port(value: Url) -> str:
    port = _split(value.text).port
    return "" if port is None else str(port)


FUNCTIONS: list[Function] = [
    function("url", _URL, T.STRING, impl=_parse),
    function("isURL", T.BOOL, T.STRING, impl=is_url),
    method("getScheme", T.STRING, _URL, impl=lambda value: _split(value.text).scheme),
    method("getHost", T.STRING, _URL, impl=_host),
    method("getHostname", T.STRING, _URL, impl=_host_name),
    method("getPort", T.STRING, _URL, impl=_port),
    method(
        "getEscapedPath", T.STRING, _URL, impl=lambda value: quote(_split(value.text).path, safe="/%:@!$&'()*+,;=~")
    ),
    method(
        "getQuery",
        T.Map(T.STRING, T.List(T.STRING)),
        _URL,
        impl=lambda value: parse_qs(_split(value.text).query, keep_blank_values=True),
    ),
]
