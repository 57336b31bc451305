"""Rules for certificate requests: their contents, and which ones are approved automatically."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.x509.oid import NameOID
from steersman.rules.nodes.reserved_names import is_reserved

if TYPE_CHECKING:
    from steersman.core.v1 import Node

KUBELET_CLIENT = "kubernetes.io/kube-apiserver-client-kubelet"
KUBELET_SERVING = "kubernetes.io/kubelet-serving"
API_CLIENT = "kubernetes.io/kube-apiserver-client"
SIGNED = (KUBELET_CLIENT, KUBELET_SERVING, API_CLIENT)
NODE_PREFIX, NODES, MASTERS = "system:node:", "system:nodes", "system:masters"

# Permission to request the identity of a node that does not exist yet, for machines that join.
JOINING = "nodeclient"

# Identities of the services beside the node agent, by common name with their groups. Every node has them.
NODE_SERVICES = {"system:kube-proxy": ("system:node-proxier",), "system:kube-dns": ()}

_CLIENT = frozenset({"client auth", "digital signature", "key encipherment"})
_SERVING = frozenset({"server auth", "digital signature", "key encipherment"})


@dataclass(frozen=True)
class RequestedIdentity:
    """The requested identity.

    Attributes:
        user: common name.
        groups: organizations.
        hosts: DNS names.
        addresses: IP addresses, as text.
        others: True if it contains other names, such as mail addresses or URIs.
    """

    user: str
    groups: tuple[str, ...]
    hosts: tuple[str, ...]
    addresses: tuple[str, ...]
    others: bool


def parse_request(pem: bytes) -> RequestedIdentity:
    """Parse a PKCS #10 request.

    Raises:
        ValueError: the request is invalid.
    """
    request = x509.load_pem_x509_csr(pem)
    names = [str(each.value) for each in request.subject.get_attributes_for_oid(NameOID.COMMON_NAME)]
    groups = [str(each.value) for each in request.subject.get_attributes_for_oid(NameOID.ORGANIZATION_NAME)]
    hosts: list[str] = []
    addresses: list[str] = []
    others = False
    try:
        alternatives = list(request.extensions.get_extension_for_class(x509.SubjectAlternativeName).value)
    except x509.ExtensionNotFound:
        alternatives = []
    for each in alternatives:
        if isinstance(each, x509.DNSName):
            hosts.append(each.value)
        elif isinstance(each, x509.IPAddress):
            addresses.append(str(each.value))
        else:
            others = True
    return RequestedIdentity(names[0] if names else "", tuple(groups), tuple(hosts), tuple(addresses), others)


def find_refusal(signer: str, asked: RequestedIdentity, usages: frozenset[str], requester: str) -> str:
    """Return the reason why a signer rejects even an approved request; empty if it accepts it.

    Args:
        signer: name of the signer.
        asked: the requested identity.
        usages: the requested key usages.
        requester: user who created the request.
    """
    if signer == API_CLIENT:
        if MASTERS in asked.groups:
            return f"certificates for the group {MASTERS} are not issued"
        if is_reserved(asked.user):
            return f"the name {asked.user!r} belongs to the control plane"
        return "" if usages <= _CLIENT and "client auth" in usages else "it must be for client auth only"
    if asked.groups != (NODES,):
        return f"its organization must be {NODES} alone"
    if not asked.user.startswith(NODE_PREFIX) or asked.user == NODE_PREFIX:
        return f"its common name must begin with {NODE_PREFIX}"
    if is_reserved(asked.user.removeprefix(NODE_PREFIX)):
        return f"the name {asked.user.removeprefix(NODE_PREFIX)!r} belongs to the control plane"
    if asked.others:
        return "it names more than hosts and addresses"
    if signer == KUBELET_CLIENT:
        if asked.hosts or asked.addresses:
            return "a client's certificate names no hosts"
        return "" if usages <= _CLIENT and "client auth" in usages else "it must be for client auth only"
    if not asked.hosts and not asked.addresses:
        return "a server's certificate names the hosts or addresses that it serves at"
    if asked.user != requester:
        return "a node asks for a server's certificate only for itself"
    return "" if usages <= _SERVING and "server auth" in usages else "it must be for server auth only"


def required_permission(signer: str, asked: RequestedIdentity, requester: str, groups: frozenset[str]) -> str:
    """Return the subresource that a requester must be allowed to create for automatic approval.

    Empty: such requests are not approved automatically. `groups` are those of the requester.
    """
    if signer == API_CLIENT:
        if NODES in groups and NODE_SERVICES.get(asked.user) == asked.groups:
            return "nodeservice"
        # Components may renew their certificates with the same identity.
        return "selfclient" if asked.user == requester and groups.issuperset(asked.groups) else ""
    if signer == KUBELET_CLIENT:
        return "selfnodeclient" if asked.user == requester else JOINING
    return "selfnodeserver" if signer == KUBELET_SERVING else ""


def is_successor(request_pem: bytes, predecessor_pem: str, authority: x509.Certificate) -> bool:
    """Return whether a requester holds the key of a certificate that the CA has issued for the same subject."""
    request = x509.load_pem_x509_csr(request_pem)
    try:
        predecessor = x509.load_pem_x509_certificate(predecessor_pem.encode())
        predecessor.verify_directly_issued_by(authority)
    except (ValueError, TypeError, InvalidSignature):
        return False
    is_same = (request.subject, request.public_key()) == (predecessor.subject, predecessor.public_key())
    return is_same and request.is_signature_valid


def find_foreign_address(asked: RequestedIdentity, node: Node | None, taken: frozenset[str]) -> str:
    """Return the reason why a node may not use the addresses in its request; empty if it may.

    Args:
        asked: the requested identity.
        node: the Node object. Nodes write their own addresses, so these are not trusted alone.
        taken: addresses of other nodes, of Services and of the apiserver.
    """
    if node is None:
        return "there is no such node"
    name = node.metadata.name
    for host in asked.hosts:
        if host != name:
            return f"{host!r} is not the node's name"
    known = {each.address for each in node.status.addresses}
    for address in asked.addresses:
        if address not in known:
            return f"{address!r} is none of the node's addresses"
        if address in taken:
            return f"{address!r} belongs to another node, a Service or the apiserver"
    return ""
