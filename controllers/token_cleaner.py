"""Controller for bootstrap tokens: deletes their Secrets when they expire."""

from __future__ import annotations

from datetime import datetime

import structlog
from steersman import errors
from steersman.controller.controller import Result
from steersman.controller.informer import Key
from steersman.controller.manager import Manager
from steersman.core.v1.secret_pb2 import Secret

log = structlog.get_logger(__name__)

NAMESPACE = "kube-system"
TYPE = "bootstrap.kubernetes.io/token"


def expiry(secret: Secret) -> datetime | None:
    """Return the expiry time of a token; None if it has none, or an invalid one."""
    try:
        moment = datetime.fromisoformat(secret.data.get("expiration", b"").decode())
    except ValueError:
        return None
    return moment if moment.tzinfo is not None else None


def _is_token(_old: Secret | None, new: Secret | None) -> bool:
    return new is not None and new.type == TYPE and new.metadata.namespace == NAMESPACE


class TokenCleaner:
    """Deletes expired bootstrap tokens. One key per Secret."""

    def __init__(self, manager: Manager) -> None:
        self._api = manager.api
        self._secrets = manager.informer(Secret)
        self._clock = manager.clock
        manager.reconciler(Secret, when=_is_token, name="tokencleaner", workers=1)(self.reconcile)

    async def reconcile(self, key: Key) -> Result | None:
        """Delete an expired token; requeue others for the time of their expiry."""
        secret = self._secrets.get(key)
        end = expiry(secret) if secret is not None and secret.type == TYPE else None
        if secret is None or end is None:
            return None
        left_s = (end - self._clock.now()).total_seconds()
        if left_s > 0:
            return Result(requeue_after_s=min(left_s + 0.1, 3600.0))
        try:
            await self._api.secrets.delete(key.name, namespace=key.namespace, uid=secret.metadata.uid)
        except (errors.NotFound, errors.Conflict):
            return None
        log.info("deleted expired bootstrap token", name=key.name)
        return None
