"""`steer up --no-cloud` leaves nothing that waits for the cloud's controllers."""

from __future__ import annotations

from datetime import UTC, datetime

from steersman import testing
from steersman.cloud.v1 import INSTANCE_STATE_SHUT_DOWN, Instance
from steersman.core.v1 import Node, Service
from steersman.rules.tolerations import UNINITIALIZED

from controllers.cloud import node_plan, route_plan
from controllers.cloud.service_plan import FINALIZER
from lab.cloud.removal import OUT_OF_SERVICE, remove_cloud

NOW = datetime(2026, 5, 1, tzinfo=UTC)


async def test_finalizers_addresses_taints_and_conditions_of_the_cloud_are_removed() -> None:
    async with testing.control_plane("apiserver") as plane:
        api = plane.api
        for name, more in (("web", {}), ("deleted", {}), ("foreign", {"load_balancer_class": "example.com/own"})):
            spec = {"type": "LoadBalancer", "ports": [{"port": 80}], **more}
            made = await api.services.create(Service(metadata={"name": name, "finalizers": [FINALIZER]}, spec=spec))
            made.status.load_balancer.ingress.add(ip="198.18.0.129")
            await api.services.update_status(made)
        await api.services.delete("deleted")
        machine = Instance(provider_id="lab://a/off", state=INSTANCE_STATE_SHUT_DOWN)
        off = await api.nodes.create(node_plan.with_machine(Node(metadata={"name": "off"}), machine, NOW))
        await api.nodes.update_status(route_plan.with_network(off, available=False, now=NOW))
        taints = [{"key": key, "effect": "NoExecute"} for key in (OUT_OF_SERVICE, UNINITIALIZED)]
        await api.nodes.create(Node(metadata={"name": "by-hand"}, spec={"taints": taints}))

        await remove_cloud(api)

        left = {
            each.metadata.name: (list(each.metadata.finalizers), len(each.status.load_balancer.ingress))
            for each in await api.services.list()
            if each.spec.type == "LoadBalancer"
        }
        assert left == {"web": ([], 0), "foreign": ([FINALIZER], 1)}
        nodes = {
            each.metadata.name: ({taint.key for taint in each.spec.taints}, list(each.status.conditions))
            for each in await api.nodes.list()
        }
        for keys, _ in nodes.values():
            keys.discard("node.kubernetes.io/not-ready")
        assert nodes == {"off": (set(), []), "by-hand": ({OUT_OF_SERVICE}, [])}
