"""A pod uses its certificate, and a node its permission to request them, for more than they are for."""

from __future__ import annotations

import pytest
from steersman import errors
from steersman.certificates.v1 import PodCertificateRequest
from steersman.client import Api, connect
from steersman.config import Context
from steersman.server.pki import key_pem

from component_base.certificates.pod_identity import SIGNER
from nodeagent.volumes import private_keys
from tests.apiserver import access
from tests.support.apiserver.credentials import requested
from tests.support.apiserver.server import Served
from tests.support.controllers.certificates import answered


async def test_the_certificate_of_a_pod_opens_no_apiserver(served: Served, trusting: Api) -> None:
    request = await requested(trusting, "n1")
    key = private_keys.create("ECDSAP256")
    request.spec.signer_name, request.spec.stub_pkcs10_request = SIGNER, private_keys.signing_request(key)
    chain = (await answered(trusting, request)).certificate_chain.encode()
    address = f"localhost:{served.apiserver.ports[0]}"
    async with connect(Context("pod", address, "", served.ca, chain, key_pem(key))) as pod:
        pod.wait_for_server = False
        with pytest.raises((errors.Unavailable, errors.Unauthenticated)):
            await pod.namespaces.list()


async def test_a_node_gets_no_certificate_for_an_account_that_its_pod_does_not_have(
    served: Served, trusting: Api
) -> None:
    node = served.as_user("system:node:n1", "system:nodes")
    request = await requested(trusting, "n1")
    admin = await trusting.serviceaccounts.create(access.service_account("admin"))
    stolen = PodCertificateRequest()
    stolen.CopyFrom(request)
    stolen.spec.service_account_name, stolen.spec.service_account_uid = "admin", admin.metadata.uid
    with pytest.raises(errors.Forbidden, match="the pod runs as 'web'"):
        await node.podcertificaterequests.create(stolen)
