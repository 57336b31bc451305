"""MutatingAdmissionPolicies."""

from __future__ import annotations

from steersman.admissionregistration.v1.mutating_admission_policy_pb2 import MutatingAdmissionPolicy
from steersman.errors import FieldViolation
from steersman.rules.defaults import admission as defaulting
from steersman.rules.validation.admission import admission_policy as validation
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class MutatingAdmissionPolicyStrategy(Strategy[MutatingAdmissionPolicy]):
    """Defaults and validation."""

    message = MutatingAdmissionPolicy

    @override
    def cache_data(self, obj: MutatingAdmissionPolicy) -> object:
        # Loads the engine.
        from steersman.rules.admission.mutating_policy import MutatingPolicy

        return MutatingPolicy(obj)

    @override
    def default(self, obj: MutatingAdmissionPolicy) -> None:
        defaulting.mutating_policy(obj)

    @override
    def validate(self, obj: MutatingAdmissionPolicy) -> list[FieldViolation]:
        return validation.mutating_policy(obj)

    @override
    def warnings(self, obj: MutatingAdmissionPolicy) -> list[str]:
        from steersman.rules.admission.mutating_policy import MutatingPolicy

        return [f"{field}: {text}" for field, text in MutatingPolicy(obj).warnings()]
