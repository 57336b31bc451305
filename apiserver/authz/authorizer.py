"""The authorizers in their order. A request is allowed if one of them allows it; none can deny."""

from __future__ import annotations

from apiserver import errors
from apiserver.authn.user import MASTERS, User
from apiserver.authz import node_authorizer
from apiserver.authz.attributes import Attributes
from apiserver.authz.graph import NodeGraph
from apiserver.authz.rule_resolver import RuleResolver
from apiserver.authz.rules import EVERYTHING, RbacRule


class Authorizer:
    """Allows everything for `system:masters`, to nodes what their pods need, and to all users what RBAC allows."""

    def __init__(self, resolver: RuleResolver, graph: NodeGraph) -> None:
        self.resolver = resolver
        self.graph = graph

    def decide(self, user: User, attributes: Attributes) -> str | None:
        """Return the reason why a request is allowed; None: it is not."""
        if MASTERS in user.groups:
            return f"group {MASTERS} may do everything"
        if user.node is not None and node_authorizer.authorize_node(user.node, attributes, self.graph):
            return "a node may do this for itself and its pods"
        return self.resolver.decide(user, attributes)

    def authorize(self, user: User, attributes: Attributes) -> str:
        """Return the reason why a request is allowed.

        Raises:
            Forbidden: it is not allowed.
        """
        reason = self.decide(user, attributes)
        if reason is None:
            why = f"no rule allows it {attributes.where}"
            if user.node is not None:
                why = f"no rule allows it, and no pod of node {user.node!r} needs it"
            raise errors.NoPermission(
                user.name,
                attributes.verb,
                attributes.qualified,
                why,
                namespace=attributes.namespace,
                name=attributes.name,
            )
        return reason

    def rules_for(self, user: User, namespace: str) -> tuple[RbacRule, ...]:
        """Return a user's RBAC rules in a namespace, without what the node authorizer allows."""
        if MASTERS in user.groups:
            return EVERYTHING
        return tuple(rule for rule, _ in self.resolver.rules_for(user, namespace))
