"""The rules of HTTPRoutes and GRPCRoutes as routes of the table."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple, TypeVar

from addons.ingress.routing.annotations import HOST, SECONDS_MAX, Options
from addons.ingress.routing.cors import cors_rules
from addons.ingress.routing.path_patterns import for_whole_paths
from addons.ingress.routing.routes import Backend, Route, Rule, owner_label
from addons.ingress.routing.routing_table import CHARACTERS_OF_A_ROUTE, PATH_CHARACTERS_MAX

Data = Mapping[str, Any]
T = TypeVar("T")
TEXT_CHARACTERS_MAX = 4096
_HEADER = re.compile(r"[A-Za-z0-9-]{1,256}")
_PATH = re.compile(r"/?[-\w./~!$&'()*+,;=:@]{0,1000}", re.ASCII)
_DURATION = re.compile(r"(?:[0-9]{1,5}(?:h|ms|m|s)){1,4}")
_UNITS_S = {"h": 3600.0, "m": 60.0, "s": 1.0, "ms": 0.001}
_REDIRECTS = (301, 302, 303, 307, 308)
# nginx sets these itself. Another length or encoding would let one request contain a second one.
_OWN_HEADERS = re.compile(
    r"host|connection|content-length|expect|keep-alive|proxy-.*|te|trailer|transfer-encoding|upgrade|x-real-ip"
    r"|x-forwarded-.*",
    re.IGNORECASE,
)


class RuleError(ValueError):
    """A rule has a part that is not supported.

    Attributes:
        reason: reason for the condition Accepted.
    """

    def __init__(self, text: str, reason: str = "UnsupportedValue") -> None:
        super().__init__(text)
        self.reason = reason


class _Match(NamedTuple):
    path: str
    is_exact: bool
    conditions: Data
    rank: tuple[int, int, int, int]
    pattern: str = ""


def routes_of(
    kind: str, namespace: str, name: str, rules: Sequence[Data], resolve: Callable[[Data], Backend | None]
) -> list[Route]:
    """Return the routes of an HTTPRoute or GRPCRoute.

    Args:
        kind: the kind.
        namespace, name: those of the object.
        rules: its rules.
        resolve: returns the backend of a reference; None if it does not exist, so that its share of the requests fails.

    Raises:
        RuleError: a rule is not supported.
    """
    found: list[Route] = []
    for index, rule in enumerate(rules):
        try:
            found += _routes_of_rule(kind, namespace, name, rule, resolve)
        except RuleError as error:
            raise RuleError(f"rules[{index}]: {error}", error.reason) from None
    return found


def _routes_of_rule(
    kind: str, namespace: str, name: str, rule: Data, resolve: Callable[[Data], Backend | None]
) -> Iterator[Route]:
    if rule.get("sessionPersistence") or rule.get("retry"):
        raise RuleError("sessionPersistence and retry are not supported")
    options, filters = _filters(kind, rule.get("filters", []))
    mirror = _mirror(filters, resolve)
    options |= {
        "redirects_to_tls": False,
        "protocol": "GRPC" if kind == "GRPCRoute" else "HTTP",
        "timeouts_s": _timeouts(rule.get("timeouts", {})),
    }
    if rule.get("timeouts"):
        filters["timed"] = True
    weighted = _backends(rule.get("backendRefs", []), resolve)
    backends = frozenset(backend for backend in (mirror, *(each for _, each in weighted)) if backend is not None)
    none = Backend(namespace, "", "")
    targets = [
        {
            "weight": weight,
            "backend": str(backend) if backend is not None else "",
            "owner": owner_label(name, backend or none),
        }
        for weight, backend in weighted or [(1, None)]
    ]
    read = _grpc_match if kind == "GRPCRoute" else _http_match
    for match in map(read, rule.get("matches") or [{}]):
        data = {**match.conditions, **filters, "targets": targets}
        cost = 1 + (len(str(data)) + len(options.get("cors", ""))) // CHARACTERS_OF_A_ROUTE
        made = Rule(data, backends, match.rank, cost)
        if match.pattern and "new_prefix" in options:
            raise RuleError("ReplacePrefixMatch needs a path of the type PathPrefix")
        chosen = Options(**options)
        yield Route(match.path, match.is_exact, none, name, chosen, has_tls=False, rule=made, pattern=match.pattern)


def _mirror(filters: dict[str, Any], resolve: Callable[[Data], Backend | None]) -> Backend | None:
    """Return the backend for copies of requests. If it does not exist, there are none."""
    given = filters.pop("mirror", None)
    backend = resolve(given["backendRef"]) if given is not None else None
    if backend is not None:
        fraction = given.get("fraction") or {"numerator": given.get("percent", 100)}
        share = fraction["numerator"] / (fraction.get("denominator") or 100)
        filters["mirror"] = {"backend": str(backend), "share": share}
    return backend


def _backends(
    references: Sequence[Data], resolve: Callable[[Data], Backend | None]
) -> list[tuple[int, Backend | None]]:
    found = []
    for reference in references:
        if reference.get("filters"):
            raise RuleError("filters of backendRefs are not supported")
        weight = reference.get("weight", 1)
        backend = resolve(reference)
        if weight > 0:
            found.append((weight, backend))
    return found


def _http_match(match: Data) -> _Match:
    path = match.get("path", {})
    kind, value = path.get("type", "PathPrefix"), path.get("value", "/")
    if kind not in ("Exact", "PathPrefix", "RegularExpression"):
        raise RuleError(f"paths of the type {kind} are not supported")
    pattern = _checked(for_whole_paths, value) if kind == "RegularExpression" else ""
    if not pattern and (not value.startswith("/") or len(value) > PATH_CHARACTERS_MAX):
        raise RuleError(f"a path must start with / and have at most {PATH_CHARACTERS_MAX} characters")
    conditions: dict[str, Any] = {}
    if match.get("method"):
        conditions["method"] = match["method"]
    parameters = [[each.get("name", ""), each.get("value", "")] for each in _exact(match, "queryParams")]
    if parameters:
        conditions["params"] = parameters
    headers = _headers(match)
    if headers:
        conditions["headers"] = headers
    is_exact = kind == "Exact"
    plain = value if is_exact or pattern else value.rstrip("/") or "/"
    rank = (0, -("method" in conditions), -len(headers), -len(parameters))
    return _Match(plain, is_exact, conditions, rank, pattern)


def _checked(read: Callable[[Any], T], value: Any) -> T:
    """Return the result of a function. Its ValueError becomes a RuleError."""
    try:
        return read(value)
    except ValueError as error:
        raise RuleError(str(error)) from error


def _grpc_match(match: Data) -> _Match:
    called = match.get("method", {})
    service, method = called.get("service", ""), called.get("method", "")
    if called.get("type", "Exact") != "Exact":
        raise RuleError("patterns for services and methods are not supported")
    if not re.fullmatch(r"[\w.]{0,1000}", service, re.ASCII) or not re.fullmatch(r"\w{0,1000}", method, re.ASCII):
        raise RuleError("invalid name of a gRPC service or method")
    conditions: dict[str, Any] = {}
    headers = _headers(match)
    if headers:
        conditions["headers"] = headers
    if method and not service:
        conditions["rpc"] = f"/{method}"
    path = f"/{service}/{method}" if service and method else f"/{service}"
    rank = (-len(method) if not service else 0, 0, -len(headers), 0)
    return _Match(path, bool(service and method), conditions, rank)


def _exact(match: Data, field: str) -> list[Data]:
    found: list[Data] = match.get(field, [])
    if any(each.get("type", "Exact") != "Exact" for each in found):
        raise RuleError(f"{field} with patterns are not supported")
    return found


def _headers(match: Data) -> list[list[str]]:
    """Return variables of nginx and their values. Of headers with the same name, only the first counts."""
    found: dict[str, str] = {}
    for each in _exact(match, "headers"):
        name = each.get("name", "")
        if not _HEADER.fullmatch(name):
            raise RuleError(f"invalid header name {name[:100]!r}")
        found.setdefault(f"http_{name.lower().replace('-', '_')}", each.get("value", ""))
    return [[name, value] for name, value in found.items()]


def _filters(kind: str, filters: Sequence[Data]) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return fields of `Options`, and what the router needs besides."""
    options: dict[str, Any] = {}
    found: dict[str, Any] = {}
    kinds = [each.get("type", "") for each in filters]
    if len({*kinds}) < len(kinds) or {"RequestRedirect", "URLRewrite"} <= {*kinds}:
        raise RuleError(
            "RequestRedirect and URLRewrite cannot be combined, and a filter cannot be repeated", "IncompatibleFilters"
        )
    for each in filters:
        match each.get("type", ""):
            case "RequestHeaderModifier":
                found["request"] = _changes(each.get("requestHeaderModifier", {}))
            case "ResponseHeaderModifier":
                found["response"] = _changes(each.get("responseHeaderModifier", {}))
            case "URLRewrite":
                options |= _rewrite(each.get("urlRewrite", {}))
            case "RequestRedirect":
                redirect = each.get("requestRedirect", {})
                options |= _rewrite(redirect)
                found["redirect"] = _redirect(redirect)
            case "RequestMirror" if kind == "HTTPRoute":
                found["mirror"] = each.get("requestMirror", {})
            case "CORS" if kind == "HTTPRoute":
                options["cors"] = _checked(cors_rules, each.get("cors", {}))
            case other:
                raise RuleError(f"the filter {other} is not supported")
    return options, found


def _changes(changes: Data) -> dict[str, Any]:
    """Return the changes of headers as the router reads them."""
    pairs = {
        verb: [[each.get("name", ""), each.get("value", "")] for each in changes.get(verb, [])]
        for verb in ("set", "add")
    }
    removed = list(changes.get("remove", []))
    for name in (*(name for each in pairs.values() for name, _ in each), *removed):
        if not _HEADER.fullmatch(name) or _OWN_HEADERS.fullmatch(name):
            raise RuleError(f"the header {name[:100]!r} cannot be changed")
    for _, value in (*pairs["set"], *pairs["add"]):
        if not (value.isascii() and value.isprintable() and len(value) <= TEXT_CHARACTERS_MAX):
            raise RuleError(f"header values are limited to {TEXT_CHARACTERS_MAX} printable characters")
    return {**pairs, "remove": removed}


def _rewrite(given: Data) -> dict[str, Any]:
    """Return the fields of `Options` for another host and path."""
    found: dict[str, Any] = {}
    host = given.get("hostname", "")
    if host:
        if not HOST.fullmatch(host) or host.startswith("*"):
            raise RuleError(f"invalid host name {host[:100]!r}")
        found["host"] = host
    path = given.get("path")
    if not path:
        return found
    kind = path.get("type", "")
    field = {"ReplaceFullPath": "replaceFullPath", "ReplacePrefixMatch": "replacePrefixMatch"}.get(kind)
    value = path.get(field, "")
    if field is None or not _PATH.fullmatch(value):
        raise RuleError(f"the path cannot be replaced by {value[:100]!r}")
    value = f"/{value.lstrip('/')}"
    if kind == "ReplaceFullPath":
        return {**found, "rewrites_to": value}
    return {**found, "removes_prefix": True, "new_prefix": value.rstrip("/")}


def _redirect(given: Data) -> dict[str, Any]:
    scheme, port, status = given.get("scheme", ""), given.get("port", 0), given.get("statusCode", 302)
    if scheme not in ("", "http", "https") or status not in _REDIRECTS:
        raise RuleError(f"a redirect must have the scheme http or https, and one of the codes {_REDIRECTS}")
    found = {"status": status}
    if scheme:
        found["scheme"] = scheme
    if port:
        found["port"] = port
    return found


def _timeouts(given: Data) -> tuple[float, float, float]:
    """Return the seconds to connect, to send and to read."""
    text = given.get("backendRequest") or given.get("request") or "0s"
    if not _DURATION.fullmatch(text):
        raise RuleError(f"invalid duration {text[:100]!r}; expected e.g. 30s")
    total = sum(int(number) * _UNITS_S[unit] for number, unit in re.findall(r"([0-9]+)(h|ms|m|s)", text))
    if "request" not in given and "backendRequest" not in given:
        return Options.timeouts_s
    seconds = min(total, SECONDS_MAX) or SECONDS_MAX
    return min(Options.timeouts_s[0], seconds), seconds, seconds
