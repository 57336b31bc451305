"""Identities of pods: certificates with the SPIFFE ID of the pod's service account.

Pods get them by a projected volume with the sources podCertificate and clusterTrustBundle.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from steersman.core.v1 import Service

SIGNER = "steersman.io/pod-identity"
TRUST_BUNDLE = "steersman.io:pod-identity:anchors"
"""ClusterTrustBundle with the CA certificates of the signer."""

TRUST_DOMAIN = "cluster.local"

MTLS = "steersman.io/mtls"
"""Annotation of a Service whose gRPC clients and servers authenticate each other with these certificates."""

ACCOUNTS = "steersman.io/service-accounts"
"""Annotation of the EndpointSlices of such a Service: the service accounts of its pods, joined by commas."""


def spiffe_id(namespace: str, account: str) -> str:
    """Return the SPIFFE ID of a service account, in the form that Istio uses too."""
    return f"spiffe://{TRUST_DOMAIN}/ns/{namespace}/sa/{account}"


def uses_mtls(service: Service) -> bool:
    """Return whether a Service has the annotation. An unknown value counts as "true", the safe side."""
    return service.metadata.annotations.get(MTLS, "false") != "false"
