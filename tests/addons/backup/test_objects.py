"""Objects of one control plane are saved, and created in another."""

from __future__ import annotations

import asyncio
import io
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

import pytest
import yaml
from steersman import kinds
from steersman.client import Api
from steersman.messages import codec
from steersman.testing import run_virtual

from addons.backup.model import EXCLUDE_LABEL, Claim, ItemPhase
from addons.backup.mover import objects, selection
from tests.support.eventually import eventually
from tests.support.saved_objects import (
    CLAIM,
    TILLS,
    apply,
    control_plane,
    failures,
    manifest,
    restore,
    save,
    volume,
    workload,
)

POD = "{containers: [{name: main, image: web}]}"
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


@asynccontextmanager
async def cluster() -> AsyncIterator[Api]:
    async with control_plane() as plane:
        await plane.node("old")
        yield plane.api


def names(saved: list[Any], namespace: str | None) -> list[str]:
    return sorted(
        f"{it['kind']}/{it['metadata']['name']}" for it in saved if it["metadata"].get("namespace") == namespace
    )


@pytest.fixture(scope="module")
def saved() -> list[Any]:
    async def main() -> list[Any]:
        async with cluster() as api:
            *_, till = [await apply(api, each) for each in yaml.safe_load(SHOP)]
            owner = {"apiVersion": "example.com/v1", "kind": "Till", "name": "front", "uid": till.metadata.uid}
            await api.secrets.patch("password", {"metadata": {"ownerReferences": [owner]}}, namespace="shop")
            await eventually(lambda: api.pods.list(label_selector="a=b"), 60)
            await eventually(lambda: api.serviceaccounts.list(namespace="kube-system"), 60)
            return await save(api)

    return run_virtual(main())


def test_a_backup_has_what_users_made_and_nothing_that_the_cluster_makes(saved: list[Any]) -> None:
    assert names(saved, "shop") == [
        "Deployment/web",
        "Job/once",
        "Pod/single",
        "RoleBinding/viewer",
        "Secret/password",
        "Secret/token",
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
            assert (result.restored, result.not_restored) == (len(saved), ())
            assert (await api.services.get("web", namespace="shop")).spec.ports[0].node_port == 30080
            assert (await api.pods.get("single", namespace="shop")).spec.node_name == "old"
            till = await api.resource("tills").get("front", namespace="shop")
            [owner] = (await api.secrets.get("password", namespace="shop")).metadata.owner_references
            assert owner.uid == till.metadata.uid
            assert (await api.serviceaccounts.get("default", namespace="shop")).image_pull_secrets
            assert await restore(api, saved) == result
            # Its author can change an object without a conflict.
            [changed] = (
                it for it in yaml.safe_load(SHOP.replace("image: web", "image: v2")) if it["kind"] == "Deployment"
            )
            await apply(api, changed)
            [message] = failures(await restore(api, saved)).values()
            assert message.endswith("differs in spec.template.spec.containers[0].image")
            assert (await api.deployments.get("web", namespace="shop")).spec.template.spec.containers[0].image == "v2"

    run_virtual(main())


def test_a_namespace_comes_back_under_another_name_and_existing_objects_stay(saved: list[Any]) -> None:
    async def main() -> None:
        async with cluster() as api:
            await api.namespaces.apply({"metadata": {"name": "copy"}}, field_manager="steer")
            mine = await apply(
                api, {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "password", "namespace": "copy"}}
            )
            result = await restore(api, saved, namespace="shop", target_namespace="copy")
            assert {name: text.partition("differs in ")[2] for name, text in failures(result).items()} == {
                "Namespace copy": "metadata.labels.team",
                "Secret copy/password": "data.a",
            }
            assert await api.secrets.get("password", namespace="copy") == mine
            assert (await api.rolebindings.get("viewer", namespace="copy")).subjects[0].namespace == "copy"
            assert {"high", "unused"} & {each.metadata.name for each in await api.priorityclasses.list()} == {"high"}
            assert await api.resource("tills").list(namespace="copy")
            assert "shop" not in [each.metadata.name for each in await api.namespaces.list()]

    run_virtual(main())


def after_restore(manifests, check, *services, prepare=()):
    """Save the namespace shop with some objects, restore all in another cluster, and check that."""

    async def main():
        async with control_plane() as plane:
            for each in (manifest("Namespace", "shop"), *manifests):
                await apply(plane.api, each)
            await asyncio.sleep(5)
            saved = await save(plane.api)
        async with control_plane(*services) as plane:
            await plane.node("new")
            for each in prepare:
                await apply(plane.api, each)
            result = await restore(plane.api, saved)
            await asyncio.sleep(15)
            await check(plane.api, failures(result))

    run_virtual(main())


def test_a_workload_is_held_back_without_the_data_of_its_claim():
    templates = f"volumeClaimTemplates: [{{metadata: {{name: disk}}, spec: {{{CLAIM}}}}}]"
    manifests = [
        *map(volume, ("data", "disk-db-0")),
        manifest("PersistentVolumeClaim", "data", f"spec: {{{CLAIM}}}"),
        workload("Deployment", "web", pod="volumes: [{name: a, persistentVolumeClaim: {claimName: data}}]"),
        *(workload("StatefulSet", name, templates) for name in ("db", "new")),
        yaml.safe_load(TILLS),
        manifest("Till", "operated"),
    ]

    async def check(api, failed):
        assert {name.rpartition("/")[2] for name in failed} == {"data", "disk-db-0", "operated", "db", "web"}
        assert [each.metadata.name for each in await api.pods.list()] == ["new-0"]

    after_restore(manifests, check)


def test_a_new_claim_does_not_stand_for_saved_data_and_a_leftover_one_holds_nothing_back():
    templates = f"volumeClaimTemplates: [{{metadata: {{name: disk}}, spec: {{{CLAIM}}}}}]"
    failed = tuple(
        Claim("shop", name, 1, ItemPhase.FAILED, snapshot="1", target=name) for name in ("disk-db-0", "disk-small-5")
    )
    saved = [workload("StatefulSet", name, templates, uid=name, namespace="shop") for name in ("db", "small")]

    async def main():
        async with cluster() as api:
            for each in (
                manifest("Namespace", "shop"),
                volume("disk-db-0"),
                manifest("PersistentVolumeClaim", "disk-db-0", f"spec: {{{CLAIM}}}"),
            ):
                await apply(api, each)
            await asyncio.sleep(5)
            assert list(failures(await restore(api, saved, failed))) == ["StatefulSet shop/db"]

    run_virtual(main())


def test_quotas_limits_and_webhooks_come_after_older_data_and_before_pods():
    hook = """webhooks: [{name: a.example.com, sideEffects: None, admissionReviewVersions: [v1],
        clientConfig: {service: {namespace: shop, name: server}}}]"""
    manifests = [
        manifest("ConfigMap", "older"),
        manifest("ResourceQuota", "few", "spec: {hard: {pods: '2', configmaps: '0'}}"),
        manifest("LimitRange", "small", "spec: {limits: [{type: Container, default: {cpu: 10m}}]}"),
        manifest("Service", "server", "spec: {selector: {app: server}, ports: [{port: 443}]}"),
        manifest("MutatingWebhookConfiguration", "injector", hook),
        workload("Deployment", "server"),
        workload("Deployment", "app", "replicas: 3"),
    ]

    async def check(api, failed):
        assert failed == {}
        app, server = await api.pods.list()
        assert app.spec.containers[0].resources.limits["cpu"].value == "10m"
        ordered = (server, await api.mutatingwebhookconfigurations.get("injector"), app)
        versions = [int(each.metadata.resource_version) for each in ordered]
        assert versions == sorted(versions)

    async def check_without_scheduler(_api, failed):
        assert "shop/server has no ready pod" in failed["MutatingWebhookConfiguration injector"]

    after_restore(manifests, check, "scheduler")
    after_restore(manifests, check_without_scheduler)


def test_a_written_value_that_cannot_stay_is_named():
    fixed = "spec: {clusterIP: 10.96.0.78, ports: [{port: 80}]}"
    pod = "spec: {nodeName: old, containers: [{name: main, image: web}]}"

    async def check(api, failed):
        assert set(failed) == {"Service shop/web", "Pod shop/pinned"}
        assert "differs in spec.clusterIP" in failed["Service shop/web"]
        assert "old" in failed["Pod shop/pinned"]

    taken = manifest("Service", "taken", fixed, namespace="default")
    after_restore([manifest("Service", "web", fixed), manifest("Pod", "pinned", pod)], check, prepare=[taken])


def test_labels_of_the_namespace_default_finalizers_and_data_sources_come_back():
    source = "dataSource: {kind: PersistentVolumeClaim, name: other}"
    manifests = [
        manifest("Namespace", "default", labels={"team": "a"}),
        manifest("PersistentVolumeClaim", "copy", f"spec: {{{CLAIM}, {source}}}", finalizers=["example.com/keep"]),
    ]

    async def check(api, failed):
        claim = await api.persistentvolumeclaims.get("copy", namespace="shop")
        assert (failed, claim.spec.data_source.name, claim.metadata.finalizers[0]) == ({}, "other", "example.com/keep")
        assert (await api.namespaces.get("default")).metadata.labels["team"] == "a"

    after_restore(manifests, check)


def test_a_kind_that_cannot_be_read_is_named_and_the_others_are_saved():
    async def main():
        async with cluster() as api:
            await apply(api, yaml.safe_load(TILLS.replace("served: true", "served: false")))
            result, _ = await objects.save(api, (), io.BytesIO())
            assert ([each.object for each in result.not_saved], result.saved > 0) == (["tills.example.com"], True)

    run_virtual(main())


def test_a_job_that_has_ended_is_not_saved_so_it_never_runs_again() -> None:
    job = codec.encode_object(kinds.by_name("jobs").message(metadata={"name": "once"}))
    assert selection.is_saved(job)
    assert not selection.is_saved({**job, "status": {"conditions": [{"type": "Complete", "status": "True"}]}})
