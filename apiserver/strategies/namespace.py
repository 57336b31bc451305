"""Namespaces, which a finalizer keeps until their content is deleted."""

from __future__ import annotations

from collections.abc import Iterable
from typing import ClassVar

from steersman.core.v1.namespace_pb2 import Namespace
from steersman.errors import FieldViolation
from steersman.rules.validation import names
from typing_extensions import override

from apiserver.registry.strategy import Strategy

FINALIZER = "kubernetes"
NAME_LABEL = "kubernetes.io/metadata.name"


def finalizer_violations(namespace: Namespace, *, allowed: Iterable[str] = ()) -> list[FieldViolation]:
    """Return the violations in the names of `spec.finalizers`, except for the allowed names."""
    known = frozenset(allowed)
    return [
        violation
        for index, name in enumerate(namespace.spec.finalizers)
        if name not in known
        for violation in names.finalizer(f"spec.finalizers[{index}]", name)
    ]


class NamespaceStrategy(Strategy[Namespace]):
    """Sets the phase, the finalizer and the name label. Keeps the uid in the cache, for the history."""

    message = Namespace
    fields: ClassVar = {
        "status.phase": lambda namespace: (
            "Terminating" if namespace.metadata.HasField("deletion_timestamp") else str(namespace.status.phase)
        ),
    }

    @override
    def cache_data(self, obj: Namespace) -> str:
        return str(obj.metadata.uid)

    @override
    def default(self, obj: Namespace) -> None:
        obj.metadata.labels[NAME_LABEL] = obj.metadata.name

    @override
    def prepare_create(self, obj: Namespace) -> None:
        obj.status.Clear()
        obj.status.phase = "Active"
        if FINALIZER not in obj.spec.finalizers:
            obj.spec.finalizers.append(FINALIZER)

    @override
    def prepare_update(self, new: Namespace, old: Namespace) -> None:
        # Finalize changes the finalizers. Released controllers remove theirs by an update of a terminating namespace.
        if not (old.metadata.HasField("deletion_timestamp") and new.HasField("spec")):
            new.spec.CopyFrom(old.spec)

    @override
    def validate_create(self, obj: Namespace) -> list[FieldViolation]:
        return finalizer_violations(obj)

    @override
    def prepare_status_update(self, new: Namespace, old: Namespace) -> None:
        if new.metadata.HasField("deletion_timestamp"):
            new.status.phase = "Terminating"

    @override
    def validate_name(self, name: str) -> list[FieldViolation]:
        return names.label_1123("metadata.name", name)

    @override
    def bumps_generation(self, new: Namespace, old: Namespace) -> bool:
        return False
