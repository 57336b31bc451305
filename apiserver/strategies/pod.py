"""Pods."""

from __future__ import annotations

from collections.abc import Sequence
from operator import attrgetter
from typing import ClassVar

from steersman.core.v1.pod_pb2 import Pod
from steersman.errors import FieldViolation
from steersman.rules.defaults import pod as defaulting
from steersman.rules.pods.qos import qos_class
from steersman.rules.services.ip_families import IPV4
from steersman.rules.validation.pods import pod as validation
from steersman.rules.workloads.templates import keep_zero_values
from typing_extensions import override

from apiserver.authz.graph import references_of
from apiserver.registry.spec_cache import SpecCache
from apiserver.registry.strategy import Strategy
from apiserver.strategies import pod_warnings
from apiserver.strategies.checked_specs import CheckedSpecs

FINISHED = ("Succeeded", "Failed")


class PodStrategy(Strategy[Pod]):
    """Graceful deletion, mostly immutable specs, and an index by node."""

    message = Pod
    fields: ClassVar = {
        "spec.nodeName": attrgetter("spec.node_name"),
        "spec.schedulerName": attrgetter("spec.scheduler_name"),
        "spec.restartPolicy": attrgetter("spec.restart_policy"),
        "spec.serviceAccountName": attrgetter("spec.service_account_name"),
        "spec.hostNetwork": lambda pod: "true" if pod.spec.host_network else "false",
        "status.phase": attrgetter("status.phase"),
        "status.podIP": attrgetter("status.pod_ip"),
        "status.nominatedNodeName": attrgetter("status.nominated_node_name"),
    }
    indexed_fields = ("spec.nodeName",)
    shares_specs = True

    def __init__(self, families: Sequence[str] = (IPV4,)) -> None:
        super().__init__(families)
        self._violations = CheckedSpecs(validation.of_spec)
        self._warnings = CheckedSpecs(pod_warnings.warnings)
        self._qos_classes = SpecCache[str]()

    @override
    def cache_data(self, obj: Pod) -> object:
        return references_of(obj)

    @override
    def default(self, obj: Pod) -> None:
        defaulting.pod(obj.spec)

    @override
    def prepare_create(self, obj: Pod) -> None:
        obj.ClearField("status")
        spec, status = obj.spec, obj.status
        status.phase = "Pending"
        status.qos_class = self._qos_classes.get(spec, lambda: qos_class(spec))
        if spec.scheduling_gates:
            message = "scheduling waits until all schedulingGates are removed"
            gated = status.conditions.add(
                type="PodScheduled", status="False", reason="SchedulingGated", message=message
            )
            gated.last_transition_time.CopyFrom(obj.metadata.creation_timestamp)
        defaulting.label_keys(obj)

    @override
    def prepare_status_update(self, new: Pod, old: Pod) -> None:
        new.status.qos_class = old.status.qos_class

    @override
    def prepare_update(self, new: Pod, old: Pod) -> None:
        if new.spec != old.spec:
            keep_zero_values(new.spec, old.spec)
            for name in ("priority", "preemption_policy"):
                if old.spec.HasField(name) and not new.spec.HasField(name):
                    setattr(new.spec, name, getattr(old.spec, name))

    @override
    def validate(self, obj: Pod) -> list[FieldViolation]:
        return validation.of_object(obj) + self._violations.check(obj.spec)

    @override
    def validate_create(self, obj: Pod) -> list[FieldViolation]:
        return validation.created(obj)

    @override
    def validate_update(self, new: Pod, old: Pod) -> list[FieldViolation]:
        return validation.validate_update(new, old)

    @override
    def warnings(self, obj: Pod) -> list[str]:
        return self._warnings.check(obj.spec)

    @override
    def bumps_generation(self, new: Pod, old: Pod) -> bool:
        # Only a binding changes the node. As in Kubernetes, it does not count as a change of the desired state.
        return new.spec.node_name == old.spec.node_name and super().bumps_generation(new, old)

    @override
    def grace_period_s(self, obj: Pod, requested_s: int | None) -> int:
        if not obj.spec.node_name or obj.status.phase in FINISHED:
            # No container runs.
            return 0
        return requested_s if requested_s is not None else int(obj.spec.termination_grace_period_seconds)
