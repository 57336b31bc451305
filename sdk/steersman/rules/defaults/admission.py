"""Defaults of admission policies and webhooks."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from steersman.admissionregistration.v1 import (
        MatchResources,
        MutatingAdmissionPolicy,
        MutatingAdmissionPolicyBinding,
        MutatingWebhookConfiguration,
        ValidatingAdmissionPolicy,
        ValidatingAdmissionPolicyBinding,
        ValidatingWebhookConfiguration,
        WebhookClientConfig,
    )
    from steersman.apiextensions.v1 import WebhookClientConfig as ConversionClientConfig

HTTPS_PORT, TIMEOUT_S = 443, 10


def policy(obj: MutatingAdmissionPolicy | ValidatingAdmissionPolicy) -> None:
    """Set the defaults of a ValidatingAdmissionPolicy or MutatingAdmissionPolicy."""
    spec = obj.spec
    spec.failure_policy = spec.failure_policy or "Fail"
    if spec.HasField("match_constraints"):
        _resources(spec.match_constraints)


def mutating_policy(obj: MutatingAdmissionPolicy) -> None:
    """Set the defaults of a MutatingAdmissionPolicy."""
    policy(obj)
    obj.spec.reinvocation_policy = obj.spec.reinvocation_policy or "Never"


def binding(obj: MutatingAdmissionPolicyBinding | ValidatingAdmissionPolicyBinding) -> None:
    """Set the defaults of a binding."""
    if obj.spec.HasField("match_resources"):
        _resources(obj.spec.match_resources)


def webhooks(obj: MutatingWebhookConfiguration | ValidatingWebhookConfiguration) -> None:
    """Set the defaults of a ValidatingWebhookConfiguration or MutatingWebhookConfiguration."""
    for each in obj.webhooks:
        each.failure_policy = each.failure_policy or "Fail"
        each.match_policy = each.match_policy or "Equivalent"
        if not each.HasField("timeout_seconds"):
            each.timeout_seconds = TIMEOUT_S
        if hasattr(each, "reinvocation_policy"):
            each.reinvocation_policy = each.reinvocation_policy or "Never"
        each.namespace_selector.SetInParent()
        each.object_selector.SetInParent()
        for rule in each.rules:
            rule.rule.scope = rule.rule.scope or "*"
        webhook_address(each.client_config)


def _resources(message: MatchResources) -> None:
    message.match_policy = message.match_policy or "Equivalent"
    message.namespace_selector.SetInParent()
    message.object_selector.SetInParent()
    for each in (*message.resource_rules, *message.exclude_resource_rules):
        rule = each.rule_with_operations.rule
        rule.scope = rule.scope or "*"


def webhook_address(config: WebhookClientConfig | ConversionClientConfig) -> None:
    """Set the defaults of a `WebhookClientConfig`."""
    if config.HasField("service") and not config.service.HasField("port"):
        config.service.port = HTTPS_PORT
