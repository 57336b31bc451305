"""When a volume is attached and detached."""

from __future__ import annotations

from typing import Any

import pytest
from steersman.core.v1 import Node, Pod
from steersman.rules.nodes.heartbeats import FAILOVER, FENCED
from steersman.rules.volumes.csi_volumes import attachment_name, unique_name
from steersman.storage.v1 import VolumeAttachment

from controllers.pod_gc.plan import OUT_OF_SERVICE
from controllers.volume_attachment.plan import Attach, Detach, Mark, Wait, plan
from tests.controllers.persistent_volume.objects import DRIVER, volume


def disk(mode: str = "ReadWriteOnce") -> Any:
    return volume("disk", accessModes=[mode], csi={"driver": DRIVER, "volumeHandle": "h"})


def node(name: str, *, ready: str = "True", in_use: bool = False, out_of_service: bool = False) -> Node:
    made = Node(metadata={"name": name})
    made.status.conditions.add(type="Ready", status=ready)
    if in_use:
        made.status.volumes_in_use.append(unique_name(DRIVER, "h"))
    if out_of_service:
        made.spec.taints.add(key=OUT_OF_SERVICE, effect="NoExecute")
    return made


def pod(name: str, on: str, *, fenced: bool = False) -> Pod:
    made = Pod(metadata={"name": name}, spec={"node_name": on})
    if fenced:
        made.metadata.annotations[FAILOVER] = FENCED
    return made


def attached(on: str, *, fenced: bool = False) -> VolumeAttachment:
    made = VolumeAttachment(metadata={"name": attachment_name(DRIVER, "h", on)})
    made.spec.node_name = on
    if fenced:
        made.metadata.annotations[FAILOVER] = FENCED
    return made


def by_name(*nodes: Node) -> dict[str, Node]:
    return {each.metadata.name: each for each in nodes}


def test_a_volume_is_attached_to_one_node_at_a_time() -> None:
    nodes = by_name(node("a"), node("b"))
    users = [pod("first", "a"), pod("second", "b")]
    first, second = plan(disk(), users, [], nodes)
    assert first == Attach("a", attachment_name(DRIVER, "h", "a"), False)
    assert isinstance(second, Wait)
    assert "attached to node a" in second.message
    assert len([each for each in plan(disk("ReadWriteMany"), users, [], nodes) if isinstance(each, Attach)]) == 2


@pytest.mark.parametrize(
    ("last", "fenced", "is_detached"),
    [
        (node("a"), False, True),
        (node("a", in_use=True), False, False),
        (node("a", in_use=True), True, False),
        (node("a", in_use=True, ready="False"), True, False),
        (node("a", in_use=True, ready="Unknown"), False, False),
        (node("a", in_use=True, ready="Unknown"), True, True),
        (node("a", in_use=True, ready="Unknown", out_of_service=True), False, True),
        (None, False, True),
    ],
    ids=["unmounted", "mounted", "mounted fenced", "no agent", "lost", "lost fenced", "out of service", "no node"],
)
def test_a_volume_moves_when_nothing_writes_to_it(last: Node | None, fenced: bool, is_detached: bool) -> None:
    nodes = by_name(node("b"), *([last] if last is not None else []))
    actions = plan(disk(), [pod("web", "b")], [attached("a", fenced=fenced)], nodes)
    assert any(isinstance(each, Detach) for each in actions) == is_detached
    assert not any(isinstance(each, Attach) for each in actions), "only when the attachment is gone"


def test_an_attachment_counts_as_fenced_if_all_its_pods_are() -> None:
    nodes = by_name(node("a"))
    both = [pod("one", "a", fenced=True), pod("two", "a")]
    assert plan(disk(), both, [attached("a", fenced=True)], nodes) == [Mark(attachment_name(DRIVER, "h", "a"), False)]
    assert plan(disk(), both[:1], [attached("a")], nodes) == [Mark(attachment_name(DRIVER, "h", "a"), True)]


def test_a_pod_that_waits_for_a_lost_node_says_how_to_end_that() -> None:
    nodes = by_name(node("a", ready="Unknown", in_use=True), node("b"))
    (wait,) = plan(disk(), [pod("web", "b")], [attached("a")], nodes)
    assert isinstance(wait, Wait)
    assert f"steer taint node a {OUT_OF_SERVICE}" in wait.message
