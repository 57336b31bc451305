"""Probe thresholds and the resulting health of a container."""

from __future__ import annotations

import enum
from dataclasses import dataclass, replace

from steersman.core.v1.container_pb2 import Container
from steersman.core.v1.probe_pb2 import Probe

PERIOD_S = 10
TIMEOUT_S = 1
SUCCESS_THRESHOLD = 1
FAILURE_THRESHOLD = 3


class ProbeKind(enum.Enum):
    """Kind of a probe; the value is its name in events."""

    STARTUP = "Startup"
    LIVENESS = "Liveness"
    READINESS = "Readiness"


@dataclass(frozen=True)
class ProbeTiming:
    """A probe's numbers with defaults filled in; times in seconds."""

    initial_delay_s: int
    period_s: int
    timeout_s: int
    success_threshold: int
    failure_threshold: int

    @classmethod
    def of(cls, probe: Probe) -> ProbeTiming:
        """Return the timing of a probe, with defaults for 0."""
        return cls(
            probe.initial_delay_seconds,
            probe.period_seconds or PERIOD_S,
            probe.timeout_seconds or TIMEOUT_S,
            probe.success_threshold or SUCCESS_THRESHOLD,
            probe.failure_threshold or FAILURE_THRESHOLD,
        )


@dataclass(frozen=True)
class ProbeCounter:
    """The consecutive results of one probe.

    Attributes:
        verdict: True if the probe passes.
        run: number of consecutive results that equal the last one.
        last: the last result; None before the first.
    """

    verdict: bool
    run: int = 0
    last: bool | None = None

    def after(self, answer: bool, cadence: ProbeTiming) -> ProbeCounter:
        """Return the counter after another result; the verdict changes at the threshold."""
        run = self.run + 1 if answer == self.last else 1
        threshold = cadence.success_threshold if answer else cadence.failure_threshold
        return ProbeCounter(answer if run >= threshold else self.verdict, run, answer)


@dataclass(frozen=True)
class ContainerHealth:
    """Probe results of one running container.

    Attributes:
        started: True after the startup probe has passed or, without one, after the postStart hook.
        ready: True if the readiness probe passes, or there is none.
        failed: the probe whose failure requires a restart, if any.
    """

    started: bool = False
    ready: bool = False
    failed: ProbeKind | None = None

    def with_verdict(self, purpose: ProbeKind, passing: bool) -> ContainerHealth:
        """Return the health after a verdict."""
        match purpose:
            case ProbeKind.STARTUP:
                return replace(self, started=self.started or passing, failed=None if passing else purpose)
            case ProbeKind.LIVENESS:
                return replace(self, failed=None if passing else purpose)
            case ProbeKind.READINESS:
                return replace(self, ready=passing)


def probe_of(container: Container, purpose: ProbeKind) -> Probe | None:
    """Return the container's probe of a kind."""
    name = {
        ProbeKind.STARTUP: "startup_probe",
        ProbeKind.LIVENESS: "liveness_probe",
        ProbeKind.READINESS: "readiness_probe",
    }[purpose]
    return getattr(container, name) if container.HasField(name) else None


def initial(container: Container) -> ContainerHealth:
    """Return the health of a container that has just started; without a probe it counts as healthy."""
    return ContainerHealth(
        started=not container.HasField("startup_probe"),
        ready=not container.HasField("readiness_probe"),
    )


def restart_grace_s(container: Container, purpose: ProbeKind, pod_grace_s: int) -> int:
    """Return the grace period after a failed probe: the probe's if set, else the pod's."""
    probe = probe_of(container, purpose)
    if probe is not None and probe.HasField("termination_grace_period_seconds"):
        return probe.termination_grace_period_seconds
    return pod_grace_s
