"""Secrets."""

from __future__ import annotations

from typing import ClassVar

from steersman.core.v1.secret_pb2 import Secret
from steersman.errors import FieldViolation
from steersman.rules.defaults import configuration as defaulting
from steersman.rules.validation import configuration as validation
from steersman.rules.validation.names import violation
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class SecretStrategy(Strategy[Secret]):
    """`stringData` is stored as `data`. The type is immutable."""

    message = Secret
    fields: ClassVar = {"type": lambda secret: str(secret.type)}

    @override
    def default(self, obj: Secret) -> None:
        defaulting.secret(obj)

    @override
    def validate(self, obj: Secret) -> list[FieldViolation]:
        return validation.secret(obj)

    @override
    def validate_update(self, new: Secret, old: Secret) -> list[FieldViolation]:
        found = validation.immutable(new, old, "data")
        if new.type != old.type:
            found += violation("type", "field is immutable")
        return found
