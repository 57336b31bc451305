"""Converts writes to requests as policies and webhooks see them."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from steersman.core.v1.namespace_pb2 import Namespace
from steersman.rules.admission import request as requests
from steersman.rules.admission.request import ReviewedRequest

from apiserver.admission.plugin import CONNECT, CREATE, DELETE, STATUS, UPDATE, WriteAttributes
from apiserver.authn.user import AUTHENTICATED, User
from apiserver.authz.attributes import Attributes
from apiserver.authz.authorizer import Authorizer
from apiserver.registry.registry import Registry

if TYPE_CHECKING:
    from steersman.rules.cel.functions.authorizer import AccessQuestion

OPERATIONS = {
    CREATE: requests.CREATE,
    UPDATE: requests.UPDATE,
    STATUS: requests.UPDATE,
    DELETE: requests.DELETE,
    CONNECT: requests.CONNECT,
}


def subresource_of(write: WriteAttributes) -> str:
    """Return the subresource of a write; empty: the object itself."""
    return "status" if write.operation == STATUS else write.subresource


def reviewed_request(write: WriteAttributes[Any], namespaces: Registry) -> ReviewedRequest:
    """Return the request of a write."""
    of_object = write.obj if write.operation == CONNECT else write.obj.metadata
    namespace = ""
    if write.kind.namespaced:
        namespace = of_object.namespace
    elif write.kind.qualified_plural == "namespaces":
        # As in Kubernetes, a namespace belongs to itself.
        namespace = of_object.name
    return ReviewedRequest(
        kind=write.kind,
        operation=OPERATIONS[write.operation],
        obj=None if write.operation == DELETE else write.obj,
        old=write.old,
        subresource=subresource_of(write),
        namespace=namespace,
        name=of_object.name,
        user=write.user.name,
        groups=write.user.groups,
        user_uid=write.user.uid,
        user_extra=dict(write.user.extra),
        read_namespace=lambda: _namespace(namespaces, namespace) if write.kind.namespaced else None,
        dry_run=write.dry_run,
    )


def _namespace(namespaces: Registry, name: str) -> Namespace | None:
    entry = namespaces.cache.get(namespaces.key("", name))
    return Namespace.FromString(entry.data) if entry is not None else None


def decider(authorizer: Authorizer, user: User) -> Callable[[AccessQuestion], str | None]:
    """Return what answers the questions of expressions to `authorizer`."""

    def decide(question: AccessQuestion) -> str | None:
        asking = user
        if question.service_account is not None:
            namespace, name = question.service_account
            groups = ("system:serviceaccounts", f"system:serviceaccounts:{namespace}", AUTHENTICATED)
            asking = User(f"system:serviceaccount:{namespace}:{name}", groups)
        attributes = Attributes(
            question.verb,
            question.resource,
            question.group,
            question.subresource,
            question.namespace,
            question.name,
            path=question.path,
        )
        return authorizer.decide(asking, attributes)

    return decide
