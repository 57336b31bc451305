"""The attributes of a request that authorization decides on."""

from __future__ import annotations

from typing import NamedTuple


class Attributes(NamedTuple):
    """The attributes of one request.

    Attributes:
        verb: RBAC verb such as "get"; "*": all verbs.
        resource: plural of the kind; empty for a path.
        group: API group of the kind; empty: the core group.
        subresource: such as "status"; empty: the object itself.
        namespace: the namespace; empty: all namespaces, or a cluster-scoped kind.
        name: name of the object; empty: all objects, or a name that is not known yet.
        node: the node whose pods are selected, or their certificate requests, ConfigMaps or Secrets; empty: none.
        path: the path of a non-resource request.
    """

    verb: str
    resource: str = ""
    group: str = ""
    subresource: str = ""
    namespace: str = ""
    name: str = ""
    node: str = ""
    path: str = ""

    @property
    def full_resource(self) -> str:
        """The resource as in RBAC rules, such as "pods/log"."""
        return f"{self.resource}/{self.subresource}" if self.subresource else self.resource

    @property
    def qualified(self) -> str:
        """The resource for messages, such as "deployments.apps/status"."""
        if self.path:
            return self.path
        resource = f"{self.resource}.{self.group}" if self.group else self.resource
        return f"{resource}/{self.subresource}" if self.subresource else resource

    @property
    def where(self) -> str:
        """The namespace for messages."""
        return f"in namespace {self.namespace!r}" if self.namespace else "in the whole cluster"
