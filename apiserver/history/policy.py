"""Which writes are worth undoing."""

from __future__ import annotations

from steersman.rules.nodes import simulated

from apiserver.authn.user import NODE_PREFIX, User
from apiserver.registry.system_fields import copy_of
from component_base.api_object import ApiObject

# Kinds that describe the running cluster. Their writers make them again.
_UNRECORDED = frozenset(
    {
        "certificatesigningrequests.certificates.k8s.io",
        "csinodes.storage.k8s.io",
        "csistoragecapacities.storage.k8s.io",
        "events",
        "events.events.k8s.io",
        "leases.coordination.k8s.io",
        "podcertificaterequests.certificates.k8s.io",
        "volumeattachments.storage.k8s.io",
    }
)
# A controller would make these again, but without the data or with another password. A StatefulSet is the only
# link between the resource of an operator and its claims.
_IRREPLACEABLE = frozenset({"persistentvolumeclaims", "secrets", "statefulsets.apps"})
# The temporary objects of backups and restores would displace the deletions of users.
_TEMPORARY_LABEL = "backup.steersman.io/owner"
_COMPONENTS = frozenset(
    {
        "system:apiserver",
        "system:cloud-controller-manager",
        "system:ingress",
        "system:kube-controller-manager",
        "system:kube-scheduler",
        simulated.USER,
    }
)
# Their updates complete the creation of restored objects. An undo of a replaced claim means its deletion, not these.
_RESTORERS = frozenset({"system:serviceaccount:kube-system:backup", "system:serviceaccount:kube-system:backup-objects"})
# The Endpoints of a Service have this label in place of an owner.
_ENDPOINTS_MANAGED_BY = "endpoints.kubernetes.io/managed-by"


def is_component(user: User) -> bool:
    """Return whether a user is a part of the cluster."""
    return user.name in _COMPONENTS or user.name.startswith(NODE_PREFIX)


def records_deletion(resource: str, obj: ApiObject) -> bool:
    """Return whether the deletion of an object is recorded, whoever asks for it."""
    if resource in _UNRECORDED or obj.metadata.HasField("deletion_timestamp"):
        return False
    if obj.metadata.namespace == "kube-system" and _TEMPORARY_LABEL in obj.metadata.labels:
        return False
    return resource in _IRREPLACEABLE or not _is_controlled(resource, obj)


def records_update(user: User, resource: str, old: ApiObject, new: ApiObject) -> bool:
    """Return whether an update of more than the status is recorded."""
    if resource in _UNRECORDED or is_component(user) or user.name in _RESTORERS:
        return False
    if old.metadata.HasField("deletion_timestamp") or _is_controlled(resource, old):
        return False
    return new.metadata.generation != old.metadata.generation or _content(new) != _content(old)


def _is_controlled(resource: str, obj: ApiObject) -> bool:
    if resource == "endpoints" and _ENDPOINTS_MANAGED_BY in obj.metadata.labels:
        return True
    owners = obj.metadata.owner_references
    return bool(owners) and any(owner.controller for owner in owners)


def _content(obj: ApiObject) -> ApiObject:
    content = copy_of(obj)
    content.metadata.ClearField("managed_fields")
    return content
