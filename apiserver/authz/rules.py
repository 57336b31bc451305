"""RBAC rules."""

from __future__ import annotations

import heapq
from dataclasses import dataclass
from typing import TYPE_CHECKING

from apiserver.authz.attributes import Attributes

if TYPE_CHECKING:
    from steersman.rbac.v1 import PolicyRule

ALL = "*"
# Maximum number of values of a list in messages.
SHOWN_MAX = 5


@dataclass(frozen=True, slots=True)
class RbacRule:
    """A rule of a role, as the message PolicyRule."""

    verbs: frozenset[str]
    groups: frozenset[str] = frozenset()
    resources: frozenset[str] = frozenset()
    names: frozenset[str] = frozenset()
    paths: frozenset[str] = frozenset()

    def allows(self, attributes: Attributes) -> bool:
        """Return whether the rule allows a request."""
        if attributes.verb not in self.verbs and ALL not in self.verbs:
            return False
        if attributes.path:
            return any(_path_matches(path, attributes.path) for path in self.paths)
        return (
            (attributes.group in self.groups or ALL in self.groups)
            and self._matches_resource(attributes.full_resource, attributes.subresource)
            and (not self.names or attributes.name in self.names)
        )

    def _matches_resource(self, resource: str, subresource: str) -> bool:
        if resource in self.resources or ALL in self.resources:
            return True
        return bool(subresource) and f"{ALL}/{subresource}" in self.resources

    @property
    def size(self) -> int:
        """Number of values in all lists."""
        return sum(map(len, (self.verbs, self.groups, self.resources, self.names, self.paths)))

    def __str__(self) -> str:
        """Describe the rule for messages."""
        if self.paths:
            return f"{_shown(self.verbs)} {_shown(self.paths)}"
        groups = "" if self.groups == frozenset(("",)) else f" of group {_shown(self.groups)}"
        names = f" named {_shown(self.names)}" if self.names else ""
        return f"{_shown(self.verbs)} {_shown(self.resources)}{groups}{names}"


def _shown(values: frozenset[str]) -> str:
    shown = [value or '""' for value in heapq.nsmallest(SHOWN_MAX, values)]
    return ", ".join(shown) + (f" and {len(values) - SHOWN_MAX} more" if len(values) > SHOWN_MAX else "")


def _path_matches(pattern: str, path: str) -> bool:
    return pattern in (ALL, path) or (pattern.endswith(ALL) and path.startswith(pattern[:-1]))


EVERYTHING = (
    RbacRule(frozenset((ALL,)), frozenset((ALL,)), frozenset((ALL,))),
    RbacRule(frozenset((ALL,)), paths=frozenset((ALL,))),
)


def rule_of_message(message: PolicyRule) -> RbacRule:
    """Convert a PolicyRule."""
    return RbacRule(
        frozenset(message.verbs),
        frozenset(message.api_groups),
        frozenset(message.resources),
        frozenset(message.resource_names),
        frozenset(message.non_resource_urls),
    )
