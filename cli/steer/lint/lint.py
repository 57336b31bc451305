"""Validation of manifests without a server: the apiserver's rules, and references between the manifests."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from steersman import kinds
from steersman.manifests.files import Manifest, Place
from steersman.rules import selectors
from steersman.rules.pods import pod_security

from steer.lint import offline_validation
from steer.selection.suggestions import closest

if TYPE_CHECKING:
    from steersman.core.v1 import PodTemplateSpec, Service

ERROR, WARNING = "error", "warning"


@dataclass(frozen=True)
class LintMessage:
    """A problem in a manifest.

    Attributes:
        level: ERROR if a server would reject the object, WARNING for likely mistakes.
        place: file and line; None if unknown.
        text: the description.
    """

    level: str
    place: Place | None
    text: str

    def __str__(self) -> str:
        where = f"{self.place}: " if self.place is not None else ""
        return f"{where}{'warning: ' if self.level == WARNING else ''}{self.text}"


def lint(manifests: Sequence[Manifest], namespace: str, security: str = "") -> list[LintMessage]:
    """Return all problems of the manifests.

    Args:
        manifests: the parsed manifests.
        namespace: namespace of objects without one.
        security: "baseline" or "restricted": also check this Pod Security Standard.
    """
    found: list[LintMessage] = []
    for manifest in manifests:
        violations = offline_validation.violations(manifest.obj, namespace)
        found += [LintMessage(ERROR, manifest.place_of(each.field), str(each)) for each in violations]
        template = pod_security.template_of(kinds.of(manifest.obj).kind, manifest.obj) if security else None
        if template is not None:
            found += [
                LintMessage(ERROR, manifest.place, f'violates PodSecurity "{security}": {each}')
                for each in pod_security.violations(security, template.metadata, template.spec)
            ]
        if not violations:
            found += _type_errors(manifest)
    found += _twice(manifests, namespace)
    found += _between(manifests, namespace)
    return found


def _type_errors(manifest: Manifest) -> Iterator[LintMessage]:
    """Find expressions of policies that do not fit their kinds, of which the apiserver only warns."""
    kind = kinds.of(manifest.obj).kind
    if kind in ("ValidatingAdmissionPolicy", "MutatingAdmissionPolicy"):
        # Loads the engine.
        from steersman.rules.admission.mutating_policy import MutatingPolicy
        from steersman.rules.admission.validating_policy import ValidatingPolicy

        compiled = ValidatingPolicy if kind == "ValidatingAdmissionPolicy" else MutatingPolicy
        for field, text in compiled(offline_validation.defaulted(manifest.obj)).warnings():
            yield LintMessage(WARNING, manifest.place_of(field), f"{field}: {text}")


def _where(manifest: Manifest, namespace: str) -> str:
    kind = kinds.of(manifest.obj)
    return (manifest.obj.metadata.namespace or namespace) if kind.namespaced else ""


def _twice(manifests: Sequence[Manifest], namespace: str) -> Iterator[LintMessage]:
    """Find objects defined twice, where the second overwrites the first."""
    seen: dict[tuple[str, str, str], Manifest] = {}
    for manifest in manifests:
        kind, name = kinds.of(manifest.obj), manifest.obj.metadata.name
        if not name:
            continue
        key = kind.qualified_plural, _where(manifest, namespace), name
        if key in seen:
            text = f"{kind.singular} {name!r} is already defined at {seen[key].place}; this definition overwrites it"
            yield LintMessage(WARNING, manifest.place, text)
        seen.setdefault(key, manifest)


def _between(manifests: Sequence[Manifest], namespace: str) -> Iterator[LintMessage]:
    """Find Services that select none of the given pods, and target ports that no selected pod has."""
    templates = [
        (_where(manifest, namespace), template)
        for manifest in manifests
        if (template := pod_security.template_of(kinds.of(manifest.obj).kind, manifest.obj)) is not None
    ]
    for manifest in manifests:
        obj = manifest.obj
        if kinds.of(obj).kind != "Service" or not obj.spec.selector:
            continue
        near = [template for where, template in templates if where == _where(manifest, namespace)]
        wanted = selectors.of_map(obj.spec.selector)
        chosen = [template for template in near if wanted.matches(template.metadata.labels)]
        if near and not chosen:
            yield LintMessage(WARNING, manifest.place_of("spec.selector"), _selects_nothing(wanted, obj, near))
        ports = [port for template in chosen for container in template.spec.containers for port in container.ports]
        names = {port.name for port in ports if port.name}
        for index, port in enumerate(obj.spec.ports):
            target = port.target_port
            if target.type == 1 and chosen and target.str_val not in names:
                close = closest(target.str_val, names)
                field = f"spec.ports[{index}].targetPort"
                hint = f"; did you mean {close!r}?" if close else ""
                text = f"{field}: no selected pod has a port named {target.str_val!r}{hint}"
                yield LintMessage(WARNING, manifest.place_of(field), text)


def _selects_nothing(wanted: object, service: Service, templates: Sequence[PodTemplateSpec]) -> str:
    text = f"spec.selector: no pod in the manifests has the labels {wanted}"
    for key, value in sorted(service.spec.selector.items()):
        there = {template.metadata.labels[key] for template in templates if key in template.metadata.labels}
        close = closest(value, there - {value})
        if value not in there and close:
            return f"{text}; did you mean {key}={close}?"
    return text
