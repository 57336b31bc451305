"""Bindings, which put policies into effect."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from steersman.rules.admission.matcher import Matcher, of_resources

if TYPE_CHECKING:
    from steersman.admissionregistration.v1 import (
        MutatingAdmissionPolicyBinding,
        MutatingAdmissionPolicyBindingSpec,
        ParamRef,
        ValidatingAdmissionPolicyBinding,
        ValidatingAdmissionPolicyBindingSpec,
    )


@dataclass(frozen=True)
class Binding:
    """A binding.

    Attributes:
        name: its name.
        spec: its spec.
        parameters: the `ParamRef` that selects the parameters; None: there is none.
        matcher: the requests that it is for; None: all that the policy is for.
    """

    name: str
    spec: MutatingAdmissionPolicyBindingSpec | ValidatingAdmissionPolicyBindingSpec
    parameters: ParamRef | None
    matcher: Matcher | None

    @property
    def validation_actions(self) -> Sequence[str]:
        """The actions on a violation; empty for a mutating policy."""
        return getattr(self.spec, "validation_actions", ())

    @classmethod
    def of(cls, obj: MutatingAdmissionPolicyBinding | ValidatingAdmissionPolicyBinding) -> Binding:
        """Return the binding of an object."""
        resources = obj.spec.match_resources if obj.spec.HasField("match_resources") else None
        matcher = of_resources(resources, is_binding=True) if resources is not None else None
        parameters = obj.spec.param_ref if obj.spec.HasField("param_ref") else None
        return cls(obj.metadata.name, obj.spec, parameters, matcher)
