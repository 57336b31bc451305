"""CertificateSigningRequests."""

from __future__ import annotations

import json
from base64 import b64encode

import pytest
from steersman import auth_reviews, errors
from steersman.testing import ControlPlane

from tests.apiserver.access import certificate_request
from tests.conformance.behaviour import behaviour
from tests.conformance.workloads import check_life


@behaviour("CSR API operations")
async def test_the_life_of_a_certificate_request(plane: ControlPlane) -> None:
    client = plane.api.certificatesigningrequests
    await check_life(client, certificate_request("life"), {})
    await client.create(certificate_request("life"))
    await auth_reviews.decide(plane.api, await client.get("life"), "Approved", reason="Test")
    # Only the approval subresource decides.
    deny = {"status": {"conditions": [{"type": "Denied", "status": "True", "reason": "Test"}]}}
    decided = await client.patch("life", json.dumps(deny).encode(), subresource="status")
    assert [each.type for each in decided.status.conditions] == ["Approved"]
    certificate = {"status": {"certificate": "Z2FyYmFnZQ=="}}
    with pytest.raises(errors.Invalid, match="certificate"):
        await client.patch("life", json.dumps(certificate).encode(), subresource="status")
    issued = (await plane.api.configmaps.get("kube-root-ca.crt")).data["ca.crt"].encode()
    await client.patch("life", {"status": {"certificate": b64encode(issued).decode()}}, subresource="status")
    found = await client.get("life")
    found.status.conditions.add(type="Seen", status="True")
    await client.update_status(found)
    status = (await client.get("life")).status
    assert (status.certificate, [each.type for each in status.conditions]) == (issued, ["Approved", "Seen"])
    other = await client.create(certificate_request("other"))
    other.metadata.annotations["reviewed"] = "yes"
    noted = await auth_reviews.decide(plane.api, other, "Noted", reason="Test")
    assert ([each.type for each in noted.status.conditions], noted.metadata.annotations["reviewed"]) == (
        ["Noted"],
        "yes",
    )
