"""Bootstrap tokens, with which new nodes join. Each is a Secret in kube-system, and read again at every use."""

from __future__ import annotations

import hmac
import re
from datetime import datetime
from typing import TYPE_CHECKING

from steersman.clock import Clock

from apiserver import errors
from apiserver.authn.user import AUTHENTICATED, User
from apiserver.registry.registry import Registry

if TYPE_CHECKING:
    from steersman.core.v1 import Secret

TYPE = "bootstrap.kubernetes.io/token"
NAMESPACE = "kube-system"
SECRET_PREFIX = "bootstrap-token-"
USER_PREFIX = "system:bootstrap:"
GROUP = "system:bootstrappers"
FORM = re.compile(r"([a-z0-9]{6})\.([a-z0-9]{16})")
_EXTRA_GROUP = re.compile(r"system:bootstrappers:[a-z0-9:-]{0,255}[a-z0-9]")


def expires(secret: Secret) -> datetime | None:
    """Return when a bootstrap token expires; None: never.

    Raises:
        ValueError: the time in the Secret is invalid.
    """
    text = secret.data.get("expiration", b"").decode()
    if not text:
        return None
    moment = datetime.fromisoformat(text)
    if moment.tzinfo is None:
        raise ValueError(f"{text!r} has no time zone")
    return moment


class BootstrapTokens:
    """Authenticates tokens of the form "id.secret"."""

    def __init__(self, secrets: Registry, clock: Clock) -> None:
        self._secrets = secrets
        self._clock = clock

    async def authenticate_token(self, token: str) -> User:
        """Return the user of a token.

        Raises:
            Unauthenticated: the token is invalid or has expired.
        """
        match = FORM.fullmatch(token)
        invalid = errors.Unauthenticated("the bootstrap token is not valid")
        if match is None:
            raise invalid
        identity, password = match.groups()
        try:
            secret, _ = await self._secrets.get_object(NAMESPACE, f"{SECRET_PREFIX}{identity}")
        except errors.ObjectNotFound as error:
            raise invalid from error
        is_correct = hmac.compare_digest(secret.data.get("token-secret", b""), password.encode())
        if not is_correct or secret.type != TYPE or secret.data.get("token-id", b"") != identity.encode():
            raise invalid
        if secret.metadata.HasField("deletion_timestamp"):
            raise invalid
        if secret.data.get("usage-bootstrap-authentication", b"") != b"true":
            raise invalid
        try:
            expiration = expires(secret)
        except ValueError as error:
            raise invalid from error
        if expiration is not None and expiration <= self._clock.now():
            raise errors.Unauthenticated("the bootstrap token has expired")
        extra = secret.data.get("auth-extra-groups", b"").decode(errors="replace")
        groups = [group.strip() for group in extra.split(",") if group.strip()]
        if not all(map(_EXTRA_GROUP.fullmatch, groups)):
            raise invalid
        return User(f"{USER_PREFIX}{identity}", (GROUP, *groups, AUTHENTICATED))
