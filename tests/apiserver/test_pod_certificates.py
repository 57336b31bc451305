"""Permissions to request certificates for pods, to sign them, and to publish trust anchors."""

from __future__ import annotations

from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from steersman import errors
from steersman.certificates.v1 import ClusterTrustBundle, PodCertificateRequest
from steersman.client import Api
from steersman.core.v1 import Node
from steersman.messages import codec
from steersman.server.pki import Authority

from controllers.pod_certificates import plan
from tests.apiserver import access
from tests.sdk import manifests
from tests.support.apiserver.credentials import GROUP, becomes_allowed, requested
from tests.support.apiserver.server import Served


async def test_a_node_requests_certificates_only_for_its_pods(served: Served, api: Api) -> None:
    n1, n2 = (served.as_user(f"system:node:{name}", "system:nodes") for name in ("n1", "n2"))
    request = await requested(api, "n1")
    changes: dict[str, Callable[[Any], None]] = {
        "the pod's uid is": lambda spec: setattr(spec, "pod_uid", "other"),
        "the pod runs as 'web'": lambda spec: setattr(spec, "service_account_name", "default"),
        "the service account's uid is": lambda spec: setattr(spec, "service_account_uid", "other"),
        "may only name itself": lambda spec: setattr(spec, "node_name", "n2"),
        "the node's uid is": lambda spec: setattr(spec, "node_uid", "other"),
    }
    for why, change in changes.items():
        wrong = PodCertificateRequest()
        wrong.CopyFrom(request)
        change(wrong.spec)
        with pytest.raises(errors.Forbidden, match=why):
            await n1.podcertificaterequests.create(wrong)
    other = Node()
    other.metadata.name = "n2"
    await api.nodes.create(other)
    with pytest.raises(errors.Forbidden, match="not bound to this node"):
        await n2.podcertificaterequests.create(request)
    await n1.podcertificaterequests.create(request)
    mine = "spec.nodeName=n1"
    assert [each.metadata.name for each in await n1.podcertificaterequests.list(field_selector=mine)] == ["web-0"]
    for call in (
        n2.podcertificaterequests.list(field_selector=mine),
        n1.podcertificaterequests.list(),
        n1.podcertificaterequests.delete("web-0"),
    ):
        with pytest.raises(errors.Forbidden):
            await call


async def test_only_its_signer_answers_a_request(served: Served, api: Api) -> None:
    request = await api.podcertificaterequests.create(await requested(api, "n1"))
    await api.clusterroles.create(
        access.cluster_role("r", "get update", "podcertificaterequests podcertificaterequests/status", group=GROUP)
    )
    await api.clusterrolebindings.create(access.cluster_binding("r", "r", user="ann"))
    ann = served.as_user("ann")
    await becomes_allowed(ann, "update", f"podcertificaterequests.{GROUP}/status")
    now = datetime.now(UTC)
    authority = Authority.create("test", now=now)
    running = await api.pods.get("web-0")
    request.status.CopyFrom(plan.answer(request, running, authority, now - timedelta(minutes=10)))
    with pytest.raises(errors.Forbidden, match="may not sign signers"):
        await ann.podcertificaterequests.update_status(request)
    with pytest.raises(errors.ApiError, match="within 5 minutes"):
        await api.podcertificaterequests.update_status(request)
    request.status.CopyFrom(plan.answer(request, running, authority, now))
    issued = await api.podcertificaterequests.update_status(request)
    assert issued.status.certificate_chain.startswith("-----BEGIN CERTIFICATE")


async def test_only_its_signer_publishes_trust_anchors(served: Served, api: Api) -> None:
    await api.clusterroles.create(access.cluster_role("b", "create", "clustertrustbundles", group=GROUP))
    await api.clusterrolebindings.create(access.cluster_binding("b", "b", user="ann"))
    ann = served.as_user("ann")
    await becomes_allowed(ann, "create", f"clustertrustbundles.{GROUP}", namespace="")
    bundle: Any = codec.decode_object(manifests.of(f"{GROUP}/v1", "ClusterTrustBundle"))
    with pytest.raises(errors.Forbidden, match="may not attest signers"):
        await ann.clustertrustbundles.create(bundle)
    own = ClusterTrustBundle()
    own.metadata.name, own.spec.trust_bundle = "mine", bundle.spec.trust_bundle
    await ann.clustertrustbundles.create(own)
    await api.clustertrustbundles.create(bundle)
    reader = served.as_user("system:serviceaccount:default:web", "system:serviceaccounts")
    assert len(await reader.clustertrustbundles.list()) == 2
