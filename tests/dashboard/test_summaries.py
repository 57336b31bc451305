"""Summaries for the pages for workloads, nodes, network and storage."""

from __future__ import annotations

from typing import Any

import pytest
from steer.dashboard.data.live_kinds import LiveKinds
from steer.dashboard.data.nodes import nodes
from steer.dashboard.data.workloads import workloads
from steersman import errors, until
from steersman.dashboard.v1 import SummaryRequest
from steersman.manifests import files

from tests.support.dashboard.site import Site
from tests.support.dashboard.summaries import DEFINITIONS, create, summaries

NETWORK = """
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: v1
kind: Service
metadata: {name: mistaken, namespace: shop}
spec: {selector: {app: wbe}, ports: [{port: 80}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: shop, namespace: shop}
spec:
  tls: [{hosts: [shop.example.com], secretName: shop-tls}]
  rules:
  - host: shop.example.com
    http:
      paths:
      - {path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}
      - {path: /blog, pathType: Prefix, backend: {service: {name: blog, port: {number: 80}}}}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: from-edge, namespace: shop}
spec:
  podSelector: {matchLabels: {app: web}}
  ingress:
  - from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: edge}}}]
    ports: [{port: 8080}]
"""
ROUTE = """
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: blog, namespace: shop}
spec:
  parentRefs: [{name: edge}]
  hostnames: [blog.example.com]
  rules:
  - matches: [{path: {type: PathPrefix, value: /posts}}]
    backendRefs: [{name: blog, port: 80, weight: 9}]
"""
STORAGE = """
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: fast}
provisioner: disks.example.com
allowVolumeExpansion: true
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: disk}
spec:
  capacity: {storage: 10Gi}
  accessModes: [ReadWriteOnce]
  storageClassName: fast
  hostPath: {path: /disk}
  claimRef: {namespace: shop, name: data}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, namespace: shop}
spec: {accessModes: [ReadWriteOnce], storageClassName: fast, resources: {requests: {storage: 5Gi}}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: lost, namespace: shop}
spec: {accessModes: [ReadWriteOnce], storageClassName: fsat, resources: {requests: {storage: 5Gi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: database, namespace: shop}
spec:
  containers: [{name: main, image: "db:1"}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
"""


def pods_of(workload: dict[str, Any]) -> list[str]:
    return [pod["name"] for pod in workload["replicas"].get("each", ())]


async def test_workloads_show_each_pod_and_the_cause_of_trouble(site: Site) -> None:
    await site.plane.api.deployments.wait("web", until.ready(), namespace="shop")
    found = await summaries(site, "Workloads", lambda found: "problem" in found.get("large", {}))
    assert [pod["health"] for pod in found["web"]["replicas"]["each"]] == ["HEALTH_GOOD"] * 2
    assert found["web"]["images"] == ["web:1"]
    assert found["large"]["health"] == "HEALTH_BAD"
    assert "insufficient cpu" in found["large"]["problem"]


async def test_a_rollout_shows_old_and_new_pods(site: Site) -> None:
    client = site.plane.api.deployments
    await client.wait("web", until.ready(), namespace="shop")

    def replace_image(deployment: Any) -> None:
        # The new pods are ready, but not available for a while, so that old ones remain.
        deployment.spec.min_ready_seconds = 500
        deployment.spec.template.spec.containers[0].image = "web:2"

    await client.modify("web", replace_image, namespace="shop")
    found = await summaries(
        site,
        "Workloads",
        lambda found: {pod.get("outdated", False) for pod in found["web"]["replicas"]["each"]} == {True, False},
    )
    assert (found["web"]["oldImages"], found["web"]["images"]) == (["web:1"], ["web:2"])
    assert found["web"]["note"].endswith("of 2 updated")


async def test_workloads_come_and_go(site: Site) -> None:
    await site.plane.api.deployments.scale("web", 0, namespace="shop")
    await summaries(site, "Workloads", lambda found: found["web"].get("idle") and not pods_of(found["web"]))
    await site.plane.api.deployments.delete("web", namespace="shop")
    await summaries(site, "Workloads", lambda found: "large" in found and "web" not in found)


async def test_pods_without_a_workload_are_together(site: Site) -> None:
    await create(site, STORAGE)
    found = await summaries(site, "Workloads", lambda found: "" in found)
    assert found[""]["object"] == {"resource": "pods", "namespace": "shop"}
    assert pods_of(found[""]) == ["database"]


async def test_nodes_show_requests_and_why_they_take_no_pods(site: Site) -> None:
    def cordon(node: Any) -> None:
        node.spec.unschedulable = True

    await site.plane.api.deployments.wait("web", until.ready(), namespace="shop")
    await site.plane.api.nodes.modify("n1", cordon)
    found = await summaries(
        site,
        "Nodes",
        lambda found: "properties" in found.get("n1", {}) and sum(each.get("pods", 0) for each in found.values()) == 2,
    )
    assert "cordoned" in found["n1"]["properties"]
    assert sum(each.get("cpu", 0) for each in found.values()) == pytest.approx(0.2)


async def test_the_way_of_a_request_from_outside_to_pods(site: Site) -> None:
    await create(site, NETWORK)
    found = await summaries(
        site, "Network", lambda found: found.get("web", {}).get("replicas", {}).get("good") == 2, namespace="shop"
    )
    web = found["web"]
    assert [entrance["address"] for entrance in web["entrances"]] == ["https://shop.example.com/"]
    assert web["ports"] == ["80 → 8080"]
    [policy] = web["policies"]
    assert policy["rules"] == ["in from all pods of namespace edge to port 8080"]
    assert found["blog"]["problem"] == "this Service does not exist"
    assert found["mistaken"]["problem"] == "no pod has the labels app=wbe"


async def test_a_route_of_a_gateway_leads_to_its_services(site: Site) -> None:
    for definition in files.parse(DEFINITIONS.read_text(), "definitions"):
        client = site.plane.api.resource(type(definition.obj))
        await client.create(definition.obj)
        await client.wait(definition.obj.metadata.name, until.condition("Established"))
    kinds = [each["kind"] for each in (await site.call("Cluster"))["kinds"] if each.get("section") == "Network"]
    assert "HTTPRoute" in kinds
    await create(site, ROUTE)
    found = await summaries(site, "Network", lambda found: "blog" in found, namespace="shop")
    [entrance] = found["blog"]["entrances"]
    assert (entrance["kind"], entrance["address"]) == ("HTTPRoute", "blog.example.com/posts (weight 9)")
    assert "no controller has accepted it" in entrance["problem"]


async def test_claims_show_their_size_and_the_pods_that_mount_them(site: Site) -> None:
    await create(site, STORAGE)
    # The claim names its volume before its status has the size.
    await site.plane.api.persistentvolumeclaims.wait(
        "data", lambda claim: claim.status.phase == "Bound", namespace="shop"
    )
    found = await summaries(
        site, "Storage", lambda found: {"users", "volume"} <= found.get("data", {}).keys() and "fast" in found
    )
    assert found["data"]["size"] == 10 * 1024**3
    assert [pod["name"] for pod in found["data"]["users"]["each"]] == ["database"]
    assert "storage class 'fsat' not found" in found["lost"]["problem"]
    assert found["fast"]["volumes"] == 1


async def test_a_page_shows_what_its_user_may_read(site: Site) -> None:
    [binding] = files.parse(
        """
        apiVersion: rbac.authorization.k8s.io/v1
        kind: RoleBinding
        metadata: {name: ann, namespace: shop}
        roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}
        subjects: [{kind: User, name: ann, apiGroup: rbac.authorization.k8s.io}]
        """,
        "manifest",
    )
    await site.plane.api.resource(binding.obj).create(binding.obj)
    live = LiveKinds(await site.plane.connect("ann"))
    try:
        first = await anext(workloads(live, SummaryRequest(namespace="shop")))
        assert {each.object.name for each in first.workloads} == {"web", "large"}
        for forbidden in (nodes(live, SummaryRequest()), workloads(live, SummaryRequest())):
            with pytest.raises(errors.Forbidden, match="you may not list"):
                await anext(forbidden)
    finally:
        await live.close()
