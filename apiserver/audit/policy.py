"""Kubernetes' audit policy (audit.k8s.io/v1): which requests are logged, and in how much detail."""

from __future__ import annotations

from dataclasses import dataclass
from enum import IntEnum
from pathlib import Path

from steersman._yaml.text import SyntaxProblem, Unquoted, UnreadableText, load_file

from apiserver.authn.user import User
from apiserver.authz.attributes import Attributes


class AuditLevel(IntEnum):
    """Level of detail."""

    NONE = 0
    METADATA = 1
    REQUEST = 2
    REQUEST_RESPONSE = 3


LEVELS = {
    "None": AuditLevel.NONE,
    "Metadata": AuditLevel.METADATA,
    "Request": AuditLevel.REQUEST,
    "RequestResponse": AuditLevel.REQUEST_RESPONSE,
}
NAMES = {level: name for name, level in LEVELS.items()}
STARTED, COMPLETE = "ResponseStarted", "ResponseComplete"
STAGES = ("RequestReceived", STARTED, COMPLETE, "Panic")


class PolicyFileError(Exception):
    """The policy is invalid or cannot be read."""

    def __init__(self, path: Path, reason: str) -> None:
        super().__init__(f"cannot use the audit policy {path}: {reason}")
        self.path = path


@dataclass(frozen=True)
class ResourceRule:
    """Resources of one API group; without names of resources, all of the group."""

    group: str
    resources: frozenset[str] = frozenset()
    names: frozenset[str] = frozenset()

    def matches(self, attributes: Attributes) -> bool:
        """Return whether a request concerns one of the resources."""
        if self.group not in ("*", attributes.group) or (self.names and attributes.name not in self.names):
            return False
        if not self.resources:
            return True
        names = {"*", attributes.full_resource}
        if attributes.subresource:
            names |= {f"{attributes.resource}/*", f"*/{attributes.subresource}"}
        return bool(names & self.resources)


@dataclass(frozen=True)
class AuditRule:
    """One rule. Empty fields match every request.

    Attributes:
        level: level of detail for the matching requests.
        users: user names.
        groups: groups of users.
        verbs: RBAC verbs.
        resources: resources.
        namespaces: namespaces; "" matches cluster-scoped objects.
        omit_stages: stages that are not logged.
        omit_managed_fields: whether `managedFields` are left out of logged objects.
    """

    level: AuditLevel
    users: frozenset[str] = frozenset()
    groups: frozenset[str] = frozenset()
    verbs: frozenset[str] = frozenset()
    resources: tuple[ResourceRule, ...] = ()
    namespaces: frozenset[str] = frozenset()
    omit_stages: frozenset[str] = frozenset()
    omit_managed_fields: bool = False

    def matches(self, user: User | None, attributes: Attributes) -> bool:
        """Return whether the rule matches a request; `user` is None if the caller was not authenticated."""
        if self.users and (user is None or user.name not in self.users):
            return False
        if self.groups and (user is None or self.groups.isdisjoint(user.groups)):
            return False
        return (
            (not self.verbs or attributes.verb in self.verbs or "*" in self.verbs)
            and (not self.namespaces or attributes.namespace in self.namespaces)
            and (not self.resources or any(each.matches(attributes) for each in self.resources))
        )


_NO_LOGGING = AuditRule(AuditLevel.NONE)


@dataclass(frozen=True)
class AuditPolicy:
    """Rules in order. The first that matches decides; without a match, nothing is logged."""

    rules: tuple[AuditRule, ...] = ()

    def rule_for(self, user: User | None, attributes: Attributes) -> AuditRule:
        """Return the rule for a request."""
        return next((rule for rule in self.rules if rule.matches(user, attributes)), _NO_LOGGING)


def read_policy(path: Path) -> AuditPolicy:
    """Read a policy.

    Raises:
        PolicyFileError: the file cannot be read or is invalid.
    """
    try:
        document = load_file(path, Unquoted.PREFER_TEXT)
    except (OSError, SyntaxProblem, UnreadableText) as error:
        raise PolicyFileError(path, str(error)) from error
    if not isinstance(document, dict) or document.get("kind") != "Policy":
        raise PolicyFileError(path, "its kind is not Policy")
    rules = document.get("rules")
    if not isinstance(rules, list) or not rules:
        raise PolicyFileError(path, "rules must be a non-empty list")
    omitted = _names(path, "omitStages", document.get("omitStages"))
    omit_managed_fields = bool(document.get("omitManagedFields", False))
    return AuditPolicy(
        tuple(_rule(path, f"rules[{i}]", rule, omitted, omit_managed_fields) for i, rule in enumerate(rules))
    )


_KNOWN = frozenset(
    {
        "level",
        "users",
        "userGroups",
        "verbs",
        "resources",
        "namespaces",
        "nonResourceURLs",
        "omitStages",
        "omitManagedFields",
    }
)


def _rule(path: Path, at: str, given: object, omitted: frozenset[str], omit_managed_fields: bool) -> AuditRule:
    if not isinstance(given, dict) or given.get("level") not in LEVELS:
        raise PolicyFileError(path, f"{at}.level must be one of {', '.join(LEVELS)}")
    unknown = sorted(set(given) - _KNOWN)
    if unknown:
        raise PolicyFileError(path, f"{at}.{unknown[0]} is not a known field")
    resources: list[ResourceRule] = []
    for index, each in enumerate(given.get("resources") or ()):
        field = f"{at}.resources[{index}]"
        if not isinstance(each, dict):
            raise PolicyFileError(path, f"{field} must be a mapping with a group")
        resources.append(
            ResourceRule(
                str(each.get("group") or ""),
                _names(path, f"{field}.resources", each.get("resources")),
                _names(path, f"{field}.resourceNames", each.get("resourceNames")),
            )
        )
    if given.get("nonResourceURLs") and not resources:
        # This apiserver serves no URLs, so a rule for URLs only must match nothing.
        resources.append(ResourceRule("\0"))
    stages = _names(path, f"{at}.omitStages", given.get("omitStages")) | omitted
    if stages - set(STAGES):
        raise PolicyFileError(path, f"{at}.omitStages: {sorted(stages - set(STAGES))[0]!r} is not a stage")
    return AuditRule(
        LEVELS[given["level"]],
        _names(path, f"{at}.users", given.get("users")),
        _names(path, f"{at}.userGroups", given.get("userGroups")),
        _names(path, f"{at}.verbs", given.get("verbs")),
        tuple(resources),
        _names(path, f"{at}.namespaces", given.get("namespaces")),
        stages,
        bool(given.get("omitManagedFields", omit_managed_fields)),
    )


def _names(path: Path, at: str, given: object) -> frozenset[str]:
    if given is None:
        return frozenset()
    if not isinstance(given, list):
        raise PolicyFileError(path, f"{at} must be a list")
    return frozenset(map(str, given))
