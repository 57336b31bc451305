"""The real scheduler places the mover of a restore, and so its volumes, where the volumes' pods can run."""

from __future__ import annotations

import pytest
import yaml
from steersman import testing
from steersman.core.v1 import Node, Pod
from steersman.messages import codec
from steersman.rules.conditions import condition

from addons.backup.model import Claim, ItemPhase, RestoreSpec
from addons.backup.plan import placement
from addons.backup.plan.mover_pod import mover_pod
from addons.backup.plan.values import MoverSettings, Observed
from addons.backup.protocol import Operation, Task

SETTINGS = MoverSettings("busybox", "python", ())
APART = "labelSelector: {matchLabels: {app: db}}, topologyKey: host"
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"


def replica(number, spec):
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": f"data-{number}"}}]
    fields = {"containers": [{"name": "main"}], "volumes": volumes, **yaml.safe_load(f"{{{spec}}}")}
    return codec.decode(Pod, {"metadata": {"namespace": "shop", "labels": {"app": "db"}}, "spec": fields})


@pytest.mark.parametrize(
    ("spec", "nodes"),
    [
        ("", "aaa"),
        ("nodeSelector: {host: b}", "bbb"),
        ("nodeName: b", "bbb"),
        ("nodeSelector: {host: c}", "---"),
        ("nodeSelector: {host: c}, tolerations: [{key: dedicated, operator: Exists}]", "ccc"),
        (f"affinity: {{podAntiAffinity: {{{REQUIRED}: [{{{APART}}}]}}}}", "ab-"),
        (f"topologySpreadConstraints: [{{{APART}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}}]", "ab-"),
        ("containers: [{name: main, ports: [{containerPort: 80, hostPort: 80}]}]", "ab-"),
        ("containers: [{name: main, resources: {limits: {memory: 3Gi}}}]", "ab-"),
    ],
)
def test_volumes_that_were_on_one_node_go_where_their_pods_fit(spec, nodes):
    pods = [placement.constraints_of(replica(number, spec)) for number in range(3)]

    async def main():
        async with testing.control_plane(seed=1) as plane:
            for name in "abc":
                await plane.node(name, memory="4Gi")
                taints = [{"key": "dedicated", "effect": "NoSchedule"}] if name == "c" else []
                await plane.api.nodes.patch(name, {"metadata": {"labels": {"host": name}}, "spec": {"taints": taints}})
            chosen = ""
            for number in range(3):
                name = f"data-{number}"
                claim = Claim("shop", name, number, ItemPhase.PENDING, target=name, node="a")
                mover = mover_pod(SETTINGS, Task(Operation.RESTORE, repository={"secretName": "restic"}), ())
                mover.metadata.name = name
                placement.place(mover, RestoreSpec(), [claim], pods, Observed(plane.clock.now(), SETTINGS))
                assert "app" not in mover.metadata.labels
                await plane.api.pods.create(mover)
                decided = await plane.api.pods.wait(name, lambda pod: bool(pod and condition(pod, "PodScheduled")))
                chosen += decided.spec.node_name or "-"
            return chosen

    assert testing.run_virtual(main()) == nodes


@pytest.mark.parametrize(("new", "chosen"), [("xyz", "xyz"), ("xy", "xyx"), ("bx", "xbb"), ("", "")])
def test_the_volumes_of_different_nodes_prefer_different_nodes(new, chosen):
    nodes = [Node(metadata={"name": name}) for name in new]
    nodes.append(Node(metadata={"name": "a"}, spec={"taints": [{"key": "a", "effect": "NoSchedule"}]}))
    found = placement.new_nodes("abc", nodes, {})
    assert "".join(found[name] for name in sorted(found)) == chosen
