"""DefaultTolerationSeconds: pods stay on a node that is not ready or unreachable for a while."""

from __future__ import annotations

from steersman.core.v1 import Pod
from steersman.rules.nodes import failover
from steersman.rules.nodes.failover import IMMEDIATE_EVICTION, NOT_READY, UNREACHABLE, default_toleration
from steersman.rules.nodes.heartbeats import is_fenced
from typing_extensions import override

from apiserver.admission.plugin import CREATE, UPDATE, AdmissionPlugin, WriteAttributes


class DefaultTolerationSeconds(AdmissionPlugin):
    """Adds tolerations for both taints to new pods without their own."""

    resources = ("pods",)
    operations = (CREATE, UPDATE)

    def __init__(self, not_ready_s: int, unreachable_s: int) -> None:
        not_ready = default_toleration(NOT_READY, not_ready_s)
        self._defaults = (not_ready, default_toleration(UNREACHABLE, unreachable_s))
        # A fenced pod is stopped by its node within seconds, so waiting would save nothing.
        self._defaults_of_fenced = (not_ready, default_toleration(UNREACHABLE, 0))

    @override
    async def admit(self, write: WriteAttributes[Pod]) -> None:
        pod: Pod = write.obj
        if write.old is None:
            self._add_defaults(pod)
        elif pod.spec.tolerations != write.old.spec.tolerations:
            # A manifest replaces the list, and does not know the defaults.
            lost = {NOT_READY, UNREACHABLE} - {each.key for each in pod.spec.tolerations}
            pod.spec.tolerations.extend(each for each in write.old.spec.tolerations if each.key in lost)
        if failover.seems_to_have_former_default(pod) and not _has_former_default(write.old):
            pod.metadata.annotations[IMMEDIATE_EVICTION] = "true"

    def _add_defaults(self, pod: Pod) -> None:
        tolerations = pod.spec.tolerations
        own = {each.key for each in tolerations if each.effect in ("", "NoExecute")} if tolerations else ()
        for toleration in self._defaults_of_fenced if is_fenced(pod) else self._defaults:
            if toleration.key not in own and "" not in own:
                tolerations.append(toleration)


def _has_former_default(stored: Pod | None) -> bool:
    return stored is not None and failover.effective_tolerations(stored) != list(stored.spec.tolerations)
