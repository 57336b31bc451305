"""Service accounts."""

from __future__ import annotations

from steersman.core.v1.service_account_pb2 import ServiceAccount
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class ServiceAccountStrategy(Strategy[ServiceAccount]):
    """Keeps the uid in the cache, because a token belongs to one account and not to a later one of the same name."""

    message = ServiceAccount

    @override
    def cache_data(self, obj: ServiceAccount) -> str:
        return str(obj.metadata.uid)
