"""Objects of one control plane are saved, and created in another."""

from __future__ import annotations

import io
import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

import pytest
import yaml
from steersman import kinds, testing
from steersman.client import Api
from steersman.custom_resources import discovery
from steersman.messages import codec
from steersman.testing import run_virtual

from addons.backup.model import EXCLUDE_LABEL, Objects
from addons.backup.mover import objects, selection
from tests.support.eventually import eventually

POD = "{containers: [{name: main, image: web}]}"
WITH_DATA = "{containers: [{name: main, image: web}], volumes: [{name: a, persistentVolumeClaim: {claimName: data}}]}"
TEMPLATE = "selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: SPEC}"
RBAC = "apiVersion: rbac.authorization.k8s.io/v1"
SHOP = f"""
- {{apiVersion: v1, kind: Namespace, metadata: {{name: shop, labels: {{team: a}}}}}}
- {{apiVersion: v1, kind: Namespace, metadata: {{name: scratch, labels: {{{EXCLUDE_LABEL}: "true"}}}}}}
- {{apiVersion: v1, kind: ConfigMap, metadata: {{name: cache, namespace: scratch}}}}
- apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata: {{name: tills.example.com}}
  spec:
    group: example.com
    scope: Namespaced
    names: {{kind: Till, plural: tills}}
    versions:
    - name: v1
      served: true
      storage: true
      schema: {{openAPIV3Schema: {{type: object, properties: {{spec: {{type: object}}}}}}}}
- {{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {{name: high}}, value: 5}}
- {{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {{name: unused}}, value: 6}}
- {{apiVersion: v1, kind: ServiceAccount, metadata: {{name: default}}, imagePullSecrets: [{{name: registry}}]}}
- {{apiVersion: v1, kind: Secret, metadata: {{name: password}}, data: {{a: Yg==}}}}
- apiVersion: v1
  kind: Secret
  metadata: {{name: token, annotations: {{kubernetes.io/service-account.name: default}}}}
  type: kubernetes.io/service-account-token
- {RBAC}
  kind: RoleBinding
  metadata: {{name: viewer}}
  roleRef: {{apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}}
  subjects: [{{kind: ServiceAccount, name: default, namespace: shop}}]
- apiVersion: v1
  kind: Service
  metadata: {{name: web}}
  spec: {{type: NodePort, selector: {{a: b}}, ports: [{{name: a, port: 80, nodePort: 30080}}, {{name: b, port: 81}}]}}
- {{apiVersion: apps/v1, kind: Deployment, metadata: {{name: web}}, spec: {{{TEMPLATE.replace("SPEC", POD)}}}}}
- apiVersion: v1
  kind: Pod
  metadata: {{name: single}}
  spec: {{nodeName: old, priorityClassName: high, containers: [{{name: main, image: web}}]}}
- apiVersion: batch/v1
  kind: Job
  metadata: {{name: once}}
  spec: {{suspend: true, template: {{spec: {{restartPolicy: Never, containers: [{{name: main, image: web}}]}}}}}}
- {{apiVersion: example.com/v1, kind: Till, metadata: {{name: front}}, spec: {{}}}}
"""
SPEC: Any = {"repository": "main", "backup": "monday"}


@asynccontextmanager
async def cluster() -> AsyncIterator[Api]:
    before = set(kinds.custom())
    try:
        async with testing.control_plane("apiserver", "controllers", seed=1) as plane:
            yield plane.api
    finally:
        for kind in set(kinds.custom()) - before:
            kinds.remove(kind)


async def apply(api: Api, data: Any) -> Any:
    if data["kind"] == "Till":
        await eventually(lambda: discovery.load(api), 60)
    kind = kinds.by_api(data["apiVersion"], data["kind"])
    if kind.namespaced:
        data["metadata"].setdefault("namespace", "shop")
    return await api.resource(kind).apply(data, field_manager="steer")


async def restore(api: Api, saved: list[Any], **spec: Any) -> Objects:
    restorer = objects.ObjectRestorer(api, SPEC | spec, "1234", lambda _: None)
    return await restorer.restore(selection.to_restore(saved, SPEC | spec))


def names(saved: list[Any], namespace: str | None) -> list[str]:
    return sorted(
        f"{it['kind']}/{it['metadata']['name']}" for it in saved if it["metadata"].get("namespace") == namespace
    )


@pytest.fixture(scope="module")
def saved() -> list[Any]:
    async def main() -> list[Any]:
        async with cluster() as api:
            await api.nodes.apply({"metadata": {"name": "old"}}, field_manager="steer")
            *_, till = [await apply(api, each) for each in yaml.safe_load(SHOP)]
            owner = {"apiVersion": "example.com/v1", "kind": "Till", "name": "front", "uid": till.metadata.uid}
            await api.secrets.patch("password", {"metadata": {"ownerReferences": [owner]}}, namespace="shop")
            await eventually(lambda: api.pods.list(label_selector="a=b"), 60)
            await eventually(lambda: api.serviceaccounts.list(namespace="kube-system"), 60)
            file = io.BytesIO()
            await objects.save(api, (), file)
            return [json.loads(line) for line in file.getvalue().splitlines()]

    return run_virtual(main())


def test_a_backup_has_what_users_made_and_nothing_that_the_cluster_makes(saved: list[Any]) -> None:
    assert names(saved, "shop") == [
        "Deployment/web",
        "Job/once",
        "Pod/single",
        "RoleBinding/viewer",
        "Secret/password",
        "Service/web",
        "ServiceAccount/default",
        "Till/front",
    ]
    assert names(saved, None) == [
        "CustomResourceDefinition/tills.example.com",
        "Namespace/shop",
        "PriorityClass/high",
        "PriorityClass/unused",
    ]
    assert names(saved, "scratch") == []
    assert names(saved, "kube-system") == ["ServiceAccount/default"]


def test_another_cluster_gets_the_objects_without_the_values_that_the_old_one_assigned(saved: list[Any]) -> None:
    [old] = (each["spec"] for each in saved if each["kind"] == "Service")

    async def main() -> None:
        async with cluster() as api:
            ports = [{"port": 80, "nodePort": old["ports"][1]["nodePort"]}]
            taken = {"type": "NodePort", "clusterIP": old["clusterIP"], "ports": ports}
            await api.services.apply({"metadata": {"name": "taken"}, "spec": taken}, field_manager="steer")
            result = await restore(api, saved)
            assert (result["restored"], result["notRestored"]) == (len(saved), [])
            assert (await api.services.get("web", namespace="shop")).spec.ports[0].node_port == 30080
            assert (await api.pods.get("single", namespace="shop")).spec.node_name == ""
            till = await api.resource("tills").get("front", namespace="shop")
            [owner] = (await api.secrets.get("password", namespace="shop")).metadata.owner_references
            assert owner.uid == till.metadata.uid
            assert (await api.serviceaccounts.get("default", namespace="shop")).image_pull_secrets
            # Its author can change an object without a conflict.
            [changed] = (
                it for it in yaml.safe_load(SHOP.replace("image: web", "image: v2")) if it["kind"] == "Deployment"
            )
            await apply(api, changed)
            assert await restore(api, saved) == result
            assert (await api.deployments.get("web", namespace="shop")).spec.template.spec.containers[0].image == "v2"

    run_virtual(main())


def test_a_namespace_comes_back_under_another_name_and_existing_objects_stay(saved: list[Any]) -> None:
    async def main() -> None:
        async with cluster() as api:
            await api.namespaces.apply({"metadata": {"name": "copy"}}, field_manager="steer")
            mine = await apply(
                api, {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "password", "namespace": "copy"}}
            )
            result = await restore(api, saved, namespace="shop", targetNamespace="copy")
            assert [each["object"] for each in result["notRestored"]] == ["Namespace copy", "Secret copy/password"]
            assert await api.secrets.get("password", namespace="copy") == mine
            assert (await api.rolebindings.get("viewer", namespace="copy")).subjects[0].namespace == "copy"
            assert {"high", "unused"} & {each.metadata.name for each in await api.priorityclasses.list()} == {"high"}
            assert await api.resource("tills").list(namespace="copy")
            assert "shop" not in [each.metadata.name for each in await api.namespaces.list()]

    run_virtual(main())


def test_a_workload_is_held_back_without_the_data_of_its_claim() -> None:
    def saved(kind: str, name: str, fields: str) -> Any:
        version = "v1" if kind in ("PersistentVolumeClaim", "ConfigMap") else "apps/v1"
        metadata = {"name": name, "namespace": "default", "uid": name}
        return {"apiVersion": version, "kind": kind, "metadata": metadata, **yaml.safe_load(f"{{{fields}}}")}

    spec = "spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}"
    templates = f"volumeClaimTemplates: [{{metadata: {{name: disk}}, {spec}}}]"
    given = [
        saved("Deployment", "web", f"spec: {{{TEMPLATE.replace('SPEC', WITH_DATA)}}}"),
        saved("StatefulSet", "db", f"spec: {{{TEMPLATE.replace('SPEC', POD)}, {templates}}}"),
        saved("StatefulSet", "new", f"spec: {{{TEMPLATE.replace('SPEC', POD)}, {templates}}}"),
        *(saved("PersistentVolumeClaim", name, f"{spec}, status: {{phase: Bound}}") for name in ("data", "disk-db-0")),
        saved("PersistentVolumeClaim", "disk-new-0", f"{spec}, status: {{phase: Pending}}"),
        saved("ConfigMap", "Invalid", ""),
    ]

    async def main() -> None:
        async with cluster() as api:
            result = await restore(api, given)
            failed = [each["object"].rpartition("/")[2] for each in result["notRestored"]]
            assert (failed, result["restored"]) == (["Invalid", "data", "disk-db-0", "db", "web"], 2)

    run_virtual(main())


def test_a_job_that_has_ended_is_not_saved_so_it_never_runs_again() -> None:
    job = codec.encode_object(kinds.by_name("jobs").message(metadata={"name": "once"}))
    assert selection.is_saved(job)
    assert not selection.is_saved({**job, "status": {"conditions": [{"type": "Complete", "status": "True"}]}})
