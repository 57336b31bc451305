"""Comparison of a pod template with one that another release stored."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from steersman.rules.defaults.pod import every_container, pod, pod_spec

if TYPE_CHECKING:
    from steersman.core.v1 import PodSpec, PodTemplateSpec, ResourceFieldSelector


def is_stored_form(stored: PodTemplateSpec, template: PodTemplateSpec) -> bool:
    """Return whether `stored` is the same pod template, except for defaults that differ between releases.

    Both get the current defaults: during an upgrade they may come from apiservers of two releases. Release 0.1.0 also
    wrote the defaults of pods into templates, such as requests from limits. The manifest of such a template has none of
    them, and makes the same pods.
    """
    if stored.metadata != template.metadata:
        return False
    before, after = type(stored.spec)(), type(template.spec)()
    before.CopyFrom(stored.spec)
    after.CopyFrom(template.spec)
    pod_spec(before)
    pod_spec(after)
    keep_zero_values(after, before)
    if before != after and before.HasField("enable_service_links"):
        pod(after)
        # Removes the empty `resources` of pods.
        pod_spec(after)
    return before == after


def keep_zero_values(new: PodSpec, old: PodSpec) -> None:
    """Write the values that mean nothing as `old` does, so that they are not a change.

    Go clients cannot leave out a divisor, or the metadata of an ephemeral volume.
    """
    for after, before in zip(_resource_fields(new), _resource_fields(old), strict=False):
        if {after.divisor.value, before.divisor.value} <= {"", "0"}:
            after.ClearField("divisor")
            if before.HasField("divisor"):
                after.divisor.CopyFrom(before.divisor)
    for volumes in zip(new.volumes, old.volumes, strict=False):
        claim, stored = (each.volume_source.ephemeral.volume_claim_template for each in volumes)
        if claim.HasField("metadata") and not claim.metadata.ByteSize() and not stored.HasField("metadata"):
            claim.ClearField("metadata")


def _resource_fields(spec: PodSpec) -> Iterator[ResourceFieldSelector]:
    for container in every_container(spec):
        sources = (each.value_from for each in container.env)
        yield from (each.resource_field_ref for each in sources if each.HasField("resource_field_ref"))
    for volume in spec.volumes:
        source = volume.volume_source
        for files in (source.downward_api.items, *(each.downward_api.items for each in source.projected.sources)):
            yield from (each.resource_field_ref for each in files if each.HasField("resource_field_ref"))
