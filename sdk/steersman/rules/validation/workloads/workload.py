"""Rules of the kinds that create pods."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable
from typing import TYPE_CHECKING

from steersman import quantity
from steersman.errors import FieldViolation
from steersman.rules.selectors import SelectorError, of_message
from steersman.rules.validation import meta, names
from steersman.rules.validation.meta import not_negative, one_of, unchanged
from steersman.rules.validation.names import violation
from steersman.rules.validation.pods import pod
from steersman.rules.validation.storage import claim

if TYPE_CHECKING:
    from google.protobuf.message import Message

    from steersman.apps.v1 import (
        ControllerRevision,
        DaemonSet,
        DaemonSetSpec,
        DaemonSetStatus,
        Deployment,
        DeploymentSpec,
        DeploymentStatus,
        ReplicaSet,
        ReplicaSetSpec,
        StatefulSet,
        StatefulSetSpec,
        StatefulSetStatus,
    )
    from steersman.core.v1 import PodTemplateSpec, ReplicationController
    from steersman.meta.v1 import IntOrString

_PERCENT = re.compile(r"[0-9]{1,9}%")


def selector_and_template(
    spec: DaemonSetSpec | DeploymentSpec | ReplicaSetSpec | StatefulSetSpec, *, claims: Iterable[str] = ()
) -> list[FieldViolation]:
    """Return the violations in a selector and its pod template; `claims` as for `pod.pod_spec`."""
    found = meta.selector("spec.selector", spec.selector)
    if not spec.selector.match_labels and not spec.selector.match_expressions:
        found += violation("spec.selector", "required: selects the pods of this object")
    else:
        try:
            fits = of_message(spec.selector).matches(spec.template.metadata.labels)
        except SelectorError:
            fits = True
        if not fits:
            found += violation("spec.template.metadata.labels", "do not match spec.selector")
    return found + _kept_running("spec.template", spec.template, claims)


def _kept_running(field: str, template: PodTemplateSpec, claims: Iterable[str] = ()) -> list[FieldViolation]:
    """Return the violations in a pod template that requires restartPolicy Always."""
    found = pod.template(field, template, claims=claims)
    if template.spec.restart_policy != "Always":
        found += violation(f"{field}.spec.restartPolicy", "must be Always: these pods are kept running")
    if template.spec.HasField("active_deadline_seconds"):
        found += violation(f"{field}.spec.activeDeadlineSeconds", "not allowed: these pods are kept running")
    return found


def count_or_percentage(field: str, value: IntOrString) -> list[FieldViolation]:
    """Require a non-negative number or a percentage."""
    if value.type == 1:
        return [] if _PERCENT.fullmatch(value.str_val) else violation(field, f"{value.str_val!r} is not a percentage")
    return not_negative(field, value.int_val)


def at_most_all(field: str, value: IntOrString) -> list[FieldViolation]:
    """Require a non-negative number, or a percentage of at most 100."""
    found = count_or_percentage(field, value)
    if not found and value.type == 1 and int(value.str_val.removesuffix("%")) > 100:
        found = violation(field, f"{value.str_val} is more than 100%")
    return found


def deployment(obj: Deployment) -> list[FieldViolation]:
    """Return the violations in a Deployment."""
    spec = obj.spec
    found = not_negative("spec.replicas", spec.replicas)
    found += selector_and_template(spec)
    found += one_of("spec.strategy.type", spec.strategy.type, ("RollingUpdate", "Recreate"))
    if spec.strategy.type == "Recreate" and spec.strategy.HasField("rolling_update"):
        found += violation("spec.strategy.rollingUpdate", "not allowed if the type is Recreate")
    if spec.strategy.type == "RollingUpdate":
        rolling = spec.strategy.rolling_update
        found += at_most_all("spec.strategy.rollingUpdate.maxUnavailable", rolling.max_unavailable)
        found += count_or_percentage("spec.strategy.rollingUpdate.maxSurge", rolling.max_surge)
        if _is_zero(rolling.max_unavailable) and _is_zero(rolling.max_surge):
            field = "spec.strategy.rollingUpdate.maxUnavailable"
            found += violation(field, "may not be 0 if maxSurge is 0: nothing could ever be replaced")
    found += not_negative("spec.minReadySeconds", spec.min_ready_seconds)
    found += not_negative("spec.revisionHistoryLimit", spec.revision_history_limit)
    if spec.progress_deadline_seconds <= spec.min_ready_seconds:
        found += violation("spec.progressDeadlineSeconds", "must be greater than minReadySeconds")
    return found


def _is_zero(value: IntOrString) -> bool:
    return not value.str_val.strip("0%") if value.type == 1 else value.int_val == 0


def replica_set(obj: ReplicaSet) -> list[FieldViolation]:
    """Return the violations in a ReplicaSet."""
    found = not_negative("spec.replicas", obj.spec.replicas)
    found += not_negative("spec.minReadySeconds", obj.spec.min_ready_seconds)
    return found + selector_and_template(obj.spec)


def daemon_set(obj: DaemonSet) -> list[FieldViolation]:
    """Return the violations in a DaemonSet."""
    spec = obj.spec
    found = selector_and_template(spec)
    found += not_negative("spec.minReadySeconds", spec.min_ready_seconds)
    found += not_negative("spec.revisionHistoryLimit", spec.revision_history_limit)
    field = "spec.updateStrategy"
    found += one_of(f"{field}.type", spec.update_strategy.type, ("RollingUpdate", "OnDelete"))
    if spec.update_strategy.type != "RollingUpdate":
        return found
    rolling = spec.update_strategy.rolling_update
    found += at_most_all(f"{field}.rollingUpdate.maxUnavailable", rolling.max_unavailable)
    found += at_most_all(f"{field}.rollingUpdate.maxSurge", rolling.max_surge)
    missing, surge = not _is_zero(rolling.max_unavailable), not _is_zero(rolling.max_surge)
    if not missing and not surge:
        found += violation(f"{field}.rollingUpdate.maxUnavailable", "may not be 0 if maxSurge is 0")
    if missing and surge:
        found += violation(f"{field}.rollingUpdate.maxSurge", "must be 0 if maxUnavailable is not 0")
    return found


def daemon_set_warnings(obj: DaemonSet) -> list[str]:
    """Return warnings about a valid DaemonSet: with `maxSurge`, two pods on a node compete for the same host port."""
    surge = obj.spec.update_strategy.rolling_update.max_surge
    if _is_zero(surge):
        return []
    return [
        f"spec.template.spec.containers[{index}].ports[{number}].hostPort: new pods wait for it for ever with maxSurge"
        for index, container in enumerate(obj.spec.template.spec.containers)
        for number, port in enumerate(container.ports)
        if port.host_port
    ]


def stateful_set(obj: StatefulSet) -> list[FieldViolation]:
    """Return the violations in a StatefulSet."""
    spec = obj.spec
    found = not_negative("spec.replicas", spec.replicas)
    found += selector_and_template(spec, claims=[each.metadata.name for each in spec.volume_claim_templates])
    found += not_negative("spec.minReadySeconds", spec.min_ready_seconds)
    found += one_of("spec.podManagementPolicy", spec.pod_management_policy, ("OrderedReady", "Parallel"))
    found += not_negative("spec.ordinals.start", spec.ordinals.start)
    if spec.service_name:
        found += names.label_1123("spec.serviceName", spec.service_name)
    retention = spec.persistent_volume_claim_retention_policy
    for shown, value in (("whenDeleted", retention.when_deleted), ("whenScaled", retention.when_scaled)):
        found += one_of(f"spec.persistentVolumeClaimRetentionPolicy.{shown}", value, ("Retain", "Delete"))
    strategy, field = spec.update_strategy, "spec.updateStrategy"
    found += one_of(f"{field}.type", strategy.type, ("RollingUpdate", "OnDelete"))
    if strategy.type == "OnDelete" and strategy.HasField("rolling_update"):
        found += violation(f"{field}.rollingUpdate", "not allowed if the type is OnDelete")
    if strategy.type == "RollingUpdate":
        rolling = strategy.rolling_update
        found += not_negative(f"{field}.rollingUpdate.partition", rolling.partition)
        if rolling.HasField("max_unavailable"):
            found += at_most_all(f"{field}.rollingUpdate.maxUnavailable", rolling.max_unavailable)
            if _is_zero(rolling.max_unavailable):
                found += violation(f"{field}.rollingUpdate.maxUnavailable", "may not be 0")
    seen: set[str] = set()
    for index, each in enumerate(spec.volume_claim_templates):
        here = f"spec.volumeClaimTemplates[{index}]"
        found += names.label_1123(f"{here}.metadata.name", each.metadata.name)
        if each.metadata.name in seen:
            found += violation(f"{here}.metadata.name", f"{each.metadata.name!r} is a duplicate name")
        seen.add(each.metadata.name)
        found += claim.spec(f"{here}.spec", each.spec)
    return found


# Mutable fields of a StatefulSet's spec.
_STATEFUL_SET_MUTABLE = (
    "replicas",
    "ordinals",
    "template",
    "update_strategy",
    "revision_history_limit",
    "persistent_volume_claim_retention_policy",
    "min_ready_seconds",
)


def stateful_set_update(new: StatefulSet, old: StatefulSet) -> list[FieldViolation]:
    """Return the changes to a StatefulSet that are not allowed."""
    besides = (*_STATEFUL_SET_MUTABLE, "volume_claim_templates") if _is_growth(new, old) else _STATEFUL_SET_MUTABLE
    return unchanged(new.spec, old.spec, "spec", besides=besides)


def _is_growth(new: StatefulSet, old: StatefulSet) -> bool:
    """Return whether the claim templates differ in larger requests of storage only. Kubernetes allows no change."""
    templates = new.spec.volume_claim_templates, old.spec.volume_claim_templates
    if len(templates[0]) != len(templates[1]):
        return False
    for after, before in zip(*templates, strict=True):
        same = type(after)()
        same.CopyFrom(after)
        amounts = same.spec.resources.requests, before.spec.resources.requests
        if any(claim.STORAGE not in each for each in amounts):
            return False
        try:
            grown, present = (quantity.parse(each[claim.STORAGE].value) for each in amounts)
        except ValueError:
            return False
        amounts[0][claim.STORAGE] = amounts[1][claim.STORAGE]
        if same != before or grown < present:
            return False
    return True


def replication_controller(obj: ReplicationController) -> list[FieldViolation]:
    """Return the violations in a ReplicationController."""
    spec = obj.spec
    found = not_negative("spec.replicas", spec.replicas)
    found += not_negative("spec.minReadySeconds", spec.min_ready_seconds)
    if not spec.selector:
        found += violation("spec.selector", "required: selects the pods of this object")
    found += names.labels("spec.selector", spec.selector)
    if not spec.HasField("template"):
        return found + violation("spec.template", "required: the template of the pods")
    labels = spec.template.metadata.labels
    if any(labels.get(key) != value for key, value in spec.selector.items()):
        found += violation("spec.template.metadata.labels", "do not match spec.selector")
    return found + _kept_running("spec.template", spec.template)


def controller_revision(obj: ControllerRevision) -> list[FieldViolation]:
    """Return the violations in a ControllerRevision."""
    try:
        known = isinstance(json.loads(obj.data.raw), dict)
    except (ValueError, RecursionError):
        known = False
    found = [] if known else violation("data", "required: a JSON object")
    return found + not_negative("revision", obj.revision)


def selector_unchanged(
    new: DaemonSet | Deployment | ReplicaSet, old: DaemonSet | Deployment | ReplicaSet
) -> list[FieldViolation]:
    """Require an unchanged selector."""
    return [] if new.spec.selector == old.spec.selector else violation("spec.selector", "field is immutable")


def deployment_status(new: Deployment, old: Deployment) -> list[FieldViolation]:
    """Return the violations in a Deployment's new status."""
    status = new.status
    found = _counts(status) + _collisions(status, old.status)
    for name in ("updated_replicas", "ready_replicas", "available_replicas"):
        found += _at_most(status, name, "replicas")
    return found + _at_most(status, "available_replicas", "ready_replicas")


def daemon_set_status(new: DaemonSet, old: DaemonSet) -> list[FieldViolation]:
    """Return the violations in a DaemonSet's new status."""
    return _counts(new.status) + _collisions(new.status, old.status)


def stateful_set_status(new: StatefulSet, old: StatefulSet) -> list[FieldViolation]:
    """Return the violations in a StatefulSet's new status."""
    status = new.status
    found = _counts(status) + _collisions(status, old.status)
    for name in ("ready_replicas", "current_replicas", "updated_replicas"):
        found += _at_most(status, name, "replicas")
    return found + _at_most(status, "available_replicas", "ready_replicas")


def replica_set_status(
    new: ReplicaSet | ReplicationController, old: ReplicaSet | ReplicationController
) -> list[FieldViolation]:
    """Return the violations in a ReplicaSet's or ReplicationController's new status."""
    status = new.status
    found = _counts(status)
    for name in ("fully_labeled_replicas", "ready_replicas", "available_replicas"):
        found += _at_most(status, name, "replicas")
    return found + _at_most(status, "available_replicas", "ready_replicas")


def _counts(status: Message) -> list[FieldViolation]:
    """Require non-negative numbers in a status."""
    found: list[FieldViolation] = []
    for field, value in status.ListFields():
        if isinstance(value, int):
            found += not_negative(f"status.{field.json_name}", value)
    return found


def _at_most(status: Message, name: str, bound: str) -> list[FieldViolation]:
    value, most = getattr(status, name), getattr(status, bound)
    shown, limit = (status.DESCRIPTOR.fields_by_name[each].json_name for each in (name, bound))
    return [] if value <= most else violation(f"status.{shown}", f"{value} is more than {limit}, {most}")


def _collisions(
    new: DaemonSetStatus | DeploymentStatus | StatefulSetStatus,
    old: DaemonSetStatus | DeploymentStatus | StatefulSetStatus,
) -> list[FieldViolation]:
    """Require that `collisionCount` does not decrease, because names are derived from it."""
    if new.collision_count < old.collision_count:
        return violation("status.collisionCount", f"may not decrease from {old.collision_count}")
    return []
