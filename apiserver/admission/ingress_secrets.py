"""IngressSecrets: the ingress writes Secrets for certificates in every namespace, but none that is an identity."""

from __future__ import annotations

from typing import TYPE_CHECKING

from steersman.rules import token_secrets
from typing_extensions import override

from apiserver import errors
from apiserver.admission.plugin import CREATE, UPDATE, AdmissionPlugin, WriteAttributes
from apiserver.authn import bootstrap_tokens

if TYPE_CHECKING:
    from steersman.core.v1 import Secret

INGRESS = "system:ingress"


class IngressSecrets(AdmissionPlugin):
    """Rejects token Secrets from the ingress; RBAC cannot tell the types of Secrets apart."""

    resources = ("secrets",)
    operations = (CREATE, UPDATE)

    @override
    async def admit(self, write: WriteAttributes[Secret]) -> None:
        if write.user.name == INGRESS and write.obj.type in (token_secrets.TYPE, bootstrap_tokens.TYPE):
            why = "the ingress may not write token Secrets"
            raise errors.Forbidden(INGRESS, write.operation, f"secrets {write.obj.metadata.name!r}", why)
