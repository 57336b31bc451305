"""Kinds of which Kubernetes' tests only create, read, list, watch, change and delete objects."""

from __future__ import annotations

from typing import Any

from steersman import kinds
from steersman.messages.codec import decode
from steersman.testing import ControlPlane

from tests.conformance.behaviour import behaviour
from tests.conformance.workloads import check_life, check_status

POD = {"containers": [{"name": "main", "image": "web:1"}], "restartPolicy": "Never"}
RULES = {
    "resourceRules": [{"apiGroups": ["apps"], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["x"]}]
}


async def check(
    plane: ControlPlane, kind_name: str, fields: dict[str, Any], patch: dict[str, Any] | None = None
) -> Any:
    """Check the life of an object of a kind; return the client, and leave an object called "unlisted"."""
    kind = kinds.by_name(kind_name)
    metadata = {"name": "life", "namespace": "default" if kind.namespaced else ""}
    client = plane.api.resource(kind)
    await check_life(client, decode(kind.message, {"metadata": metadata, **fields}), patch or {})
    return client


async def check_status_field(client: Any, field: str, patch: dict[str, Any]) -> None:
    """Set a field of the status by a patch, and clear it by an update."""
    patched = await client.patch("unlisted", {"status": patch}, subresource="status")
    assert field in {each.name for each, _ in patched.status.ListFields()}
    updated = await client.modify("unlisted", lambda found: found.status.ClearField(field), status=True)
    assert updated.status != patched.status
    assert (await client.get("unlisted")).status == updated.status


@behaviour("CronJob API operations")
async def test_cron_jobs(plane: ControlPlane) -> None:
    spec = {"schedule": "0 0 29 2 *", "suspend": True, "jobTemplate": {"spec": {"template": {"spec": POD}}}}
    client = await check(plane, "CronJob", {"spec": spec})
    await check_status_field(client, "last_schedule_time", {"lastScheduleTime": "2020-01-01T00:00:00Z"})


@behaviour("EndpointSlice API operations")
async def test_endpoint_slices(plane: ControlPlane) -> None:
    await check(plane, "EndpointSlice", {"addressType": "IPv4", "endpoints": [{"addresses": ["10.0.0.1"]}]})


@behaviour("Ingress API operations")
async def test_ingresses(plane: ControlPlane) -> None:
    client = await check(
        plane, "Ingress", {"spec": {"defaultBackend": {"service": {"name": "a", "port": {"number": 80}}}}}
    )
    await check_status_field(client, "load_balancer", {"loadBalancer": {"ingress": [{"ip": "203.0.113.1"}]}})


@behaviour("IngressClass API operations")
async def test_ingress_classes(plane: ControlPlane) -> None:
    await check(plane, "IngressClass", {"spec": {"controller": "example.com/controller"}})


@behaviour("RuntimeClasses API operations")
async def test_runtime_classes(plane: ControlPlane) -> None:
    await check(plane, "RuntimeClass", {"handler": "runc"})


@behaviour("delete a collection of pod templates", "replace a pod template", "run the lifecycle of PodTemplates")
async def test_pod_templates(plane: ControlPlane) -> None:
    await check(plane, "PodTemplate", {"template": {"spec": POD}})


@behaviour("ValidatingAdmissionPolicy API operations")
async def test_validating_policies(plane: ControlPlane) -> None:
    spec = {"matchConstraints": RULES, "validations": [{"expression": "true"}]}
    await check_status(await check(plane, "ValidatingAdmissionPolicy", {"spec": spec}), "unlisted")


@behaviour("ValidatingAdmissionPolicyBinding API operations")
async def test_validating_bindings(plane: ControlPlane) -> None:
    await check(plane, "ValidatingAdmissionPolicyBinding", {"spec": {"policyName": "a", "validationActions": ["Deny"]}})


@behaviour("MutatingAdmissionPolicy API operations")
async def test_mutating_policies(plane: ControlPlane) -> None:
    mutations = [{"patchType": "ApplyConfiguration", "applyConfiguration": {"expression": "Object{}"}}]
    spec = {"matchConstraints": RULES, "mutations": mutations, "reinvocationPolicy": "Never"}
    await check(plane, "MutatingAdmissionPolicy", {"spec": spec})


@behaviour("MutatingAdmissionPolicyBinding API operations")
async def test_mutating_bindings(plane: ControlPlane) -> None:
    await check(plane, "MutatingAdmissionPolicyBinding", {"spec": {"policyName": "a"}})


@behaviour("CRUD Tests ClusterTrustBundles")
async def test_trust_bundles(plane: ControlPlane) -> None:
    root = await plane.api.configmaps.wait("kube-root-ca.crt", lambda found: found is not None, timeout_s=60)
    await check(plane, "ClusterTrustBundle", {"spec": {"trustBundle": root.data["ca.crt"]}})


@behaviour("lifecycle of a CSIDriver")
async def test_csi_drivers(plane: ControlPlane) -> None:
    await check(plane, "CSIDriver", {"spec": {"volumeLifecycleModes": ["Ephemeral"]}})


@behaviour("CSIVolumeSource in Pod API")
async def test_pods_with_inline_volumes(plane: ControlPlane) -> None:
    client = await check(plane, "Pod", {"spec": {**POD, "volumes": [{"name": "a", "csi": {"driver": "example.com"}}]}})
    assert (await client.get("unlisted")).spec.volumes[0].volume_source.csi.driver == "example.com"


@behaviour("lifecycle of a csinode")
async def test_csi_nodes(plane: ControlPlane) -> None:
    await check(plane, "CSINode", {})


@behaviour("CSIStorageCapacities API operations")
async def test_storage_capacities(plane: ControlPlane) -> None:
    await check(plane, "CSIStorageCapacity", {"storageClassName": "a", "capacity": "1Gi"}, {"capacity": "2Gi"})


@behaviour("lifecycle of a StorageClass")
async def test_storage_classes(plane: ControlPlane) -> None:
    await check(plane, "StorageClass", {"provisioner": "example.com/none"})


@behaviour("lifecycle of a VolumeAttachment", "apply changes to a volumeattachment status")
async def test_volume_attachments(plane: ControlPlane) -> None:
    spec = {"attacher": "example.com", "nodeName": "n1", "source": {"persistentVolumeName": "disk"}}
    await check_status_field(await check(plane, "VolumeAttachment", {"spec": spec}), "attached", {"attached": True})


@behaviour("lifecycle of a VolumeAttributesClass")
async def test_volume_attributes_classes(plane: ControlPlane) -> None:
    await check(plane, "VolumeAttributesClass", {"driverName": "example.com", "parameters": {"a": "b"}})
