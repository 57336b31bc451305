"""RuntimeClass: pods get the overhead of their class, and run on the nodes that support it."""

from __future__ import annotations

from typing import TYPE_CHECKING

from typing_extensions import override

from apiserver import errors
from apiserver.admission.classes import class_named
from apiserver.admission.plugin import CREATE, AdmissionPlugin, WriteAttributes
from apiserver.registry.registry import Registry

if TYPE_CHECKING:
    from steersman.core.v1 import Pod


class RuntimeClasses(AdmissionPlugin):
    """Resolves runtimeClassName."""

    resources = ("pods",)
    operations = (CREATE,)

    def __init__(self, classes: Registry) -> None:
        self._classes = classes

    @override
    async def admit(self, write: WriteAttributes[Pod]) -> None:
        spec = write.obj.spec
        name = spec.runtime_class_name
        if not name:
            if spec.overhead:
                raise _refused(write, "spec.overhead is set by the pod's RuntimeClass, and it has none")
            return
        found = await class_named(self._classes, name)
        if found is None:
            raise _refused(write, f"RuntimeClass {name!r} does not exist")
        overhead = {resource: amount.value for resource, amount in found.overhead.pod_fixed.items()}
        given = {resource: amount.value for resource, amount in spec.overhead.items()}
        if given and given != overhead:
            raise _refused(write, f"spec.overhead differs from that of RuntimeClass {name!r}")
        for resource, amount in overhead.items():
            spec.overhead[resource] = amount
        for key, value in found.scheduling.node_selector.items():
            if spec.node_selector.get(key, value) != value:
                raise _refused(
                    write, f"spec.nodeSelector[{key}] conflicts with RuntimeClass {name!r}, which has {value!r}"
                )
            spec.node_selector[key] = value
        own = list(spec.tolerations)
        spec.tolerations.extend(each for each in found.scheduling.tolerations if each not in own)


def _refused(write: WriteAttributes[Pod], why: str) -> errors.AdmissionDenied:
    return errors.AdmissionDenied("RuntimeClass", "pods", write.obj.metadata.name, why)
