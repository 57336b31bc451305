"""Keeps the Secrets of Ingresses and Gateways filled with certificates."""

from __future__ import annotations

import asyncio
import http.client
import importlib.util
import socket
import uuid
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any

import structlog
from steersman import errors
from steersman._base.retry import Backoff, Bucket
from steersman.client import Api
from steersman.clock import Clock
from steersman.controller.controller import Controller, Result
from steersman.controller.event_recorder import EventRecorder
from steersman.controller.informer import Informer, Key
from steersman.controller.leader_election import LeaderElection, LeaderElector
from steersman.core.v1 import ConfigMap, Secret
from steersman.server.pki import AuthorityError

from addons.ingress.acme import client, issuers
from addons.ingress.acme.accounts import Accounts
from addons.ingress.acme.certificate_requests import (
    HOST_NAMES,
    ISSUER_NAME,
    CertificateRequest,
    ImpossibleRequest,
    Requests,
    renewal_of,
)
from addons.ingress.acme.client import AcmeError
from addons.ingress.acme.host_authority import HostAuthority
from addons.ingress.gateway_api.references import TLS_TYPE
from addons.ingress.routing.routes import SecretName

log = structlog.get_logger(__name__)

# Let's Encrypt allows five failures of a host in an hour. Events are kept for an hour.
RETRY_S, RETRY_MAX_S = 120.0, 1800.0
ANSWER_S, ANSWER_AGAIN_S = 10.0, 0.1
ORDERS_AT_ONCE = 2
# Of all namespaces: Let's Encrypt allows 300 in three hours.
ORDERS_PER_S, ORDERS_BURST = 1 / 60, 50
NO_REQUEST: tuple[None, list[Any]] = None, []


@dataclass
class _Failure:
    """The failed attempts of a request.

    Attributes:
        next_attempt: earliest time of the next one.
    """

    request: CertificateRequest
    backoff: Backoff
    next_attempt: float = 0.0


class CertificateController:
    """Orders certificates and renews them, in one of the processes that run it.

    Attributes:
        on_change: called when the answers to challenges may have changed.
    """

    def __init__(
        self,
        api: Api,
        secrets: Informer[Secret],
        addresses: Callable[[], Sequence[tuple[str, int]]],
        recorder: EventRecorder,
        clock: Clock,
    ) -> None:
        """Create the controller.

        Args:
            api: the client.
            secrets: the Secrets with certificates.
            addresses: returns the addresses and ports at which all control planes answer challenges.
            recorder: reports successes and failures.
            clock: the clock.
        """
        self._api = api
        self._secrets = secrets
        self._addresses = addresses
        self._recorder = recorder
        self._clock = clock
        self.on_change: Callable[[], None] = lambda: None
        self._accounts = Accounts(api, clock)
        self._authority = HostAuthority(api, clock)
        self._config: Informer[ConfigMap] = Informer(
            api.configmaps,
            namespace=issuers.CONFIG_NAMESPACE,
            field_selector=f"metadata.name={issuers.CONFIG_NAME}",
            clock=clock,
        )
        self._requests: dict[SecretName, tuple[CertificateRequest, list[Any]]] = {}
        self._has_requests = asyncio.Event()
        self._failures: dict[SecretName, _Failure] = {}
        self._orders = Bucket(ORDERS_PER_S, ORDERS_BURST)
        self._controller: Controller[SecretName] = Controller(
            "acme", self._reconcile, workers=ORDERS_AT_ONCE, clock=clock
        )
        self._elector = LeaderElector(
            api.leases,
            clock,
            name="ingress-acme",
            identity=f"{socket.gethostname()}_{uuid.uuid4()}",
            election=LeaderElection("kube-system"),
            on_change=self._enqueue_all,
        )

    async def run(self) -> None:
        """Run until cancelled."""
        self._accounts.secrets.on_change(lambda _old, _new: self.on_change())
        self._config.on_change(lambda _old, _new: self._enqueue_all())
        self._secrets.on_change(self._enqueue_secret)
        async with asyncio.TaskGroup() as group:
            group.create_task(self._accounts.secrets.run())
            group.create_task(self._config.run())
            await self._accounts.secrets.synced()
            await self._config.synced()
            # Clusters without requests need no leader, who would write its Lease all the time.
            await self._has_requests.wait()
            group.create_task(self._elector.run())
            group.create_task(self._controller.run())

    def request(self, requests: Requests) -> dict[str, str]:
        """Replace the requests, given with their objects; return the fingerprints that answer challenges by host."""
        before, self._requests = self._requests, {}
        for request, sources in requests.items():
            # Of two issuers for one Secret, the first is asked.
            self._requests.setdefault(request.secret, (request, sources))
            self._has_requests.set()
        for secret in {*before, *self._requests}:
            if before.get(secret, NO_REQUEST)[0] != self._requests.get(secret, NO_REQUEST)[0]:
                self._controller.enqueue(secret)
        return self._accounts.answers(requests)

    def _enqueue_all(self) -> None:
        for secret in self._requests:
            self._controller.enqueue(secret)

    def _enqueue_secret(self, old: Secret | None, new: Secret | None) -> None:
        secret = new if new is not None else old
        assert secret is not None
        metadata = secret.metadata
        name = SecretName(metadata.namespace, metadata.name)
        if name in self._requests:
            self._controller.enqueue(name)

    async def _reconcile(self, name: SecretName) -> Result | None:
        request, sources = self._requests.get(name, NO_REQUEST)
        if request is None or not self._elector.leads():
            return None
        failure = self._failures.pop(name, None)
        if failure is None or failure.request != request:
            failure = _Failure(request, Backoff(base_s=RETRY_S, limit_s=RETRY_MAX_S))
        try:
            wait_s = self._renewal_s(request, self._secrets.shared.get(Key(*name)))
            if wait_s > 0:
                return Result(wait_s)
            wait_s = failure.next_attempt - self._clock.monotonic()
            if wait_s <= 0:
                await self._obtain(request)
                self._report(sources, "Normal", "CertificateIssued", f"{request.issuer} has issued {name.name}")
                # The change of the Secret enqueues it again.
                return None
        except ImpossibleRequest as error:
            self._report(sources, "Warning", "CertificateFailed", str(error))
            return Result(RETRY_MAX_S)
        except (AcmeError, AuthorityError, errors.ApiError) as error:
            self._report(sources, "Warning", "CertificateFailed", f"{name.name}: {error}")
            wait_s = failure.backoff.next_s()
            failure.next_attempt = self._clock.monotonic() + wait_s
        self._failures[name] = failure
        return Result(wait_s)

    def _renewal_s(self, request: CertificateRequest, secret: Secret | None) -> float:
        """Return the seconds until a Secret needs another certificate."""
        renewal = renewal_of(request, secret)
        return (renewal - self._clock.now()).total_seconds() if renewal is not None else 0.0

    def _report(self, sources: Sequence[Any], kind: str, reason: str, text: str) -> None:
        for source in sources:
            self._recorder.event(source, kind, reason, text)

    async def _obtain(self, request: CertificateRequest) -> None:
        """Order a certificate and write it into its Secret."""
        try:
            # The informer knows only Secrets with certificates.
            present = await self._api.secrets.get(request.secret.name, namespace=request.secret.namespace)
        except errors.NotFound:
            pass
        else:
            if self._renewal_s(request, present) > 0:
                return
        own = request.issuer == issuers.CLUSTER
        secret = Secret(
            metadata={
                "name": request.secret.name,
                "namespace": request.secret.namespace,
                "annotations": {ISSUER_NAME: request.issuer, HOST_NAMES: ",".join(request.hosts)},
            },
            type=TLS_TYPE,
            data=await (self._authority.issue(request.hosts) if own else self._order(request)),
        )
        await self._api.secrets.apply(secret, field_manager="ingress", force=True)

    async def _order(self, request: CertificateRequest) -> dict[str, bytes]:
        """Return the data of a Secret with a certificate from an ACME server."""
        config = self._config.shared.get(Key(issuers.CONFIG_NAMESPACE, issuers.CONFIG_NAME))
        issuer = issuers.find(request.issuer, config.data if config is not None else {})
        if issuer is None:
            known = ", ".join((issuers.CLUSTER, *issuers.KNOWN))
            raise ImpossibleRequest(
                f"unknown issuer {request.issuer!r}; expected {known}, or a key of the ConfigMap "
                f"{issuers.CONFIG_NAMESPACE}/{issuers.CONFIG_NAME}"
            )
        if importlib.util.find_spec("acme") is None:
            raise ImpossibleRequest("the control plane lacks the Python package acme; install.sh installs it")
        account = await self._accounts.key(issuer)
        await self._clock.sleep(self._orders.take(self._clock.monotonic()))
        chain, key = await client.order(issuer, account, request.hosts, self._is_answered)
        return {"tls.crt": chain, "tls.key": key}

    async def _is_answered(self, host: str, token: str) -> None:
        """Wait until all control planes that run answer a challenge. A failed one counts at the server."""
        for address in self._addresses():
            deadline = self._clock.monotonic() + ANSWER_S
            while not await asyncio.to_thread(_answers, address, host, token):
                if self._clock.monotonic() > deadline:
                    raise AcmeError(f"{host}: the ingress at {address[0]} does not answer challenges")
                await self._clock.sleep(ANSWER_AGAIN_S)


def _answers(address: tuple[str, int], host: str, token: str) -> bool:
    """Return whether an ingress answers a challenge, or does not run."""
    connection = http.client.HTTPConnection(*address, timeout=ANSWER_S)
    try:
        connection.request("GET", f"/.well-known/acme-challenge/{token}", headers={"Host": host})
        return connection.getresponse().read(200).startswith(f"{token}.".encode())
    except OSError:
        return True
    finally:
        connection.close()
