"""ValidatingAdmissionPolicies."""

from __future__ import annotations

from typing import TYPE_CHECKING

from steersman.admissionregistration.v1.validating_admission_policy_pb2 import ValidatingAdmissionPolicy
from steersman.errors import FieldViolation
from steersman.rules.defaults import admission as defaulting
from steersman.rules.validation.admission import admission_policy as validation
from typing_extensions import override

from apiserver.registry.strategy import Strategy

if TYPE_CHECKING:
    from steersman.rules.admission.validating_policy import ValidatingPolicy


class ValidatingAdmissionPolicyStrategy(Strategy[ValidatingAdmissionPolicy]):
    """Defaults and validation."""

    message = ValidatingAdmissionPolicy
    status_metadata = ()

    @override
    def cache_data(self, obj: ValidatingAdmissionPolicy) -> object:
        return _compiled(obj)

    @override
    def default(self, obj: ValidatingAdmissionPolicy) -> None:
        defaulting.policy(obj)

    @override
    def prepare_create(self, obj: ValidatingAdmissionPolicy) -> None:
        super().prepare_create(obj)
        _check_types(obj, generation=1)

    @override
    def prepare_update(self, new: ValidatingAdmissionPolicy, old: ValidatingAdmissionPolicy) -> None:
        if new.spec != old.spec:
            _check_types(new, generation=old.metadata.generation + 1)

    @override
    def warnings(self, obj: ValidatingAdmissionPolicy) -> list[str]:
        return [f"{each.field_ref}: {each.warning}" for each in obj.status.type_checking.expression_warnings]

    @override
    def validate(self, obj: ValidatingAdmissionPolicy) -> list[FieldViolation]:
        return validation.validating_policy(obj)


def _compiled(obj: ValidatingAdmissionPolicy) -> ValidatingPolicy:
    # Loads the engine.
    from steersman.rules.admission.validating_policy import ValidatingPolicy

    return ValidatingPolicy(obj)


def _check_types(obj: ValidatingAdmissionPolicy, generation: int) -> None:
    """Write the warnings of the type checker into the status."""
    obj.ClearField("status")
    obj.status.observed_generation = generation
    obj.status.type_checking.SetInParent()
    for field, warning in _compiled(obj).warnings():
        obj.status.type_checking.expression_warnings.add(field_ref=field, warning=warning)
