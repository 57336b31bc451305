"""Options of Ingresses, as annotations of ingress-nginx."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any
from urllib.parse import urlsplit

from addons.ingress.routing.cors import cors_rules
from addons.ingress.routing.source_ranges import EVERYWHERE, Network, networks

PREFIX = "nginx.ingress.kubernetes.io/"
SECONDS_MAX = 86400
URL_CHARACTERS_MAX = 2000
# Of responses. Less cannot be chosen, and more is not supported.
HEADER_BYTES_MAX = 16 * 1024
HOST = re.compile(r"(?=.{1,253}$)(?:\*\.)?[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*")
PROTOCOLS = ("HTTP", "HTTPS", "GRPC", "GRPCS")
# The spellings of Go's strconv.ParseBool.
_TRUE, _FALSE = ("true", "True", "TRUE", "t", "T", "1"), ("false", "False", "FALSE", "f", "F", "0")
# The variables of nginx that rewrites and redirects may use; lua/rewrites.lua replaces them.
_VARIABLE = re.compile(r"\$(?:[1-9]|(?:request_uri|uri|host|scheme|args|is_args)\b)")
# "/shop(/|$)(.*)" matches the same paths as the prefix "/shop".
_MARKED_PREFIX = re.compile(r"(/[-\w./~%]*?)\(/\|\$\)\(\.\*\)")


@dataclass(frozen=True)
class Options:
    """The options of an Ingress.

    Attributes:
        redirects_to_tls: redirect to https if there is a certificate.
        always_redirects: redirect to https even if there is none, because a proxy in front has it.
        protocol: how the pods are spoken to: one of `PROTOCOLS`.
        timeouts_s: seconds to connect, to send and to read.
        rewrites_to: replaces the path of requests; empty: they keep it.
        removes_prefix: requests lose the path of the rule.
        new_prefix: they get this one instead.
        target: the value of rewrite-target, which may name groups of the route's path; empty: none.
        forwarded_prefix: value of the header X-Forwarded-Prefix for rewritten requests; empty: none.
        redirect, redirect_status: address that all requests are sent to, and the status for it; empty: none.
        app_root: path that requests for "/" are sent to; empty: none.
        host: value of the header Host; empty: that of the request.
        uses_patterns: paths may be regular expressions.
        cors: other origins that may read responses, as JSON; empty: none.
        body_bytes_max: size of the largest request body; 0: any.
        allowed: networks from which requests may come; empty: all.
        denied: networks from which requests may not come.
        per_second, per_minute: requests that a client may send; 0: any number.
        password_secret: Secret with the users that have access; empty: everybody has.
        realm: what browsers show when they ask for the password.
        cookie: name of the cookie that keeps a client at its pod; empty: there is none.
        cookie_attributes: the attributes with which it is set.
    """

    redirects_to_tls: bool = True
    always_redirects: bool = False
    protocol: str = "HTTP"
    timeouts_s: tuple[float, float, float] = (5, 60, 60)
    rewrites_to: str = ""
    removes_prefix: bool = False
    new_prefix: str = ""
    redirect: str = ""
    redirect_status: int = 301
    app_root: str = ""
    host: str = ""
    uses_patterns: bool = False
    cors: str = ""
    body_bytes_max: int = 0
    allowed: tuple[Network, ...] = ()
    denied: tuple[Network, ...] = ()
    per_second: int = 0
    per_minute: int = 0
    password_secret: str = ""
    realm: str = "Authentication Required"
    cookie: str = ""
    cookie_attributes: str = ""
    target: str = ""
    forwarded_prefix: str = ""


def is_set(annotations: Mapping[str, str], name: str) -> bool:
    """Return whether a boolean annotation is true."""
    return annotations.get(f"{PREFIX}{name}") in _TRUE


def plain_path(path: str) -> tuple[str, bool]:
    """Return a path without a pattern that only marks its prefix, and whether it had one."""
    match = _MARKED_PREFIX.fullmatch(path)
    return (match[1], True) if match is not None else (path, False)


def aliases(annotations: Mapping[str, str]) -> tuple[str, ...]:
    """Return further hosts of an Ingress; none if one of them is invalid."""
    hosts = tuple(host.strip().lower() for host in annotations.get(f"{PREFIX}{_ALIAS}", "").split(",") if host.strip())
    return hosts if all(map(HOST.fullmatch, hosts)) else ()


def options(annotations: Mapping[str, str]) -> tuple[Options, list[str]]:
    """Return the options in annotations, and a description of each annotation that has no effect.

    If one that restricts the access is not supported, all requests are refused: its application relies on it.
    """
    found: dict[str, Any] = {}
    problems = []
    cors: dict[str, str] = {}
    cookie: dict[str, str] = {}
    is_closed = False
    for key, value in annotations.items():
        name = key.removeprefix(PREFIX)
        if name == key or name.partition("-")[0] == "canary":
            continue
        if name == "enable-cors" or name.startswith("cors-"):
            cors[name] = value
            continue
        read = _READERS.get(name)
        if name in _COOKIE:
            read = partial(_cookie_part, cookie, name)
        try:
            if read is None:
                raise ValueError("this annotation is not supported")
            found |= read(value)
        except ValueError as error:
            problems.append(f"{key}: {error}")
            if _RESTRICTING.fullmatch(name):
                problems[-1] += ", so all requests are refused"
                is_closed = True
    if f"{PREFIX}auth-type" in annotations and "password_secret" not in found and not is_closed:
        problems.append(f"{PREFIX}auth-type needs auth-secret, so all requests are refused")
        is_closed = True
    if is_closed:
        found["denied"] = EVERYWHERE
    found |= _redirect(found)
    if is_set(annotations, "enable-cors"):
        try:
            found["cors"] = _cors(cors)
        except ValueError as error:
            problems.append(f"{PREFIX}cors-...: {error}")
    if cookie.get("affinity"):
        found["cookie"] = cookie.get("session-cookie-name", "INGRESSCOOKIE")
        attributes = {
            attribute: cookie.get(name, default)
            for name, (attribute, _, default) in _COOKIE.items()
            if attribute and cookie.get(name, default)
        }
        found["cookie_attributes"] = "".join(f"; {attribute}={value}" for attribute, value in attributes.items())
        if is_set(annotations, "session-cookie-secure"):
            found["cookie_attributes"] += "; Secure"
    timeouts = [found.pop(name, default) for name, default in zip(_TIMEOUTS, Options.timeouts_s, strict=True)]
    return Options(timeouts_s=(timeouts[0], timeouts[1], timeouts[2]), **found), problems


def _value(field: str, is_valid: Callable[[str], object]) -> Callable[[str], dict[str, Any]]:
    """Return a reader that keeps valid values as they are."""

    def read(text: str) -> dict[str, Any]:
        if not is_valid(text):
            raise ValueError("this value is not supported")
        return {field: text}

    return read


def _only(value: str) -> Callable[[str], dict[str, Any]]:
    """Return a reader for an annotation of which one value is supported, and has no other effect."""

    def read(text: str) -> dict[str, Any]:
        if text != value:
            raise ValueError(f"only {value!r} is supported")
        return {}

    return read


def _flag(field: str) -> Callable[[str], dict[str, Any]]:
    read = _value(field, (*_TRUE, *_FALSE).__contains__)
    return lambda text: {field: read(text)[field] in _TRUE}


def _seconds(name: str) -> Callable[[str], dict[str, Any]]:
    read = _value(name, lambda text: re.fullmatch(r"[0-9]{1,5}", text) and 0 < int(text) <= SECONDS_MAX)
    return lambda text: {name: int(read(text)[name])}


def _rewrite(text: str) -> dict[str, Any]:
    is_path = re.fullmatch(r"[/$][-\w./~%:$?=&]{0,1000}", text, re.ASCII)
    return _value("target", lambda _: is_path or _is_url(text))(_with_known_variables(text))


def _with_known_variables(text: str) -> str:
    if "$" in _VARIABLE.sub("", text):
        raise ValueError("only the variables $1 to $9, $request_uri, $uri, $args, $is_args, $host and $scheme exist")
    return text


def _url(name: str) -> Callable[[str], dict[str, Any]]:
    return lambda text: _value(name, _is_url)(_with_known_variables(text))


def _status(name: str) -> Callable[[str], dict[str, Any]]:
    return _value(name, ("301", "302", "303", "307", "308").__contains__)


def _redirect(found: dict[str, Any]) -> dict[str, Any]:
    """Take the annotations for redirects out of `found`, and return their options. A temporal one wins."""
    chosen = {}
    for name, default in (("permanent-redirect", 301), ("temporal-redirect", 302)):
        url, status = found.pop(name, ""), found.pop(f"{name}-code", default)
        if url:
            chosen = {"redirect": url, "redirect_status": int(status)}
    return chosen


def _number(field: str) -> Callable[[str], dict[str, Any]]:
    read = _value(field, re.compile(r"[0-9]{1,7}").fullmatch)
    return lambda text: {field: int(read(text)[field])}


def _aliases(text: str) -> dict[str, Any]:
    if text.strip(", ") and not aliases({f"{PREFIX}{_ALIAS}": text}):
        raise ValueError("expected a comma-separated list of host names")
    return {}


def _cookie_part(parts: dict[str, str], name: str, text: str) -> dict[str, Any]:
    """Add a part of the cookie for affinity."""
    parts |= _value(name, re.compile(_COOKIE[name][1]).fullmatch)(text)
    return {}


def _size(text: str) -> int:
    found = re.fullmatch(r"([0-9]{1,9})([kmg]?)", text.lower())
    if found is None:
        raise ValueError("this value is not supported")
    return int(found[1]) << 10 * " kmg".index(found[2] or " ")


def _header_size(text: str) -> dict[str, Any]:
    if _size(text) > HEADER_BYTES_MAX:
        raise ValueError(f"response headers are limited to {HEADER_BYTES_MAX // 1024}k")
    return {}


def _cors(given: Mapping[str, str]) -> str:
    """Return the rules of the annotations for CORS, with the defaults of ingress-nginx."""

    def listed(name: str, default: str = "") -> list[str]:
        return [part.strip() for part in given.get(f"cors-{name}", default).split(",") if part.strip()]

    origins = listed("allow-origin", "*")
    has_credentials = given.get("cors-allow-credentials", "true") not in _FALSE
    return cors_rules(
        {
            "allowOrigins": origins,
            "allowMethods": listed("allow-methods", "GET,PUT,POST,DELETE,PATCH,OPTIONS"),
            "allowHeaders": listed("allow-headers", _CORS_HEADERS),
            "exposeHeaders": listed("expose-headers"),
            # Otherwise each site could read what its visitors may see. With ingress-nginx, browsers refuse this.
            "allowCredentials": has_credentials and "*" not in origins,
            "maxAge": given.get("cors-max-age", "1728000"),
        }
    )


_TIMEOUTS = ("proxy-connect-timeout", "proxy-send-timeout", "proxy-read-timeout")
_CORS_HEADERS = (
    "DNT,Keep-Alive,User-Agent,X-Requested-With,If-Modified-Since,Cache-Control,Content-Type,Range,Authorization"
)
_ALIAS = "server-alias"
# Annotations for affinity: the attribute of the cookie, the values, and the default.
_COOKIE = {
    "affinity": ("", "cookie", ""),
    # Few clients change their pod when the number of pods changes, in both modes.
    "affinity-mode": ("", "balanced|persistent", ""),
    "session-cookie-name": ("", r"[A-Za-z0-9_]{1,64}", ""),
    "session-cookie-path": ("Path", r"/[-\w./~%]{0,200}", "/"),
    "session-cookie-domain": ("Domain", r"[-\w.]{1,253}", ""),
    "session-cookie-max-age": ("Max-Age", r"[0-9]{1,9}", ""),
    "session-cookie-expires": ("Max-Age", r"[0-9]{1,9}", ""),
    "session-cookie-secure": ("", "|".join((*_TRUE, *_FALSE)), ""),
    "session-cookie-samesite": ("SameSite", "Lax|Strict|None", ""),
}
_RESTRICTING = re.compile(r"auth-.*|(?:white|allow|deny)list-source-range|satisfy")


def _is_path(text: str) -> bool:
    return re.fullmatch(r"/[-\w./~%]{0,1000}", text, re.ASCII) is not None


def _is_url(text: str) -> bool:
    try:
        parts = urlsplit(text.replace("$scheme", "http", 1))
    except ValueError:
        return False
    is_plain = len(text) <= URL_CHARACTERS_MAX and text.isascii() and text.isprintable()
    return parts.scheme in ("http", "https") and bool(parts.hostname) and is_plain


_READERS: Mapping[str, Callable[[str], dict[str, Any]]] = {
    **{name: _seconds(name) for name in _TIMEOUTS},
    "ssl-redirect": _flag("redirects_to_tls"),
    "force-ssl-redirect": _flag("always_redirects"),
    "use-regex": _flag("uses_patterns"),
    "backend-protocol": lambda text: _value("protocol", PROTOCOLS.__contains__)(text.strip().upper()),
    "rewrite-target": _rewrite,
    "app-root": _value("app_root", _is_path),
    "x-forwarded-prefix": _value("forwarded_prefix", re.compile(r"/(?:[-\w./~%]|\$[1-9]){0,500}", re.ASCII).fullmatch),
    **{name: _url(name) for name in ("permanent-redirect", "temporal-redirect")},
    **{name: _status(name) for name in ("permanent-redirect-code", "temporal-redirect-code")},
    "auth-type": _only("basic"),
    "auth-secret": _value("password_secret", re.compile(r"[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?").fullmatch),
    "auth-secret-type": _only("auth-file"),
    "auth-realm": _value("realm", re.compile(r"[-\w .,:()!?']{1,200}", re.ASCII).fullmatch),
    _ALIAS: _aliases,
    "limit-rps": _number("per_second"),
    "limit-rpm": _number("per_minute"),
    "upstream-vhost": _value("host", re.compile(r"[-\w.:]{1,253}").fullmatch),
    "proxy-body-size": lambda text: {"body_bytes_max": _size(text)},
    "proxy-buffer-size": _header_size,
    "whitelist-source-range": lambda text: {"allowed": networks(text)},
    "allowlist-source-range": lambda text: {"allowed": networks(text)},
    "denylist-source-range": lambda text: {"denied": networks(text)},
}
