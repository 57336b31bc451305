"""Conversion of objects from older API versions to the served one."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any


def _horizontal_pod_autoscaler(data: Mapping[str, Any]) -> dict[str, Any]:
    """Convert the field for CPU utilization, the only metric of autoscaling/v1."""
    spec = data.get("spec")
    if not isinstance(spec, Mapping):
        return {**data, "apiVersion": "autoscaling/v2"}
    spec = dict(spec)
    utilization = spec.pop("targetCPUUtilizationPercentage", None)
    if utilization is not None:
        target = {"type": "Utilization", "averageUtilization": utilization}
        spec["metrics"] = [{"type": "Resource", "resource": {"name": "cpu", "target": target}}]
    # Drop the status: its form differs, and the controller writes it.
    converted = {name: value for name, value in data.items() if name != "status"}
    return {**converted, "apiVersion": "autoscaling/v2", "spec": spec}


_CONVERSIONS: dict[tuple[str, str], Callable[[Mapping[str, Any]], dict[str, Any]]] = {
    ("autoscaling/v1", "HorizontalPodAutoscaler"): _horizontal_pod_autoscaler,
}


def converted(data: Mapping[str, Any]) -> Mapping[str, Any]:
    """Convert an object to the served version."""
    convert = _CONVERSIONS.get((str(data.get("apiVersion")), str(data.get("kind"))))
    return convert(data) if convert is not None else data
