"""Issues and authenticates service account tokens, which are valid only while their bound objects exist."""

from __future__ import annotations

import hashlib
import hmac
from collections import OrderedDict
from collections.abc import Callable, Mapping, Sequence

from steersman.clock import Clock
from steersman.rules import token_secrets

from apiserver import errors
from apiserver.authn.access import account_groups
from apiserver.authn.jwt import LEEWAY_S, PREFIX, BoundObject, Claims, TokenSigner, TokenVerifier
from apiserver.authn.user import User
from apiserver.registry.registry import Registry

VERIFIED_MAX = 8192
SECONDS_DEFAULT, SECONDS_MIN, SECONDS_MAX = 3600, 600, 2**32
EXTRA = "authentication.kubernetes.io/"
_SERVICES = {
    "pod": "steersman.core.v1.Pods",
    "node": "steersman.core.v1.Nodes",
    "secret": "steersman.core.v1.Secrets",
}
ACCOUNTS = "steersman.core.v1.ServiceAccounts"


class ServiceAccountTokens:
    """Issues and authenticates tokens."""

    def __init__(
        self,
        registries: Mapping[str, Registry],
        signer: TokenSigner | None,
        verifier: TokenVerifier,
        audiences: Sequence[str],
        clock: Clock,
        new_id: Callable[[], str],
    ) -> None:
        """Create the issuer.

        Args:
            registries: the registries of all kinds, by gRPC service.
            signer: signs tokens; None: this apiserver issues none.
            verifier: verifies tokens.
            audiences: the audiences that this apiserver accepts.
            clock: the clock.
            new_id: returns unique IDs for tokens.
        """
        self._registries = registries
        self._signer = signer
        self._verifier = verifier
        self.audiences = tuple(audiences)
        self._clock = clock
        self._new_id = new_id
        # Signatures are verified once. Expiry and bound objects are checked at every use.
        self._verified: OrderedDict[bytes, Claims] = OrderedDict()

    @property
    def can_issue(self) -> bool:
        """True if this apiserver issues tokens."""
        return self._signer is not None

    def key_set(self) -> str:
        """Return the keys that verify tokens, as a JSON Web Key Set."""
        return self._verifier.key_set()

    # --- issue ------------------------------------------------------------------------------------------------------

    def issue(
        self,
        namespace: str,
        account: BoundObject,
        audiences: Sequence[str],
        seconds: int,
        bound: Mapping[str, BoundObject],
    ) -> tuple[str, int]:
        """Return a new token, and when it expires in seconds since 1970.

        Raises:
            FailedPrecondition: this apiserver has no signing key.
        """
        if self._signer is None:
            raise errors.FailedPrecondition("this apiserver issues no tokens: set --service-account-signing-key-file")
        now = int(self._clock.now().timestamp())
        expires = now + seconds
        chosen = tuple(audiences) or self.audiences
        claims = Claims(namespace, account, chosen, now, expires, self._new_id(), bound)
        return self._signer.sign(claims), expires

    # --- authenticate -----------------------------------------------------------------------------------------------

    async def authenticate_token(self, token: str, audiences: Sequence[str]) -> tuple[User, tuple[str, ...]]:
        """Return the user of a token, and which of the audiences (empty: this apiserver's) it is valid for.

        Raises:
            Unauthenticated: the token is invalid, or valid for none of the audiences.
        """
        claims = self._verify(token)
        now = self._clock.now().timestamp()
        if claims.expires_s <= now:
            raise errors.Unauthenticated("the token has expired")
        if claims.issued_s > now + LEEWAY_S:
            raise errors.Unauthenticated("the token is not valid yet")
        accepted = tuple(audiences) or self.audiences
        shared = tuple(audience for audience in accepted if audience in claims.audiences)
        if not shared:
            raise errors.Unauthenticated("the token is valid for another audience")
        await self._check_exists(ACCOUNTS, "service account", claims.namespace, claims.account)
        for kind, named in claims.bound.items():
            if kind == "node" and "pod" in claims.bound:
                # The node is informational. The pod decides.
                continue
            await self._check_exists(_SERVICES[kind], kind, "" if kind == "node" else claims.namespace, named)
        if "secret" in claims.bound and claims.expires_s - claims.issued_s == token_secrets.LIFETIME_S:
            await self._check_token_secret(token, claims)
        return _user(claims), shared

    async def _check_token_secret(self, token: str, claims: Claims) -> None:
        """Check that a token Secret still holds its token. No expiry ends it, so no finalizer may prolong it."""
        name = claims.bound["secret"].name
        revoked = errors.Unauthenticated(f"the token of the secret {name!r} was revoked")
        try:
            secret, _ = await self._registries[_SERVICES["secret"]].get_object(claims.namespace, name)
            account, _ = await self._registries[ACCOUNTS].get_object(claims.namespace, claims.account.name)
        except errors.ObjectNotFound as error:
            raise revoked from error
        is_held = hmac.compare_digest(secret.data.get("token", b""), token.encode())
        is_deleted = any(each.metadata.HasField("deletion_timestamp") for each in (secret, account))
        if secret.type == token_secrets.TYPE and (is_deleted or not is_held):
            raise revoked

    def _verify(self, token: str) -> Claims:
        digest = hashlib.sha256(token.encode(errors="surrogatepass")).digest()
        known = self._verified.get(digest)
        if known is not None:
            self._verified.move_to_end(digest)
            return known
        claims = self._verifier.verify(token)
        self._verified[digest] = claims
        if len(self._verified) > VERIFIED_MAX:
            self._verified.popitem(last=False)
        return claims

    async def _check_exists(self, service: str, what: str, namespace: str, named: BoundObject) -> None:
        """Check that an object still exists and has the same uid."""
        registry = self._registries[service]
        entry = registry.cache.get(registry.key(namespace, named.name))
        uid = _uid(entry.cache_data) if entry is not None else ""
        if uid != named.uid:
            # The cache may be behind, or lack the uid for this kind.
            try:
                obj, _ = await registry.get_object(namespace, named.name)
            except (errors.ObjectNotFound, errors.BadRequest) as error:
                raise errors.Unauthenticated(f"the token's {what} {named.name!r} no longer exists") from error
            uid = obj.metadata.uid
        if uid != named.uid:
            raise errors.Unauthenticated(f"the token belongs to an earlier {what} {named.name!r}")


def _uid(facts: object) -> str:
    return facts if isinstance(facts, str) else str(getattr(facts, "uid", ""))


def _user(claims: Claims) -> User:
    extra: list[tuple[str, tuple[str, ...]]] = []
    if claims.token_id:
        extra.append((f"{EXTRA}credential-id", (f"JTI={claims.token_id}",)))
    for kind in ("node", "pod"):
        if kind in claims.bound:
            extra.append((f"{EXTRA}{kind}-name", (claims.bound[kind].name,)))
            extra.append((f"{EXTRA}{kind}-uid", (claims.bound[kind].uid,)))
    name = f"{PREFIX}{claims.namespace}:{claims.account.name}"
    return User(name, account_groups(claims.namespace), claims.account.uid, tuple(extra))
