"""NodeRestriction: node agents write only objects that belong to their node."""

from __future__ import annotations

from typing import Any

from steersman.certificates.v1.pod_certificate_request_pb2 import PodCertificateRequest
from typing_extensions import override

from apiserver.admission.plugin import CREATE, STATUS, AdmissionPlugin, WriteAttributes
from apiserver.authz.node_restriction import check_pod_certificate, check_write
from apiserver.registry.registry import Registry


class NodeRestriction(AdmissionPlugin):
    """Applies the rules of `authz/node_restriction.py`."""

    def __init__(self, pods: Registry, nodes: Registry, accounts: Registry) -> None:
        self._pods = pods
        self._nodes = nodes
        self._accounts = accounts

    @override
    async def admit(self, write: WriteAttributes[Any]) -> None:
        verb = "update the status of" if write.operation == STATUS else write.operation
        check_write(write.user, verb, write.kind.qualified_plural, write.obj, write.old)
        if write.user.node is None or not isinstance(write.obj, PodCertificateRequest) or write.operation != CREATE:
            return
        spec, namespace = write.obj.spec, write.obj.metadata.namespace
        pod, _ = await self._pods.get_object(namespace, spec.pod_name)
        node, _ = await self._nodes.get_object("", write.user.node)
        account, _ = await self._accounts.get_object(namespace, pod.spec.service_account_name)
        check_pod_certificate(write.user, write.obj, pod, node, account)
