"""DefaultTolerationSeconds: pods stay on a node that is not ready or unreachable for a while."""

from __future__ import annotations

from steersman.core.v1 import Toleration
from typing_extensions import override

from apiserver.admission.plugin import CREATE, AdmissionPlugin, WriteAttributes

NOT_READY = "node.kubernetes.io/not-ready"
UNREACHABLE = "node.kubernetes.io/unreachable"


class DefaultTolerationSeconds(AdmissionPlugin):
    """Adds tolerations for both taints to pods without their own."""

    resources = ("pods",)
    operations = (CREATE,)

    def __init__(self, not_ready_s: int, unreachable_s: int) -> None:
        self._tolerations = {
            key: Toleration(key=key, operator="Exists", effect="NoExecute", toleration_seconds=seconds)
            for key, seconds in ((NOT_READY, not_ready_s), (UNREACHABLE, unreachable_s))
        }

    @override
    async def admit(self, write: WriteAttributes) -> None:
        tolerations = write.obj.spec.tolerations
        own = {each.key for each in tolerations if each.effect in ("", "NoExecute")} if tolerations else ()
        for key, toleration in self._tolerations.items():
            if key not in own and "" not in own:
                tolerations.append(toleration)
