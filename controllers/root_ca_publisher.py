"""Controller for the ConfigMap kube-root-ca.crt in each namespace."""

from __future__ import annotations

from pathlib import Path

from steersman import errors
from steersman.controller.controller import Result
from steersman.controller.informer import Key
from steersman.controller.manager import Manager
from steersman.core.v1.config_map_pb2 import ConfigMap
from steersman.core.v1.namespace_pb2 import Namespace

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

    def _altered(self, old: ConfigMap | None, new: ConfigMap | None) -> list[Key]:
        changed = last_known(old, new)
        is_wrong = changed.metadata.name == NAME and (new is None or new.data.get(FILE) != self._authority)
        return [Key("", changed.metadata.namespace)] if is_wrong else []

    async def reconcile(self, key: Key) -> Result | None:
        """Publish the CA in a namespace, unless that is being deleted."""
        namespace = self._namespaces.get(key)
        if namespace is None or namespace.metadata.HasField("deletion_timestamp"):
            return None
        self._authority = self._path.read_text()
        again = Result(requeue_after_s=READ_AGAIN_S)
        known = self._config_maps.get(Key(key.name, NAME))
        if known is not None and known.data.get(FILE) == self._authority:
            return again
        wanted = ConfigMap(data={FILE: self._authority})
        wanted.metadata.name, wanted.metadata.namespace = NAME, key.name
        wanted.metadata.annotations["kubernetes.io/description"] = DESCRIPTION
        try:
            if known is None:
                await self._api.configmaps.create(wanted, field_manager=MANAGER)
            else:
                await self._api.configmaps.update(wanted, field_manager=MANAGER)
        except (errors.AlreadyExists, errors.NotFound):
            # A concurrent change enqueues the key again; or the namespace is gone.
            pass
        return again
