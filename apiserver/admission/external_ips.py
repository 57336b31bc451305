"""ExternalIPs: external IPs of Services need a permission of their own.

Nodes send traffic for an external IP to the Service, whoever the address belongs to. So the owner of the Service can
intercept traffic to other hosts.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from typing_extensions import override

from apiserver import errors
from apiserver.admission.plugin import CREATE, UPDATE, AdmissionPlugin, WriteAttributes
from apiserver.authz.attributes import Attributes
from apiserver.authz.authorizer import Authorizer

if TYPE_CHECKING:
    from steersman.core.v1 import Service

PERMISSION = ("update", "services", "externalips")


class ExternalIPs(AdmissionPlugin):
    """Rejects new external IPs unless the user may update services/externalips."""

    resources = ("services",)
    operations = (CREATE, UPDATE)

    def __init__(self, authorizer: Authorizer) -> None:
        self._authorizer = authorizer

    @override
    async def admit(self, write: WriteAttributes[Service]) -> None:
        held = set(write.old.spec.external_ips) if write.old is not None else set()
        added = sorted(set(write.obj.spec.external_ips) - held)
        if not added:
            return
        verb, resource, subresource = PERMISSION
        metadata = write.obj.metadata
        attributes = Attributes(
            verb, resource, subresource=subresource, namespace=metadata.namespace, name=metadata.name
        )
        if self._authorizer.decide(write.user, attributes) is None:
            why = f"external IPs {', '.join(added)} need permission to {verb} {resource}/{subresource}"
            raise errors.Forbidden(write.user.name, write.operation, f"services {metadata.name!r}", why)
