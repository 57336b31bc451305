"""MutatingAdmissionPolicyBindings and ValidatingAdmissionPolicyBindings."""

from __future__ import annotations

from typing import TypeVar

from steersman.admissionregistration.v1.mutating_admission_policy_binding_pb2 import MutatingAdmissionPolicyBinding
from steersman.admissionregistration.v1.validating_admission_policy_binding_pb2 import ValidatingAdmissionPolicyBinding
from steersman.errors import FieldViolation
from steersman.rules.admission.binding import Binding
from steersman.rules.defaults import admission as defaulting
from steersman.rules.validation.admission import admission_policy as validation
from typing_extensions import override

from apiserver.registry.strategy import Strategy

M = TypeVar("M", MutatingAdmissionPolicyBinding, ValidatingAdmissionPolicyBinding)


class _PolicyBindingStrategy(Strategy[M]):
    """Defaults and validation."""

    @override
    def cache_data(self, obj: M) -> object:
        return Binding.of(obj)

    @override
    def default(self, obj: M) -> None:
        defaulting.binding(obj)

    @override
    def validate(self, obj: M) -> list[FieldViolation]:
        return validation.binding(obj)


class MutatingAdmissionPolicyBindingStrategy(_PolicyBindingStrategy[MutatingAdmissionPolicyBinding]):
    """Bindings of mutating policies."""

    message = MutatingAdmissionPolicyBinding


class ValidatingAdmissionPolicyBindingStrategy(_PolicyBindingStrategy[ValidatingAdmissionPolicyBinding]):
    """Bindings of validating policies, which also have actions."""

    message = ValidatingAdmissionPolicyBinding

    @override
    def validate(self, obj: ValidatingAdmissionPolicyBinding) -> list[FieldViolation]:
        return validation.validating_binding(obj)
