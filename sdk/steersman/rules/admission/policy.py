"""Base of validating and mutating policies."""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING

from typing_extensions import override

from steersman.rules.admission.matcher import Matcher, of_resources
from steersman.rules.admission.reviewer import Compiled, Reviewer

if TYPE_CHECKING:
    from steersman.admissionregistration.v1 import MutatingAdmissionPolicy, ParamKind, ValidatingAdmissionPolicy


class Policy(Reviewer[Compiled]):
    """A policy.

    Attributes:
        spec: its spec.
    """

    def __init__(self, obj: MutatingAdmissionPolicy | ValidatingAdmissionPolicy) -> None:
        self.spec = obj.spec
        super().__init__(obj.metadata.name, obj.spec.match_constraints.resource_rules, obj.spec.failure_policy)

    @cached_property
    def matcher(self) -> Matcher:
        """The requests that the policy is for."""
        return of_resources(self.spec.match_constraints)

    @cached_property
    @override
    def parameter_kind(self) -> ParamKind | None:
        return self.spec.param_kind if self.spec.HasField("param_kind") else None
