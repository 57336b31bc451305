"""Certificates: records who requests one, and checks who approves, signs, and publishes trust anchors."""

from __future__ import annotations

from datetime import timedelta
from typing import TYPE_CHECKING, Any

from steersman.clock import Clock, from_timestamp
from steersman.rules.validation.signers import ISSUED
from typing_extensions import override

from apiserver import errors
from apiserver.admission.plugin import CREATE, DELETE, STATUS, AdmissionPlugin, WriteAttributes
from apiserver.authn.user import MASTERS, User
from apiserver.authz.attributes import Attributes
from apiserver.authz.authorizer import Authorizer

if TYPE_CHECKING:
    from steersman.certificates.v1 import CertificateSigningRequest, PodCertificateRequest

GROUP = "certificates.k8s.io"
CLIENT_SIGNER = "kubernetes.io/kube-apiserver-client"
# Distance of the begin of a pod's certificate from now, so that signers can hand out neither old nor future ones.
SKEW_MAX = timedelta(minutes=5)


class CertificateRequests(AdmissionPlugin):
    """Sets the requester of new requests. Only users with the verb "sign" on the signer can write a certificate."""

    resources = ("certificatesigningrequests.certificates.k8s.io",)

    def __init__(self, authorizer: Authorizer) -> None:
        self._authorizer = authorizer

    @override
    async def admit(self, write: WriteAttributes[CertificateSigningRequest]) -> None:
        spec = write.obj.spec
        if write.operation == CREATE:
            spec.username, spec.uid = write.user.name, write.user.uid
            del spec.groups[:]
            spec.groups.extend(write.user.groups)
            spec.extra.clear()
            for name, values in write.user.extra:
                spec.extra.get_or_create(name).items.extend(values)
            if spec.signer_name == CLIENT_SIGNER and MASTERS in _organizations(spec.request):
                raise errors.Forbidden(
                    write.user.name,
                    "create",
                    "certificatesigningrequests",
                    f"certificates for the group {MASTERS} cannot be requested",
                )
        elif write.operation == STATUS and write.old is not None and write.obj.status != write.old.status:
            check_signer(self._authorizer, write.user, "sign", spec.signer_name)


class PodCertificates(AdmissionPlugin):
    """Only users with the verb "sign" on the signer answer requests of pods, and with "attest" write its anchors."""

    resources = ("clustertrustbundles.certificates.k8s.io", "podcertificaterequests.certificates.k8s.io")

    def __init__(self, authorizer: Authorizer, clock: Clock) -> None:
        self._authorizer = authorizer
        self._clock = clock

    @override
    async def admit(self, write: WriteAttributes[Any]) -> None:
        if write.kind.kind == "ClusterTrustBundle" and write.operation != DELETE and write.obj.spec.signer_name:
            check_signer(self._authorizer, write.user, "attest", write.obj.spec.signer_name)
        if write.kind.kind != "PodCertificateRequest" or write.operation != STATUS or write.old is None:
            return
        if write.obj.status == write.old.status:
            return
        check_signer(self._authorizer, write.user, "sign", write.old.spec.signer_name)
        self._check_begin(write.obj)

    def _check_begin(self, request: PodCertificateRequest) -> None:
        if not any(condition.type == ISSUED for condition in request.status.conditions):
            return
        if abs(from_timestamp(request.status.not_before) - self._clock.now()) > SKEW_MAX:
            raise errors.BadRequest("status.notBefore", "must be within 5 minutes of the apiserver's time")


def check_signer(authorizer: Authorizer, user: User, verb: str, signer: str) -> None:
    """Check that a user has a verb, "approve", "sign" or "attest", on a signer or on all signers of its domain.

    Raises:
        Forbidden: the user has not.
    """
    all_of_domain = f"{signer.partition('/')[0]}/*"
    for name in (signer, all_of_domain):
        if authorizer.decide(user, Attributes(verb, "signers", GROUP, name=name)) is not None:
            return
    raise errors.Forbidden(user.name, verb, f"signers.{GROUP} {signer!r}", "no rule allows it")


def _organizations(pem: bytes) -> list[str]:
    from cryptography import x509
    from cryptography.x509.oid import NameOID

    try:
        subject = x509.load_pem_x509_csr(pem).subject
    except ValueError:
        return []
    return [str(each.value) for each in subject.get_attributes_for_oid(NameOID.ORGANIZATION_NAME)]
