"""`steer join`: makes this computer a further machine of a cluster, as a node or also as a control plane."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import TypeVar

import steersman
from cryptography import x509
from steersman import errors
from steersman._client import versions
from steersman.certificates.v1.certificate_signing_request_pb2 import CertificateSigningRequest
from steersman.client import Api, connect
from steersman.clock import from_timestamp
from steersman.server.pki import new_key, signing_request, write_private

from component_base import generations, registries
from component_base.certificates.certificate_manager import API_CLIENT
from host import self_hosting, settings, startup
from host.addons import cluster as addons
from host.errors import ClusterError
from host.membership import discovery, node_identities, shared_keys, shared_registries, shared_settings
from host.membership.join_token import JoinToken, point
from host.membership.store_members import StoreMembers
from host.plan.cluster_settings import ClusterSettings
from host.progress import Progress
from host.recovery import volumes
from host.settings import PKI, REGISTRIES, MachineSettings

T = TypeVar("T")

ATTEMPTS_MAX = 4
# Certificates are valid from some minutes earlier than now, and users compare the times of events.
CLOCK_SKEW_S = 30.0


class JoinRefused(ClusterError):
    """This machine cannot join; the message says why and what to do. Nothing has been changed."""


def is_of_own_cluster(token: JoinToken) -> bool:
    """Return False if this machine has the CA of another cluster than the token's."""
    try:
        return point(x509.load_pem_x509_certificate((PKI / "ca.crt").read_bytes())) == token.authority
    except (FileNotFoundError, ValueError):
        return True


def check_repetition(known: MachineSettings, token: JoinToken) -> None:
    """Check that a machine which began earlier goes on in the same way.

    Args:
        known: its settings.
        token: the join token.

    Raises:
        JoinRefused: it began another way.
    """
    anew = "or run steer reset first"
    if known.is_control_plane and not known.is_joining:
        raise JoinRefused(f"this machine has an unfinished steer init; repeat it, {anew}")
    if not is_of_own_cluster(token):
        raise JoinRefused(f"this machine has an unfinished join of a different cluster; use its token, {anew}")
    if token.encryption is None and (PKI / "ca.key").exists():
        raise JoinRefused(
            f"this machine has an unfinished join as a control plane; use a token for control planes, {anew}"
        )


@dataclass(frozen=True)
class Invitation:
    """The cluster's answers to a machine that joins, before anything is changed.

    Attributes:
        authority: certificate of the CA, as PEM.
        cluster: settings of the cluster.
        keys: the keys of the control planes by file name; empty for a node.
        registries: the configuration of registries, for a node without the credentials; empty: there is none.
        addons: names of the enabled addons.
    """

    authority: bytes
    cluster: ClusterSettings
    keys: dict[str, bytes]
    registries: str
    addons: Sequence[str] = ()


async def inquire(servers: str, token: JoinToken, name: str, now: datetime, *, is_known: bool) -> Invitation:
    """Ask the cluster for all that is needed, and check that this machine may join.

    Args:
        servers: addresses of apiservers, "host:port", separated by commas.
        token: the join token.
        name: name of the new node.
        now: the current time.
        is_known: whether this machine began to join earlier, so that its node may exist.

    Raises:
        JoinRefused: it may not.
        WrongCluster: the token's cluster does not answer.
        KeysUnavailable: the keys for a control plane are gone.
        RegistriesError: this machine cannot use the cluster's configuration of registries.
        ApiError: the cluster refused the token.
    """
    began_s = time.monotonic()

    def clock() -> datetime:
        return now + timedelta(seconds=time.monotonic() - began_s)

    return await with_retries(lambda: _inquire(servers, token, name, clock, is_known=is_known))


async def with_retries(calls: Callable[[], Awaitable[T]]) -> T:
    """Repeat idempotent calls that an apiserver on a slow machine did not answer in time."""
    for _ in range(ATTEMPTS_MAX - 1):
        with suppress(errors.DeadlineExceeded):
            return await calls()
    return await calls()


async def _inquire(
    servers: str, token: JoinToken, name: str, clock: Callable[[], datetime], *, is_known: bool
) -> Invitation:
    authority = await discovery.find_authority(servers, token, clock())
    async with discovery.connect(servers, authority, token) as api:
        server = (await versions.of_server(api)).version
        if not versions.are_compatible(server, steersman.__version__):
            raise JoinRefused(
                f"the cluster has version {server}, and this machine {steersman.__version__}: "
                "minor versions may differ by one; install another version here, or upgrade the cluster first"
            )
        await _check_clock(api, clock)
        if not is_known and await _node_exists(api, name):
            raise JoinRefused(
                f"a node named {name!r} already exists; choose another name with --name, "
                f"or delete the old one first: steer delete node {name}"
            )
        published = await api.configmaps.get(shared_settings.NAME, namespace=shared_settings.NAMESPACE)
        cluster = shared_settings.parse(published)
        keys = await shared_keys.download(api, token.encryption) if token.encryption else {}
        shared = await shared_registries.read(api, shared_registries.SETTINGS)
        if shared and keys:
            shared = await shared_registries.with_credentials(api, shared)
    if not REGISTRIES.exists():
        registries.parse_with_files(shared, "registries.yaml of the cluster")
    return Invitation(authority, cluster, keys, shared, addons.names_in(published))


async def _node_exists(api: Api, name: str) -> bool:
    try:
        await api.nodes.get(name)
    except errors.NotFound:
        return False
    return True


async def _check_clock(api: Api, clock: Callable[[], datetime]) -> None:
    """Compare the clocks, by the creation time of an object that is not created."""
    trial = CertificateSigningRequest()
    trial.metadata.generate_name = "clock-"
    trial.spec.signer_name = API_CLIENT
    trial.spec.request = signing_request(node_identities.subject("clock"), new_key())
    trial.spec.usages.append("client auth")
    sent = clock()
    made = await api.certificatesigningrequests.create(trial, dry_run=True)
    theirs = from_timestamp(made.metadata.creation_timestamp)
    # The time that the call takes is no difference of the clocks.
    ahead_s = (min(max(theirs, sent), clock()) - theirs).total_seconds()
    if abs(ahead_s) > CLOCK_SKEW_S:
        raise JoinRefused(
            f"the clock of this machine is {abs(ahead_s):.0f} s {'ahead of' if ahead_s > 0 else 'behind'} that of the "
            "cluster; install systemd-timesyncd or chrony, and try again"
        )


def join(
    chosen: MachineSettings,
    invitation: Invitation,
    token: JoinToken,
    progress: Progress,
    runner: asyncio.Runner,
    now: datetime,
) -> None:
    """Make this computer a machine of the cluster. Idempotent, also after a failure at any point.

    Raises:
        StartFailed: the machine did not become ready in time.
        CommandFailed: a program failed.
        ApiError: the cluster refused a request.
    """
    chosen = replace(chosen, cluster=invitation.cluster)
    has_kept_volumes = volumes.exist()
    settings.write(chosen)
    PKI.mkdir(mode=0o700, parents=True, exist_ok=True)
    write_private(PKI / "ca.crt", invitation.authority)
    presented = generations.probe(chosen.servers.split(","), PKI / "ca.crt", discovery.CONNECT_S, discovery.HANDSHAKE_S)
    chosen = replace(chosen, generations=max(presented.values(), key=generations.latest, default=()))
    if invitation.keys:
        _install_keys(chosen, invitation, now)
        chosen = join_store(chosen, progress)
    else:
        _obtain_identities(chosen, invitation, token, progress, runner)
    startup.start(chosen, progress, runner)
    if chosen.is_control_plane:
        _obtain_vote(chosen, progress)
    startup.wait_for_node(chosen, progress, runner)
    if has_kept_volumes:
        runner.run(volumes.adopt_here(chosen))
    self_hosting.pivot(chosen, progress, runner)
    settings.write(replace(chosen, is_complete=True))


def _obtain_identities(
    chosen: MachineSettings, invitation: Invitation, token: JoinToken, progress: Progress, runner: asyncio.Runner
) -> None:
    """Let the cluster sign the identities of a node, and read the credentials of registries with them."""
    with progress.step("certificates"):
        runner.run(with_retries(lambda: node_identities.request(chosen, token)))
    if invitation.registries and not REGISTRIES.exists():
        runner.run(with_retries(lambda: _write_registries(chosen, invitation.registries)))


def _install_keys(chosen: MachineSettings, invitation: Invitation, now: datetime) -> None:
    """Write the secrets that control planes share, and issue this machine's identities with them."""
    if invitation.registries and not REGISTRIES.exists():
        write_private(REGISTRIES, invitation.registries.encode())
    for name, content in invitation.keys.items():
        write_private(PKI / name, content)
    startup.issue_certificates(chosen, now)


def join_store(chosen: MachineSettings, progress: Progress) -> MachineSettings:
    """Add this machine to the store as a learner; return its settings with all members."""
    members = StoreMembers(chosen.apiservers, PKI)
    with progress.step("joining the store"):
        members.add(chosen.address, has_one_learner=chosen.cluster.etcd)
        # Learners last: the apiserver asks the first, and learners refuse requests.
        started = sorted((each for each in members.all() if each.name), key=lambda each: each.is_learner)
    known = {member.name: member.address for member in started}
    others = tuple(address for address in known.values() if address != chosen.address)
    return replace(chosen, members={**known, chosen.name: chosen.address}, apiservers=others, is_joining=True)


def _obtain_vote(chosen: MachineSettings, progress: Progress) -> None:
    members = StoreMembers(chosen.apiservers, PKI)
    with progress.step("votes in the store"):
        members.wait_for(chosen.address)
        members.promote()


async def _write_registries(chosen: MachineSettings, published: str) -> None:
    """Write the cluster's configuration of registries with its credentials, which a machine gets as a node."""
    async with connect(chosen.client("nodeagent")) as api:
        write_private(REGISTRIES, (await shared_registries.with_credentials(api, published)).encode())
