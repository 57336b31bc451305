"""The resource, object and subresource in the path of a request."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from addons.kube_api.encoding.status import NoSuchPath
from addons.kube_api.rest.resources import Groups, Resource


@dataclass(frozen=True)
class Target:
    """The subject of a request.

    Attributes:
        resource: the resource.
        namespace: empty for all namespaces, and for resources without one.
        name: empty for a collection.
        subresource: empty for the object itself.
        rest: the number of path segments after the subresource `proxy`.
        is_watch: the path has the deprecated prefix `watch/`.
    """

    resource: Resource
    namespace: str = ""
    name: str = ""
    subresource: str = ""
    rest: int = 0
    is_watch: bool = False


def parse(groups: Groups, path: Sequence[str]) -> Target:
    """Return the target of a path, given as its segments. Raises NoSuchPath."""
    match path:
        case ["api", version, *rest]:
            resources = groups[""].get(version, {})
        case ["apis", group, version, *rest] if group:
            resources = groups.get(group, {}).get(version, {})
        case _:
            raise NoSuchPath
    is_watch = rest[:1] == ["watch"]
    rest, namespace = rest[is_watch:], ""
    if len(rest) > 2 and rest[0] == "namespaces" and rest[2] not in ("status", "finalize"):
        namespace, rest = rest[1], rest[2:]
    plural, name, subresource = (*rest, "", "", "")[:3]
    resource = resources.get(plural)
    if resource is None or (subresource and (not name or subresource not in resource.subresources)):
        raise NoSuchPath
    if len(rest) > 3 and subresource != "proxy":
        raise NoSuchPath
    if (namespace and not resource.kind.namespaced) or (name and resource.kind.namespaced and not namespace):
        raise NoSuchPath
    return Target(resource, namespace, name, subresource, max(0, len(rest) - 3), is_watch)
