"""Service accounts, roles and role bindings."""

from __future__ import annotations

from collections.abc import Sequence

from steersman import kinds

from steer.errors import USAGE, CommandError
from steer.generators import Data, base, commas, pairs

RBAC = "rbac.authorization.k8s.io"
API = f"{RBAC}/v1"


def service_account(name: str) -> Data:
    """Return a ServiceAccount."""
    return base("v1", "ServiceAccount", name)


def resource(word: str) -> tuple[str, str]:
    """Parse `pods`, `deploy/scale`, `deployments.apps` or `widgets.example.com` to (group, resource[/subresource]).

    Raises:
        UnknownKindError: the kind is unknown and no group is given.
    """
    name, slash, part = word.partition("/")
    if name == "*":
        return "*", name + slash + part
    try:
        kind = kinds.by_name(name)
    except kinds.UnknownKindError:
        plural, dot, group = name.partition(".")
        if not dot:
            raise
        return group, plural + slash + part
    return kind.group, kind.plural + slash + part


def rules(verbs: Sequence[str], resources: Sequence[str], names: Sequence[str], urls: Sequence[str] = ()) -> list[Data]:
    """Return the rules of a role: one per API group, and one for non-resource URLs.

    Raises:
        CommandError: verbs or resources are missing.
    """
    verbs, urls, names = commas(verbs), commas(urls), commas(names)
    if not verbs:
        raise CommandError("--verb is required, as in --verb get,list", USAGE)
    if "*" in verbs:
        verbs = ["*"]
    found = [resource(word) for word in commas(resources)]
    if not found and not urls:
        raise CommandError("--resource is required, as in --resource pods,deployments.apps", USAGE)
    if names and not found:
        raise CommandError("--resource-name requires --resource", USAGE)
    groups: dict[str, list[str]] = {}
    for group, word in found:
        groups.setdefault(group, []).append(word)
    named = {"resourceNames": names} if names else {}
    made = [{"verbs": verbs, "apiGroups": [group], "resources": words, **named} for group, words in groups.items()]
    if urls:
        made.append({"verbs": verbs, "nonResourceURLs": urls})
    return made


def role(name: str, allowed: list[Data]) -> Data:
    """Return a Role."""
    return base(API, "Role", name) | {"rules": allowed}


def cluster_role(name: str, allowed: list[Data], aggregation: Sequence[str] = ()) -> Data:
    """Return a ClusterRole with rules of its own, or one that aggregates the ClusterRoles with certain labels."""
    made = base(API, "ClusterRole", name)
    if aggregation:
        return made | {"aggregationRule": {"clusterRoleSelectors": [{"matchLabels": pairs(aggregation, "label")}]}}
    return made | {"rules": allowed}


def binding(
    kind: str,
    name: str,
    *,
    role: str = "",
    cluster_role: str = "",
    users: Sequence[str] = (),
    groups: Sequence[str] = (),
    accounts: Sequence[str] = (),
) -> Data:
    """Return a RoleBinding or a ClusterRoleBinding.

    Raises:
        CommandError: not exactly one role is given, or a service account lacks its namespace.
    """
    if bool(role) == bool(cluster_role):
        one = "--clusterrole" if kind == "ClusterRoleBinding" else "either --role or --clusterrole"
        raise CommandError(f"specify {one}", USAGE)
    bound = {"apiGroup": RBAC, "kind": "Role" if role else "ClusterRole", "name": role or cluster_role}
    return base(API, kind, name) | {"subjects": subjects(users, groups, accounts), "roleRef": bound}


def subjects(users: Sequence[str], groups: Sequence[str], accounts: Sequence[str]) -> list[Data]:
    """Return the subjects of a binding.

    Raises:
        CommandError: a service account lacks its namespace.
    """
    found: list[Data] = [{"kind": "User", "apiGroup": RBAC, "name": user} for user in commas(users)]
    found += [{"kind": "Group", "apiGroup": RBAC, "name": group} for group in commas(groups)]
    for account in commas(accounts):
        namespace, colon, account_name = account.partition(":")
        if not colon or not namespace or not account_name:
            raise CommandError(f"--serviceaccount {account!r} is not NAMESPACE:NAME", USAGE)
        found.append({"kind": "ServiceAccount", "namespace": namespace, "name": account_name})
    return found
