"""PodTopologyLabels: pods get the zone and region labels of their node, which the downward API can then expose."""

from __future__ import annotations

from typing import TYPE_CHECKING

from typing_extensions import override

from apiserver.admission.plugin import CREATE, UPDATE, AdmissionPlugin, WriteAttributes
from apiserver.registry.registry import Registry

if TYPE_CHECKING:
    from steersman.core.v1 import Pod

LABELS = ("topology.kubernetes.io/zone", "topology.kubernetes.io/region")


class PodTopologyLabels(AdmissionPlugin):
    """Copies the labels when a pod is bound, or created with a node name."""

    resources = ("pods",)
    operations = (CREATE, UPDATE)

    def __init__(self, nodes: Registry) -> None:
        self._nodes = nodes

    @override
    async def admit(self, write: WriteAttributes[Pod]) -> None:
        if not write.obj.spec.node_name:
            return
        if write.old is not None and write.old.spec.node_name:
            return
        node = self._nodes.cache.get(self._nodes.key("", write.obj.spec.node_name))
        if node is None:
            return
        labels = write.obj.metadata.labels
        for name in LABELS:
            # A binding overwrites labels that the user has set, a create does not.
            if name in node.labels and (write.operation == UPDATE or name not in labels):
                labels[name] = node.labels[name]
