"""Metrics of the addon `backup`: the outcome and the time of each backup, and the last success of each schedule."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from datetime import datetime
from typing import Any

from controllers.kube_state.samples import Sample, one_of

GROUP = "backup.steersman.io"
_PHASES = ("Pending", "Running", "Completed", "PartiallyFailed", "Failed")


def of_backup_object(kind: str, obj: Mapping[str, Any]) -> Iterator[Sample]:
    """Yield the samples of a Backup or a BackupSchedule, given as plain data."""
    metadata, status = obj["metadata"], obj.get("status", {})
    if kind == "Backup":
        labels = {"backup": metadata["name"], "schedule": metadata.get("labels", {}).get(f"{GROUP}/schedule", "")}
        yield from one_of("steersman_backup_status_phase", labels, "phase", _PHASES, status.get("phase", "Pending"))
        if "completionTime" in status:
            yield Sample("steersman_backup_completion_timestamp_seconds", labels, _seconds(status["completionTime"]))
    elif kind == "BackupSchedule":
        labels = {"schedule": metadata["name"]}
        # 0 before the first success, so that an alert on the age fires for a schedule that never worked.
        last = _seconds(status.get("lastSuccessfulTime", ""))
        yield Sample("steersman_backup_schedule_last_success_timestamp_seconds", labels, last)
        yield Sample("steersman_backup_schedule_failing", labels, float(bool(status.get("message"))))


def _seconds(time: str) -> float:
    try:
        return datetime.fromisoformat(time).timestamp()
    except ValueError:
        return 0.0
