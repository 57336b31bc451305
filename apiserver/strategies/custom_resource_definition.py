"""CustomResourceDefinitions."""

from __future__ import annotations

from steersman.apiextensions.v1.custom_resource_definition_pb2 import CustomResourceDefinition
from steersman.custom_resources.kind import kinds_of
from steersman.errors import FieldViolation
from steersman.rules.crd_schema.schema import has_expressions, warnings
from steersman.rules.validation import custom_resource_definition
from typing_extensions import override

from apiserver.registry.strategy import Strategy


def _expression_violations(obj: CustomResourceDefinition) -> list[FieldViolation]:
    """Return the errors in the expressions of the schemas, which are checked against the messages made of them."""
    found: list[FieldViolation] = []
    for kind in kinds_of(obj):
        schema = custom_resource_definition.schema_of(kind.version_spec)
        if has_expressions(schema):
            # Loads the engine.
            from steersman.rules.crd_schema import expressions

            path = f"spec.versions[{kind.index}].schema.openAPIV3Schema"
            found += expressions.SchemaExpressions(kind.message, schema, path).violations
    return found


class CustomResourceDefinitionStrategy(Strategy[CustomResourceDefinition]):
    """Defaults, validation, and the messages that follow from the schemas."""

    message = CustomResourceDefinition
    deletion_finalizer = custom_resource_definition.FINALIZER

    @override
    def default(self, obj: CustomResourceDefinition) -> None:
        custom_resource_definition.default(obj)
        custom_resource_definition.complete_status(obj)

    @override
    def is_placeholder(self, obj: CustomResourceDefinition) -> bool:
        return custom_resource_definition.is_placeholder(obj)

    @override
    def prepare_update(self, new: CustomResourceDefinition, old: CustomResourceDefinition) -> None:
        if self.is_placeholder(old):
            # Older stock definitions lack a version of ours. Without a webhook, every version reads every object.
            present = {version.name for version in new.spec.versions}
            new.status.stored_versions[:] = [name for name in new.status.stored_versions if name in present]

    @override
    def validate(self, obj: CustomResourceDefinition) -> list[FieldViolation]:
        return (
            custom_resource_definition.validate(obj)
            or custom_resource_definition.number_conflicts(obj)
            or _expression_violations(obj)
        )

    @override
    def validate_update(self, new: CustomResourceDefinition, old: CustomResourceDefinition) -> list[FieldViolation]:
        return custom_resource_definition.validate_update(new, old)

    @override
    def prepare_status_update(self, new: CustomResourceDefinition, old: CustomResourceDefinition) -> None:
        custom_resource_definition.restore_protos(new, old)

    @override
    def validate_status_update(
        self, new: CustomResourceDefinition, old: CustomResourceDefinition
    ) -> list[FieldViolation]:
        return custom_resource_definition.validate_status(new)

    @override
    def warnings(self, obj: CustomResourceDefinition) -> list[str]:
        return [
            text
            for each in obj.spec.versions
            for text in warnings(custom_resource_definition.schema_of(each), each.name)
        ]
