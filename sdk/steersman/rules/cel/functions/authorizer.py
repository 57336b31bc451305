"""`authorizer.group("apps").resource("deployments").check("create").allowed()`."""

from __future__ import annotations

from collections.abc import Callable
from contextvars import ContextVar
from dataclasses import dataclass

from steersman.expression.v1.syntax_tree_pb2 import CheckedExpression
from steersman.expression.v1.values_pb2 import Authorizer, Decision, GroupCheck, PathCheck, ResourceCheck
from steersman.rules.cel.functions import Function, T, message_type, method

_AUTHORIZER, _PATH, _GROUP, _RESOURCE, _DECISION = map(
    message_type, (Authorizer, PathCheck, GroupCheck, ResourceCheck, Decision)
)


@dataclass(frozen=True)
class AccessQuestion:
    """An authorization check for a user.

    Attributes:
        verb: such as "create".
        service_account: namespace and name; None: the user who makes the request.
        path: the path of a non-resource request; empty for resources.
        group: API group.
        resource: plural of the kind.
        subresource: such as "status".
        namespace: the namespace; empty: all.
        name: name of the object; empty: all.
    """

    verb: str
    service_account: tuple[str, str] | None = None
    path: str = ""
    group: str = ""
    resource: str = ""
    subresource: str = ""
    namespace: str = ""
    name: str = ""


Decide = Callable[[AccessQuestion], str | None]
"""Returns the reason why something is allowed; None: it is not."""

decide: ContextVar[Decide] = ContextVar("decide")
"""The authorizer of the evaluation that runs."""


def is_asked_by(expression: CheckedExpression) -> bool:
    """Return whether an expression can ask the authorizer."""
    overloads = (name for each in expression.reference_map.values() for name in each.overload_id)
    return any(name.startswith("check_method_") for name in overloads)


def _account(user: Authorizer) -> tuple[str, str] | None:
    return (user.namespace, user.name) if user.name else None


def _decided(question: AccessQuestion) -> Decision:
    reason = decide.get()(question)
    return Decision(allowed=reason is not None, reason=reason or "")


def _check_resource(check: ResourceCheck, verb: str) -> Decision:
    return _decided(
        AccessQuestion(
            verb,
            _account(check.user),
            group=check.group,
            resource=check.resource,
            subresource=check.subresource,
            namespace=check.namespace,
            name=check.name,
        )
    )


def _with(field: str) -> Callable[[ResourceCheck, str], ResourceCheck]:
    def change(check: ResourceCheck, value: str) -> ResourceCheck:
        changed = ResourceCheck.FromString(check.SerializeToString())
        setattr(changed, field, value)
        return changed

    return change


def _user(check: Authorizer) -> Authorizer:
    # The engine's messages are of classes of its own.
    return Authorizer(namespace=check.namespace, name=check.name)


FUNCTIONS: list[Function] = [
    method(
        "serviceAccount",
        _AUTHORIZER,
        _AUTHORIZER,
        T.STRING,
        T.STRING,
        impl=lambda _, namespace, name: Authorizer(namespace=namespace, name=name),
    ),
    method("path", _PATH, _AUTHORIZER, T.STRING, impl=lambda user, path: PathCheck(user=_user(user), path=path)),
    method("group", _GROUP, _AUTHORIZER, T.STRING, impl=lambda user, name: GroupCheck(user=_user(user), group=name)),
    method(
        "resource",
        _RESOURCE,
        _GROUP,
        T.STRING,
        impl=lambda check, name: ResourceCheck(user=_user(check.user), group=check.group, resource=name),
    ),
    method("subresource", _RESOURCE, _RESOURCE, T.STRING, impl=_with("subresource")),
    method("namespace", _RESOURCE, _RESOURCE, T.STRING, impl=_with("namespace")),
    method("name", _RESOURCE, _RESOURCE, T.STRING, impl=_with("name")),
    # Rules of RBAC do not depend on selectors, so these do not change the answer.
    method(
        "fieldSelector", _RESOURCE, _RESOURCE, T.STRING, impl=lambda check, selector: _with("name")(check, check.name)
    ),
    method(
        "labelSelector", _RESOURCE, _RESOURCE, T.STRING, impl=lambda check, selector: _with("name")(check, check.name)
    ),
    method("check", _DECISION, _RESOURCE, T.STRING, impl=_check_resource),
    method(
        "check",
        _DECISION,
        _PATH,
        T.STRING,
        impl=lambda check, verb: _decided(AccessQuestion(verb, _account(check.user), path=check.path)),
    ),
    method("allowed", T.BOOL, _DECISION, impl=lambda decision: decision.allowed),
    method("reason", T.STRING, _DECISION, impl=lambda decision: decision.reason),
    method("errored", T.BOOL, _DECISION, impl=lambda decision: False),
    method("error", T.STRING, _DECISION, impl=lambda decision: ""),
]
