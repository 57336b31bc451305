"""ApiserverLeases: leases of apiservers need the permission to update the status of all nodes.

They tell the node controller which nodes are alive. Programs that elect a leader often may write any lease of
kube-system.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from steersman.rules.nodes.heartbeats import is_apiserver_lease
from typing_extensions import override

from apiserver import errors
from apiserver.admission.plugin import AdmissionPlugin, WriteAttributes
from apiserver.authz.attributes import Attributes
from apiserver.authz.authorizer import Authorizer

if TYPE_CHECKING:
    from steersman.coordination.v1 import Lease

_PERMISSION = Attributes("update", "nodes", subresource="status")


class ApiserverLeases(AdmissionPlugin):
    """Rejects other writers."""

    resources = ("leases.coordination.k8s.io",)

    def __init__(self, authorizer: Authorizer) -> None:
        self._authorizer = authorizer

    @override
    async def admit(self, write: WriteAttributes[Lease]) -> None:
        versions = [each for each in (write.obj, write.old) if each is not None]
        if any(map(is_apiserver_lease, versions)) and self._authorizer.decide(write.user, _PERMISSION) is None:
            why = "the lease of an apiserver needs permission to update nodes/status"
            raise errors.Forbidden(write.user.name, write.operation, f"leases {write.obj.metadata.name!r}", why)
