"""MutatingWebhookConfigurations and ValidatingWebhookConfigurations, which differ in their type alone."""

from __future__ import annotations

from typing import Any, ClassVar

from steersman.admissionregistration.v1.mutating_webhook_configuration_pb2 import MutatingWebhookConfiguration
from steersman.admissionregistration.v1.validating_webhook_configuration_pb2 import ValidatingWebhookConfiguration
from steersman.errors import FieldViolation
from steersman.rules.defaults import admission as defaulting
from steersman.rules.validation.admission import webhook as validation
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class MutatingWebhookConfigurationStrategy(Strategy):
    """Defaults and validation."""

    message: ClassVar[type[Any]] = MutatingWebhookConfiguration

    @override
    def cache_data(self, obj: Any) -> Any:
        # Loads the engine.
        from steersman.rules.admission.webhook import Webhook

        return Webhook.all_of(obj)

    @override
    def prepare_create(self, obj: Any) -> None:
        obj.metadata.generation = 1

    @override
    def default(self, obj: Any) -> None:
        defaulting.webhooks(obj)

    @override
    def validate(self, obj: Any) -> list[FieldViolation]:
        return validation.configuration(obj)

    @override
    def bumps_generation(self, new: Any, old: Any) -> bool:
        return bool(new.webhooks != old.webhooks)


class ValidatingWebhookConfigurationStrategy(MutatingWebhookConfigurationStrategy):
    """The same for validating webhooks."""

    message = ValidatingWebhookConfiguration
