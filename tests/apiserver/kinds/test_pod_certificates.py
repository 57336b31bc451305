"""Validation of PodCertificateRequests, their answers, and ClusterTrustBundles."""

from __future__ import annotations

import base64
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
from cryptography.x509.oid import NameOID
from steersman.core.v1 import Pod
from steersman.messages import codec
from steersman.server.pki import Authority

from controllers.pod_certificates import plan
from tests.apiserver.kinds.cases import GONE, Changes, created, refused, refused_status, refused_update

API = "certificates.k8s.io/v1"
NOW = datetime(2026, 5, 1, 12, tzinfo=UTC)


def signed_request(key: Any, common_name: str = "") -> str:
    """Return a request with a key as manifests have it."""
    subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, common_name)] if common_name else [])
    digest = None if isinstance(key, ed25519.Ed25519PrivateKey) else hashes.SHA256()
    made = x509.CertificateSigningRequestBuilder().subject_name(subject).sign(key, digest)
    return base64.b64encode(made.public_bytes(serialization.Encoding.DER)).decode()


@pytest.mark.parametrize(
    ("changes", "fields"),
    [
        ({}, []),
        ({"spec/signerName": "nobody"}, ["spec.signerName"]),
        ({"spec/podName": "A b"}, ["spec.podName"]),
        ({"spec/podUID": ""}, ["spec.podUID"]),
        ({"spec/serviceAccountUID": "x" * 129}, ["spec.serviceAccountUID"]),
        ({"spec/maxExpirationSeconds": GONE}, []),
        ({"spec/maxExpirationSeconds": 3599}, ["spec.maxExpirationSeconds"]),
        ({"spec/maxExpirationSeconds": 7862401}, ["spec.maxExpirationSeconds"]),
        ({"spec/maxExpirationSeconds": 86401, "spec/signerName": "kubernetes.io/x"}, ["spec.maxExpirationSeconds"]),
        ({"spec/unverifiedUserAnnotations": {"team": "blue"}}, ["spec.unverifiedUserAnnotations"]),
        ({"spec/stubPKCS10Request": "AAAA"}, ["spec.stubPKCS10Request"]),
    ],
)
def test_requests(changes: Changes, fields: list[str]) -> None:
    assert refused(created(API, "PodCertificateRequest", changes)) == fields


@pytest.mark.parametrize(
    ("key", "name", "valid"),
    [
        (ec.generate_private_key(ec.SECP384R1()), "", True),
        (ec.generate_private_key(ec.SECP384R1()), "system:masters", False),
        (ec.generate_private_key(ec.SECP256K1()), "", False),
        (rsa.generate_private_key(65537, 3072), "", True),
        (rsa.generate_private_key(65537, 2048), "", False),
    ],
    ids=["P384", "a name", "another curve", "RSA3072", "RSA2048"],
)
def test_a_request_contains_a_supported_key_and_nothing_else(key: Any, name: str, valid: bool) -> None:
    made = created(API, "PodCertificateRequest", {"spec/stubPKCS10Request": signed_request(key, name)})
    assert refused(made) == ([] if valid else ["spec.stubPKCS10Request"])


def test_a_request_whose_signature_is_by_another_key_is_rejected() -> None:
    made = created(API, "PodCertificateRequest")
    request = bytearray(made.spec.stub_pkcs10_request)
    request[-1] ^= 1
    made.spec.stub_pkcs10_request = bytes(request)
    assert refused(made) == ["spec.stubPKCS10Request"]


def test_the_spec_of_a_request_is_immutable() -> None:
    assert refused_update(created(API, "PodCertificateRequest"), {"spec/podName": "other"}) == ["spec"]


def answered(request: Any) -> dict[str, Any]:
    """Return the signer's answer as JSON."""
    pod = Pod()
    pod.metadata.uid = request.spec.pod_uid
    pod.spec.service_account_name, pod.spec.node_name = request.spec.service_account_name, request.spec.node_name
    status = plan.answer(request, pod, Authority.create("test", now=NOW), NOW)
    copy = type(request)()
    copy.CopyFrom(request)
    copy.status.CopyFrom(status)
    found: dict[str, Any] = codec.encode_object(copy)["status"]
    return found


def condition(type_: str) -> dict[str, str]:
    return {"type": type_, "status": "True", "reason": "Because", "lastTransitionTime": "2026-05-01T12:00:00Z"}


@pytest.mark.parametrize(
    ("changes", "fields"),
    [
        ({}, []),
        ({"conditions": [condition("Denied")]}, ["certificateChain", "notBefore", "beginRefreshAt", "notAfter"]),
        ({"conditions": [condition("Issued"), condition("Failed")]}, ["conditions"]),
        ({"conditions": [condition("Approved")]}, ["conditions[0].type"]),
        ({"conditions": [condition("Issued") | {"status": "False"}]}, ["conditions[0].status"]),
        ({"notBefore": GONE}, ["notBefore"]),
        ({"notAfter": "2027-05-01T12:00:00Z"}, ["notAfter"]),
        ({"beginRefreshAt": "2026-05-01T12:00:00Z"}, ["beginRefreshAt"]),
        ({"certificateChain": "none"}, ["certificateChain"]),
        ({"certificateChain": Authority.create("other", now=NOW).pem().decode()}, ["certificateChain"]),
    ],
)
def test_answers(changes: Changes, fields: list[str]) -> None:
    request = created(API, "PodCertificateRequest")
    wrong = refused_status(
        request, {"status": answered(request)} | {f"status/{name}": value for name, value in changes.items()}
    )
    assert wrong == [f"status.{field}" for field in fields]


def test_an_answer_is_final() -> None:
    request = created(API, "PodCertificateRequest")
    request.status.CopyFrom(
        codec.decode_object(codec.encode_object(request) | {"status": {"conditions": [condition("Denied")]}}).status
    )
    assert refused_status(request, {}) == []
    assert refused_status(request, {"status": answered(request)}) == ["status"]


def test_a_certificate_is_refused_for_another_pod() -> None:
    request = created(API, "PodCertificateRequest")
    authority = Authority.create("test", now=NOW)
    pod = Pod()
    pod.metadata.uid = request.spec.pod_uid
    pod.spec.service_account_name, pod.spec.node_name = "default", request.spec.node_name
    for found in (None, pod):
        status = plan.answer(request, found, authority, NOW)
        assert ([each.type for each in status.conditions], status.certificate_chain) == (["Denied"], "")


def test_no_certificate_outlives_that_of_the_authority() -> None:
    request = created(API, "PodCertificateRequest")
    pod = Pod()
    pod.metadata.uid = request.spec.pod_uid
    pod.spec.service_account_name, pod.spec.node_name = request.spec.service_account_name, request.spec.node_name
    authority = Authority.create("test", now=NOW)
    late = authority.certificate.not_valid_after_utc - timedelta(minutes=30)
    assert [each.type for each in plan.answer(request, pod, authority, late).conditions] == ["Failed"]


ANCHOR = Authority.create("test", now=NOW)
LEAF, _ = ANCHOR.issue("x", now=NOW)


@pytest.mark.parametrize(
    ("changes", "fields"),
    [
        ({}, []),
        ({"metadata/name": "main"}, ["metadata.name"]),
        ({"metadata/name": "example.org:mesh:A b"}, ["metadata.name"]),
        ({"metadata/name": "main", "spec/signerName": GONE}, []),
        ({"spec/signerName": GONE}, ["metadata.name"]),
        ({"spec/trustBundle": ""}, ["spec.trustBundle"]),
        ({"spec/trustBundle": ANCHOR.pem().decode()}, []),
        ({"spec/trustBundle": 2 * ANCHOR.pem().decode()}, ["spec.trustBundle"]),
        ({"spec/trustBundle": LEAF.decode()}, ["spec.trustBundle"]),
        ({"spec/trustBundle": "x" * (1024 * 1024 + 1)}, ["spec.trustBundle"]),
    ],
)
def test_trust_bundles(changes: Changes, fields: list[str]) -> None:
    assert refused(created(API, "ClusterTrustBundle", changes)) == fields


CERTIFICATE = {"signerName": "example.org/mesh", "keyType": "ED25519", "credentialBundlePath": "bundle.pem"}


@pytest.mark.parametrize(
    ("changes", "fields"),
    [
        ({}, []),
        ({"signerName": "nobody"}, ["signerName"]),
        ({"keyType": "RSA2048"}, ["keyType"]),
        ({"maxExpirationSeconds": 60}, ["maxExpirationSeconds"]),
        ({"userAnnotations": {"team": "blue"}}, ["userAnnotations"]),
        ({"credentialBundlePath": "../x"}, ["credentialBundlePath"]),
        ({"keyPath": "key.pem", "certificateChainPath": "chain.pem"}, []),
        ({"keyPath": "bundle.pem"}, [""]),
        ({"credentialBundlePath": ""}, [""]),
    ],
)
def test_certificates_in_volumes_of_pods(changes: dict[str, Any], fields: list[str]) -> None:
    volume = {"name": "identity", "projected": {"sources": [{"podCertificate": CERTIFICATE | changes}]}}
    at = "spec.volumes[0].projected.sources[0].podCertificate"
    made = created("v1", "Pod", {"spec/volumes": [volume], "spec/containers/0/volumeMounts": []})
    assert [each for each in refused(made) if each.startswith(at)] == [f"{at}.{each}".rstrip(".") for each in fields]
