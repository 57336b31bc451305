"""Table columns of RBAC, quota, priority and certificate kinds."""

from __future__ import annotations

from collections.abc import Callable
from datetime import datetime
from typing import TYPE_CHECKING

from steersman.clock import from_timestamp

from steer.columns.cells import AGE, NAME, Column, duration

if TYPE_CHECKING:
    from steersman.certificates.v1 import CertificateSigningRequest
    from steersman.core.v1 import ResourceQuota
    from steersman.messages.types import Object
    from steersman.rbac.v1 import ClusterRoleBinding, RoleBinding


def _created(obj: Object, _now: datetime) -> str:
    return f"{from_timestamp(obj.metadata.creation_timestamp):%Y-%m-%dT%H:%M:%SZ}"


def _subjects(kind: str) -> Callable[[RoleBinding | ClusterRoleBinding, datetime], str]:
    def cell(binding: RoleBinding | ClusterRoleBinding, _now: datetime) -> str:
        names = [f"{each.namespace}/{each.name}".lstrip("/") for each in binding.subjects if each.kind == kind]
        return ", ".join(names)

    return cell


def _amounts(quota: ResourceQuota, *, limits: bool) -> str:
    hard, used = quota.status.hard or quota.spec.hard, quota.status.used
    return ", ".join(
        f"{name}: {used[name].value if name in used else '?'}/{hard[name].value}"
        for name in sorted(hard)
        if name.startswith("limits.") == limits
    )


def request_state(request: CertificateSigningRequest, _now: datetime) -> str:
    """Return the conditions of a CertificateSigningRequest as kubectl shows them."""
    types = [each.type for each in request.status.conditions]
    found: list[str] = [word for word in ("Approved", "Denied", "Failed") if word in types] or ["Pending"]
    return ",".join([*found, *(["Issued"] if request.status.certificate else [])])


def _requested_duration(request: CertificateSigningRequest, _now: datetime) -> str:
    if not request.spec.HasField("expiration_seconds"):
        return "<none>"
    return duration(int(request.spec.expiration_seconds))


_BINDING = [
    NAME,
    Column("ROLE", lambda b, _: f"{b.role_ref.kind}/{b.role_ref.name}"),
    AGE,
    Column("USERS", _subjects("User"), wide=True),
    Column("GROUPS", _subjects("Group"), wide=True),
    Column("SERVICEACCOUNTS", _subjects("ServiceAccount"), wide=True),
]
_ROLE = [NAME, Column("CREATED AT", _created)]

ACCESS: dict[str, list[Column]] = {
    "Role": _ROLE,
    "ClusterRole": _ROLE,
    "RoleBinding": _BINDING,
    "ClusterRoleBinding": _BINDING,
    "ServiceAccount": [NAME, Column("SECRETS", lambda a, _: str(len(a.secrets))), AGE],
    "LimitRange": [NAME, Column("CREATED AT", _created)],
    "ResourceQuota": [
        NAME,
        Column("REQUEST", lambda q, _: _amounts(q, limits=False)),
        Column("LIMIT", lambda q, _: _amounts(q, limits=True)),
        AGE,
    ],
    "PriorityClass": [
        NAME,
        Column("VALUE", lambda p, _: str(p.value)),
        Column("GLOBAL-DEFAULT", lambda p, _: str(bool(p.global_default)).lower()),
        AGE,
        Column("PREEMPTIONPOLICY", lambda p, _: p.preemption_policy),
    ],
    "CertificateSigningRequest": [
        NAME,
        AGE,
        Column("SIGNERNAME", lambda r, _: r.spec.signer_name),
        Column("REQUESTOR", lambda r, _: r.spec.username or "<none>"),
        Column("REQUESTEDDURATION", _requested_duration),
        Column("CONDITION", request_state),
    ],
    "PodCertificateRequest": [
        NAME,
        AGE,
        Column("PODNAME", lambda r, _: r.spec.pod_name),
        Column("SERVICEACCOUNTNAME", lambda r, _: r.spec.service_account_name),
        Column("NODENAME", lambda r, _: r.spec.node_name),
        Column("SIGNERNAME", lambda r, _: r.spec.signer_name),
        Column("STATE", lambda r, _: next((each.type for each in r.status.conditions), "Pending")),
    ],
    "ClusterTrustBundle": [NAME, Column("SIGNERNAME", lambda b, _: b.spec.signer_name or "<none>"), AGE],
}
