"""The overview names causes, and agrees with `steer why`."""

import json

from steersman import until
from steersman.core.v1 import Pod
from steersman.custom_resources import discovery
from steersman.messages import codec
from steersman.meta.v1.requests_pb2 import MERGE_PATCH

from host.addons import backup
from tests.support.dashboard.summaries import DEFINITIONS, create, summaries
from tests.support.eventually import eventually

PORTS = """
apiVersion: v1
kind: Pod
metadata: {name: api, namespace: shop, labels: {app: api}}
spec: {containers: [{name: main, image: "api:1", ports: [{name: http, containerPort: 8080}]}]}
---
apiVersion: v1
kind: Service
metadata: {name: right, namespace: shop}
spec: {selector: {app: api}, ports: [{port: 80, targetPort: http}]}
---
apiVersion: v1
kind: Service
metadata: {name: wrong-name, namespace: shop}
spec: {selector: {app: api}, ports: [{name: a, port: 80, targetPort: htp}, {name: b, port: 81, targetPort: http}]}
---
apiVersion: v1
kind: Service
metadata: {name: wrong-number, namespace: shop}
spec: {selector: {app: api}, ports: [{port: 80, targetPort: 8081}]}
"""
CLAIM = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: lost, namespace: shop}
spec: {accessModes: [ReadWriteOnce], storageClassName: fsat, resources: {requests: {storage: 5Gi}}}
"""


async def overview(site, expected):
    """Return the texts of the problems by name, and the counts by kind, once they are as expected."""
    async with site.socket() as socket:
        await socket.send(json.dumps({"call": 1, "method": "Overview", "request": {"namespace": "shop"}}))
        while True:
            response = json.loads(await socket.recv())["response"]
            problems = {each["object"]["name"]: each["text"] for each in response.get("problems", ())}
            counts = {each["kind"]: each for each in response["kinds"]}
            if expected(problems, counts):
                return problems, counts


async def create_services(site):
    await create(site, PORTS)
    await site.plane.api.pods.wait("api", until.ready(), namespace="shop")
    names = ("right", "wrong-name", "wrong-number")
    return await summaries(
        site, "Network", lambda found: all(found.get(name, {}).get("replicas", {}).get("good") for name in names)
    )


async def test_a_service_with_a_wrong_target_port_is_not_healthy(site):
    found = await create_services(site)
    assert found["right"]["health"] == "HEALTH_GOOD"
    assert found["wrong-name"]["health"] == "HEALTH_BAD"
    assert "did you mean 'http'?" in found["wrong-name"]["problem"]
    assert found["wrong-number"]["health"] == "HEALTH_PROGRESSING"
    assert "target port 8081 is not declared" in found["wrong-number"]["problem"]

    problems, counts = await overview(site, lambda *_: True)
    assert [counts["Service"].get(level) for level in ("good", "progressing", "bad")] == [1, 1, 1]
    assert "no container has a port named 'htp'" in problems["wrong-name"]


async def test_an_unready_pod_does_not_hide_a_wrong_target_port(site):
    await create_services(site)
    await (await site.plane.node("stopped")).stop()
    spec = {"containers": [{"name": "main", "image": "api:1"}], "node_name": "stopped"}
    pod = Pod(metadata={"name": "unready", "namespace": "shop", "labels": {"app": "api"}}, spec=spec)
    pod = await site.plane.api.pods.create(pod)
    pod.status.phase, pod.status.pod_ip = "Running", "10.244.9.9"
    pod.status.pod_ips.add(ip=pod.status.pod_ip)
    await site.plane.api.pods.update_status(pod)
    found = await summaries(site, "Network", lambda found: len(found["wrong-name"]["replicas"]["each"]) == 2)
    assert found["wrong-name"]["health"] == "HEALTH_BAD"


async def test_problems_have_their_cause(site, monkeypatch):
    monkeypatch.setattr("steer.dashboard.data.overview.PATIENCE_S", 0.4)
    await create(site, CLAIM)
    await summaries(site, "Workloads", lambda found: "insufficient cpu" in found.get("large", {}).get("problem", ""))
    problems, _ = await overview(site, lambda problems, _: "lost" in problems)
    assert any("insufficient cpu" in text for name, text in problems.items() if name.startswith("large-"))
    assert "storage class 'fsat' not found" in problems["lost"]


async def test_a_kind_with_several_versions_is_in_the_menu_once(site):
    await create(site, DEFINITIONS.read_text())
    await site.plane.api.resource("customresourcedefinitions").wait(
        "referencegrants.gateway.networking.k8s.io", until.condition("Established")
    )
    assert [each["kind"] for each in (await site.call("Cluster"))["kinds"]].count("ReferenceGrant") == 1


async def test_a_backup_schedule_that_fails_is_a_problem(site):
    api = site.plane.api
    await api.customresourcedefinitions.create(codec.decode_object(backup.objects()[3]))
    [kind] = await eventually(lambda: discovery.load(api), 60)
    data = {"metadata": {"name": "nightly"}, "spec": {"schedule": "0 3 * * *", "repository": "main"}}
    await api.resource(kind).create(codec.decode(kind.message, data))
    await api.resource(kind).patch(
        "nightly", {"status": {"message": "no space"}}, type=MERGE_PATCH, subresource="status"
    )
    problems, _ = await overview(site, lambda problems, _: "nightly" in problems)
    assert problems["nightly"] == "no space"
