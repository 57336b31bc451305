"""The order in which saved objects are created.

Quotas, policies and webhooks come after the objects that only hold data, which may be older than their rules. They
come before the objects that lead to pods: workloads, and the custom resources of operators.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Sequence

from steersman.rules.recreation.manifest import (
    CLAIM,
    DEFINITION,
    STORAGE_CLASS,
    WORKLOADS,
    Manifest,
    group_kind,
    is_custom,
    place_of,
    pod_template,
)

_ADMISSION = "admissionregistration.k8s.io"
_POLICIES = (f"ValidatingAdmissionPolicy.{_ADMISSION}", f"MutatingAdmissionPolicy.{_ADMISSION}")
_WEBHOOKS = (f"MutatingWebhookConfiguration.{_ADMISSION}", f"ValidatingWebhookConfiguration.{_ADMISSION}")
_FIXED_SERVICES = "Services with addresses that another could be assigned"
_OTHERS = "other built-in kinds, and the parameters of policies"
_WEBHOOK_SERVERS = "workloads that serve webhooks"
_CUSTOM = "custom resources"
_ORDER = (
    DEFINITION,
    "Namespace",
    STORAGE_CLASS,
    "PriorityClass.scheduling.k8s.io",
    "RuntimeClass.node.k8s.io",
    "ServiceAccount",
    "Secret",
    "ConfigMap",
    "ClusterRole.rbac.authorization.k8s.io",
    "Role.rbac.authorization.k8s.io",
    "PersistentVolume",
    CLAIM,
    _FIXED_SERVICES,
    "Service",
    _OTHERS,
    "LimitRange",
    "ResourceQuota",
    f"MutatingAdmissionPolicyBinding.{_ADMISSION}",
    f"ValidatingAdmissionPolicyBinding.{_ADMISSION}",
    _WEBHOOK_SERVERS,
    *_WEBHOOKS,
    _CUSTOM,
    *WORKLOADS,
)


def webhook_services(manifest: Manifest) -> set[tuple[str, str]]:
    """Return the namespaces and names of the Services that a webhook configuration calls; none for other kinds."""
    hooks = manifest.get("webhooks", ()) if group_kind(manifest) in _WEBHOOKS else ()
    return {(it["namespace"], it["name"]) for each in hooks if (it := each["clientConfig"].get("service"))}


def creation_order(objects: Sequence[Manifest]) -> Callable[[Manifest], int]:
    """Return the sort key for creating some objects."""
    called = {service for each in objects for service in webhook_services(each)}
    selectors: dict[str, list[dict[str, str]]] = defaultdict(list)
    parameters = set()
    for each in objects:
        if group_kind(each) == "Service" and place_of(each) in called and each["spec"].get("selector"):
            selectors[place_of(each)[0]].append(each["spec"]["selector"])
        elif group_kind(each) in _POLICIES and "paramKind" in each["spec"]:
            parameters.add(group_kind(each["spec"]["paramKind"]))

    def stage(manifest: Manifest) -> str:
        kind = group_kind(manifest)
        labels = pod_template(manifest).get("metadata", {}).get("labels", {})
        if any(selector.items() <= labels.items() for selector in selectors.get(place_of(manifest)[0], ())):
            return _WEBHOOK_SERVERS
        if kind == "Service" and _has_addresses(manifest["spec"]):
            return _FIXED_SERVICES
        if is_custom(manifest) and kind not in parameters:
            return _CUSTOM
        return kind if kind in _ORDER else _OTHERS

    return lambda manifest: _ORDER.index(stage(manifest))


def _has_addresses(spec: Manifest) -> bool:
    return "clusterIP" in spec or any("nodePort" in port for port in spec.get("ports", ()))
