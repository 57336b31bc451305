"""Saved objects that are created again, in the same cluster or another: their fields, and their order."""

from __future__ import annotations

import copy
from typing import Any

from steersman.rules.volumes.persistent_volumes import UNDO_OF

Manifest = dict[str, Any]

# An object follows those that its admission or its pods need. Unlisted kinds stand at "*".
_ORDER = (
    "CustomResourceDefinition.apiextensions.k8s.io",
    "Namespace",
    "StorageClass.storage.k8s.io",
    "PriorityClass.scheduling.k8s.io",
    "RuntimeClass.node.k8s.io",
    "ServiceAccount",
    "Secret",
    "ConfigMap",
    "LimitRange",
    "ClusterRole.rbac.authorization.k8s.io",
    "Role.rbac.authorization.k8s.io",
    "PersistentVolume",
    "PersistentVolumeClaim",
    "Service",
    "*",
    "Pod",
    "ReplicationController",
    "ReplicaSet.apps",
    "StatefulSet.apps",
    "Deployment.apps",
    "DaemonSet.apps",
    "Job.batch",
    "CronJob.batch",
    # These could refuse the objects above: a quota until its usage is counted, a webhook until its pods run.
    "ResourceQuota",
    "ValidatingAdmissionPolicyBinding.admissionregistration.k8s.io",
    "MutatingAdmissionPolicyBinding.admissionregistration.k8s.io",
    "ValidatingWebhookConfiguration.admissionregistration.k8s.io",
    "MutatingWebhookConfiguration.admissionregistration.k8s.io",
)
_JOB_LABELS = ("controller-uid", "batch.kubernetes.io/controller-uid")
_BINDING_ANNOTATIONS = ("pv.kubernetes.io/", "volume.kubernetes.io/", "steersman.io/data-missing-on", UNDO_OF)
_TOKEN_VOLUME = "kube-api-access-"


def group_kind(manifest: Manifest) -> str:
    """Return the kind of a manifest or an owner reference with its group: "Deployment.apps", "Pod"."""
    group = manifest["apiVersion"].rpartition("/")[0]
    return f"{manifest['kind']}.{group}" if group else str(manifest["kind"])


def creation_rank(manifest: Manifest) -> int:
    """Return the sort key for creating objects."""
    kind = group_kind(manifest)
    return _ORDER.index(kind if kind in _ORDER else "*")


def creatable(manifest: Manifest) -> Manifest:
    """Return a copy of a stored object without the values that its cluster assigned.

    These are its identity, status, owners and finalizers, and its node, addresses or volume. Values that its author
    wrote stay, even if they name a node or an address.
    """
    result = copy.deepcopy({key: value for key, value in manifest.items() if key != "status"})
    kept = ("name", "namespace", "labels", "annotations")
    result["metadata"] = {key: value for key, value in result["metadata"].items() if key in kept}
    match group_kind(manifest):
        case "Service":
            _release_addresses(result["spec"], manifest["metadata"].get("managedFields", []))
        case "Pod":
            _unschedule(result["spec"])
        case "PersistentVolumeClaim":
            _unbind(result)
        case "Job.batch" if not result["spec"].get("manualSelector"):
            # The apiserver makes the selector of a Job from its uid.
            _drop(result["spec"], "selector")
            for each in (result, result["spec"]["template"]):
                _drop(each.get("metadata", {}).get("labels", {}), *_JOB_LABELS)
        case "Deployment.apps":
            _drop(result["metadata"].get("annotations", {}), "deployment.kubernetes.io/revision")
    return result


def _release_addresses(spec: Manifest, managers: list[Manifest]) -> None:
    if spec.get("clusterIP") != "None":
        _drop(spec, "clusterIP")
    _drop(spec, "clusterIPs", "ipFamilies", "healthCheckNodePort")
    # A node port that the apiserver chose has no field manager.
    owned = [each.get("fieldsV1", {}).get("f:spec", {}).get("f:ports", {}) for each in managers]
    chosen = {key for ports in owned for key, fields in ports.items() if "f:nodePort" in fields}
    for port in spec.get("ports", ()):
        if f'k:{{"port":{port["port"]},"protocol":"{port.get("protocol", "TCP")}"}}' not in chosen:
            _drop(port, "nodePort")


def _unschedule(spec: Manifest) -> None:
    _drop(spec, "nodeName", "priority", "preemptionPolicy", "overhead", "ephemeralContainers")
    containers = (*spec.get("initContainers", ()), *spec["containers"])
    for holder, key in ((spec, "volumes"), *((each, "volumeMounts") for each in containers)):
        if key in holder:
            holder[key] = [each for each in holder[key] if not each["name"].startswith(_TOKEN_VOLUME)]


def _unbind(claim: Manifest) -> None:
    _drop(claim["spec"], "volumeName", "dataSource", "dataSourceRef")
    annotations = claim["metadata"].get("annotations", {})
    _drop(annotations, *(key for key in annotations if key.startswith(_BINDING_ANNOTATIONS)))


def _drop(mapping: Manifest, *keys: str) -> None:
    for key in keys:
        mapping.pop(key, None)
