"""Keeps the Secrets of Ingresses and Gateways filled with certificates."""

from __future__ import annotations

import asyncio
import http.client
import importlib.util
import math
import socket
import uuid
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

import structlog
from steersman import errors
from steersman._base.retry import Bucket
from steersman.client import Api
from steersman.clock import Clock
from steersman.controller.controller import Controller, Result
from steersman.controller.event_recorder import EventRecorder
from steersman.controller.informer import Informer, Key
from steersman.controller.leader_election import LeaderElection, LeaderElector
from steersman.core.v1 import ConfigMap, Secret
from steersman.server.pki import AuthorityError

from addons.ingress.acme import backoff, client, issuers
from addons.ingress.acme.accounts import Accounts
from addons.ingress.acme.backoff import OrderFailure, OrderFailures
from addons.ingress.acme.certificate_requests import (
    HOST_NAMES,
    ISSUER_NAME,
    CertificateRequest,
    ImpossibleRequest,
    Requests,
    remaining_s,
    renewal_of,
)
from addons.ingress.acme.client import AcmeError
from addons.ingress.acme.host_authority import HostAuthority
from addons.ingress.gateway_api.references import TLS_TYPE
from addons.ingress.routing.routes import SecretName

log = structlog.get_logger(__name__)

# Events are kept for an hour, so a lasting failure is reported again.
REPORT_S = 1800.0
ANSWER_S, ANSWER_AGAIN_S = 10.0, 0.1
ORDERS_AT_ONCE = 2
# Of all namespaces: Let's Encrypt allows 300 in three hours.
ORDERS_PER_S, ORDERS_BURST = 1 / 60, 50
NO_REQUEST: tuple[None, list[Any]] = None, []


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
        self._failures = OrderFailures(api, clock)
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
            group.create_task(self._failures.watch_deletion(self._enqueue_all))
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
        secret = self._secrets.shared.get(Key(*name))
        try:
            if (wait_s := self._renewal_s(request, secret)) > 0:
                return Result(wait_s)
            failure = await self._attempt(request, secret)
        except ImpossibleRequest as error:
            self._report(sources, "Warning", "CertificateFailed", str(error))
            return Result(REPORT_S)
        if failure is None:
            self._report(sources, "Normal", "CertificateIssued", f"{request.issuer} has issued {name.name}")
            # The change of the Secret enqueues it again.
            return None
        self._report(sources, "Warning", "CertificateFailed", f"{name.name}: {failure}")
        return Result(min(max(failure.retry_at - self._clock.now().timestamp(), 1.0), REPORT_S))

    async def _attempt(self, request: CertificateRequest, secret: Secret | None) -> OrderFailure | None:
        """Obtain a certificate unless an earlier failure delays it; return the failure that stands."""
        issuer = self._issuer(request)
        server = (issuer.directory, issuer.authority) if issuer is not None else ()
        key = backoff.key_of(*request.secret, request.issuer, *server, *request.hosts)
        last = await self._failures.get(key)
        if last is not None and last.retry_at > self._clock.now().timestamp():
            return last
        failure = None
        try:
            await self._obtain(request)
        except (AcmeError, AuthorityError, errors.ApiError) as error:
            # A Secret that cannot be written has cost a certificate.
            cause = error if isinstance(error, AcmeError) else AcmeError(str(error), is_counted=issuer is not None)
            now = self._clock.now()
            count = last.count + 1 if last is not None else 1
            delay_s = backoff.delay_s(
                count,
                retry_after_s=cause.retry_after_s,
                remaining_s=remaining_s(secret, now),
                is_counted=cause.is_counted,
            )
            failure = OrderFailure(
                count, math.ceil(now.timestamp() + delay_s), str(error)[: backoff.REASON_CHARACTERS_MAX]
            )
        if failure != last:
            await self._failures.put(key, failure)
        return failure

    def _issuer(self, request: CertificateRequest) -> issuers.Issuer | None:
        config = self._config.shared.get(Key(issuers.CONFIG_NAMESPACE, issuers.CONFIG_NAME))
        return issuers.find(request.issuer, config.data if config is not None else {})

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
        issuer = self._issuer(request)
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
        chain, key = await client.order(issuer, account, request.hosts, partial(self._is_answered, set()))
        return {"tls.crt": chain, "tls.key": key}

    async def _is_answered(self, stopped: set[tuple[str, int]], host: str, token: str) -> None:
        """Wait until all control planes that run answer a challenge. A failed one counts at the server.

        `stopped` collects the others during an order: a machine that is off would cost a timeout for each host.
        """
        for address in sorted(set(self._addresses()) - stopped):
            deadline = self._clock.monotonic() + ANSWER_S
            try:
                while not await asyncio.to_thread(_answers, address, host, token):
                    if self._clock.monotonic() > deadline:
                        raise AcmeError(f"{host}: the ingress at {address[0]} does not answer challenges")
                    await self._clock.sleep(ANSWER_AGAIN_S)
            except OSError:
                stopped.add(address)


def _answers(address: tuple[str, int], host: str, token: str) -> bool:
    """Return whether an ingress answers a challenge. Raises OSError if it does not run."""
    connection = http.client.HTTPConnection(*address, timeout=ANSWER_S)
    try:
        connection.request("GET", f"/.well-known/acme-challenge/{token}", headers={"Host": host})
        return connection.getresponse().read(200).startswith(f"{token}.".encode())
    finally:
        connection.close()
