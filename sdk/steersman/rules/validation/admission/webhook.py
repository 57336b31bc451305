"""Rules of ValidatingWebhookConfigurations and MutatingWebhookConfigurations."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from steersman.errors import FieldViolation
from steersman.rules.validation import meta, names, webhook_address
from steersman.rules.validation.admission.request_rules import (
    FAILURE_POLICIES,
    MATCH_POLICIES,
    REINVOCATION_POLICIES,
    conditions,
    rule,
)
from steersman.rules.validation.meta import one_of
from steersman.rules.validation.names import violation

if TYPE_CHECKING:
    from steersman.admissionregistration.v1 import (
        MutatingWebhook,
        MutatingWebhookConfiguration,
        ValidatingWebhook,
        ValidatingWebhookConfiguration,
    )

SIDE_EFFECTS = ("None", "NoneOnDryRun")
VERSIONS = ("v1", "v1beta1")
TIMEOUT_S_MAX = 30


def configuration(obj: MutatingWebhookConfiguration | ValidatingWebhookConfiguration) -> list[FieldViolation]:
    """Return the violations in a configuration, with those of its expressions."""
    found: list[FieldViolation] = []
    seen: set[str] = set()
    webhooks: Sequence[MutatingWebhook | ValidatingWebhook] = obj.webhooks
    for index, each in enumerate(webhooks):
        here = f"webhooks[{index}]"
        found += names.subdomain(f"{here}.name", each.name)
        if each.name.count(".") < 2:
            found += violation(f"{here}.name", f"{names.show(each.name)} must have three parts, as a.example.org")
        if each.name in seen:
            found += violation(f"{here}.name", f"{names.show(each.name)} is a duplicate")
        seen.add(each.name)
        found += _webhook(here, each)
    if not found:
        from steersman.rules.admission.webhook import Webhook

        for index, webhook in enumerate(Webhook.all_of(obj)):
            found += [
                FieldViolation(f"webhooks[{index}].{each.field}", each.description) for each in webhook.violations()
            ]
    return found


def _webhook(field: str, each: MutatingWebhook | ValidatingWebhook) -> list[FieldViolation]:
    found = webhook_address.violations(f"{field}.clientConfig", each.client_config)
    for index, one in enumerate(each.rules):
        found += rule(f"{field}.rules[{index}]", one)
    found += one_of(f"{field}.failurePolicy", each.failure_policy, FAILURE_POLICIES)
    found += one_of(f"{field}.matchPolicy", each.match_policy, MATCH_POLICIES)
    found += one_of(f"{field}.sideEffects", each.side_effects, SIDE_EFFECTS)
    found += meta.selector(f"{field}.namespaceSelector", each.namespace_selector)
    found += meta.selector(f"{field}.objectSelector", each.object_selector)
    if not 1 <= each.timeout_seconds <= TIMEOUT_S_MAX:
        found += violation(f"{field}.timeoutSeconds", f"{each.timeout_seconds}: must be from 1 to {TIMEOUT_S_MAX}")
    if set(VERSIONS).isdisjoint(each.admission_review_versions):
        found += violation(f"{field}.admissionReviewVersions", "must include " + " or ".join(VERSIONS))
    if hasattr(each, "reinvocation_policy"):
        found += one_of(f"{field}.reinvocationPolicy", each.reinvocation_policy, REINVOCATION_POLICIES)
    return found + conditions(f"{field}.matchConditions", each.match_conditions)
