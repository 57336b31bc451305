"""Plans the ReplicaSets of a Deployment, their sizes during a rollout, and its status."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from steersman.apps.v1.deployment_pb2 import Deployment, DeploymentCondition, DeploymentStatus
from steersman.apps.v1.replica_set_pb2 import ReplicaSet
from steersman.clock import from_timestamp, to_timestamp
from steersman.rules.conditions import condition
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

# Conditions of this controller. Those of other writers are preserved.
_CONDITIONS = ("Available", "Progressing", "ReplicaFailure")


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
        return _scale_in_proportion(deployment, new, old)
    if deployment.spec.strategy.type == "Recreate":
        steps = _recreate(deployment, new, old, revision)
    else:
        steps = _roll(deployment, new, old, revision)
    # A stuck rollout keeps the history, which it needs for a rollback.
    is_complete = new is not None and new.status.available_replicas >= deployment.spec.replicas
    return steps or (_clean_up(deployment, old) if is_complete else [])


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
    _annotate_size(replica_set, deployment)


def _annotate_size(replica_set: ReplicaSet, deployment: Deployment) -> None:
    limits = bounds(deployment)
    replica_set.metadata.annotations[DESIRED] = str(limits.replicas)
    replica_set.metadata.annotations[MAXIMUM] = str(limits.most)


def _write(deployment: Deployment, replica_set: ReplicaSet, replicas: int, revision: int = 0) -> list[Action]:
    """Return the update that scales a ReplicaSet and sets the revision of the current one; none if nothing changes."""
    changed = ReplicaSet()
    changed.CopyFrom(replica_set)
    changed.spec.replicas = replicas
    changed.spec.min_ready_seconds = deployment.spec.min_ready_seconds
    if revision:
        _annotate(changed, deployment, max(revision, revision_of(replica_set)))
    else:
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
        return _write(deployment, new, limits.replicas) if new is not None else []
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
        share = round(rs.spec.replicas * allowed / before) - rs.spec.replicas if before else 0
        share = max(min(share, left), 0) if left > 0 else min(max(share, left), 0)
        wanted[rs.metadata.name] = rs.spec.replicas + share
        left -= share
    first = ordered[0].metadata.name
    wanted[first] = max(0, wanted[first] + left)
    return [step for rs in ordered for step in _write(deployment, rs, wanted[rs.metadata.name])]


def _clean_up(deployment: Deployment, old: Sequence[ReplicaSet]) -> list[Action]:
    """Delete the oldest ReplicaSets beyond the history limit that have no pods."""
    idle = [
        rs
        for rs in sorted(old, key=revision_of)
        if not rs.spec.replicas and not rs.status.replicas and not rs.metadata.HasField("deletion_timestamp")
    ]
    excess = len(idle) - deployment.spec.revision_history_limit
    return [DeleteReplicaSet(rs) for rs in idle[: max(0, excess)]]


# --- status ---------------------------------------------------------------------------------------------------------


def status(
    deployment: Deployment, replica_sets: Sequence[ReplicaSet], now: datetime
) -> tuple[DeploymentStatus, float | None]:
    """Return the observed status, and the seconds after which it changes without an event."""
    new = newest_replica_set(deployment, replica_sets)
    limits = bounds(deployment)
    total = sum(rs.status.replicas for rs in replica_sets)
    available = sum(rs.status.available_replicas for rs in replica_sets)
    result = DeploymentStatus(
        observed_generation=deployment.metadata.generation,
        replicas=total,
        updated_replicas=new.status.replicas if new is not None else 0,
        ready_replicas=sum(rs.status.ready_replicas for rs in replica_sets),
        available_replicas=available,
        unavailable_replicas=max(0, _total(replica_sets) - available),
        terminating_replicas=sum(rs.status.terminating_replicas for rs in replica_sets),
    )
    if deployment.status.HasField("collision_count"):
        result.collision_count = deployment.status.collision_count
    enough = available >= limits.least
    _set_condition(
        result,
        deployment,
        "Available",
        "True" if enough else "False",
        "MinimumReplicasAvailable" if enough else "MinimumReplicasUnavailable",
        f"Deployment has {'' if enough else 'no '}minimum availability.",
        now,
    )
    look_again_s = _progress(result, deployment, new, replica_sets, now)
    failure = next((c for rs in replica_sets if (c := condition(rs, "ReplicaFailure")) is not None), None)
    if failure is not None:
        _set_condition(result, deployment, "ReplicaFailure", failure.status, failure.reason, failure.message, now)
    result.conditions.extend(each for each in deployment.status.conditions if each.type not in _CONDITIONS)
    return result, look_again_s


def _set_condition(
    result: DeploymentStatus,
    deployment: Deployment,
    name: str,
    value: str,
    reason: str,
    message: str,
    now: datetime,
    *,
    touched: bool = False,
) -> None:
    known = condition(deployment, name)
    stamp = to_timestamp(now, whole_seconds=True)
    made = DeploymentCondition(type=name, status=value, reason=reason, message=message)
    kept = known is not None and known.status == value
    made.last_transition_time.CopyFrom(known.last_transition_time if known is not None and kept else stamp)
    unchanged = kept and known is not None and known.reason == reason and not touched
    made.last_update_time.CopyFrom(known.last_update_time if known is not None and unchanged else stamp)
    if known is not None and unchanged:
        made.message = known.message
    result.conditions.append(made)


def is_complete(deployment: Deployment, result: DeploymentStatus) -> bool:
    """Return whether all replicas are updated and available and no old ones are left."""
    wanted = deployment.spec.replicas
    return bool(
        result.updated_replicas == wanted
        and result.replicas == wanted
        and result.available_replicas == wanted
        and result.observed_generation >= deployment.metadata.generation
    )


def _progress(
    result: DeploymentStatus,
    deployment: Deployment,
    new: ReplicaSet | None,
    replica_sets: Sequence[ReplicaSet],
    now: datetime,
) -> float | None:
    known = condition(deployment, "Progressing")
    name = new.metadata.name if new is not None else ""
    if deployment.spec.paused:
        _set_condition(result, deployment, "Progressing", "Unknown", "DeploymentPaused", "Deployment is paused", now)
        return None
    if is_complete(deployment, result):
        text = f'ReplicaSet "{name}" has successfully progressed.'
        _set_condition(result, deployment, "Progressing", "True", "NewReplicaSetAvailable", text, now)
        return None
    was = deployment.status
    moved = (
        result.updated_replicas > was.updated_replicas
        or (result.replicas - result.updated_replicas) < (was.replicas - was.updated_replicas)
        or result.ready_replicas > was.ready_replicas
        or result.available_replicas > was.available_replicas
    )
    if known is None or moved or known.reason in ("NewReplicaSetAvailable", "DeploymentPaused"):
        text = f'ReplicaSet "{name}" is progressing.' if name else "Deployment is progressing."
        _set_condition(result, deployment, "Progressing", "True", "ReplicaSetUpdated", text, now, touched=moved)
        return float(deployment.spec.progress_deadline_seconds)
    due = from_timestamp(known.last_update_time) + timedelta(seconds=deployment.spec.progress_deadline_seconds)
    if due <= now or known.reason == "ProgressDeadlineExceeded":
        text = f'ReplicaSet "{name}" has timed out progressing.'
        _set_condition(result, deployment, "Progressing", "False", "ProgressDeadlineExceeded", text, now)
        return None
    _set_condition(result, deployment, "Progressing", known.status, known.reason, known.message, now)
    return (due - now).total_seconds() + 0.01
