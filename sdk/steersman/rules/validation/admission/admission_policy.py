"""Rules of ValidatingAdmissionPolicies, MutatingAdmissionPolicies and their bindings."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from steersman.errors import FieldViolation
from steersman.rules.validation import meta, names
from steersman.rules.validation.admission.request_rules import (
    FAILURE_POLICIES,
    REINVOCATION_POLICIES,
    conditions,
    match_resources,
)
from steersman.rules.validation.meta import one_of
from steersman.rules.validation.names import violation

if TYPE_CHECKING:
    from steersman.admissionregistration.v1 import (
        MutatingAdmissionPolicy,
        MutatingAdmissionPolicyBinding,
        MutatingAdmissionPolicySpec,
        ParamRef,
        ValidatingAdmissionPolicy,
        ValidatingAdmissionPolicyBinding,
        ValidatingAdmissionPolicySpec,
    )

REASONS = ("Unauthorized", "Forbidden", "Invalid", "RequestEntityTooLarge")
APPLY_CONFIGURATION, JSON_PATCH = "ApplyConfiguration", "JSONPatch"
ACTIONS = ("Deny", "Warn", "Audit")
NOT_FOUND_ACTIONS = ("Allow", "Deny")
ANNOTATIONS_MAX = 20
_IDENTIFIER = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")


def validating_policy(obj: ValidatingAdmissionPolicy) -> list[FieldViolation]:
    """Return the violations in a ValidatingAdmissionPolicy, with those of its expressions."""
    spec = obj.spec
    found = _policy(spec)
    if not spec.validations and not spec.audit_annotations:
        found += violation("spec.validations", "required, or auditAnnotations")
    for index, each in enumerate(spec.validations):
        here = f"spec.validations[{index}]"
        if each.reason:
            found += one_of(f"{here}.reason", each.reason, REASONS)
        if "\n" in each.message.strip():
            found += violation(f"{here}.message", "must be one line")
    if len(spec.audit_annotations) > ANNOTATIONS_MAX:
        found += violation("spec.auditAnnotations", f"{len(spec.audit_annotations)}, at most {ANNOTATIONS_MAX}")
    seen: set[str] = set()
    for index, annotation in enumerate(spec.audit_annotations):
        here = f"spec.auditAnnotations[{index}].key"
        found += names.label_key(here, f"{obj.metadata.name}/{annotation.key}")
        if annotation.key in seen:
            found += violation(here, f"{names.show(annotation.key)} is a duplicate")
        seen.add(annotation.key)
    if not found:
        from steersman.rules.admission.validating_policy import ValidatingPolicy

        found += ValidatingPolicy(obj).violations()
    return found


def mutating_policy(obj: MutatingAdmissionPolicy) -> list[FieldViolation]:
    """Return the violations in a MutatingAdmissionPolicy, with those of its expressions."""
    spec = obj.spec
    found = _policy(spec)
    found += one_of("spec.reinvocationPolicy", spec.reinvocation_policy, REINVOCATION_POLICIES)
    if not spec.mutations:
        found += violation("spec.mutations", "required")
    for index, each in enumerate(spec.mutations):
        here = f"spec.mutations[{index}]"
        found += one_of(f"{here}.patchType", each.patch_type, (APPLY_CONFIGURATION, JSON_PATCH))
        for name, field, patch_type in (
            ("applyConfiguration", "apply_configuration", APPLY_CONFIGURATION),
            ("jsonPatch", "json_patch", JSON_PATCH),
        ):
            if each.HasField(field) and each.patch_type != patch_type:
                found += violation(f"{here}.{name}", f"only allowed if patchType is {patch_type}")
            elif not each.HasField(field) and each.patch_type == patch_type:
                found += violation(f"{here}.{name}", f"required, because patchType is {patch_type}")
    if not found:
        from steersman.rules.admission.mutating_policy import MutatingPolicy

        found += MutatingPolicy(obj).violations()
    return found


def _policy(spec: MutatingAdmissionPolicySpec | ValidatingAdmissionPolicySpec) -> list[FieldViolation]:
    found: list[FieldViolation] = []
    if spec.HasField("param_kind"):
        for name, value in (("apiVersion", spec.param_kind.api_version), ("kind", spec.param_kind.kind)):
            if not value:
                found += violation(f"spec.paramKind.{name}", "required")
    if spec.HasField("match_constraints"):
        found += match_resources("spec.matchConstraints", spec.match_constraints, is_required=True)
    else:
        found += violation("spec.matchConstraints", "required")
    found += one_of("spec.failurePolicy", spec.failure_policy, FAILURE_POLICIES)
    found += conditions("spec.matchConditions", spec.match_conditions)
    seen: set[str] = set()
    for index, each in enumerate(spec.variables):
        here = f"spec.variables[{index}].name"
        if not _IDENTIFIER.fullmatch(each.name):
            found += violation(here, f"{names.show(each.name)} is not an identifier in CEL")
        if each.name in seen:
            found += violation(here, f"{names.show(each.name)} is a duplicate")
        seen.add(each.name)
    return found


def validating_binding(obj: ValidatingAdmissionPolicyBinding) -> list[FieldViolation]:
    """Return the violations in a ValidatingAdmissionPolicyBinding."""
    found = binding(obj)
    actions = obj.spec.validation_actions
    if not actions:
        found += violation("spec.validationActions", "required")
    if len(actions) > len(ACTIONS):
        return found + violation("spec.validationActions", f"{len(actions)} actions, at most {len(ACTIONS)}")
    for index, each in enumerate(actions):
        found += one_of(f"spec.validationActions[{index}]", each, ACTIONS)
        if each in actions[:index]:
            found += violation(f"spec.validationActions[{index}]", f"{each} is a duplicate")
    if "Deny" in actions and "Warn" in actions:
        found += violation(
            "spec.validationActions", "Deny and Warn exclude each other: the message is shown in both cases"
        )
    return found


def binding(obj: MutatingAdmissionPolicyBinding | ValidatingAdmissionPolicyBinding) -> list[FieldViolation]:
    """Return the violations in a binding."""
    spec = obj.spec
    found = names.subdomain("spec.policyName", spec.policy_name)
    if spec.HasField("param_ref"):
        found += _parameters("spec.paramRef", spec.param_ref)
    if spec.HasField("match_resources"):
        found += match_resources("spec.matchResources", spec.match_resources, is_required=False)
    return found


def _parameters(field: str, reference: ParamRef) -> list[FieldViolation]:
    found: list[FieldViolation] = []
    if bool(reference.name) == reference.HasField("selector"):
        found += violation(field, "either name or selector is required")
    if reference.name:
        found += names.path_segment(f"{field}.name", reference.name)
    found += meta.selector(f"{field}.selector", reference.selector)
    found += one_of(f"{field}.parameterNotFoundAction", reference.parameter_not_found_action, NOT_FOUND_ACTIONS)
    return found
