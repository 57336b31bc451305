"""The diagnosis function of each kind."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from steer.why.autoscaler import diagnose_autoscaler
from steer.why.claim import diagnose_claim
from steer.why.cron_job import diagnose_cron_job
from steer.why.facts import Explanation, Facts
from steer.why.gateway import diagnose_gateway, diagnose_route
from steer.why.generic import diagnose_generic
from steer.why.ingress import diagnose_ingress
from steer.why.node import diagnose_node
from steer.why.pod import diagnose_pod
from steer.why.quota import diagnose_quota
from steer.why.service import diagnose_service
from steer.why.workload import diagnose_job, diagnose_workload

WORKLOADS = ("Deployment", "ReplicaSet", "StatefulSet", "DaemonSet", "ReplicationController")
_OTHERS: dict[str, Callable[[Facts[Any]], Explanation]] = {
    "Pod": diagnose_pod,
    "Job": diagnose_job,
    "CronJob": diagnose_cron_job,
    "HorizontalPodAutoscaler": diagnose_autoscaler,
    "ResourceQuota": diagnose_quota,
    "Service": diagnose_service,
    "Ingress": diagnose_ingress,
    "Gateway": diagnose_gateway,
    "HTTPRoute": diagnose_route,
    "GRPCRoute": diagnose_route,
    "Node": diagnose_node,
    "PersistentVolumeClaim": diagnose_claim,
}


def diagnose(kind: str, facts: Facts[Any]) -> Explanation:
    """Diagnose an object of a kind."""
    if kind in WORKLOADS:
        return diagnose_workload(facts)
    return _OTHERS.get(kind, diagnose_generic)(facts)
