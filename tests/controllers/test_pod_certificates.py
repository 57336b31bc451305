"""Certificates for pods: the signer, its CA, and its trust anchors."""

from __future__ import annotations

from typing import Any

from cryptography import x509
from steersman import errors
from steersman.client import Api

from component_base.certificates.pod_identity import SIGNER, TRUST_BUNDLE
from tests.support.apiserver.credentials import requested
from tests.support.controllers.certificates import answered
from tests.support.eventually import eventually


async def test_a_pod_gets_the_identity_of_its_account(running: Api) -> None:
    request = await requested(running, "n1")
    request.spec.signer_name = SIGNER
    status = await answered(running, request)
    leaf = x509.load_pem_x509_certificate(status.certificate_chain.encode())
    names = leaf.extensions.get_extension_for_class(x509.SubjectAlternativeName)
    assert (list(names.value), names.critical) == (
        [x509.UniformResourceIdentifier("spiffe://cluster.local/ns/default/sa/web")],
        True,
    )
    bundle = (await running.clustertrustbundles.get(TRUST_BUNDLE)).spec
    assert bundle.signer_name == SIGNER
    leaf.verify_directly_issued_by(x509.load_pem_x509_certificate(bundle.trust_bundle.encode()))


async def test_a_deleted_trust_bundle_comes_back_with_the_same_authority(running: Api) -> None:
    async def published() -> Any:
        try:
            return await running.clustertrustbundles.get(TRUST_BUNDLE)
        except errors.NotFound:
            return None

    old = await eventually(published)
    await running.clustertrustbundles.delete(TRUST_BUNDLE)
    request = await requested(running, "n1")
    request.spec.signer_name, request.spec.pod_uid = SIGNER, "of an earlier pod"
    assert [each.type for each in (await answered(running, request)).conditions] == ["Denied"]
    assert (await eventually(published)).spec.trust_bundle == old.spec.trust_bundle


async def test_requests_for_other_signers_stay_open(running: Api) -> None:
    request = await requested(running, "n1")
    await running.podcertificaterequests.create(request)
    request.metadata.name, request.spec.signer_name = "second", SIGNER
    await answered(running, request)
    assert not (await running.podcertificaterequests.get("web-0")).status.conditions
