"""Controller for the ServiceAccount `default` of each namespace."""

from __future__ import annotations

import structlog
from steersman import errors
from steersman.controller.informer import Key
from steersman.controller.manager import Manager
from steersman.core.v1.namespace_pb2 import Namespace
from steersman.core.v1.service_account_pb2 import ServiceAccount

from controllers.objects import last_known

log = structlog.get_logger(__name__)

MANAGER = "service-account-controller"
NAME = "default"


class ServiceAccountController:
    """Creates the default ServiceAccount of each namespace. One key per namespace."""

    def __init__(self, manager: Manager) -> None:
        self._api = manager.api
        self._namespaces = manager.informer(Namespace)
        self._accounts = manager.informer(ServiceAccount)
        manager.reconciler(Namespace, watches={ServiceAccount: self._missed}, name="serviceaccount", workers=2)(
            self.reconcile
        )

    def _missed(self, old: ServiceAccount | None, new: ServiceAccount | None) -> list[Key]:
        metadata = last_known(old, new).metadata
        return [Key("", metadata.namespace)] if new is None and metadata.name == NAME else []

    async def reconcile(self, key: Key) -> None:
        """Create the account, unless the namespace is being deleted."""
        namespace = self._namespaces.get(key)
        if namespace is None or namespace.metadata.HasField("deletion_timestamp"):
            return
        if self._accounts.get(Key(key.name, NAME)) is not None:
            return
        account = ServiceAccount()
        account.metadata.name, account.metadata.namespace = NAME, key.name
        try:
            await self._api.serviceaccounts.create(account, field_manager=MANAGER)
        except (errors.AlreadyExists, errors.NotFound):
            # Another writer was first, or the namespace is gone.
            return
        log.info("created default service account", namespace=key.name)
