"""PodSecurity: enforces the pod security standard that a namespace's labels select."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from steersman.custom_resources.kind import CustomKind
from steersman.errors import FieldViolation
from steersman.rules.pods import pod_security
from steersman.rules.pods.pod_security import PREFIX, PRIVILEGED
from typing_extensions import override

from apiserver import errors
from apiserver.admission.plugin import CREATE, UPDATE, AdmissionPlugin, WriteAttributes
from apiserver.registry.registry import Registry

if TYPE_CHECKING:
    from steersman.core.v1 import Container, EphemeralContainerCommon, Pod

SHOWN_MAX = 8

_MODE_LABELS = frozenset(f"{PREFIX}{mode}" for mode in pod_security.MODES)


class PodSecurity(AdmissionPlugin):
    """Rejects pods that violate the level "enforce". For "warn" and "audit", pod templates are checked as well."""

    operations = (CREATE, UPDATE)

    def __init__(self, namespaces: Registry) -> None:
        self._namespaces = namespaces

    @override
    async def admit(self, write: WriteAttributes[Any]) -> None:
        if isinstance(write.kind, CustomKind):
            # It may have the name of a built-in kind, or a `spec.template` that is not a pod template.
            return
        if write.kind.kind == "Namespace":
            self._check_labels(write)
            return
        if not write.kind.namespaced:
            return
        template = pod_security.template_of(write.kind.kind, write.obj)
        if template is None:
            return
        entry = self._namespaces.cache.get(self._namespaces.key("", write.obj.metadata.namespace))
        labels = entry.labels if entry is not None else {}
        if _MODE_LABELS.isdisjoint(labels):
            return
        levels = {mode: labels.get(f"{PREFIX}{mode}", PRIVILEGED) for mode in pod_security.MODES}
        if all(level == PRIVILEGED for level in levels.values()):
            return
        if write.old is not None and write.kind.kind == "Pod" and _images(write.obj) == _images(write.old):
            # The running images were admitted. Otherwise a pod could not be bound or deleted once the level is raised.
            return
        for mode in levels:
            if (version := labels.get(f"{PREFIX}{mode}-version", "latest")) != "latest":
                levels[mode] += f":{version}"
        found: dict[str, list[str]] = {}
        for standard in set(levels.values()):
            level, _, version = standard.partition(":")
            found[standard] = pod_security.violations(level, template.metadata, template.spec, version)
        enforced = found[levels["enforce"]]
        name = write.obj.metadata.name or write.obj.metadata.generate_name
        if write.kind.kind == "Pod" and enforced:
            rule = f"PodSecurity {levels['enforce']!r}"
            raise errors.AdmissionDenied(rule, write.kind.qualified_plural, name, _joined(enforced))
        if found[levels["warn"]]:
            write.warnings.append(f"would break PodSecurity {levels['warn']!r}: {_joined(found[levels['warn']])}")
        if found[levels["audit"]]:
            text = f"would break PodSecurity {levels['audit']!r}: {_joined(found[levels['audit']])}"
            write.audit_annotations["pod-security.kubernetes.io/audit-violations"] = text

    @staticmethod
    def _check_labels(write: WriteAttributes) -> None:
        invalid = pod_security.wrong_labels(write.obj.metadata.labels)
        if invalid:
            violations = [FieldViolation(f"metadata.labels[{key}]", why) for key, why in invalid]
            raise errors.InvalidObject(write.kind.qualified_plural, write.obj.metadata.name, violations)


def _images(pod: Pod) -> list[tuple[str, str]]:
    """Return names and images of all containers."""
    spec = pod.spec
    containers: list[Container | EphemeralContainerCommon] = [*spec.init_containers, *spec.containers]
    containers += [each.ephemeral_container_common for each in spec.ephemeral_containers]
    return [(each.name, each.image) for each in containers]


def _joined(violations: list[str]) -> str:
    more = f"; and {len(violations) - SHOWN_MAX} more" if len(violations) > SHOWN_MAX else ""
    return "; ".join(violations[:SHOWN_MAX]) + more
