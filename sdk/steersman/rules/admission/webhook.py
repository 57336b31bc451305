"""Webhooks: servers of users that decide about requests, or change their objects."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING

from typing_extensions import override

from steersman.rules.admission import match_conditions
from steersman.rules.admission.environments import Decide, values
from steersman.rules.admission.match_conditions import ConditionError, MatchCondition
from steersman.rules.admission.matcher import Matcher
from steersman.rules.admission.request import ReviewedRequest
from steersman.rules.admission.reviewer import Compiler, Reviewer
from steersman.rules.cel.environment import EvaluationError

if TYPE_CHECKING:
    from steersman.admissionregistration.v1 import (
        MutatingWebhook,
        MutatingWebhookConfiguration,
        ValidatingWebhook,
        ValidatingWebhookConfiguration,
    )


@dataclass(frozen=True)
class _Conditions:
    compiler: Compiler
    conditions: Sequence[MatchCondition]


class Webhook(Reviewer[_Conditions]):
    """A webhook of a configuration.

    Attributes:
        configuration: kind and name of the object that names the webhook.
        message: the `ValidatingWebhook` or `MutatingWebhook`.
    """

    def __init__(self, configuration: str, message: MutatingWebhook | ValidatingWebhook) -> None:
        self.configuration = configuration
        self.message = message
        super().__init__(message.name, message.rules, message.failure_policy)

    @classmethod
    def all_of(cls, obj: MutatingWebhookConfiguration | ValidatingWebhookConfiguration) -> list[Webhook]:
        """Return the webhooks of a configuration."""
        return [cls(f"{obj.DESCRIPTOR.name} {obj.metadata.name!r}", each) for each in obj.webhooks]

    def __str__(self) -> str:
        return f"webhook {self.name!r} of {self.configuration}"

    @property
    def reinvocation_policy(self) -> str:
        """The policy of a mutating webhook; empty for a validating one."""
        return getattr(self.message, "reinvocation_policy", "")

    @cached_property
    def matcher(self) -> Matcher:
        """The requests about which the webhook is asked."""
        return Matcher(
            self.rules,
            namespace_selector=self.message.namespace_selector,
            object_selector=self.message.object_selector,
            match_policy=self.message.match_policy,
        )

    @override
    def compile(self, compiler: Compiler) -> _Conditions:
        return _Conditions(compiler, compiler.conditions("matchConditions", self.message.match_conditions))

    def applies(self, request: ReviewedRequest, decide: Decide) -> bool:
        """Return whether the match conditions hold.

        Raises:
            ConditionError: a condition has no value.
        """
        if not self.message.match_conditions:
            return True
        try:
            compiled, is_typed = self.compiled_for(request)
        except EvaluationError as error:
            raise ConditionError(str(error)) from error
        compiler = compiled.compiler
        known = values(compiler.environment, request, None, is_typed=is_typed, needed=compiler.variables)
        return match_conditions.hold(compiled.conditions, known, decide)

    @property
    def url(self) -> str:
        """The address with the timeout, as Kubernetes shows it in errors."""
        config = self.message.client_config
        service = config.service
        address = config.url or f"https://{service.name}.{service.namespace}.svc:{service.port}{service.path}"
        return f"{address}?timeout={self.message.timeout_seconds}s"
