"""Tokens, certificate requests and permissions."""

from __future__ import annotations

from typing import Any

from steersman import auth_reviews
from steersman.authorization.v1 import SelfSubjectAccessReview
from steersman.certificates.v1 import PodCertificateRequest
from steersman.client import Api
from steersman.core.v1 import Node, Secret
from steersman.messages import codec

from tests.apiserver import access
from tests.apiserver.objects import pod
from tests.sdk import manifests
from tests.support.eventually import eventually

GROUP = "certificates.k8s.io"


async def requested(api: Api, node: str) -> PodCertificateRequest:
    """Create a pod with its account on a node; return the request that the node may make for it."""
    account = await api.serviceaccounts.create(access.service_account("web"))
    owner = Node()
    owner.metadata.name = node
    made = pod("web-0", node=node)
    made.spec.service_account_name = "web"
    running = await api.pods.create(made)
    request: Any = codec.decode_object(manifests.of(f"{GROUP}/v1", "PodCertificateRequest"))
    request.spec.node_name, request.spec.node_uid = node, (await api.nodes.create(owner)).metadata.uid
    request.spec.pod_uid, request.spec.service_account_uid = running.metadata.uid, account.metadata.uid
    return request  # type: ignore[no-any-return]


def bootstrap_token(**data: str) -> Secret:
    made = Secret(type="bootstrap.kubernetes.io/token")
    made.metadata.name, made.metadata.namespace = "bootstrap-token-abcdef", "kube-system"
    values = {"token-id": "abcdef", "token-secret": "0123456789abcdef", "usage-bootstrap-authentication": "true"}
    for key, value in (values | {key.replace("_", "-"): value for key, value in data.items()}).items():
        made.data[key] = value.encode()
    return made


async def allowed(api: Api, verb: str, resource: str, *, namespace: str = "default", name: str = "") -> bool:
    """Return whether the caller may make a request, by a SelfSubjectAccessReview."""
    review = SelfSubjectAccessReview()
    plural, _, part = resource.partition("/")
    kind, _, group = plural.partition(".")
    asked = review.spec.resource_attributes
    asked.verb, asked.resource, asked.group, asked.subresource = verb, kind, group, part
    asked.namespace, asked.name = namespace, name
    return (await auth_reviews.ask(api, review)).status.allowed


async def becomes_allowed(api: Api, verb: str, resource: str, **more: str) -> None:
    await eventually(lambda: allowed(api, verb, resource, **more))
