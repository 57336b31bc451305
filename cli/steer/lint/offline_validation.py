"""The apiserver's defaulting and validation for every kind, applied without a server.

Kinds missing from the tables only have their metadata validated. Checks that need a server are left out: existing
objects, quotas, and admission plugins.
"""

from __future__ import annotations

import importlib
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from steersman import kinds
from steersman.errors import FieldViolation

if TYPE_CHECKING:
    from google.protobuf.message import Message
    from steersman.batch.v1 import Job

_DEFAULTING, _VALIDATION = "steersman.rules.defaults", "steersman.rules.validation"
# Module and function by the kind's qualified plural.
_DEFAULTS: dict[str, tuple[str, str]] = {
    "cronjobs.batch": ("job", "cron_job"),
    "csidrivers.storage.k8s.io": ("storage", "csi_driver"),
    "clusterrolebindings.rbac.authorization.k8s.io": ("rbac", "binding"),
    "daemonsets.apps": ("workload", "daemon_set"),
    "deployments.apps": ("workload", "deployment"),
    "endpoints": ("networking", "endpoints"),
    "endpointslices.discovery.k8s.io": ("networking", "endpoint_slice"),
    "horizontalpodautoscalers.autoscaling": ("autoscaling", "autoscaler"),
    "ingressclasses.networking.k8s.io": ("networking", "ingress_class"),
    "jobs.batch": ("job", "job"),
    "limitranges": ("limits", "limit_range"),
    "mutatingadmissionpolicies.admissionregistration.k8s.io": ("admission", "mutating_policy"),
    "mutatingadmissionpolicybindings.admissionregistration.k8s.io": ("admission", "binding"),
    "mutatingwebhookconfigurations.admissionregistration.k8s.io": ("admission", "webhooks"),
    "networkpolicies.networking.k8s.io": ("networking", "network_policy"),
    "persistentvolumeclaims": ("volume", "claim"),
    "persistentvolumes": ("volume", "volume"),
    "podcertificaterequests.certificates.k8s.io": ("certificates", "pod_request"),
    "priorityclasses.scheduling.k8s.io": ("limits", "priority_class"),
    "replicasets.apps": ("workload", "replica_set"),
    "replicationcontrollers": ("workload", "replication_controller"),
    "rolebindings.rbac.authorization.k8s.io": ("rbac", "binding"),
    "secrets": ("configuration", "secret"),
    "services": ("service", "service"),
    "statefulsets.apps": ("workload", "stateful_set"),
    "storageclasses.storage.k8s.io": ("storage", "storage_class"),
    "validatingadmissionpolicies.admissionregistration.k8s.io": ("admission", "policy"),
    "validatingadmissionpolicybindings.admissionregistration.k8s.io": ("admission", "binding"),
    "validatingwebhookconfigurations.admissionregistration.k8s.io": ("admission", "webhooks"),
}
_RULES: dict[str, list[tuple[str, str]]] = {
    "apiservices.apiregistration.k8s.io": [("api_service", "api_service")],
    "certificatesigningrequests.certificates.k8s.io": [("certificates", "request")],
    "clustertrustbundles.certificates.k8s.io": [("pod_certificates", "bundle")],
    "configmaps": [("configuration", "config_map")],
    "controllerrevisions.apps": [("workloads.workload", "controller_revision")],
    "cronjobs.batch": [("workloads.job", "cron_job")],
    "csidrivers.storage.k8s.io": [("storage.storage_group", "csi_driver")],
    "csinodes.storage.k8s.io": [("storage.storage_group", "csi_node")],
    "csistoragecapacities.storage.k8s.io": [("storage.storage_group", "storage_capacity")],
    "daemonsets.apps": [("workloads.workload", "daemon_set")],
    "deployments.apps": [("workloads.workload", "deployment")],
    "endpoints": [("networking.endpoints", "endpoints")],
    "endpointslices.discovery.k8s.io": [("networking.endpoint_slice", "endpoint_slice")],
    "events": [("event", "core")],
    "events.events.k8s.io": [("event", "place"), ("event", "created")],
    "horizontalpodautoscalers.autoscaling": [("workloads.autoscaling", "autoscaler")],
    "ingressclasses.networking.k8s.io": [("networking.ingress", "ingress_class")],
    "ingresses.networking.k8s.io": [("networking.ingress", "ingress"), ("networking.ingress", "created")],
    "jobs.batch": [("workloads.job", "job")],
    "leases.coordination.k8s.io": [("lease", "lease")],
    "limitranges": [("limits", "limit_range")],
    "mutatingadmissionpolicies.admissionregistration.k8s.io": [("admission.admission_policy", "mutating_policy")],
    "mutatingadmissionpolicybindings.admissionregistration.k8s.io": [("admission.admission_policy", "binding")],
    "mutatingwebhookconfigurations.admissionregistration.k8s.io": [("admission.webhook", "configuration")],
    "networkpolicies.networking.k8s.io": [("networking.network_policy", "network_policy")],
    "nodes": [("node", "node")],
    "persistentvolumeclaims": [("storage.claim", "claim")],
    "persistentvolumes": [("storage.volume", "volume")],
    "podcertificaterequests.certificates.k8s.io": [("pod_certificates", "request")],
    "poddisruptionbudgets.policy": [("workloads.disruption", "budget")],
    "pods": [("pods.pod", "validate"), ("pods.pod", "created")],
    "priorityclasses.scheduling.k8s.io": [("limits", "priority_class")],
    "replicasets.apps": [("workloads.workload", "replica_set")],
    "replicationcontrollers": [("workloads.workload", "replication_controller")],
    "resourcequotas": [("limits", "resource_quota")],
    "runtimeclasses.node.k8s.io": [("runtime_class", "runtime_class")],
    "secrets": [("configuration", "secret")],
    "services": [("networking.service", "validate")],
    "statefulsets.apps": [("workloads.workload", "stateful_set")],
    "storageclasses.storage.k8s.io": [("storage.storage_group", "storage_class")],
    "validatingadmissionpolicies.admissionregistration.k8s.io": [("admission.admission_policy", "validating_policy")],
    "validatingadmissionpolicybindings.admissionregistration.k8s.io": [
        ("admission.admission_policy", "validating_binding")
    ],
    "validatingwebhookconfigurations.admissionregistration.k8s.io": [("admission.webhook", "configuration")],
    "volumeattachments.storage.k8s.io": [("storage.storage_group", "attachment")],
    "volumeattributesclasses.storage.k8s.io": [("storage.storage_group", "attributes_class")],
    "volumesnapshotclasses.snapshot.storage.k8s.io": [("storage.snapshot", "snapshot_class")],
    "volumesnapshotcontents.snapshot.storage.k8s.io": [("storage.snapshot", "content")],
    "volumesnapshots.snapshot.storage.k8s.io": [("storage.snapshot", "snapshot")],
}
# Name validation of kinds that differ from the usual DNS subdomain.
_NAMES: dict[str, tuple[str, str]] = {
    "certificatesigningrequests.certificates.k8s.io": ("rbac", "name"),
    "clustertrustbundles.certificates.k8s.io": ("rbac", "name"),
    "clusterrolebindings.rbac.authorization.k8s.io": ("rbac", "name"),
    "clusterroles.rbac.authorization.k8s.io": ("rbac", "name"),
    "csidrivers.storage.k8s.io": ("storage.volume", "driver"),
    "apiservices.apiregistration.k8s.io": ("names", "path_segment"),
    "events": ("names", "path_segment"),
    "namespaces": ("names", "label_1123"),
    "poddisruptionbudgets.policy": ("names", "path_segment"),
    "rolebindings.rbac.authorization.k8s.io": ("rbac", "name"),
    "roles.rbac.authorization.k8s.io": ("rbac", "name"),
    "services": ("names", "label_1035"),
}


def _function(package: str, place: tuple[str, str]) -> Callable[..., Any]:
    function: Callable[..., Any] = getattr(importlib.import_module(f"{package}.{place[0]}"), place[1])
    return function


def defaulted(obj: Any, namespace: str = "default") -> Any:
    """Return a copy of an object with the server's defaults, a namespace, and a name where one would be generated."""
    kind = kinds.of(obj)
    copy = type(obj)()
    copy.CopyFrom(obj)
    metadata = copy.metadata
    if kind.namespaced and not metadata.namespace:
        metadata.namespace = namespace
    if not metadata.name and metadata.generate_name:
        metadata.name = f"{metadata.generate_name}xxxxx"
    name = kind.qualified_plural
    match name:
        case "pods":
            from steersman.rules.defaults.pod import pod

            pod(copy.spec)
            copy.spec.service_account_name = copy.spec.service_account_name or "default"
        case "podtemplates":
            from steersman.rules.defaults.pod import pod_spec

            pod_spec(copy.template.spec)
        case "namespaces":
            metadata.labels["kubernetes.io/metadata.name"] = metadata.name
        case "nodes" if copy.spec.pod_cidr and not copy.spec.pod_cidrs:
            copy.spec.pod_cidrs.append(copy.spec.pod_cidr)
        case "customresourcedefinitions.apiextensions.k8s.io":
            from steersman.rules.validation import custom_resource_definition

            custom_resource_definition.default(copy)
        case "jobs.batch" if not copy.spec.manual_selector:
            _select_its_own(copy)
    if name in _DEFAULTS:
        _function(_DEFAULTING, _DEFAULTS[name])(copy)
    return copy


def _select_its_own(job: Job) -> None:
    """Add the generated labels and selector of a Job."""
    from steersman.rules.validation.workloads import job as validation

    uid, name = job.metadata.uid or "uid", job.metadata.name
    job.metadata.uid = uid
    labels = job.spec.template.metadata.labels
    for label, value in (
        (validation.OLD_UID_LABEL, uid),
        (validation.UID_LABEL, uid),
        (validation.OLD_NAME_LABEL, name),
        (validation.NAME_LABEL, name),
    ):
        if label not in labels:
            labels[label] = value
    if validation.UID_LABEL not in job.spec.selector.match_labels:
        job.spec.selector.match_labels[validation.UID_LABEL] = uid


def violations(obj: Message, namespace: str = "default") -> list[FieldViolation]:
    """Return the violations for which the apiserver would reject a new object.

    Args:
        obj: the object from the manifest.
        namespace: namespace of objects without one.
    """
    from steersman.rules.validation import meta, names, rbac

    kind = kinds.of(obj)
    name = kind.qualified_plural
    whole = defaulted(obj, namespace)
    rule = _function(_VALIDATION, _NAMES[name]) if name in _NAMES else names.subdomain
    found = meta.validate(
        whole.metadata,
        namespaced=kind.namespaced,
        name_rule=lambda text: list(rule("metadata.name", text)),
        has_plain_finalizers=meta.allows_plain_finalizers(kind),
    )
    for place in _RULES.get(name, ()):
        found += _function(_VALIDATION, place)(whole)
    match kind.kind:
        case "Role":
            found += rbac.rules("rules", whole.rules, paths=False)
        case "ClusterRole":
            found += rbac.rules("rules", whole.rules, paths=True)
            if whole.HasField("aggregation_rule"):
                found += rbac.aggregation("aggregationRule", whole.aggregation_rule)
        case "RoleBinding" | "ClusterRoleBinding":
            found += rbac.binding(whole, namespaced=kind.namespaced)
        case "CustomResourceDefinition":
            from steersman.rules.validation import custom_resource_definition

            found += custom_resource_definition.validate(whole)
        case "StatefulSet":
            found += names.label_1123("metadata.name", whole.metadata.name)
        case "PodTemplate":
            from steersman.rules.validation.pods import pod

            found += pod.template("template", whole.template)
    return found
