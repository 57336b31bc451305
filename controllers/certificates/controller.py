"""Controller for CertificateSigningRequests: approves by rule, signs approved requests, deletes old ones."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path

import structlog
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.x509.oid import ExtendedKeyUsageOID
from steersman import auth_reviews, errors
from steersman.authorization.v1.subject_access_review_pb2 import SubjectAccessReview
from steersman.certificates.v1.certificate_signing_request_pb2 import (
    CertificateSigningRequest,
    CertificateSigningRequestSpec,
)
from steersman.clock import Clock, from_timestamp, to_timestamp
from steersman.controller.controller import Result
from steersman.controller.informer import Key
from steersman.controller.manager import Manager
from steersman.core.v1.node_pb2 import Node
from steersman.core.v1.service_pb2 import Service
from steersman.discovery.v1.endpoint_slice_pb2 import EndpointSlice
from steersman.rules.conditions import condition

from component_base.certificates.certificate_requests import PREDECESSOR
from controllers.certificates import plan

log = structlog.get_logger(__name__)

MANAGER = "certificate-controller"
SERVICE_LABEL = "kubernetes.io/service-name"
BACKDATED = timedelta(minutes=5)
VALID = timedelta(days=365)
RECONSIDERED = timedelta(minutes=5)
RECONSIDER_S = 5.0
# Retention of decided and of pending requests.
KEPT_DECIDED, KEPT_PENDING = timedelta(hours=1), timedelta(hours=24)


@dataclass(frozen=True)
class CertificateSigner:
    """A CA that signs requests. Its certificate is read for each one, because it may have been renewed."""

    path: Path
    key: ec.EllipticCurvePrivateKey | rsa.RSAPrivateKey

    @classmethod
    def read(cls, certificate: Path, key: Path) -> CertificateSigner:
        """Read PEM files.

        Raises:
            ValueError: the files do not contain a certificate with its key.
            OSError: a file cannot be read.
        """
        private = serialization.load_pem_private_key(key.read_bytes(), password=None)
        if not isinstance(private, (ec.EllipticCurvePrivateKey, rsa.RSAPrivateKey)):
            raise ValueError(f"{key} is neither an RSA nor an ECDSA key")
        x509.load_pem_x509_certificate(certificate.read_bytes())
        return cls(certificate, private)

    def sign(self, spec: CertificateSigningRequestSpec, clock: Clock) -> bytes:
        """Return the requested certificate as PEM."""
        request = x509.load_pem_x509_csr(spec.request)
        authority = x509.load_pem_x509_certificate(self.path.read_bytes())
        now = clock.now()
        valid = VALID
        if spec.HasField("expiration_seconds"):
            valid = min(VALID, timedelta(seconds=spec.expiration_seconds))
        end = min(now + valid, authority.not_valid_after_utc)
        serving = "server auth" in spec.usages
        usage = ExtendedKeyUsageOID.SERVER_AUTH if serving else ExtendedKeyUsageOID.CLIENT_AUTH
        builder = (
            x509.CertificateBuilder()
            .subject_name(request.subject)
            .issuer_name(authority.subject)
            .public_key(request.public_key())
            .serial_number(x509.random_serial_number())
            .not_valid_before(now - BACKDATED)
            .not_valid_after(end)
            .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
            .add_extension(x509.ExtendedKeyUsage([usage]), critical=False)
        )
        if serving:
            names = request.extensions.get_extension_for_class(x509.SubjectAlternativeName)
            builder = builder.add_extension(names.value, critical=False)
        return builder.sign(self.key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM)


class CertificateController:
    """Approves, signs and expires CertificateSigningRequests. One key per request."""

    def __init__(self, manager: Manager, signer: CertificateSigner) -> None:
        self._api = manager.api
        self._requests = manager.informer(CertificateSigningRequest)
        self._nodes = manager.informer(Node)
        self._services = manager.informer(Service)
        self._slices = manager.informer(EndpointSlice)
        self._signer = signer
        self._clock = manager.clock
        manager.reconciler(CertificateSigningRequest, name="certificates", workers=2)(self.reconcile)

    async def reconcile(self, key: Key) -> Result | None:
        """Approve, sign or delete a request."""
        request = self._requests.get(key)
        if request is None:
            return None
        decided = {each.type for each in request.status.conditions}
        if not decided:
            await self._consider(request)
        elif "Approved" in decided and not decided & {"Denied", "Failed"} and not request.status.certificate:
            await self._sign(request)
        result = await self._forget(request, decided)
        # Another node may give up the address, or the node may be found to be away.
        is_waiting = not decided and (
            request.spec.signer_name == plan.KUBELET_SERVING or PREDECESSOR in request.metadata.annotations
        )
        is_recent = self._clock.now() - from_timestamp(request.metadata.creation_timestamp) < RECONSIDERED
        return Result(requeue_after_s=RECONSIDER_S) if is_waiting and is_recent else result

    async def _forget(self, request: CertificateSigningRequest, decided: set[str]) -> Result | None:
        age = self._clock.now() - from_timestamp(request.metadata.creation_timestamp)
        kept = KEPT_DECIDED if decided else KEPT_PENDING
        if age < kept:
            return Result(requeue_after_s=(kept - age).total_seconds() + 1)
        try:
            await self._api.certificatesigningrequests.delete(request.metadata.name, uid=request.metadata.uid)
        except (errors.NotFound, errors.Conflict):
            return None
        return None

    async def _consider(self, request: CertificateSigningRequest) -> None:
        """Approve a node's request if the requester is permitted to make it; others need manual approval."""
        spec = request.spec
        if spec.signer_name not in plan.SIGNED:
            return
        asked = plan.parse_request(spec.request)
        part = plan.required_permission(spec.signer_name, asked, spec.username, frozenset(spec.groups))
        if not part or plan.find_refusal(spec.signer_name, asked, frozenset(spec.usages), spec.username):
            return
        if part == plan.JOINING and not await self._is_vacant(asked.user, request):
            log.warning(
                "certificate request needs manual approval: the node exists",
                name=request.metadata.name,
                user=asked.user,
            )
            return
        if spec.signer_name == plan.KUBELET_SERVING:
            node = await self._read_node(asked.user)
            why = plan.find_foreign_address(asked, node, self._taken(node))
            if why:
                log.info("certificate request needs manual approval", name=request.metadata.name, why=why)
                return
        review = SubjectAccessReview()
        review.spec.user, review.spec.uid = spec.username, spec.uid
        review.spec.groups.extend(spec.groups)
        wanted = review.spec.resource_attributes
        wanted.verb, wanted.group = "create", "certificates.k8s.io"
        wanted.resource, wanted.subresource = "certificatesigningrequests", part
        if not (await auth_reviews.ask(self._api, review)).status.allowed:
            return
        message = f"{spec.username} may create certificatesigningrequests/{part}"
        try:
            await auth_reviews.decide(self._api, request, "Approved", reason="AutoApproved", message=message)
        except (errors.NotFound, errors.Conflict, errors.FailedPrecondition):
            # Another approver has decided meanwhile.
            return
        log.info("approved certificate request", name=request.metadata.name, user=asked.user)

    async def _is_vacant(self, user: str, request: CertificateSigningRequest) -> bool:
        """Return whether a node is new, or is not ready and the requester has its earlier key."""
        if (node := await self._read_node(user)) is None:
            return True
        # An old disk or clone must not take over from the machine that works.
        if (ready := condition(node, "Ready")) is not None and ready.status == "True":
            return False
        authority = x509.load_pem_x509_certificate(self._signer.path.read_bytes())
        return plan.is_successor(request.spec.request, request.metadata.annotations.get(PREDECESSOR, ""), authority)

    async def _read_node(self, user: str) -> Node | None:
        """Read the node of a user from the apiserver, because the informer may not have a new node yet."""
        try:
            return await self._api.nodes.get(user.removeprefix(plan.NODE_PREFIX))
        except errors.NotFound:
            return None

    def _taken(self, node: Node | None) -> frozenset[str]:
        """Return the addresses that belong to other nodes, Services or the apiserver."""
        found: set[str] = set()
        for other in self._nodes.list():
            if node is None or other.metadata.name != node.metadata.name:
                found.update(each.address for each in other.status.addresses)
        for service in self._services.list():
            found.update(service.spec.cluster_ips)
        for each in self._slices.list():
            if (each.metadata.namespace, each.metadata.labels.get(SERVICE_LABEL)) == ("default", "kubernetes"):
                found.update(address for endpoint in each.endpoints for address in endpoint.addresses)
        return frozenset(found)

    async def _sign(self, request: CertificateSigningRequest) -> None:
        spec = request.spec
        if spec.signer_name not in plan.SIGNED:
            return
        done = CertificateSigningRequest()
        done.CopyFrom(request)
        asked = plan.parse_request(spec.request)
        why = plan.find_refusal(spec.signer_name, asked, frozenset(spec.usages), spec.username)
        if why:
            stamp = to_timestamp(self._clock.now(), whole_seconds=True)
            done.status.conditions.add(
                type="Failed",
                status="True",
                reason="SignerValidationFailure",
                message=why,
                last_update_time=stamp,
                last_transition_time=stamp,
            )
        else:
            done.status.certificate = self._signer.sign(spec, self._clock)
        try:
            await self._api.certificatesigningrequests.update_status(done, field_manager=MANAGER)
        except (errors.NotFound, errors.Conflict):
            return
        log.info(
            "cannot sign certificate request" if why else "signed certificate request",
            name=request.metadata.name,
            user=asked.user,
            why=why,
        )
