"""PodTemplates."""

from __future__ import annotations

from steersman.core.v1.pod_template_pb2 import PodTemplate
from steersman.errors import FieldViolation
from steersman.rules.defaults.pod import pod_spec
from steersman.rules.validation.pods import pod as validation
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class PodTemplateStrategy(Strategy[PodTemplate]):
    """Pod templates have no spec. Their generation counts changes of the template."""

    message = PodTemplate

    @override
    def default(self, obj: PodTemplate) -> None:
        pod_spec(obj.template.spec)

    @override
    def prepare_create(self, obj: PodTemplate) -> None:
        obj.metadata.generation = 1

    @override
    def validate(self, obj: PodTemplate) -> list[FieldViolation]:
        return validation.template("template", obj.template)

    @override
    def bumps_generation(self, new: PodTemplate, old: PodTemplate) -> bool:
        return new.template != old.template
