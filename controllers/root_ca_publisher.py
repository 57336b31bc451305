"""Controller for the ConfigMap kube-root-ca.crt in each namespace, and for the one that aggregated APIs read."""

from __future__ import annotations

from pathlib import Path

from steersman import errors
from steersman.controller.controller import Result
from steersman.controller.informer import Key
from steersman.controller.manager import Manager
from steersman.core.v1.config_map_pb2 import ConfigMap
from steersman.core.v1.namespace_pb2 import Namespace

from component_base import aggregation
from controllers.objects import last_known

MANAGER = "root-ca-cert-publisher"
NAME, FILE = "kube-root-ca.crt", "ca.crt"
DESCRIPTION = "The certificate authority with which pods verify the apiserver."
# The CA's certificate is renewed every few years, and the old one stays valid for years afterwards.
READ_AGAIN_S = 86400.0


class RootCAPublisher:
    """Maintains the ConfigMap kube-root-ca.crt in every namespace. One key per namespace."""

    def __init__(self, manager: Manager, authority: Path) -> None:
        """Create the publisher; `authority` is a PEM file that is reloaded when it changes."""
        self._api = manager.api
        self._namespaces = manager.informer(Namespace)
        self._config_maps = manager.informer(ConfigMap)
        self._path = authority
        self._authority = authority.read_text()
        manager.reconciler(Namespace, watches={ConfigMap: self._altered}, name="rootca", workers=2)(self.reconcile)

    def _desired(self, namespace: str) -> dict[str, dict[str, str]]:
        """Return the data of a namespace's ConfigMaps by their names."""
        desired = {NAME: {FILE: self._authority}}
        if namespace == "kube-system":
            desired[aggregation.AUTHENTICATION_CONFIG_MAP] = aggregation.authentication(self._authority)
        return desired

    def _altered(self, old: ConfigMap | None, new: ConfigMap | None) -> list[Key]:
        changed = last_known(old, new)
        data = self._desired(changed.metadata.namespace).get(changed.metadata.name)
        is_wrong = data is not None and not _has(new, data)
        return [Key("", changed.metadata.namespace)] if is_wrong else []

    async def reconcile(self, key: Key) -> Result | None:
        """Publish the CA in a namespace, unless that is being deleted."""
        namespace = self._namespaces.get(key)
        if namespace is None or namespace.metadata.HasField("deletion_timestamp"):
            return None
        self._authority = self._path.read_text()
        for name, data in self._desired(key.name).items():
            await self._publish(Key(key.name, name), data)
        return Result(requeue_after_s=READ_AGAIN_S)

    async def _publish(self, key: Key, data: dict[str, str]) -> None:
        known = self._config_maps.get(key)
        if _has(known, data):
            return
        wanted = ConfigMap(metadata={"namespace": key.namespace, "name": key.name}, data=data)
        wanted.metadata.annotations["kubernetes.io/description"] = DESCRIPTION
        try:
            if known is None:
                await self._api.configmaps.create(wanted, field_manager=MANAGER)
            else:
                await self._api.configmaps.update(wanted, field_manager=MANAGER)
        except (errors.AlreadyExists, errors.NotFound):
            # A concurrent change enqueues the key again; or the namespace is gone.
            pass


def _has(config_map: ConfigMap | None, data: dict[str, str]) -> bool:
    return config_map is not None and all(config_map.data.get(name) == text for name, text in data.items())
