"""Nodes."""

from __future__ import annotations

from typing import ClassVar

from steersman.core.v1.node_pb2 import Node
from steersman.errors import FieldViolation
from steersman.rules.validation import node as validation
from steersman.rules.validation.names import violation
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class NodeStrategy(Strategy[Node]):
    """A node can be created with its status, because node agents register that way. Its pod ranges are immutable."""

    message = Node
    keeps_status_on_create = True
    fields: ClassVar = {"spec.unschedulable": lambda node: str(bool(node.spec.unschedulable)).lower()}

    @override
    def prepare_create(self, obj: Node) -> None:
        """Keep the status."""

    @override
    def default(self, obj: Node) -> None:
        if obj.spec.pod_cidr and not obj.spec.pod_cidrs:
            obj.spec.pod_cidrs.append(obj.spec.pod_cidr)
        elif obj.spec.pod_cidrs and not obj.spec.pod_cidr:
            obj.spec.pod_cidr = obj.spec.pod_cidrs[0]
        if not obj.status.allocatable:
            for name, amount in obj.status.capacity.items():
                obj.status.allocatable[name] = amount.value

    @override
    def validate(self, obj: Node) -> list[FieldViolation]:
        return validation.node(obj)

    @override
    def validate_update(self, new: Node, old: Node) -> list[FieldViolation]:
        if old.spec.pod_cidr and new.spec.pod_cidr != old.spec.pod_cidr:
            return violation("spec.podCIDR", f"may not change from {old.spec.pod_cidr}")
        if old.spec.pod_cidrs and new.spec.pod_cidrs != old.spec.pod_cidrs:
            return violation("spec.podCIDRs", f"may not change from {', '.join(old.spec.pod_cidrs)}")
        return []

    @override
    def validate_status_update(self, new: Node, old: Node) -> list[FieldViolation]:
        return validation.status(new.status)

    @override
    def bumps_generation(self, new: Node, old: Node) -> bool:
        return False
