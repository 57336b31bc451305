"""A join token gets the identity of an existing node only together with that node's earlier key."""

from __future__ import annotations

import asyncio
from datetime import UTC, datetime, timedelta

from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding, load_pem_private_key
from steersman.core.v1 import Node
from steersman.server.pki import Authority, new_key, signing_request

from component_base.certificates.certificate_requests import request_successor
from controllers.certificates.plan import is_successor
from host.membership.node_identities import subject
from tests.support.apiserver.credentials import bootstrap_token
from tests.support.eventually import eventually

THEN = datetime.now(UTC) - timedelta(days=730)


def identity(authority, node):
    certificate, key = authority.issue(f"system:node:{node}", groups=["system:nodes"], now=THEN)
    return certificate.decode(), load_pem_private_key(key, None)


def test_only_the_holder_of_a_nodes_earlier_key_is_its_successor():
    authority = Authority.create("ca", now=THEN)
    n1 = subject("system:node:n1", "system:nodes")
    certificate, key = identity(authority, "n1")
    request = signing_request(n1, key)
    assert is_successor(request, certificate, authority.certificate)

    neighbour, neighbours_key = identity(authority, "n2")
    foreign, foreign_key = identity(Authority.create("ca", now=THEN), "n1")
    encoded = x509.load_pem_x509_csr(request).public_bytes(Encoding.DER)
    unsigned = x509.load_der_x509_csr(encoded[:-1] + bytes([encoded[-1] ^ 1])).public_bytes(Encoding.PEM)
    for wrong, predecessor in (
        (signing_request(n1, new_key()), certificate),
        (signing_request(n1, neighbours_key), neighbour),
        (signing_request(n1, foreign_key), foreign),
        (unsigned, certificate),
        (request, ""),
    ):
        assert not is_successor(wrong, predecessor, authority.certificate)


async def test_an_earlier_key_does_not_take_over_a_node_that_is_ready(served, trusting):
    def report(node):
        del node.status.conditions[:]
        node.status.conditions.add(type="Ready", status="True")

    await trusting.secrets.create(bootstrap_token())
    machine = served.without_certificate("abcdef.0123456789abcdef")
    for name in ("ready", "away"):
        await trusting.nodes.create(Node(metadata={"name": name}))
    await trusting.nodes.modify("ready", report, status=True)

    def request(name):
        expired = served.authority.issue(f"system:node:{name}", groups=["system:nodes"], now=THEN)
        return request_successor(machine, b"".join(expired))

    refused = asyncio.create_task(request("ready"))
    [pending] = await eventually(trusting.certificatesigningrequests.list)
    assert await request("away")
    assert not (await trusting.certificatesigningrequests.get(pending.metadata.name)).status.conditions
    refused.cancel()
