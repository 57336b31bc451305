"""MutatingWebhookConfigurations and ValidatingWebhookConfigurations, which differ in their type alone."""

from __future__ import annotations

from typing import TypeVar

from steersman.admissionregistration.v1.mutating_webhook_configuration_pb2 import MutatingWebhookConfiguration
from steersman.admissionregistration.v1.validating_webhook_configuration_pb2 import ValidatingWebhookConfiguration
from steersman.errors import FieldViolation
from steersman.rules.defaults import admission as defaulting
from steersman.rules.validation.admission import webhook as validation
from typing_extensions import override

from apiserver.registry.strategy import Strategy

M = TypeVar("M", MutatingWebhookConfiguration, ValidatingWebhookConfiguration)


class _ConfigurationStrategy(Strategy[M]):
    """Defaults and validation."""

    @override
    def cache_data(self, obj: M) -> object:
        # Loads the engine.
        from steersman.rules.admission.webhook import Webhook

        return Webhook.all_of(obj)

    @override
    def prepare_create(self, obj: M) -> None:
        obj.metadata.generation = 1

    @override
    def default(self, obj: M) -> None:
        defaulting.webhooks(obj)

    @override
    def validate(self, obj: M) -> list[FieldViolation]:
        return validation.configuration(obj)

    @override
    def warnings(self, obj: M) -> list[str]:
        from steersman.rules.admission.webhook import Webhook

        return [f"{each.name}: {field}: {text}" for each in Webhook.all_of(obj) for field, text in each.warnings()]

    @override
    def bumps_generation(self, new: M, old: M) -> bool:
        return new.webhooks != old.webhooks


class MutatingWebhookConfigurationStrategy(_ConfigurationStrategy[MutatingWebhookConfiguration]):
    """Mutating webhooks."""

    message = MutatingWebhookConfiguration


class ValidatingWebhookConfigurationStrategy(_ConfigurationStrategy[ValidatingWebhookConfiguration]):
    """Validating webhooks."""

    message = ValidatingWebhookConfiguration
