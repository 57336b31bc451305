"""Orders of certificates (RFC 8555), by the library `acme`. Its calls block, so each runs in a thread and is short."""

from __future__ import annotations

import asyncio
import tempfile
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import contextmanager
from datetime import datetime, timedelta
from typing import Any, TypeVar

from cryptography import x509
from cryptography.hazmat.primitives.serialization import load_pem_private_key
from steersman.server.pki import alternative_names, key_pem, new_key, signing_request

from addons.ingress.acme.issuers import Issuer

T = TypeVar("T")

ORDER_S, STEP_S, CALL_S = 120.0, 2.0, 15
NONCES_MAX = 3
USER_AGENT = "steersman"

IsAnswered = Callable[[str, str], Awaitable[None]]
"""Returns when the challenge for a host with a token is answered; raises AcmeError if it is not."""


class AcmeError(Exception):
    """No certificate was issued. The message has the reason, for people."""


def fingerprint(key: bytes) -> str:
    """Return the fingerprint of an account's key (RFC 7638), which is a part of the answers to challenges."""
    from josepy.json_util import encode_b64jose

    return encode_b64jose(_jwk(key).thumbprint())


def _jwk(key: bytes) -> Any:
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
    from acme import errors, messages

    key = new_key()
    request = signing_request(x509.Name([]), key, alternative_names(hosts))
    with tempfile.NamedTemporaryFile(suffix=".crt") as authority, _explained(issuer):
        authority.write(issuer.authority.encode())
        authority.flush()
        async with asyncio.timeout(ORDER_S):
            client = await _call(_connect, issuer, account, authority.name if issuer.authority else True)
            made = await _call(client.new_order, request)
            for authorization in made.authorizations:
                # It may be valid from the last order.
                if authorization.body.status == messages.STATUS_PENDING:
                    await _accept(client, authorization.body, _jwk(account), is_answered)
            made = await _repeated(client.poll_authorizations, made, errors.TimeoutError)
            await _call(client.begin_finalization, made)
            made = await _repeated(client.poll_finalization, made, errors.TimeoutError)
    return made.fullchain_pem.encode(), key_pem(key)


async def _call(step: Callable[..., T], *arguments: Any) -> T:
    """Run a step in a thread. Repeat it if the server forgot its nonce meanwhile; the library does so only once."""
    from acme import messages

    for _ in range(NONCES_MAX):
        try:
            return await asyncio.to_thread(step, *arguments)
        except messages.Error as error:
            if error.code != "badNonce":
                raise
    return await asyncio.to_thread(step, *arguments)


def _connect(issuer: Issuer, account: bytes, verify: Any) -> Any:
    """Return the client of an account."""
    from acme import errors, messages
    from acme.client import ClientNetwork, ClientV2
    from josepy.jwa import ES256

    network = ClientNetwork(_jwk(account), alg=ES256, verify_ssl=verify, user_agent=USER_AGENT, timeout=CALL_S)
    client = ClientV2(ClientV2.get_directory(issuer.directory, network), network)
    try:
        client.new_account(messages.NewRegistration.from_data(terms_of_service_agreed=True))
    except errors.ConflictError as known:
        network.account = messages.RegistrationResource(uri=known.location, body=messages.Registration())
    return client


async def _accept(client: Any, authorization: Any, account: Any, is_answered: IsAnswered) -> None:
    """Let the server validate a host."""
    host = authorization.identifier.value
    challenge = next((each for each in authorization.challenges if each.chall.typ == "http-01"), None)
    if challenge is None:
        raise AcmeError(f"{host}: the server does not offer the challenge http-01")
    await is_answered(host, challenge.chall.encode("token"))
    await _call(client.answer_challenge, challenge, challenge.response(account))


async def _repeated(step: Callable[[Any, datetime], T], made: Any, timeout: type[Exception]) -> T:
    """Repeat a step of an order until it no longer runs out of time."""
    while True:
        try:
            # The library compares with the machine's clock.
            return await _call(step, made, datetime.now() + timedelta(seconds=STEP_S))
        except timeout:
            continue


@contextmanager
def _explained(issuer: Issuer) -> Iterator[None]:
    """Turn errors of the library into AcmeErrors."""
    from acme import errors
    from josepy.errors import Error as JoseError
    from requests import RequestException

    try:
        yield
    except errors.ValidationError as error:
        failed = [
            f"{each.body.identifier.value}: {challenge.error.detail}"
            for each in error.failed_authzrs
            for challenge in each.body.challenges
            if challenge.error is not None
        ]
        raise AcmeError("; ".join(failed)) from error
    except errors.IssuanceError as error:
        raise AcmeError(str(error.error)) from error
    except TimeoutError as error:
        raise AcmeError(f"{issuer.name} has not issued the certificate within {ORDER_S:g} s") from error
    except RequestException as error:
        # The cause is the last of several errors, each of which repeats the address.
        cause = getattr(error.args[0] if error.args else None, "reason", None) or error
        raise AcmeError(f"cannot reach {issuer.directory}: {str(cause).rpartition('): ')[2]}") from error
    except (errors.Error, JoseError) as error:
        raise AcmeError(f"{issuer.name}: {error}") from error
