"""Priority: sets the priority of pods from their PriorityClass, and allows a single default class."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from typing_extensions import override

from apiserver import errors
from apiserver.admission.classes import class_named
from apiserver.admission.plugin import CREATE, UPDATE, AdmissionPlugin, WriteAttributes
from apiserver.registry.registry import Registry
from apiserver.watchcache.watcher import CacheEntry

if TYPE_CHECKING:
    from steersman.core.v1 import Pod
    from steersman.scheduling.v1 import PriorityClass


class Priority(AdmissionPlugin):
    """Resolves class names of pods."""

    resources = ("pods", "priorityclasses.scheduling.k8s.io")
    operations = (CREATE, UPDATE)

    def __init__(self, classes: Registry) -> None:
        self._classes = classes
        self._defaults: list[PriorityClass] = []
        classes.cache.observe(self._changed)

    def _changed(self, old: CacheEntry | None, new: CacheEntry | None) -> None:
        if old is not None and old.cache_data is not None:
            self._defaults.remove(old.cache_data)
        if new is not None and new.cache_data is not None:
            self._defaults.append(new.cache_data)

    @override
    async def admit(self, write: WriteAttributes[Any]) -> None:
        if write.kind.kind == "Pod" and write.operation == CREATE:
            await self._resolve(write)
        elif write.kind.kind == "PriorityClass" and write.obj.global_default:
            other = self._default()
            if other is not None and other.metadata.name != write.obj.metadata.name:
                why = f"{other.metadata.name!r} is already the global default"
                raise errors.AdmissionDenied("Priority", write.kind.qualified_plural, write.obj.metadata.name, why)

    async def _resolve(self, write: WriteAttributes[Pod]) -> None:
        spec = write.obj.spec
        name = spec.priority_class_name
        found = await class_named(self._classes, name) if name else self._default()
        if name and found is None:
            why = f"PriorityClass {name!r} does not exist"
            raise errors.AdmissionDenied("Priority", "pods", write.obj.metadata.name, why)
        value = found.value if found is not None else 0
        if spec.HasField("priority") and spec.priority != value:
            why = f"its priority is {value}, as its class says, not {spec.priority}"
            raise errors.AdmissionDenied("Priority", "pods", write.obj.metadata.name, why)
        policy = (found.preemption_policy if found is not None else "") or "PreemptLowerPriority"
        if spec.preemption_policy and spec.preemption_policy != policy:
            why = f"its preemption policy is {policy}, as its class says, not {spec.preemption_policy}"
            raise errors.AdmissionDenied("Priority", "pods", write.obj.metadata.name, why)
        spec.priority, spec.preemption_policy = value, policy
        if found is not None:
            spec.priority_class_name = found.metadata.name

    def _default(self) -> PriorityClass | None:
        """Return the default class. Two apiservers can admit two at once; then the one with the lower value counts."""
        return min(self._defaults, key=lambda each: each.value) if self._defaults else None
