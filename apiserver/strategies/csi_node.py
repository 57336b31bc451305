"""CSINodes."""

from __future__ import annotations

from steersman.errors import FieldViolation
from steersman.rules.validation.storage import storage_group as validation
from steersman.storage.v1.csi_node_pb2 import CSINode
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class CSINodeStrategy(Strategy[CSINode]):
    """Validation."""

    message = CSINode
    status_metadata = ()

    @override
    def validate(self, obj: CSINode) -> list[FieldViolation]:
        return validation.csi_node(obj)

    @override
    def validate_update(self, new: CSINode, old: CSINode) -> list[FieldViolation]:
        return validation.csi_node_update(new, old)

    @override
    def bumps_generation(self, new: CSINode, old: CSINode) -> bool:
        return False
