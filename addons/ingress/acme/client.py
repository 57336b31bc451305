"""Orders of certificates (RFC 8555). The library `acme` is optional, so it is imported late."""

from __future__ import annotations

import asyncio
import tempfile
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import closing, contextmanager
from functools import partial
from typing import TYPE_CHECKING

from cryptography import x509
from cryptography.hazmat.primitives.serialization import load_pem_private_key
from steersman.server.pki import alternative_names, key_pem, new_key, signing_request

from addons.ingress.acme.issuers import Issuer

if TYPE_CHECKING:
    from josepy.jwk import JWK

    from addons.ingress.acme.session import AcmeSession

# An order may take the first time, and the second for each host.
ORDER_S = 300.0
HOST_S = 10.0

IsAnswered = Callable[[str, str], Awaitable[None]]
"""Returns when the challenge for a host with a token is answered; raises AcmeError if it is not."""


class AcmeError(Exception):
    """No certificate was issued. The message has the reason, for people.

    Attributes:
        retry_after_s: the pause that the server asks for.
        is_counted: whether the server has refused, which counts against its limits.
    """

    def __init__(self, message: str, *, retry_after_s: float = 0.0, is_counted: bool = False) -> None:
        super().__init__(message)
        self.retry_after_s = retry_after_s
        self.is_counted = is_counted


def fingerprint(key: bytes) -> str:
    """Return the fingerprint of an account's key (RFC 7638), which is a part of the answers to challenges."""
    from josepy.json_util import encode_b64jose

    return encode_b64jose(_jwk(key).thumbprint())


def _jwk(key: bytes) -> JWK:
    from josepy.jwk import JWKEC

    return JWKEC(key=load_pem_private_key(key, None))


async def order(issuer: Issuer, account: bytes, hosts: Sequence[str], is_answered: IsAnswered) -> tuple[bytes, bytes]:
    """Return a certificate with its chain, and its key.

    Args:
        issuer: the ACME server.
        account: key of the account, which is registered if it is new.
        hosts: the hosts.
        is_answered: waits for the answer to a challenge.

    Raises:
        AcmeError: the server refuses, cannot reach a host, or does not answer in time.
    """
    from acme import messages

    from addons.ingress.acme.session import AcmeSession

    key = new_key()
    request = x509.load_pem_x509_csr(signing_request(x509.Name([]), key, alternative_names(hosts)))
    identifiers = [messages.Identifier(typ=messages.IDENTIFIER_FQDN, value=host) for host in hosts]
    limit_s = ORDER_S + HOST_S * len(hosts)
    with tempfile.NamedTemporaryFile(suffix=".crt") as authority:
        authority.write(issuer.authority.encode())
        authority.flush()
        session = AcmeSession(_jwk(account), authority.name if issuer.authority else "")
        with closing(session), _explained(issuer, session, limit_s):
            async with asyncio.timeout(limit_s):
                await session.register(issuer.directory)
                created = await session.post(session.directory["newOrder"], messages.NewOrder(identifiers=identifiers))
                authorizations = messages.Order.from_json(created.json()).authorizations
                await _authorize(session, authorizations, _jwk(account), is_answered)
                return await _finalize(session, created.headers["Location"], request), key_pem(key)


async def _authorize(session: AcmeSession, urls: Sequence[str], account: JWK, is_answered: IsAnswered) -> None:
    """Let the server validate all hosts, and wait for the results."""
    from acme import messages

    unproven = []
    for url in urls:
        found = await session.read(messages.Authorization, url)
        # It may be valid from the last order.
        if found.status != messages.STATUS_VALID:
            unproven.append(url)
        if found.status == messages.STATUS_PENDING:
            host = found.identifier.value
            challenge = next((each for each in found.challenges if each.chall.typ == "http-01"), None)
            if challenge is None:
                raise AcmeError(f"{host}: the server does not offer the challenge http-01", is_counted=True)
            await is_answered(host, challenge.chall.encode("token"))
            if challenge.status == messages.STATUS_PENDING:
                await session.post(challenge.uri, challenge.response(account))
    failures = []
    for url in unproven:
        found = await session.read(messages.Authorization, url, while_in=messages.STATUS_PENDING)
        if found.status != messages.STATUS_VALID:
            details = (each.error.detail for each in found.challenges or () if each.error is not None)
            failures.append(f"{found.identifier.value}: {next(details, found.status.name)}")
    if failures:
        raise AcmeError("; ".join(failures), is_counted=True)


async def _finalize(session: AcmeSession, url: str, request: x509.CertificateSigningRequest) -> bytes:
    """Return the chain of an order whose hosts are validated."""
    from acme import messages

    found = await session.read(messages.Order, url, while_in=messages.STATUS_PENDING)
    if found.status == messages.STATUS_READY:
        await session.post(found.finalize, messages.CertificateRequest(csr=request))
        await asyncio.sleep(session.retry_after_s)
    found = await session.read(messages.Order, url, while_in=messages.STATUS_PROCESSING)
    if found.status != messages.STATUS_VALID:
        raise AcmeError(str(found.error or f"the order is {found.status.name}"), is_counted=True)
    chain = (await session.post(found.certificate)).content
    # A server may answer two requests for the same hosts with one order.
    if x509.load_pem_x509_certificate(chain).public_key() != request.public_key():
        raise AcmeError("the certificate is for the key of another request for the same hosts", is_counted=True)
    return chain


@contextmanager
def _explained(issuer: Issuer, session: AcmeSession, limit_s: float) -> Iterator[None]:
    """Turn errors of the library into AcmeErrors."""
    from acme import errors
    from josepy.errors import Error as JoseError
    from requests import RequestException

    refusal = partial(AcmeError, is_counted=True)
    try:
        yield
    except TimeoutError as error:
        text = f"{issuer.name} has not issued the certificate within {limit_s:g} s"
        raise refusal(text, retry_after_s=session.retry_after_s) from error
    except RequestException as error:
        # The cause is the last of several errors, each of which repeats the address.
        cause = getattr(error.args[0] if error.args else None, "reason", None) or error
        raise AcmeError(f"cannot reach {issuer.directory}: {str(cause).rpartition('): ')[2]}") from error
    except (errors.Error, JoseError) as error:
        raise refusal(f"{issuer.name}: {error}", retry_after_s=session.retry_after_s) from error
    except (KeyError, TypeError, ValueError, AttributeError) as error:
        # Any other exception would be retried within seconds.
        raise refusal(f"{issuer.directory} does not answer as an ACME server: {error!r}") from error
