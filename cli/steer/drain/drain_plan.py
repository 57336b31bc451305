"""Decides which pods `steer drain` evicts, which it leaves, and what prevents draining."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from steersman.rules.owners import controller_of
from steersman.rules.pods.static_pods import MIRROR

if TYPE_CHECKING:
    from steersman.core.v1 import Pod


@dataclass(frozen=True)
class DrainOptions:
    """The user's flags.

    Attributes:
        ignore_daemon_sets: leave pods of DaemonSets.
        delete_empty_dirs: accept the loss of data in emptyDir volumes.
        force: delete pods without a controller, which are not recreated.
    """

    ignore_daemon_sets: bool = False
    delete_empty_dirs: bool = False
    force: bool = False


@dataclass(frozen=True)
class DrainPlan:
    """The decision for a node's pods.

    Attributes:
        go: pods to evict.
        forbidden: reasons that prevent draining, with the flag that overrides each, and the affected pods.
        warnings: consequences to report, and the affected pods.
    """

    go: tuple[Pod, ...]
    forbidden: dict[str, list[str]] = field(default_factory=dict)
    warnings: dict[str, list[str]] = field(default_factory=dict)


def plan(pods: Sequence[Pod], daemon_sets: Collection[tuple[str, str]], rules: DrainOptions) -> DrainPlan:
    """Decide for each pod.

    Args:
        pods: the node's pods.
        daemon_sets: (namespace, name) of all existing DaemonSets.
        rules: the user's flags.
    """
    go: list[Pod] = []
    forbidden: dict[str, list[str]] = {}
    warnings: dict[str, list[str]] = {}

    def note(where: dict[str, list[str]], text: str, pod: Pod) -> None:
        where.setdefault(text, []).append(name_of(pod))

    for pod in pods:
        if MIRROR in pod.metadata.annotations:
            # Static pods are controlled by a file on the node; deleting the mirror pod has no effect.
            continue
        if pod.status.phase in ("Succeeded", "Failed"):
            go.append(pod)
            continue
        owner = controller_of(pod)
        if owner is not None and owner.kind == "DaemonSet" and owner.api_version.startswith("apps/"):
            if (pod.metadata.namespace, owner.name) in daemon_sets:
                if rules.ignore_daemon_sets:
                    note(warnings, "ignoring pods managed by a DaemonSet", pod)
                else:
                    note(forbidden, "pods managed by a DaemonSet (use --ignore-daemonsets to ignore)", pod)
                continue
            if not rules.force:
                note(forbidden, "pods whose DaemonSet no longer exists (use --force to delete)", pod)
                continue
            note(warnings, "deleting pods whose DaemonSet no longer exists; they are not recreated", pod)
        elif owner is None:
            if not rules.force:
                note(forbidden, "pods without a controller, which are not recreated (use --force to delete)", pod)
                continue
            note(warnings, "deleting pods without a controller; they are not recreated", pod)
        if _keeps_data(pod) and not rules.delete_empty_dirs:
            note(
                forbidden,
                "pods with emptyDir volumes, whose data would be lost (use --delete-emptydir-data to continue)",
                pod,
            )
            continue
        go.append(pod)
    return DrainPlan(tuple(go), forbidden, warnings)


def _keeps_data(pod: Pod) -> bool:
    return any(volume.volume_source.HasField("empty_dir") for volume in pod.spec.volumes)


def name_of(pod: Pod) -> str:
    """Return NAMESPACE/NAME, as used in messages."""
    return f"{pod.metadata.namespace}/{pod.metadata.name}"
