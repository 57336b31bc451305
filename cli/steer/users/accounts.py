"""A person is a service account, because a token can be revoked and a certificate cannot.

The accounts have a namespace of their own. In a namespace that people work in, each of them could request tokens of
the others, and a later expiry for themselves. A token names the UID of its account, so it is invalid for the next
account with that name.
"""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime

from steersman.core.v1 import ServiceAccount
from steersman.meta.v1 import ObjectMeta
from steersman.rbac.v1 import ClusterRoleBinding, RoleBinding, RoleRef, Subject

from steer.users import NAMESPACE, USER_PREFIX

# Annotations of an account. The expiry that counts is in the token, which the cluster does not keep.
EXPIRES = "users.steersman.io/expires"
DEFAULT_NAMESPACE = "users.steersman.io/namespace"

Binding = RoleBinding | ClusterRoleBinding


def account(name: str, namespace: str, expires: datetime) -> ServiceAccount:
    """Return the account of a person who works in a namespace (empty: in the whole cluster)."""
    annotations = {EXPIRES: f"{expires:%Y-%m-%dT%H:%M:%SZ}", DEFAULT_NAMESPACE: namespace}
    return ServiceAccount(metadata=ObjectMeta(name=name, namespace=NAMESPACE, annotations=annotations))


def is_person(candidate: ServiceAccount) -> bool:
    """Return whether an account is a person's. Each namespace also has the account `default`."""
    return EXPIRES in candidate.metadata.annotations


def binding(name: str, role: RoleRef, namespace: str) -> Binding:
    """Return the binding that gives a person a role in a namespace (empty: in the whole cluster)."""
    metadata = ObjectMeta(name=f"user:{name}", namespace=namespace)
    subjects = [Subject(kind="ServiceAccount", name=name, namespace=NAMESPACE)]
    return (RoleBinding if namespace else ClusterRoleBinding)(metadata=metadata, role_ref=role, subjects=subjects)


def person_of(subject: Subject, bound_in: str) -> str:
    """Return the person that the subject of a binding names; empty: it is not a person."""
    if subject.kind == "ServiceAccount" and (subject.namespace or bound_in) == NAMESPACE:
        return subject.name
    if subject.kind == "User" and subject.name.startswith(USER_PREFIX):
        return subject.name.removeprefix(USER_PREFIX)
    return ""


def by_person(bindings: Iterable[Binding]) -> dict[str, list[Binding]]:
    """Return the bindings that name each person."""
    found: dict[str, list[Binding]] = {}
    for each in bindings:
        for name in {person_of(subject, each.metadata.namespace) for subject in each.subjects} - {""}:
            found.setdefault(name, []).append(each)
    return found


def other_subjects(of: Binding, name: str) -> list[Subject]:
    """Return the subjects of a binding without a person."""
    return [subject for subject in of.subjects if person_of(subject, of.metadata.namespace) != name]


def accounts_with_roles(bindings: Iterable[Binding], namespace: str) -> list[str]:
    """Return the service accounts of a namespace that have roles. Anyone who may edit it can get their tokens."""
    prefix = f"system:serviceaccount:{namespace}:"
    found: set[str] = set()
    for each in bindings:
        for subject in each.subjects:
            if subject.kind == "ServiceAccount" and (subject.namespace or each.metadata.namespace) == namespace:
                found.add(subject.name)
            elif subject.kind == "User" and subject.name.startswith(prefix):
                found.add(subject.name.removeprefix(prefix))
            elif subject.kind == "Group" and _has_all_accounts(subject.name, each, namespace):
                found.add(f"all, as {subject.name}")
    return sorted(found)


def _has_all_accounts(group: str, of: Binding, namespace: str) -> bool:
    # The cluster's own bindings of everybody give only discovery.
    is_everybody = group in ("system:serviceaccounts", "system:authenticated") and of.metadata.namespace == namespace
    return is_everybody or group == f"system:serviceaccounts:{namespace}"


def describe_role(of: Binding) -> str:
    """Return the role of a binding, and where it applies."""
    return f"{of.role_ref.name} in {of.metadata.namespace or 'the whole cluster'}"
