"""Certificates in volumes of pods: requests, renewal, refusals, and trust anchors."""

from __future__ import annotations

from collections.abc import AsyncIterator
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Any

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import serialization
from steersman.certificates.v1 import ClusterTrustBundle
from steersman.client import Api
from steersman.core.v1 import Node, Pod
from steersman.messages import codec
from steersman.server.pki import Authority

from component_base.certificates.pod_identity import SIGNER
from nodeagent.pod.config.downward_api import NodeFacts
from nodeagent.pod.config.errors import PodConfigError
from nodeagent.pod.config.volume_files import CertificatePlace, Credential, VolumeSources, files_of
from nodeagent.volumes.certificate_manager import CertificateManager
from tests.apiserver import access
from tests.apiserver.objects import pod
from tests.support.apiserver.server import Served, identities, served
from tests.support.controllers.manager import run_controllers
from tests.support.eventually import eventually
from tests.support.nodeagent.clock import Watch

__all__ = ["identities", "served"]

PLACE = CertificatePlace("identity", 0)


@dataclass
class Kept:
    """A certificate manager of the node n1, its clock, and what it said."""

    manager: CertificateManager
    clock: Watch
    changed: list[str] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)

    async def credential(self, uid: str, old: Credential | None = None) -> Credential:
        """Return the pod's certificate when there is one, and another one than the old one."""

        async def found() -> Credential | None:
            kept = self.manager.get(uid, PLACE)
            return kept if kept != old else None

        return await eventually(found)


@pytest.fixture
async def kept(served: Served) -> AsyncIterator[Kept]:
    clock, changed, warnings = Watch(), list[str](), list[str]()
    manager = CertificateManager(
        served.as_user("system:node:n1", "system:nodes"),
        clock,
        changed.append,
        lambda _pod, message: warnings.append(message),
    )
    try:
        yield Kept(manager, clock, changed, warnings)
    finally:
        manager.close()


@pytest.fixture
async def signing(served: Served) -> AsyncIterator[Api]:
    """Client of an administrator, with the controllers running."""
    async with run_controllers(served) as api:
        yield api


async def bound(api: Api, **source: Any) -> Pod:
    """Create a pod with a certificate on the node n1."""
    node = Node()
    node.metadata.name = "n1"
    await api.nodes.create(node)
    await api.serviceaccounts.create(access.service_account("web"))
    made = pod("web-0", node="n1")
    made.spec.service_account_name = "web"
    certificate = made.spec.volumes.add(name="identity").volume_source.projected.sources.add().pod_certificate
    certificate.signer_name, certificate.key_type = SIGNER, "ECDSAP256"
    certificate.credential_bundle_path = "credentials.pem"
    for name, value in source.items():
        setattr(certificate, name, value)
    return await api.pods.create(made)


@pytest.mark.parametrize("key_type", ["ECDSAP521", "ED25519", "RSA3072"])
async def test_a_pod_gets_a_certificate_for_its_key(signing: Api, kept: Kept, key_type: str) -> None:
    made = await bound(signing, key_type=key_type)
    kept.manager.follow(made)
    await kept.manager.tried(made.metadata.uid)
    found = await kept.credential(made.metadata.uid)
    leaf = x509.load_pem_x509_certificate(found.chain)
    assert leaf.public_key() == serialization.load_pem_private_key(found.key, None).public_key()
    assert kept.changed == [made.metadata.uid]
    (request,) = await signing.podcertificaterequests.list(namespace="default")
    assert [each.uid for each in request.metadata.owner_references] == [made.metadata.uid]


async def test_a_certificate_is_renewed_with_a_new_key(signing: Api, kept: Kept) -> None:
    made = await bound(signing)
    kept.manager.follow(made)
    first = await kept.credential(made.metadata.uid)
    await eventually(lambda: kept.changed)
    # Two thirds of a day, and up to five minutes more.
    assert 57_400 < kept.clock.asked_s[-1] < 57_900
    kept.clock.wake()
    second = await kept.credential(made.metadata.uid, old=first)
    assert second.key != first.key
    kept.manager.forget(made.metadata.uid)
    assert kept.manager.get(made.metadata.uid, PLACE) is None


async def test_the_reason_of_a_refusal_is_kept(served: Served, kept: Kept) -> None:
    api = served.as_user("admin", "system:masters")
    made = await bound(api, signer_name="example.org/mesh")
    kept.manager.follow(made)

    async def requested() -> Any:
        return next(iter(await api.podcertificaterequests.list(namespace="default")), None)

    request = await eventually(requested)
    now = datetime.now(UTC)
    request.status.conditions.add(
        type="Denied", status="True", reason="NoQuota", message="ask Ann", last_transition_time=now
    )
    await api.podcertificaterequests.update_status(request)
    await kept.manager.tried(made.metadata.uid)
    problem = kept.manager.problem(made.metadata.uid, PLACE)
    assert problem == "signer example.org/mesh answered Denied: NoQuota: ask Ann"


async def test_a_signer_that_does_not_answer_is_named(served: Served, kept: Kept) -> None:
    made = await bound(served.as_user("admin", "system:masters"), signer_name="example.org/mesh")
    kept.manager.follow(made)
    await eventually(lambda: kept.clock.asked_s)
    kept.clock.wake()
    await kept.manager.tried(made.metadata.uid)
    problem = kept.manager.problem(made.metadata.uid, PLACE)
    assert problem.startswith("signer example.org/mesh has not answered PodCertificateRequest default/web-0-")


async def test_a_deleted_request_is_made_again(served: Served, kept: Kept) -> None:
    api = served.as_user("admin", "system:masters")
    made = await bound(api, signer_name="example.org/mesh")
    kept.manager.follow(made)

    async def requested() -> Any:
        return next(iter(await api.podcertificaterequests.list(namespace="default")), None)

    first = await eventually(requested)
    await api.podcertificaterequests.delete(first.metadata.name)

    async def requested_again() -> bool:
        kept.clock.wake()
        found = await requested()
        return found is not None and found.metadata.name != first.metadata.name

    await eventually(requested_again)


# --- files ----------------------------------------------------------------------------------------------------------


def anchors(name: str, signer: str, *certificates: bytes, **labels: str) -> ClusterTrustBundle:
    made = ClusterTrustBundle()
    made.metadata.name = name
    made.metadata.labels.update(labels)
    made.spec.signer_name, made.spec.trust_bundle = signer, b"".join(certificates).decode()
    return made


A, B, C = (Authority.create(name, now=datetime.now(UTC)).pem() for name in "abc")
BUNDLES = [anchors("plain", "", A), anchors("old", "x.org/y", B, age="old"), anchors("new", "x.org/y", C, B, age="new")]


def files(source: dict[str, Any], credential: Credential | None = None) -> dict[str, bytes]:
    """Return the files of a volume with one source."""
    data = {"volumes": [{"name": "identity", "projected": {"sources": [source]}}], "containers": []}
    made: Any = codec.decode_object({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p"}, "spec": data})
    sources = VolumeSources(
        lambda _: None, lambda _: None, lambda *_: None, lambda _: credential, lambda: BUNDLES, NodeFacts()
    )
    return {path: file.content for path, file in files_of(made, made.spec.volumes[0], sources).items()}


def test_the_files_of_a_certificate() -> None:
    wanted = {"signerName": SIGNER, "keyType": "ED25519", "credentialBundlePath": "both", "keyPath": "key"}
    both = Credential(b"key\n", b"chain\n")
    assert files({"podCertificate": wanted}, both) == {"both": b"key\nchain\n", "key": b"key\n"}
    with pytest.raises(PodConfigError, match=f"no certificate of signer '{SIGNER}' yet"):
        files({"podCertificate": wanted})


@pytest.mark.parametrize(
    ("source", "expected"),
    [
        ({"name": "plain"}, {A}),
        ({"name": "none", "optional": True}, set()),
        ({"signerName": "x.org/y", "labelSelector": {}}, {B, C}),
        ({"signerName": "x.org/y", "labelSelector": {"matchLabels": {"age": "old"}}}, {B}),
        ({"signerName": "x.org/y", "optional": True}, set()),
    ],
)
def test_the_files_of_trust_anchors(source: dict[str, Any], expected: set[bytes]) -> None:
    content = files({"clusterTrustBundle": source | {"path": "ca.pem"}})["ca.pem"]
    assert content == b"".join(sorted(expected))


@pytest.mark.parametrize("source", [{"name": "none"}, {"signerName": "x.org/y"}])
def test_missing_trust_anchors_are_errors_unless_optional(source: dict[str, Any]) -> None:
    with pytest.raises(PodConfigError, match="there is no clustertrustbundle"):
        files({"clusterTrustBundle": source | {"path": "ca.pem"}})
