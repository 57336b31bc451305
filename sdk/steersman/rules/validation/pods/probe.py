"""Rules of probes and lifecycle hooks."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from steersman.errors import FieldViolation
from steersman.rules.validation import names
from steersman.rules.validation.meta import not_negative, one_of
from steersman.rules.validation.names import show, violation

if TYPE_CHECKING:
    from steersman.core.v1 import HTTPGetAction, LifecycleHandler, Probe, ProbeHandler
    from steersman.messages.types import ContainerLike

_CONTROL = re.compile(r"[\x00-\x1f\x7f]")
_HEADER = re.compile(r"[-A-Za-z0-9]+")

_NAMES = """ABRT ALRM BUS CHLD CLD CONT FPE HUP ILL INT IO IOT KILL PIPE POLL PROF PWR QUIT SEGV STKFLT STOP SYS TERM
TRAP TSTP TTIN TTOU URG USR1 USR2 VTALRM WINCH XCPU XFSZ RTMIN
RTMAX"""
SIGNALS = (
    *(f"SIG{name}" for name in _NAMES.split()),
    *(f"SIGRTMINPLUS{number}" for number in range(1, 16)),
    *(f"SIGRTMAXMINUS{number}" for number in range(1, 15)),
)


def probes(field: str, container: ContainerLike, grace_s: int) -> list[FieldViolation]:
    """Return the violations in a container's probes and hooks; `grace_s` is the pod's termination grace period."""
    found: list[FieldViolation] = []
    for name, shown in (
        ("liveness_probe", "livenessProbe"),
        ("readiness_probe", "readinessProbe"),
        ("startup_probe", "startupProbe"),
    ):
        if not container.HasField(name):
            continue
        here, probe = f"{field}.{shown}", getattr(container, name)
        found += _probe(here, probe, grace_s)
        if name == "readiness_probe":
            if probe.HasField("termination_grace_period_seconds"):
                found += violation(
                    f"{here}.terminationGracePeriodSeconds", "not for readiness probes: they end nothing"
                )
        elif probe.success_threshold != 1:
            found += violation(f"{here}.successThreshold", "must be 1")
    if container.HasField("lifecycle"):
        if container.lifecycle.HasField("stop_signal"):
            found += one_of(f"{field}.lifecycle.stopSignal", container.lifecycle.stop_signal, SIGNALS)
        for name, shown in (("post_start", "postStart"), ("pre_stop", "preStop")):
            if container.lifecycle.HasField(name):
                found += _handler(f"{field}.lifecycle.{shown}", getattr(container.lifecycle, name), grace_s)
    return found


def _probe(field: str, probe: Probe, grace_s: int) -> list[FieldViolation]:
    found = _handler(field, probe.handler, grace_s)
    found += not_negative(f"{field}.initialDelaySeconds", probe.initial_delay_seconds)
    for shown, value in (
        ("timeoutSeconds", probe.timeout_seconds),
        ("periodSeconds", probe.period_seconds),
        ("successThreshold", probe.success_threshold),
        ("failureThreshold", probe.failure_threshold),
    ):
        if value < 1:
            found += violation(f"{field}.{shown}", f"{value} is less than 1")
    if probe.HasField("termination_grace_period_seconds") and probe.termination_grace_period_seconds < 1:
        shown = f"{probe.termination_grace_period_seconds} is less than 1"
        found += violation(f"{field}.terminationGracePeriodSeconds", shown)
    return found


def _handler(field: str, handler: LifecycleHandler | ProbeHandler, grace_s: int) -> list[FieldViolation]:
    given = [each.json_name for each, _ in handler.ListFields()]
    if len(given) != 1:
        what = f"{', '.join(given)} are given" if given else "none is given"
        return violation(field, f"needs exactly one action, {what}")
    (name,) = given
    here, action = f"{field}.{name}", handler.ListFields()[0][1]
    if name == "exec":
        return [] if action.command else violation(f"{here}.command", "required")
    if name == "grpc":
        return names.port_number(f"{here}.port", action.port)
    if name == "sleep":
        if 0 <= action.seconds <= grace_s:
            return []
        return violation(f"{here}.seconds", f"{action.seconds} is not from 0 to the grace period, {grace_s}")
    port = action.port
    if port.type == 1:
        found = names.port_name(f"{here}.port", port.str_val)
    else:
        found = names.port_number(f"{here}.port", port.int_val)
    return found + _http_get(here, action) if name == "httpGet" else found


def _http_get(field: str, action: HTTPGetAction) -> list[FieldViolation]:
    """Require an HTTP request without line breaks, which could inject headers."""
    found = one_of(f"{field}.scheme", action.scheme, ("HTTP", "HTTPS"))
    for shown, text in (("path", action.path), ("host", action.host)):
        if _CONTROL.search(text):
            found += violation(f"{field}.{shown}", f"{show(text)} contains control characters")
    for index, header in enumerate(action.http_headers):
        here = f"{field}.httpHeaders[{index}]"
        if not _HEADER.fullmatch(header.name):
            found += violation(f"{here}.name", f"{show(header.name)} is not letters, digits and '-'")
        if _CONTROL.search(header.value):
            found += violation(f"{here}.value", f"{show(header.value)} contains control characters")
    return found
