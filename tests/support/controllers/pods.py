"""Pods for tests of plans."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import Any

from steersman.apps.v1 import ReplicaSet
from steersman.clock import to_timestamp
from steersman.core.v1 import Pod
from steersman.rules.owners import owned_by

NOW = datetime(2026, 1, 31, 12, 0, tzinfo=UTC)


def pod(
    name: str, *, owner: ReplicaSet | None = None, ready: bool = True, node: str = "n1", age_s: int = 60, **more: Any
) -> Pod:
    made = Pod()
    made.metadata.name, made.metadata.namespace, made.metadata.uid = name, "ns", f"uid-{name}"
    made.metadata.labels["app"] = more.get("app", "web")
    made.metadata.creation_timestamp.CopyFrom(to_timestamp(NOW - timedelta(seconds=age_s)))
    made.spec.node_name = node
    made.status.phase = more.get("phase", "Running")
    made.status.pod_ip = more.get("ip", "10.0.0.1")
    condition = made.status.conditions.add(type="Ready", status="True" if ready else "False")
    condition.last_transition_time.CopyFrom(to_timestamp(NOW - timedelta(seconds=more.get("ready_s", age_s))))
    if owner is not None:
        made.metadata.owner_references.append(owned_by(owner, "ReplicaSet", "apps/v1"))
    if more.get("going"):
        made.metadata.deletion_timestamp.CopyFrom(to_timestamp(NOW))
    return made
