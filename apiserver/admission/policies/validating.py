"""ValidatingAdmissionPolicies: rejects writes that do not satisfy a policy, or warns of them."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from steersman.rules.admission.binding import Binding
from steersman.rules.admission.request import ReviewedRequest
from typing_extensions import override

from apiserver import errors
from apiserver.admission.plugin import CONNECT, WRITES, AdmissionPlugin, WriteAttributes
from apiserver.admission.policies import parameters
from apiserver.admission.policies.index import PolicyIndex
from apiserver.admission.reviewed_requests import OPERATIONS, decider, reviewed_request, subresource_of
from apiserver.authz.authorizer import Authorizer
from apiserver.registry.registry import Registry
from apiserver.watchcache.cache import WatchCache

if TYPE_CHECKING:
    from steersman.rules.admission.validating_policy import PolicyViolation, ValidatingPolicy, Verdict
    from steersman.rules.cel.functions.authorizer import AccessQuestion

DENY, WARN, AUDIT = "Deny", "Warn", "Audit"
POLICIES = "steersman.admissionregistration.v1.ValidatingAdmissionPolicies"
BINDINGS = "steersman.admissionregistration.v1.ValidatingAdmissionPolicyBindings"
FAILURES = "validation.policy.admission.k8s.io/validation_failure"


class ValidatingPolicies(AdmissionPlugin):
    """Evaluates the policies that are bound, in the order of their names."""

    operations = (*WRITES, CONNECT)

    def __init__(self, registries: Mapping[str, Registry], authorizer: Authorizer) -> None:
        self._registries = registries
        self._namespaces = registries["steersman.core.v1.Namespaces"]
        self._index: PolicyIndex[ValidatingPolicy] = PolicyIndex(registries[POLICIES], registries[BINDINGS])
        self._authorizer = authorizer

    @override
    def configuration(self) -> Sequence[WatchCache]:
        return (self._registries[BINDINGS].cache,)

    @override
    async def admit(self, write: WriteAttributes) -> None:
        candidates = self._index.find(write.kind, subresource_of(write), OPERATIONS[write.operation])
        if not candidates:
            return
        request, decide = reviewed_request(write, self._namespaces), decider(self._authorizer, write.user)
        failures: list[dict[str, Any]] = []
        annotations: dict[str, list[str]] = {}
        denied: errors.AdmissionDenied | None = None
        for policy, bindings in candidates:
            if not policy.matcher.matches(request):
                continue
            for binding in bindings:
                if binding.matcher is not None and not binding.matcher.matches(request):
                    continue
                verdict = self._evaluate(policy, binding, request, decide)
                for key, text in verdict.audit_annotations.items():
                    values = annotations.setdefault(f"{policy.name}/{key}", [])
                    if text not in values:
                        values.append(text)
                for violation in verdict.violations:
                    denied = denied or self._act(write, policy, binding, violation, failures)
        if failures:
            write.audit_annotations[FAILURES] = json.dumps(failures)
        for key, values in annotations.items():
            write.audit_annotations[key] = ", ".join(values)
        if denied is not None:
            raise denied

    def _evaluate(
        self,
        policy: ValidatingPolicy,
        binding: Binding,
        request: ReviewedRequest,
        decide: Callable[[AccessQuestion], str | None],
    ) -> Verdict:
        if policy.parameter_kind is None:
            return policy.evaluate(request, decide)
        from steersman.rules.admission.validating_policy import PolicyViolation, Verdict

        try:
            found = parameters.find(self._registries, policy.parameter_kind, binding.parameters, request)
        except parameters.ParametersMissing as error:
            return Verdict([] if policy.ignores_failures else [PolicyViolation(0, str(error), is_error=True)])
        whole = Verdict()
        for each in found:
            verdict = policy.evaluate(request, decide, each)
            whole.violations += verdict.violations
            whole.audit_annotations.update(verdict.audit_annotations)
        return whole

    def _act(
        self,
        write: WriteAttributes[Any],
        policy: ValidatingPolicy,
        binding: Binding,
        violation: PolicyViolation,
        failures: list[dict[str, Any]],
    ) -> errors.AdmissionDenied | None:
        """Do what a binding says about a violation; return the error if the write is rejected."""
        actions = list(binding.validation_actions)
        rule = f"ValidatingAdmissionPolicy {policy.name!r} with binding {binding.name!r}"
        if AUDIT in actions:
            failures.append(
                {
                    "message": violation.message,
                    "policy": policy.name,
                    "binding": binding.name,
                    "expressionIndex": violation.index,
                    "validationActions": actions,
                }
            )
        if WARN in actions:
            write.warnings.append(f"validation failed for {rule}: {violation.message}")
        if DENY not in actions:
            return None
        name = write.obj.name if not hasattr(write.obj, "metadata") else write.obj.metadata.name
        return errors.AdmissionDenied(rule, write.kind.qualified_plural, name, violation.message, violation.reason)
