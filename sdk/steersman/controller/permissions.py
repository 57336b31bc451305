"""The permissions of a controller, and the service account and RBAC objects that grant them."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from google.protobuf.message import Message

READ = ("get", "list", "watch")
CHANGE = ("update", "patch")
# On all objects of an operator: its name, and the namespace of its pods.
OPERATOR_LABEL = "steersman.io/operator"
NAMESPACE_LABEL = "steersman.io/operator-namespace"
_RBAC = "rbac.authorization.k8s.io"


class Permission(NamedTuple):
    """One verb on one resource.

    Attributes:
        namespace: empty: the whole cluster.
        group: the API group.
        resource: a plural with an optional subresource, such as "pods/log".
        verb: the RBAC verb.
        name: the only object; empty: all.
    """

    namespace: str
    group: str
    resource: str
    verb: str
    name: str = ""


def labels_of(name: str, namespace: str) -> dict[str, str]:
    """Return the labels of an operator's objects."""
    return {OPERATOR_LABEL: name, NAMESPACE_LABEL: namespace}


def access_objects(name: str, namespace: str, permissions: Iterable[Permission]) -> list[Message]:
    """Return a service account, and the roles and bindings that give it these permissions."""
    from steersman.messages import codec

    verbs: dict[str, dict[tuple[str, str, str], list[str]]] = {}
    for each in sorted(set(permissions)):
        verbs.setdefault(each.namespace, {}).setdefault((each.group, each.resource, each.name), []).append(each.verb)
    labels = labels_of(name, namespace)
    account = {"name": name, "namespace": namespace}
    role = f"operator:{namespace}:{name}"
    found: list[dict[str, object]] = [
        {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {**account, "labels": labels}}
    ]
    for scope, rows in verbs.items():
        kind = "Role" if scope else "ClusterRole"
        common = {"apiVersion": f"{_RBAC}/v1", "metadata": {"name": role, "namespace": scope, "labels": labels}}
        rules = [
            {"apiGroups": [group], "resources": [resource], "resourceNames": [only] if only else [], "verbs": allowed}
            for (group, resource, only), allowed in rows.items()
        ]
        binding = {
            "roleRef": {"apiGroup": _RBAC, "kind": kind, "name": role},
            "subjects": [{"kind": "ServiceAccount", **account}],
        }
        found += [{**common, "kind": kind, "rules": rules}, {**common, "kind": f"{kind}Binding", **binding}]
    return [codec.decode_object(each) for each in found]
