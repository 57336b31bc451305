"""The pod of a StatefulSet and its volume leave a node that loses its power."""

from __future__ import annotations

from steersman import testing, until
from steersman.apps.v1 import StatefulSet
from steersman.controller.manager import Manager
from steersman.core.v1 import Node
from steersman.rules.nodes.heartbeats import FAILOVER, FENCED
from steersman.rules.volumes.csi_volumes import attachment_name, unique_name
from steersman.testing import run_virtual

from component_base.node_channels import node_channels
from controllers.bootstrap import NAME, ControllerSettings, control
from controllers.node.controller import NodeSettings as NodeSettings
from controllers.node.ipam import PodNetwork
from tests.controllers.persistent_volume.objects import DRIVER, claim, storage_class
from tests.support.memory_driver import DriverNode, MemoryDriver


def database() -> StatefulSet:
    made = StatefulSet(metadata={"name": "db", "namespace": "default"})
    made.spec.replicas, made.spec.service_name = 1, "db"
    made.spec.selector.match_labels["app"] = made.spec.template.metadata.labels["app"] = "db"
    made.spec.template.metadata.annotations[FAILOVER] = FENCED
    made.spec.template.spec.containers.add(name="db", image="db:1")
    made.spec.volume_claim_templates.append(claim("data", storage_class="shared"))
    return made


def test_a_fenced_pod_and_its_volume_move_within_seconds() -> None:
    async def main() -> None:
        async with testing.control_plane("scheduler", seed=1) as plane:
            api, driver = plane.api, MemoryDriver()
            manager = Manager(await plane.connect("system:kube-controller-manager"), NAME, clock=plane.clock)
            settings = ControllerSettings(
                node=NodeSettings([PodNetwork("10.244.0.0/16")]), node_channel=node_channels(None)
            )
            control(manager, settings)
            async with manager:
                nodes = {name: await plane.node(name) for name in ("n1", "n2", "n3")}
                servers = {name: DriverNode(api, name, driver, None) for name in nodes}
                for server in servers.values():
                    await server.start(is_new=False)
                await api.storageclasses.create(storage_class("shared"))
                await api.statefulsets.create(database())
                pod = await api.pods.wait("db-0", until.condition("Ready"), timeout_s=60)
                assert pod is not None
                first = pod.spec.node_name
                (handle,) = driver.volumes

                async def is_only_on(node: str) -> bool:
                    """Wait until the volume is attached to a node; return whether no other node has it."""
                    name = attachment_name(DRIVER, handle, node)
                    await api.volumeattachments.wait(
                        name, lambda found: found is not None and found.status.attached, timeout_s=60
                    )
                    return driver.published[handle] == {f"id-{node}"}

                assert await is_only_on(first)

                def mount(found: Node) -> None:
                    found.status.volumes_in_use.append(unique_name(DRIVER, handle))

                await api.nodes.modify(first, mount, status=True)
                began = plane.clock.monotonic()
                await nodes[first].stop()
                await servers[first].stop()
                moved = await api.pods.wait(
                    "db-0",
                    lambda found: found is not None and found.spec.node_name not in ("", first),
                    timeout_s=60,
                )
                assert moved is not None
                # The driver refuses a second node. So the volume has left the first one before.
                assert await is_only_on(moved.spec.node_name)
                assert plane.clock.monotonic() - began < 20
                for server in servers.values():
                    await server.stop()

    run_virtual(main())
