"""Which changes a user may see."""

from __future__ import annotations

from collections.abc import Callable

from steersman.history.v1.history_pb2 import Change

from apiserver.authn.user import User
from apiserver.authz.attributes import Attributes
from apiserver.authz.authorizer import Authorizer


class Visibility:
    """Decides for one request.

    A change needs the permission to list its kind. The permission for one name, such as a node has for the Secrets of
    its pods, does not reach into the past. Roles in a namespace do not reach an earlier namespace of the same name,
    which may have had other tenants.
    """

    def __init__(self, authorizer: Authorizer, user: User, namespace_uid: Callable[[str], str]) -> None:
        self._authorizer = authorizer
        self._user = user
        self._namespace_uid = namespace_uid
        self._decided: dict[tuple[str, str], bool] = {}

    def allows(self, change: Change) -> bool:
        """Return whether the user may see a change and its objects."""
        is_current = change.namespace_uid and change.namespace_uid == self._namespace_uid(change.namespace)
        key = (change.resource, change.namespace if is_current else "")
        if key not in self._decided:
            plural, _, group = change.resource.partition(".")
            attributes = Attributes("list", plural, group, namespace=key[1])
            self._decided[key] = self._authorizer.decide(self._user, attributes) is not None
        return self._decided[key]
