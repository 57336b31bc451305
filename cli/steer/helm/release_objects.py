"""The objects in the manifest of a release: their order, their owner, and hooks."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from steersman import kinds
from steersman.manifests.files import Manifest, ManifestReading

from steer.helm import hooks
from steer.helm.hooks import HOOK, Hook
from steer.helm.release import Release
from steer.selection.resources import Target

if TYPE_CHECKING:
    from steersman.messages.types import Object

# Helm's own, so that releases and other tools recognize each other's objects.
OWNER, OWNER_NAMESPACE = "meta.helm.sh/release-name", "meta.helm.sh/release-namespace"
POLICY = "helm.sh/resource-policy"
DEFINITION = "CustomResourceDefinition"
# Objects are created in this order: an object may need those before it. Webhooks are last, because one without its
# program would reject the others.
_ORDER = (
    (DEFINITION,),
    ("Namespace",),
    ("NetworkPolicy", "ResourceQuota", "LimitRange", "PriorityClass", "StorageClass", "IngressClass"),
    ("ServiceAccount", "Secret", "ConfigMap", "PersistentVolume", "PersistentVolumeClaim"),
    ("ClusterRole", "Role"),
    ("ClusterRoleBinding", "RoleBinding"),
    ("Service",),
    ("Pod", "ReplicaSet", "Deployment", "StatefulSet", "DaemonSet", "Job", "CronJob"),
    (),
    ("ValidatingWebhookConfiguration", "MutatingWebhookConfiguration"),
)
_RANKS = {kind: rank for rank, names in enumerate(_ORDER) for kind in names}
_OTHERS = _ORDER.index(())


@dataclass
class ReleaseObjects:
    """The objects of one revision.

    Attributes:
        targets: the objects in the order of their creation.
        hooks: the hooks, by weight.
    """

    targets: list[Target] = field(default_factory=list)
    hooks: list[Hook] = field(default_factory=list)


def collect(found: ManifestReading, release: Release) -> ReleaseObjects:
    """Return the valid objects of a manifest, as those of a release."""
    targets = [_own(manifest, release) for manifest in found.manifests]
    return ReleaseObjects(
        sorted((each for each in targets if HOOK not in each.manifest.metadata.annotations), key=_rank),
        hooks.in_order((each for each in targets if HOOK in each.manifest.metadata.annotations), _rank),
    )


def _rank(target: Target) -> int:
    return _RANKS.get(target.kind.kind, _OTHERS)


def _own(manifest: Manifest, release: Release) -> Target:
    """Set the namespace and the owner of an object."""
    obj = manifest.obj
    kind = kinds.of(obj)
    if kind.namespaced and not obj.metadata.namespace:
        obj.metadata.namespace = release.namespace
    if kind.kind != DEFINITION:
        # Several releases may bring the same definition.
        obj.metadata.annotations[OWNER] = release.name
        obj.metadata.annotations[OWNER_NAMESPACE] = release.namespace
    return Target(
        kind, obj.metadata.name, obj.metadata.namespace if kind.namespaced else "", manifest=obj, data=manifest.data
    )


def key_of(target: Target) -> tuple[str, str, str, str]:
    """Return what identifies an object in all versions of its API."""
    return target.kind.group, target.kind.kind, target.namespace, target.name


def only_in(old: Iterable[Target], new: Iterable[Target]) -> list[Target]:
    """Return the objects that a later revision lacks, in the order of their deletion."""
    present = {key_of(target) for target in new}
    going = {key_of(target): target for target in old if key_of(target) not in present}
    return sorted(going.values(), key=lambda target: -_RANKS.get(target.kind.kind, _OTHERS))


def is_owned(live: Object, release: Release) -> bool:
    """Return whether an object in the cluster belongs to a release."""
    annotations = live.metadata.annotations
    return (annotations.get(OWNER), annotations.get(OWNER_NAMESPACE)) == (release.name, release.namespace)


def is_of_helm(live: Object) -> bool:
    """Return whether Helm or Flux has written an object. They may store their releases anywhere."""
    return any(entry.manager in ("helm", "helm-controller") for entry in live.metadata.managed_fields)


def is_kept(live: Any) -> bool:
    """Return whether an object stays when its release no longer has it.

    With a definition, all objects of its kind would be deleted, whoever made them.
    """
    return kinds.of(live).kind == DEFINITION or live.metadata.annotations.get(POLICY, "").lower() == "keep"


def is_deletable(live: Object, release: Release) -> bool:
    """Return whether an object is deleted when its release no longer has it."""
    return is_owned(live, release) and not is_kept(live)


def owner_of(live: Object) -> str:
    """Return the release that owns an object, for people; empty if there is none."""
    annotations = live.metadata.annotations
    if OWNER not in annotations:
        return ""
    return f"release {annotations[OWNER]} in namespace {annotations.get(OWNER_NAMESPACE, 'default')}"


def api_clients(targets: Sequence[Target]) -> list[str]:
    """Return the service accounts to which a chart grants access to the API, "ServiceAccount web"."""
    bindings = [t.manifest for t in targets if t.kind.kind in ("RoleBinding", "ClusterRoleBinding")]
    accounts = {t.name for t in targets if t.kind.kind == "ServiceAccount"}
    granted = {subject.name for binding in bindings for subject in binding.subjects if subject.kind == "ServiceAccount"}
    return sorted(accounts & granted)
