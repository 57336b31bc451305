"""The plan of `steer drain`."""

from __future__ import annotations

from typing import Any

import pytest
from steer.drain.drain_plan import MIRROR, DrainOptions, plan
from steersman.core.v1 import Pod

SETS = {("default", "agent")}


def pod(name: str, owner: str = "ReplicaSet/web", *, phase: str = "Running", empty_dir: bool = False) -> Pod:
    made = Pod()
    made.metadata.name, made.metadata.namespace = name, "default"
    made.status.phase = phase
    if owner:
        kind, _, owner_name = owner.partition("/")
        made.metadata.owner_references.add(kind=kind, name=owner_name, api_version="apps/v1", controller=True)
    if empty_dir:
        made.spec.volumes.add(name="data").volume_source.empty_dir.SetInParent()
    return made


def mirror() -> Pod:
    made = pod("static", "")
    made.metadata.annotations[MIRROR] = "x"
    return made


AGREED = DrainOptions(ignore_daemon_sets=True, delete_empty_dirs=True, force=True)


@pytest.mark.parametrize(
    ("made", "rules", "goes", "forbidden", "warning"),
    [
        (pod("p"), DrainOptions(), True, "", ""),
        (mirror(), DrainOptions(), False, "", ""),
        (pod("p", "DaemonSet/agent"), DrainOptions(), False, "--ignore-daemonsets", ""),
        (pod("p", "DaemonSet/agent"), DrainOptions(ignore_daemon_sets=True), False, "", "managed by a DaemonSet"),
        (
            pod("p", "DaemonSet/agent", empty_dir=True),
            DrainOptions(ignore_daemon_sets=True),
            False,
            "",
            "managed by a DaemonSet",
        ),
        (pod("p", "DaemonSet/gone"), DrainOptions(ignore_daemon_sets=True), False, "--force", ""),
        (pod("p", "DaemonSet/gone"), AGREED, True, "", "not recreated"),
        (pod("p", "DaemonSet/agent", phase="Succeeded"), DrainOptions(), True, "", ""),
        (pod("p", ""), DrainOptions(), False, "--force", ""),
        (pod("p", ""), DrainOptions(force=True), True, "", "not recreated"),
        (pod("p", "", phase="Failed"), DrainOptions(), True, "", ""),
        (pod("p", empty_dir=True), DrainOptions(), False, "--delete-emptydir-data", ""),
        (pod("p", empty_dir=True), DrainOptions(delete_empty_dirs=True), True, "", ""),
        (pod("p", empty_dir=True, phase="Succeeded"), DrainOptions(), True, "", ""),
        (pod("p", "", empty_dir=True), DrainOptions(force=True), False, "--delete-emptydir-data", "not recreated"),
    ],
)
def test_the_plan_for_a_pod(made: Any, rules: DrainOptions, goes: bool, forbidden: str, warning: str) -> None:
    decided = plan([made], SETS, rules)
    assert bool(decided.go) is goes
    assert len(decided.forbidden) == bool(forbidden)
    assert all(forbidden in text for text in decided.forbidden)
    assert any(warning in text for text in decided.warnings) is bool(warning)


def test_pods_of_one_reason_are_named_together() -> None:
    decided = plan([pod("a", ""), pod("b", ""), pod("c")], SETS, DrainOptions())
    assert list(decided.forbidden.values()) == [["default/a", "default/b"]]
    assert [each.metadata.name for each in decided.go] == ["c"]
