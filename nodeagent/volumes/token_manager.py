"""Requests and renews the service account tokens in pods' volumes."""

from __future__ import annotations

from collections.abc import Callable, Collection

import structlog
from steersman import auth_reviews, errors
from steersman._base.retry import Backoff
from steersman.client import Api
from steersman.clock import Clock, from_timestamp
from steersman.core.v1.pod_pb2 import Pod
from typing_extensions import override

from nodeagent.pod.config.volume_files import TokenRequest, tokens_of
from nodeagent.volumes.pod_credentials import Kept, PodCredentials

log = structlog.get_logger(__name__)

# Tokens are renewed after this share of their lifetime, and at least daily.
USED_UP = 0.8
AGE_MAX_S = 24 * 3600.0


class TokenManager(PodCredentials[TokenRequest, bytes]):
    """Holds valid tokens for pods. `on_change(uid)` is called for each new one."""

    def __init__(self, api: Api, clock: Clock, on_change: Callable[[str], None]) -> None:
        super().__init__()
        self._api = api
        self._clock = clock
        self._on_change = on_change

    @override
    def _wanted(self, pod: Pod) -> Collection[TokenRequest]:
        return tokens_of(pod)

    @override
    async def _keep(self, pod: Pod, wanted: TokenRequest, kept: Kept[bytes]) -> None:
        backoff = Backoff(base_s=0.2, limit_s=30.0)
        while True:
            began = self._clock.now()
            try:
                answer = await auth_reviews.create_token(
                    self._api,
                    pod.spec.service_account_name,
                    namespace=pod.metadata.namespace,
                    audiences=[wanted.audience] if wanted.audience else [],
                    expiration_s=wanted.seconds,
                    pod=pod,
                )
            except errors.ApiError as error:
                kept.problem = error.message
                kept.tried.set()
                log.warning("cannot get service account token, retrying", pod=pod.metadata.name, error=error.message)
                await self._clock.sleep(backoff.next_s())
                continue
            backoff.reset()
            kept.value, kept.problem = answer.status.token.encode(), ""
            kept.tried.set()
            self._on_change(pod.metadata.uid)
            life_s = (from_timestamp(answer.status.expiration_timestamp) - began).total_seconds()
            await self._clock.sleep(max(1.0, min(USED_UP * life_s, AGE_MAX_S)))
