"""Delays before failed pods are replaced: 10 s after the first failure, doubled by each further one.

They follow from the pods. Only the failures of pods that have been deleted need the controller's memory, so a restart
forgets those, as in Kubernetes.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime

from steersman.batch.v1.job_pb2 import Job
from steersman.core.v1.pod_pb2 import Pod

from controllers.job.pods import finished_at, has_failed, index_failures, is_tracked

DELAY_S = 10.0
DELAY_MAX_S = 600.0
# This many failures give the longest delay.
FAILURES_MAX = 7
_NEVER = datetime.min.replace(tzinfo=UTC)


@dataclass(frozen=True)
class Failures:
    """The latest failures of a job since its last success.

    Attributes:
        times: the time of each, by the uid of the pod.
        succeeded_at: the time of the last success.
    """

    times: Mapping[str, datetime] = field(default_factory=dict)
    succeeded_at: datetime = _NEVER

    def with_pods(self, job: Job, pods: Sequence[Pod]) -> Failures:
        """Return the failures with the outcomes of the pods that exist."""
        succeeded_at = max([self.succeeded_at, *(finished_at(pod) for pod in pods if pod.status.phase == "Succeeded")])
        # The controller takes the finalizer from a pod before it deletes the pod itself, which is not a failure.
        failed = (
            pod
            for pod in pods
            if has_failed(job, pod) and (is_tracked(pod) or not pod.metadata.HasField("deletion_timestamp"))
        )
        times = {**{pod.metadata.uid: finished_at(pod) for pod in failed}, **self.times}
        recent = sorted((item for item in times.items() if item[1] > succeeded_at), key=lambda item: item[1])
        return Failures(dict(recent[-FAILURES_MAX:]), succeeded_at)

    def delay_s(self, now: datetime) -> float:
        """Return the seconds until the next pod may be created; 0: now."""
        return _remaining_s(len(self.times), max(self.times.values()), now) if self.times else 0.0


def index_delay_s(failed: Pod, now: datetime) -> float:
    """Return the seconds until the failed pod of an index may be replaced; 0: now."""
    return _remaining_s(sum(index_failures(failed)) + 1, finished_at(failed), now)


def _remaining_s(failures: int, last: datetime, now: datetime) -> float:
    elapsed_s = (now - last).total_seconds()
    if elapsed_s < -DELAY_MAX_S:
        # The clock was set back: the delay would last until it has caught up.
        return 0.0
    return max(0.0, min(DELAY_MAX_S, DELAY_S * 2.0 ** min(failures - 1, 10)) - elapsed_s)
