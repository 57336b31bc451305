"""A request that is about to be carried out, as policies and webhooks see it."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from typing import TYPE_CHECKING, Any

from steersman.admission.v1.admission_request_pb2 import AdmissionRequest
from steersman.kinds import Kind

if TYPE_CHECKING:
    from steersman.core.v1 import Namespace

CREATE, UPDATE, DELETE, CONNECT = "CREATE", "UPDATE", "DELETE", "CONNECT"


@dataclass
class ReviewedRequest:
    """A request for one object.

    Attributes:
        kind: the kind of the resource.
        subresource: such as "status" or "exec"; empty: the object itself.
        operation: CREATE, UPDATE, DELETE or CONNECT.
        namespace: the namespace; empty: none.
        name: name of the object; empty: it will be generated.
        user: name of the user.
        groups: the user's groups.
        user_uid: the user's uid; may be empty.
        user_extra: further properties of the user.
        obj: the new object; None for DELETE; for CONNECT the first message of the stream.
        old: the stored object; None for CREATE and CONNECT.
        read_namespace: returns the namespace, or None for objects without one.
        dry_run: whether nothing will be stored.
        converted: the variables of expressions, which several policies share.
    """

    kind: Kind
    operation: str
    obj: Any | None
    old: Any | None = None
    subresource: str = ""
    namespace: str = ""
    name: str = ""
    user: str = ""
    groups: tuple[str, ...] = ()
    user_uid: str = ""
    user_extra: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    read_namespace: Callable[[], Namespace | None] = lambda: None
    dry_run: bool = False
    converted: dict[tuple[object, ...], Any] = field(default_factory=dict)

    @cached_property
    def namespace_object(self) -> Namespace | None:
        """The namespace; None for objects without one."""
        return self.read_namespace()

    @property
    def resource(self) -> str:
        """The resource as in rules, such as "pods/exec"."""
        return f"{self.kind.plural}/{self.subresource}" if self.subresource else self.kind.plural

    def message(self, uid: str = "") -> AdmissionRequest:
        """Return the request without its objects, as expressions and webhooks see it."""
        made = AdmissionRequest(
            uid=uid,
            sub_resource=self.subresource,
            name=self.name,
            namespace=self.namespace,
            operation=self.operation,
            dry_run=self.dry_run,
            request_sub_resource=self.subresource,
        )
        for kind in (made.kind, made.request_kind):
            kind.group, kind.version, kind.kind = self.kind.group, self.kind.version, self.kind.kind
        for resource in (made.resource, made.request_resource):
            resource.group, resource.version, resource.resource = self.kind.group, self.kind.version, self.kind.plural
        made.user_info.username, made.user_info.uid = self.user, self.user_uid
        made.user_info.groups.extend(self.groups)
        for name, values in self.user_extra.items():
            made.user_info.extra[name].items.extend(values)
        return made
