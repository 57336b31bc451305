"""The identities of a node, which the cluster signs: when it joins, after they have expired, and for a new address."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Awaitable
from contextlib import asynccontextmanager
from datetime import UTC, datetime
from pathlib import Path

from cryptography import x509
from cryptography.x509.oid import NameOID
from steersman import errors
from steersman.client import Api, connect
from steersman.core.v1 import Node
from steersman.server.pki import alternative_names, write_private

from component_base.certificates.certificate_manager import API_CLIENT, KUBELET_CLIENT, KUBELET_SERVING
from component_base.certificates.certificate_requests import RequestRefusedError, request_identity, request_successor
from host import certificates
from host.membership import discovery
from host.membership.join_token import JoinToken
from host.settings import PKI, MachineSettings
from host.startup import StartFailed

# For each certificate. The work is that of another machine, whose progress cannot be seen here.
SIGNING_S = 60.0
PATIENT_SIGNING_S = 300.0


async def request(chosen: MachineSettings, token: JoinToken | None) -> None:
    """Request the identities that are missing or invalid: the agent's with the token, and the others as the node."""
    node = subject(f"system:node:{chosen.name}", "system:nodes")
    agent = PKI / "nodeagent.pem"
    limit_s = PATIENT_SIGNING_S if chosen.cluster.patient else SIGNING_S

    async def save(file: Path, signed: Awaitable[bytes], further_s: float = 0.0) -> None:
        async with _signing(limit_s + further_s), asyncio.timeout(limit_s + further_s):
            write_private(file, await signed)

    if token is not None and _is_invalid(agent):
        async with discovery.connect(chosen.servers, (PKI / "ca.crt").read_bytes(), token) as api:
            if certificates.has_hosts(agent, ()):
                # A cluster that was off too has to notice first that the node is not ready.
                await save(agent, request_successor(api, agent.read_bytes()), chosen.cluster.timers.lease_grace_s)
            else:
                await save(agent, request_identity(api, KUBELET_CLIENT, node))
    async with connect(chosen.client("nodeagent")) as api:
        await _ensure_node(api, chosen)
        hosts = [chosen.name, chosen.address]
        if _is_invalid(serving := PKI / "serving.pem") or not certificates.has_hosts(serving, hosts):
            await save(serving, request_identity(api, KUBELET_SERVING, node, alternative_names(hosts)))
        for name, service, groups in (
            ("netproxy", "system:kube-proxy", ["system:node-proxier"]),
            ("dns", "system:kube-dns", []),
        ):
            if _is_invalid(file := PKI / f"{name}.pem"):
                await save(file, request_identity(api, API_CLIENT, subject(service, *groups)))


def _is_invalid(identity: Path) -> bool:
    return bool(certificates.find_fault(identity, datetime.now(UTC)))


@asynccontextmanager
async def _signing(limit_s: float = SIGNING_S) -> AsyncIterator[None]:
    """Say what to do when the cluster refuses a request, or does not sign it in time."""
    try:
        yield
    except RequestRefusedError as error:
        raise StartFailed(f"the cluster refused a certificate: {error}") from error
    except TimeoutError as error:
        raise StartFailed(
            f"the cluster did not sign a certificate of this machine within {limit_s:g} s; on a control plane, "
            "steer get csr shows the request, and steer status whether the controllers run. If steer get nodes -o wide "
            "shows its address for another node, repair or delete that one. Then repeat the command"
        ) from error


def subject(user: str, *groups: str) -> x509.Name:
    """Return the subject of a user's certificate."""
    attributes = [x509.NameAttribute(NameOID.ORGANIZATION_NAME, group) for group in groups]
    return x509.Name([*attributes, x509.NameAttribute(NameOID.COMMON_NAME, user)])


async def _ensure_node(api: Api, chosen: MachineSettings) -> None:
    """Create the node with its address, which its server's certificate is signed for. The agent completes it."""
    node = Node()
    node.metadata.name = chosen.name
    try:
        node = await api.nodes.create(node)
    except errors.AlreadyExists:
        node = await api.nodes.get(chosen.name)
    if chosen.address in [each.address for each in node.status.addresses]:
        return

    def set_address(current: Node) -> None:
        # Another machine may have the former address now, and needs a certificate for it.
        del current.status.addresses[:]
        current.status.addresses.add(type="InternalIP", address=chosen.address)

    await api.nodes.modify(chosen.name, set_address, status=True)
