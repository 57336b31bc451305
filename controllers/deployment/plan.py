"""Plans the ReplicaSets of a Deployment, and their sizes during a rollout."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass

from steersman.apps.v1.deployment_pb2 import Deployment
from steersman.apps.v1.replica_set_pb2 import ReplicaSet
from steersman.clock import from_timestamp
from steersman.rules.workloads.int_or_string import scaled_value
from steersman.rules.workloads.revisions import HISTORY, REVISION, revision_of

from controllers.deployment.template import HASH_LABEL, equal_ignoring_defaults, equal_ignoring_hash, without_hash
from controllers.ownership.template import hash_of, named_by_hash

DESIRED = "deployment.kubernetes.io/desired-replicas"
MAXIMUM = "deployment.kubernetes.io/max-replicas"
# Earlier revisions that a ReplicaSet remembers; each rollback to it adds one.
HISTORY_MAX = 100
REPLICAS_MAX = 2**31 - 1
_INT32 = re.compile(r"[0-9]{1,10}")
# Annotations of the Deployment that its ReplicaSets do not get.
_OWN_ANNOTATIONS = frozenset({REVISION, HISTORY, DESIRED, MAXIMUM, "kubectl.kubernetes.io/last-applied-configuration"})


@dataclass(frozen=True)
class CreateReplicaSet:
    """Create a ReplicaSet."""

    replica_set: ReplicaSet


@dataclass(frozen=True)
class UpdateReplicaSet:
    """Update the replicas or annotations of a ReplicaSet."""

    replica_set: ReplicaSet
    was: int


@dataclass(frozen=True)
class DeleteReplicaSet:
    """Delete a ReplicaSet that is no longer needed."""

    replica_set: ReplicaSet


Action = CreateReplicaSet | UpdateReplicaSet | DeleteReplicaSet


@dataclass(frozen=True)
class RolloutBounds:
    """Limits on the number of pods during a rollout."""

    replicas: int
    surge: int
    unavailable: int

    @property
    def most(self) -> int:
        """Maximum number of pods."""
        return min(self.replicas + self.surge, REPLICAS_MAX)

    @property
    def least(self) -> int:
        """Minimum number of available pods."""
        return self.replicas - self.unavailable


def bounds(deployment: Deployment) -> RolloutBounds:
    """Return the limits of a Deployment. Percentages are rounded up for maxSurge, and down for maxUnavailable."""
    replicas = deployment.spec.replicas
    if deployment.spec.strategy.type != "RollingUpdate":
        # Recreate stops all pods without these limits. The Deployment is Available only with all of them.
        return RolloutBounds(replicas, 0, 0)
    rolling = deployment.spec.strategy.rolling_update
    surge = scaled_value(rolling.max_surge, replicas)
    unavailable = scaled_value(rolling.max_unavailable, replicas, round_up=False)
    if surge == 0 and unavailable == 0:
        # If both are rounded to 0, allow one unavailable pod, or the rollout could not start.
        unavailable = 1
    return RolloutBounds(replicas, surge, min(unavailable, replicas))


def _oldest_first(replica_sets: Sequence[ReplicaSet]) -> list[ReplicaSet]:
    return sorted(replica_sets, key=lambda rs: (from_timestamp(rs.metadata.creation_timestamp), rs.metadata.name))


def newest_replica_set(deployment: Deployment, replica_sets: Sequence[ReplicaSet]) -> ReplicaSet | None:
    """Return the ReplicaSet of the current template; the oldest if there are several."""
    ordered, template = _oldest_first(replica_sets), deployment.spec.template
    # The second comparison is slower, and only needed after an upgrade.
    matches = (equal_ignoring_hash, equal_ignoring_defaults)
    return next((rs for match in matches for rs in ordered if match(rs.spec.template, template)), None)


def plan(deployment: Deployment, replica_sets: Sequence[ReplicaSet]) -> list[Action]:
    """Return the actions of the next step. Later steps follow when their effects are observed.

    Args:
        deployment: the object.
        replica_sets: the ReplicaSets that it owns.
    """
    if deployment.metadata.HasField("deletion_timestamp"):
        return []
    new = newest_replica_set(deployment, replica_sets)
    old = [rs for rs in _oldest_first(replica_sets) if rs is not new]
    revision = max((revision_of(rs) for rs in old), default=0) + 1
    if deployment.spec.paused or _is_scaling(deployment, replica_sets):
        steps = _scale_in_proportion(deployment, new, old)
        if not steps and new is not None:
            steps = _write(deployment, new, new.spec.replicas, revision)
        # Without a ReplicaSet of the template, the last one is needed to scale up from 0.
        needed = _latest(new, old)
        return steps or [each for each in _clean_up(deployment, old) if each.replica_set is not needed]
    if deployment.spec.strategy.type == "Recreate":
        steps = _recreate(deployment, new, old, revision)
    else:
        steps = _roll(deployment, new, old, revision)
    # A stuck rollout keeps the history, which it needs for a rollback.
    is_complete = new is not None and new.status.available_replicas >= deployment.spec.replicas
    return steps or (_clean_up(deployment, old) if is_complete else [])


def _latest(new: ReplicaSet | None, old: Sequence[ReplicaSet]) -> ReplicaSet | None:
    """Return the ReplicaSet of the last rollout. A paused Deployment may have none of its template."""
    return new or max(reversed(old), key=revision_of, default=None)


def _is_scaling(deployment: Deployment, replica_sets: Sequence[ReplicaSet]) -> bool:
    """Return whether the Deployment's replicas changed since its ReplicaSets were last written."""
    desired = str(deployment.spec.replicas)
    return any(rs.spec.replicas > 0 and rs.metadata.annotations.get(DESIRED, desired) != desired for rs in replica_sets)


def _make(deployment: Deployment, replicas: int, revision: int) -> ReplicaSet:
    collisions = deployment.status.collision_count
    name_hash = hash_of(without_hash(deployment.spec.template), collisions)
    made = ReplicaSet()
    made.metadata.name = named_by_hash(deployment.metadata.name, name_hash)
    made.metadata.namespace = deployment.metadata.namespace
    made.spec.min_ready_seconds = deployment.spec.min_ready_seconds
    made.spec.selector.CopyFrom(deployment.spec.selector)
    made.spec.selector.match_labels[HASH_LABEL] = name_hash
    made.spec.template.CopyFrom(deployment.spec.template)
    made.spec.template.metadata.labels[HASH_LABEL] = name_hash
    made.metadata.labels.update(made.spec.template.metadata.labels)
    made.spec.replicas = replicas
    _annotate(made, deployment, revision)
    _annotate_size(made, deployment)
    return made


def _annotate(replica_set: ReplicaSet, deployment: Deployment, revision: int) -> None:
    """Copy the Deployment's annotations to the current ReplicaSet, and set its revision.

    Older ones keep their annotations, which are part of the history.
    """
    annotations = replica_set.metadata.annotations
    for key, value in deployment.metadata.annotations.items():
        if key not in _OWN_ANNOTATIONS:
            annotations[key] = value
    before = revision_of(replica_set)
    if 0 < before < revision:
        # After a rollback, the ReplicaSet has earlier revisions.
        earlier = annotations[HISTORY].split(",") if HISTORY in annotations else []
        annotations[HISTORY] = ",".join([*earlier, str(before)][-HISTORY_MAX:])
    annotations[REVISION] = str(revision)


def _annotate_size(replica_set: ReplicaSet, deployment: Deployment) -> None:
    limits = bounds(deployment)
    replica_set.metadata.annotations[DESIRED] = str(limits.replicas)
    replica_set.metadata.annotations[MAXIMUM] = str(limits.most)


def _write(deployment: Deployment, replica_set: ReplicaSet, replicas: int, revision: int = 0) -> list[Action]:
    """Return the update that scales a ReplicaSet and sets the revision of the current one; none if nothing changes."""
    changed = ReplicaSet()
    changed.CopyFrom(replica_set)
    changed.spec.replicas = replicas
    if revision:
        changed.spec.min_ready_seconds = deployment.spec.min_ready_seconds
        _annotate(changed, deployment, max(revision, revision_of(replica_set)))
    if replicas != replica_set.spec.replicas or _is_scaling(deployment, [replica_set]):
        _annotate_size(changed, deployment)
    return [] if changed == replica_set else [UpdateReplicaSet(changed, replica_set.spec.replicas)]


def _total(replica_sets: Sequence[ReplicaSet]) -> int:
    return sum(rs.spec.replicas for rs in replica_sets)


def _roll(deployment: Deployment, new: ReplicaSet | None, old: Sequence[ReplicaSet], revision: int) -> list[Action]:
    limits = bounds(deployment)
    room = max(0, limits.most - _total(old) - (new.spec.replicas if new is not None else 0))
    if new is None:
        return [CreateReplicaSet(_make(deployment, min(room, limits.replicas), revision))]
    wanted = new.spec.replicas
    if wanted > limits.replicas:
        wanted = limits.replicas
    elif wanted < limits.replicas:
        wanted = min(limits.replicas, wanted + room)
    steps = _write(deployment, new, wanted, revision)
    return steps or _shrink_old(deployment, new, old, limits)


def _shrink_old(
    deployment: Deployment, new: ReplicaSet, old: Sequence[ReplicaSet], limits: RolloutBounds
) -> list[Action]:
    """Scale down old ReplicaSets as far as availability allows, unready pods first."""
    if not _total(old):
        return []
    unready_new = new.spec.replicas - new.status.available_replicas
    spare = _total([*old, new]) - limits.least - unready_new
    if spare <= 0:
        return []
    wanted = {rs.metadata.name: rs.spec.replicas for rs in old}
    for rs in old:
        broken = min(spare, max(0, rs.spec.replicas - rs.status.available_replicas))
        wanted[rs.metadata.name] -= broken
        spare -= broken
    available = sum(rs.status.available_replicas for rs in (*old, new))
    spare = min(spare, max(0, available - limits.least))
    for rs in old:
        taken = min(spare, wanted[rs.metadata.name])
        wanted[rs.metadata.name] -= taken
        spare -= taken
    steps: list[Action] = []
    for rs in old:
        if wanted[rs.metadata.name] != rs.spec.replicas:
            steps += _write(deployment, rs, wanted[rs.metadata.name])
    return steps


def _recreate(deployment: Deployment, new: ReplicaSet | None, old: Sequence[ReplicaSet], revision: int) -> list[Action]:
    steps: list[Action] = []
    for rs in old:
        if rs.spec.replicas:
            steps += _write(deployment, rs, 0)
    if steps:
        return steps
    if any(
        rs.status.replicas or rs.status.terminating_replicas or rs.status.observed_generation < rs.metadata.generation
        for rs in old
    ):
        return []
    if new is None:
        return [CreateReplicaSet(_make(deployment, deployment.spec.replicas, revision))]
    return _write(deployment, new, deployment.spec.replicas, revision)


def _size_before(replica_set: ReplicaSet, limits: RolloutBounds) -> int:
    """Return the maximum number of pods when a ReplicaSet was last scaled. Users can change the annotation."""
    text = replica_set.metadata.annotations.get(MAXIMUM, "")
    return int(text) if _INT32.fullmatch(text) else limits.most


def _scale_in_proportion(deployment: Deployment, new: ReplicaSet | None, old: Sequence[ReplicaSet]) -> list[Action]:
    """Distribute a new number of replicas over all ReplicaSets in proportion to their sizes."""
    limits = bounds(deployment)
    active = [rs for rs in (*old, *([new] if new is not None else [])) if rs.spec.replicas > 0]
    if not active:
        latest = _latest(new, old)
        return _write(deployment, latest, limits.replicas) if latest is not None else []
    if len(active) == 1:
        return _write(deployment, active[0], limits.replicas)
    if new is not None and new.status.available_replicas >= limits.replicas and new.spec.replicas == limits.replicas:
        return [step for rs in old if rs.spec.replicas for step in _write(deployment, rs, 0)]
    total = _total(active)
    allowed = limits.most if limits.replicas > 0 else 0
    left = allowed - total
    # Larger ones first. Among equals, newer ones first when scaling up, and older ones first when scaling down.
    ordered = sorted(_oldest_first(active), key=lambda rs: rs.spec.replicas, reverse=True)
    if left > 0:
        newest_first = _oldest_first(active)[::-1]
        ordered = sorted(newest_first, key=lambda rs: rs.spec.replicas, reverse=True)
    wanted: dict[str, int] = {}
    for rs in ordered:
        before = _size_before(rs, limits)
        share = int(rs.spec.replicas * allowed / before + 0.5) - rs.spec.replicas if before else 0
        share = max(min(share, left), 0) if left > 0 else min(max(share, left), 0)
        wanted[rs.metadata.name] = rs.spec.replicas + share
        left -= share
    first = ordered[0].metadata.name
    wanted[first] = max(0, wanted[first] + left)
    return [step for rs in ordered for step in _write(deployment, rs, wanted[rs.metadata.name])]


def _clean_up(deployment: Deployment, old: Sequence[ReplicaSet]) -> list[Action]:
    """Delete the oldest ReplicaSets beyond the history limit that have no pods."""
    history = [rs for rs in sorted(old, key=revision_of) if not rs.metadata.HasField("deletion_timestamp")]
    excess = max(0, len(history) - deployment.spec.revision_history_limit)
    return [DeleteReplicaSet(rs) for rs in history[:excess] if not rs.spec.replicas and not rs.status.replicas]
