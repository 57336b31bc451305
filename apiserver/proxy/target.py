"""The server that a forwarded request is for, and the permission that the request needs.

The server reads the URL again. So a URL that it could read in another way is refused, or is sent in one spelling.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from urllib.parse import parse_qsl, unquote, urlencode

from steersman.rules import selectors

from apiserver import errors
from apiserver.authz.attributes import Attributes

_VERBS = {
    "GET": "get",
    "HEAD": "get",
    "OPTIONS": "get",
    "POST": "create",
    "PUT": "update",
    "PATCH": "patch",
    "DELETE": "delete",
}


@dataclass(frozen=True)
class AggregatedTarget:
    """A URL at the server of an APIService."""

    attributes: Attributes
    api_service: str
    url: str


@dataclass(frozen=True)
class PortTarget:
    """A URL at a pod or Service. `attributes` has its resource and namespace; `port` is a number, a name or empty."""

    attributes: Attributes
    name: str
    port: str
    is_tls: bool
    url: str


def parse(method: str, url: str) -> AggregatedTarget | PortTarget:
    """Return the target of a request. Raises BadRequest."""
    if method not in _VERBS:
        raise errors.BadRequest("method", f"{method!r} is not one of {', '.join(_VERBS)}")
    if not (url.isascii() and url.isprintable()) or " " in url or "#" in url:
        raise errors.BadRequest("url", "must be percent-encoded")
    path, mark, query = url.partition("?")
    match path.split("/"):
        case ["", "api", "v1", "namespaces", namespace, "pods" | "services" as resource, name, "proxy", *rest]:
            attributes = Attributes(_VERBS[method], resource, "", "proxy", *_segments((namespace, name)))
            return _of_port(attributes, f"/{'/'.join(rest)}{mark}{query}")
        case ["", *segments]:
            decoded = _segments(segments[:-1] if path.endswith("/") else segments)
            return _of_aggregated(method, path, decoded, parse_qsl(query, keep_blank_values=True))
    raise errors.BadRequest("url", "must begin with /")


def _segments(encoded: Sequence[str]) -> list[str]:
    decoded = [unquote(each) for each in encoded]
    if any(each in ("", ".", "..") or "/" in each for each in decoded):
        raise errors.BadRequest("url", "a segment of the path is empty, is '.' or '..', or has an encoded '/'")
    return decoded


def _of_port(attributes: Attributes, url: str) -> PortTarget:
    match attributes.name.split(":"):
        case [name]:
            return PortTarget(attributes, name, "", False, url)
        case [name, port]:
            return PortTarget(attributes, name, port, False, url)
        case ["" | "http" | "https" as scheme, name, port]:
            return PortTarget(attributes, name, port, scheme == "https", url)
    raise errors.BadRequest("url", f"invalid name {attributes.name!r}; expected [http:|https:]NAME[:PORT]")


def _of_aggregated(method: str, path: str, segments: list[str], query: list[tuple[str, str]]) -> AggregatedTarget:
    match segments:
        case ["apis", group, version] | ["openapi", "v3", "apis", group, version]:
            attributes = Attributes(method.lower(), path="/" + "/".join(segments))
        case ["apis", group, version, *rest]:
            # Servers take the first value of a repeated parameter.
            attributes = _attributes(_VERBS[method], group, rest, dict(reversed(query)))
        case _:
            raise errors.BadRequest("url", "the path leads to neither a pod, a Service nor an aggregated API")
    if "." in version:
        # It would name the APIService of another group than the one that is authorized.
        raise errors.ObjectNotFound("versions", version)
    return AggregatedTarget(attributes, f"{version}.{group}", f"{path}?{urlencode(query)}" if query else path)


def _attributes(verb: str, group: str, rest: list[str], query: dict[str, str]) -> Attributes:
    if rest[0] in ("watch", "proxy") and len(rest) > 1:
        verb, *rest = rest
    namespace = rest[1] if rest[0] == "namespaces" and len(rest) > 1 else ""
    if namespace and len(rest) > 2 and rest[2] not in ("status", "finalize"):
        rest = rest[2:]
    resource, name, subresource = (*rest, "", "")[:3]
    if not name and verb == "delete":
        verb = "deletecollection"
    elif not name and verb == "get":
        verb = "list" if query.get("watch", "false").lower() in ("false", "0") else "watch"
        name = _selected_name(query.get("fieldSelector", ""))
    return Attributes(verb, resource, group, subresource, namespace, name)


def _selected_name(selector: str) -> str:
    try:
        return selectors.parse_fields(selector, ("metadata.name", "metadata.namespace")).exact("metadata.name") or ""
    except selectors.SelectorError:
        return ""
