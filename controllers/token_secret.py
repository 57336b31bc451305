"""Controller for Secrets of the type kubernetes.io/service-account-token."""

from __future__ import annotations

from base64 import urlsafe_b64decode
from contextlib import suppress
from copy import deepcopy
from pathlib import Path

from steersman import auth_reviews, errors
from steersman.authentication.v1.token_review_pb2 import TokenReview, TokenReviewSpec
from steersman.controller.controller import Result
from steersman.controller.informer import Key
from steersman.controller.manager import Manager
from steersman.core.v1.secret_pb2 import Secret
from steersman.core.v1.service_account_pb2 import ServiceAccount
from steersman.rules.token_secrets import ACCOUNT_NAME, ACCOUNT_UID, LIFETIME_S, MANAGER, TYPE

from controllers.objects import last_known

# No event tells of a renewed CA or of a removed signing key.
CHECK_AGAIN_S = 3600.0
_BY_ACCOUNT = "token-account"


def _accounts_of(secret: Secret) -> list[str]:
    name = secret.metadata.annotations.get(ACCOUNT_NAME)
    return [f"{secret.metadata.namespace}/{name}"] if name and secret.type == TYPE else []


def _is_token(_old: Secret | None, new: Secret | None) -> bool:
    return new is not None and new.type == TYPE


def _has_foreign_token(secret: Secret) -> bool:
    """Return whether a Secret has a token that was not issued for it. It may be the only key to another cluster."""
    token = secret.data.get("token", b"")
    try:
        return secret.metadata.uid.encode() not in urlsafe_b64decode(token.split(b".")[1] + b"==")
    except (IndexError, ValueError):
        return bool(token)


class TokenSecretController:
    """Fills token Secrets, and deletes them with their service account. One key per Secret."""

    def __init__(self, manager: Manager, authority: Path | None) -> None:
        """Create the controller; `authority` is the PEM file for the key `ca.crt`, or None to leave that out."""
        self._api = manager.api
        self._recorder = manager.recorder
        self._authority = authority
        self._secrets = manager.informer(Secret)
        self._secrets.add_index(_BY_ACCOUNT, _accounts_of)
        manager.reconciler(
            Secret, when=_is_token, watches={ServiceAccount: self._secrets_of}, name="serviceaccount-token", workers=2
        )(self.reconcile)

    def _secrets_of(self, old: ServiceAccount | None, new: ServiceAccount | None) -> list[Key]:
        account = last_known(old, new).metadata
        secrets = self._secrets.by_index(_BY_ACCOUNT, f"{account.namespace}/{account.name}")
        return [Key(account.namespace, each.metadata.name) for each in secrets]

    async def reconcile(self, key: Key) -> Result | None:
        """Fill or delete a Secret. One that never had an account waits for it."""
        secret = self._secrets.get(key)
        if secret is None or not _accounts_of(secret) or secret.metadata.HasField("deletion_timestamp"):
            return None
        name = secret.metadata.annotations[ACCOUNT_NAME]
        uid = await self._account_uid(key.namespace, name)
        # A Secret or account that was deleted meanwhile needs nothing, or enqueues the key again.
        with suppress(errors.NotFound):
            if _has_foreign_token(secret):
                await self._review(secret)
            elif secret.metadata.annotations.get(ACCOUNT_UID, "") not in ("", uid):
                await self._api.secrets.delete(secret, resource_version=secret.metadata.resource_version)
            elif uid:
                await self._review(secret)
                await self._fill(secret, name, uid)
            else:
                self._warn(secret, "ServiceAccountNotFound", f"no token is issued until serviceaccount/{name} exists")
        return Result(requeue_after_s=CHECK_AGAIN_S)

    async def _account_uid(self, namespace: str, name: str) -> str:
        """Return the UID of an account, or an empty string. A cache that lags would cost the Secret."""
        try:
            return (await self._api.serviceaccounts.get(name, namespace=namespace)).metadata.uid
        except (errors.NotFound, errors.Invalid):
            return ""

    async def _review(self, secret: Secret) -> None:
        """Report an invalid token. Replacing it would revoke its copies even if only an apiserver lacks a key."""
        if token := secret.data.get("token", b"").decode(errors="replace"):
            status = (await auth_reviews.ask(self._api, TokenReview(spec=TokenReviewSpec(token=token)))).status
            if not status.authenticated:
                self._warn(secret, "InvalidToken", f"{status.error}; remove the key token to get a new one")

    async def _fill(self, secret: Secret, account: str, account_uid: str) -> None:
        namespace = secret.metadata.namespace
        filled = deepcopy(secret)
        filled.metadata.annotations[ACCOUNT_UID] = account_uid
        if not secret.immutable:
            if self._authority is not None:
                filled.data["ca.crt"] = self._authority.read_bytes()
            if not secret.data.get("namespace"):
                filled.data["namespace"] = namespace.encode()
            if not secret.data.get("token"):
                issued = await auth_reviews.create_token(
                    self._api, account, namespace=namespace, expiration_s=LIFETIME_S, secret=secret
                )
                filled.data["token"] = issued.status.token.encode()
        elif not secret.data.get("token"):
            self._warn(secret, "ImmutableSecret", "cannot add a token; create the Secret without immutable: true")
        if filled != secret:
            await self._api.secrets.update(filled, field_manager=MANAGER)

    def _warn(self, secret: Secret, reason: str, message: str) -> None:
        self._recorder.event(secret, "Warning", reason, message)
