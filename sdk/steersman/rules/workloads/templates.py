"""Comparison of a pod template with one that another release stored."""

from __future__ import annotations

from typing import TYPE_CHECKING

from steersman.rules.defaults.pod import pod, pod_spec

if TYPE_CHECKING:
    from steersman.core.v1 import PodTemplateSpec


def is_stored_form(stored: PodTemplateSpec, template: PodTemplateSpec) -> bool:
    """Return whether `stored` is the same pod template, except for defaults that differ between releases.

    Both get the current defaults: during an upgrade they may come from apiservers of two releases. Release 33aeb18 also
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
    if before != after and before.HasField("enable_service_links"):
        pod(after)
        # Removes the empty `resources` of pods.
        pod_spec(after)
    return before == after
