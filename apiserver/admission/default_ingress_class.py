"""DefaultIngressClass: Ingresses without a class get the default one."""

from __future__ import annotations

from typing import TYPE_CHECKING

from steersman.networking.v1.ingress_class_pb2 import IngressClass
from typing_extensions import override

from apiserver.admission.plugin import CREATE, AdmissionPlugin, WriteAttributes
from apiserver.registry.registry import Registry

if TYPE_CHECKING:
    from steersman.networking.v1 import Ingress

IS_DEFAULT = "ingressclass.kubernetes.io/is-default-class"
OLD_CLASS = "kubernetes.io/ingress.class"
NO_CONTROLLER = "stored, but the cluster has no ingress controller: steer addons enable ingress"


class DefaultIngressClass(AdmissionPlugin):
    """Uses the newest of several default classes, and warns if nothing serves Ingresses."""

    resources = ("ingresses.networking.k8s.io",)
    operations = (CREATE,)

    def __init__(self, classes: Registry) -> None:
        self._classes = classes

    @override
    async def admit(self, write: WriteAttributes[Ingress]) -> None:
        classes = [IngressClass.FromString(entry.data) for entry in self._classes.cache.entries()]
        if not classes:
            write.warnings.append(NO_CONTROLLER)
        spec = write.obj.spec
        if spec.HasField("ingress_class_name") or OLD_CLASS in write.obj.metadata.annotations:
            return
        defaults = [each for each in classes if each.metadata.annotations.get(IS_DEFAULT) == "true"]
        if defaults:
            newest = max(defaults, key=lambda each: (each.metadata.creation_timestamp.seconds, each.metadata.name))
            spec.ingress_class_name = newest.metadata.name
