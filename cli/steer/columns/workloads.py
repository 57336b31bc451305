"""Table columns of workload and autoscaling kinds."""

from __future__ import annotations

from datetime import datetime
from typing import TYPE_CHECKING

from steersman.clock import from_timestamp
from steersman.rules.conditions import job_end
from steersman.rules.workloads.autoscaling import part_of

from steer.columns.cells import AGE, NAME, SELECTOR, Column, age, containers, duration, images, label_selector, pairs

if TYPE_CHECKING:
    from steersman.apps.v1 import ControllerRevision
    from steersman.autoscaling.v2 import HorizontalPodAutoscaler, MetricTarget, MetricValueStatus
    from steersman.batch.v1 import Job
    from steersman.messages.types import Time
    from steersman.meta.v1 import IntOrString
    from steersman.policy.v1 import PodDisruptionBudgetSpec

_CONTAINERS = Column("CONTAINERS", lambda obj, _: containers(obj.spec.template.spec), wide=True)
_IMAGES = Column("IMAGES", lambda obj, _: images(obj.spec.template.spec), wide=True)


def _controller(revision: ControllerRevision, _now: datetime) -> str:
    for owner in revision.metadata.owner_references:
        if owner.controller:
            group = owner.api_version.rpartition("/")[0]
            return f"{owner.kind.lower()}{group and '.'}{group}/{owner.name}"
    return "<none>"


def job_status(job: Job, _now: datetime) -> str:
    """Return the status of a Job in one word."""
    if job.metadata.HasField("deletion_timestamp"):
        return "Terminating"
    true = [condition.type for condition in job.status.conditions if condition.status == "True"]
    return next((word for word in ("Complete", "Failed", "Suspended") if word in true), "Running")


def _completions(job: Job, _now: datetime) -> str:
    if job.spec.HasField("completions"):
        return f"{job.status.succeeded}/{job.spec.completions}"
    several = f" of {job.spec.parallelism}" if job.spec.parallelism > 1 else ""
    return f"{job.status.succeeded}/1{several}"


def _took(job: Job, now: datetime) -> str:
    if not job.status.HasField("start_time"):
        return ""
    # Failed jobs have no completion time.
    ended = job_end(job)
    moment = job.status.completion_time if ended is None or ended.type == "Complete" else ended.last_transition_time
    end = from_timestamp(moment) if moment.seconds else now
    return duration(max(0, int((end - from_timestamp(job.status.start_time)).total_seconds())))


def _since(moment: Time, now: datetime) -> str:
    return age(moment, now) if moment.seconds else "<none>"


def amount(value: IntOrString) -> str:
    """Format an IntOrString."""
    return str(value.str_val if value.type == 1 else value.int_val)


def _bound(spec: PodDisruptionBudgetSpec, name: str) -> str:
    return amount(getattr(spec, name)) if spec.HasField(name) else "N/A"


def figure(target: MetricTarget | MetricValueStatus) -> str:
    """Format the value of a metric or its target: "40%", "250m"."""
    if target.HasField("average_utilization"):
        return f"{target.average_utilization}%"
    return str(target.average_value.value or target.value.value or "<unknown>")


def _targets(autoscaler: HorizontalPodAutoscaler, _now: datetime) -> str:
    """Format current and target values of each metric: "cpu: 40%/80%"."""
    shown = []
    measured = list(autoscaler.status.current_metrics)
    for index, metric in enumerate(autoscaler.spec.metrics):
        part = part_of(metric)
        name = part.name if hasattr(part, "name") else part.metric.name
        current = figure(part_of(measured[index], metric.type).current) if index < len(measured) else "<unknown>"
        shown.append(f"{name}: {current}/{figure(part.target)}")
    return ", ".join(shown) or "<none>"


WORKLOADS: dict[str, list[Column]] = {
    "DaemonSet": [
        NAME,
        Column("DESIRED", lambda d, _: str(d.status.desired_number_scheduled)),
        Column("CURRENT", lambda d, _: str(d.status.current_number_scheduled)),
        Column("READY", lambda d, _: str(d.status.number_ready)),
        Column("UP-TO-DATE", lambda d, _: str(d.status.updated_number_scheduled)),
        Column("AVAILABLE", lambda d, _: str(d.status.number_available)),
        Column("NODE SELECTOR", lambda d, _: pairs(d.spec.template.spec.node_selector)),
        AGE,
        _CONTAINERS,
        _IMAGES,
        SELECTOR,
    ],
    "StatefulSet": [
        NAME,
        Column("READY", lambda s, _: f"{s.status.ready_replicas}/{s.spec.replicas}"),
        AGE,
        _CONTAINERS,
        _IMAGES,
    ],
    "ReplicationController": [
        NAME,
        Column("DESIRED", lambda rc, _: str(rc.spec.replicas)),
        Column("CURRENT", lambda rc, _: str(rc.status.replicas)),
        Column("READY", lambda rc, _: str(rc.status.ready_replicas)),
        AGE,
        _CONTAINERS,
        _IMAGES,
        Column("SELECTOR", lambda rc, _: pairs(rc.spec.selector), wide=True),
    ],
    "ControllerRevision": [
        NAME,
        Column("CONTROLLER", _controller),
        Column("REVISION", lambda r, _: str(r.revision)),
        AGE,
    ],
    "PodTemplate": [
        NAME,
        Column("CONTAINERS", lambda t, _: containers(t.template.spec)),
        Column("IMAGES", lambda t, _: images(t.template.spec)),
        Column("POD LABELS", lambda t, _: pairs(t.template.metadata.labels)),
    ],
    "Job": [
        NAME,
        Column("STATUS", job_status),
        Column("COMPLETIONS", _completions),
        Column("DURATION", _took),
        AGE,
        _CONTAINERS,
        _IMAGES,
        SELECTOR,
    ],
    "CronJob": [
        NAME,
        Column("SCHEDULE", lambda c, _: c.spec.schedule),
        Column("TIMEZONE", lambda c, _: c.spec.time_zone or "<none>"),
        Column("SUSPEND", lambda c, _: str(bool(c.spec.suspend))),
        Column("ACTIVE", lambda c, _: str(len(c.status.active))),
        Column("LAST SCHEDULE", lambda c, now: _since(c.status.last_schedule_time, now)),
        AGE,
        Column("CONTAINERS", lambda c, _: containers(c.spec.job_template.spec.template.spec), wide=True),
        Column("IMAGES", lambda c, _: images(c.spec.job_template.spec.template.spec), wide=True),
        Column("SELECTOR", lambda c, _: label_selector(c.spec.job_template.spec.selector), wide=True),
    ],
    "HorizontalPodAutoscaler": [
        NAME,
        Column("REFERENCE", lambda h, _: f"{h.spec.scale_target_ref.kind}/{h.spec.scale_target_ref.name}"),
        Column("TARGETS", _targets),
        Column("MINPODS", lambda h, _: str(h.spec.min_replicas)),
        Column("MAXPODS", lambda h, _: str(h.spec.max_replicas)),
        Column("REPLICAS", lambda h, _: str(h.status.current_replicas)),
        AGE,
    ],
    "PodDisruptionBudget": [
        NAME,
        Column("MIN AVAILABLE", lambda b, _: _bound(b.spec, "min_available")),
        Column("MAX UNAVAILABLE", lambda b, _: _bound(b.spec, "max_unavailable")),
        Column("ALLOWED DISRUPTIONS", lambda b, _: str(b.status.disruptions_allowed)),
        AGE,
    ],
}
