"""Reads the state of this machine and of its control planes, within seconds even if all of them are gone."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime

from steersman import config, errors
from steersman.client import connect
from steersman.config import ConfigError, Context
from steersman.server.tls import TLSFileError

from component_base import generations
from host import addresses, certificates, startup
from host.data_directory import location
from host.membership.store_members import CONNECT_S, read_statuses
from host.membership.store_status import StoreStatus
from host.plan.common_flags import APISERVER_PORT
from host.recovery import accidents, store_directory
from host.recovery.accidents import Observation, RecoveryError
from host.settings import MEMBER_MARKER, PKI, MachineSettings

REQUEST_S = 8.0
# For the clusters of `--patient`.
PATIENT_FACTOR = 3


def local(chosen: MachineSettings) -> Observation:
    """Return the facts that need no other machine."""
    now = datetime.now(UTC)
    agent = _agent_context(chosen)
    names = ("ca.crt", *(f"{each.name}.pem" for each in startup.identities_of(chosen) if _is_essential(each.name)))
    faults = {name: fault for name in names if (fault := certificates.find_fault(PKI / name, now))}
    successor, server = generations.read_successor(PKI)
    required = () if chosen.is_control_plane else generations.in_names([agent.server_name])
    known = (*map(_host, agent.server.split(",")), *chosen.apiservers, *chosen.members.values())
    return Observation(
        name=chosen.name,
        address=chosen.address,
        is_control_plane=chosen.is_control_plane,
        generation=generations.latest((*chosen.generations, *required)),
        lineage=chosen.generations,
        has_address=addresses.is_own(chosen.address),
        interrupted=chosen.recovery,
        invalid_certificate=next(iter(faults.values()), ""),
        needs_token=not chosen.is_control_plane and bool(faults.keys() & {"ca.crt", "nodeagent.pem"}),
        successor=(successor, _host(server)),
        servers=tuple(dict.fromkeys(known)),
    )


def _is_essential(identity: str) -> bool:
    """Return False for an identity that an earlier release did not issue. The next start does."""
    return identity in ("nodeagent", "serving", "netproxy", "dns") or (PKI / f"{identity}.pem").exists()


def observe(chosen: MachineSettings, further: Sequence[str] = ()) -> Observation:
    """Return all facts, with the answers of the known control planes and of further ones."""
    seen = local(chosen)
    servers = tuple(dict.fromkeys((*further, *seen.servers)))
    states = startup.service_manager(chosen).states()
    with ThreadPoolExecutor(1) as thread:
        stores = thread.submit(ask_stores, servers if chosen.is_control_plane else ())
        seen = replace(seen, servers=servers, apiservers=ask_apiservers(chosen, servers), stores=stores.result())
    # Without a leader, the request would only wait for its timeout.
    may_be_served = not chosen.is_control_plane or any(each.has_leader for each in seen.stores.values())
    seen = replace(seen, is_running=bool(states), is_served=may_be_served and _is_served(chosen, seen.apiservers))
    if not chosen.is_control_plane:
        return seen
    is_failing = any(each.name == "store" and each.is_failing for each in states)
    is_broken = not store_directory.has_data(chosen) or (is_failing and seen.own_store is None)
    is_stopped = not any(each.name == "store" and each.pid for each in states)
    return replace(seen, is_store_broken=is_broken, is_running=not is_stopped)


def ask_stores(servers: Sequence[str]) -> dict[str, StoreStatus]:
    """Return the members of the store that answer, by address."""
    answers = read_statuses(servers, PKI)
    # A copy of the cluster, from a backup, has the same keys.
    if own := MEMBER_MARKER.read_text() if MEMBER_MARKER.exists() else "":
        answers = {address: each for address, each in answers.items() if each.cluster == own}
    if any(each.has_leader and not each.is_learner for each in answers.values()):
        return answers
    # A learner of etcd never forgets its leader.
    return {address: replace(each, has_leader=False) for address, each in answers.items()}


def ask_apiservers(chosen: MachineSettings, servers: Iterable[str]) -> dict[str, tuple[int, ...]]:
    """Return the generations of the apiservers that answer, by address."""
    with suppress(OSError):
        with_ports = [f"{each}:{APISERVER_PORT}" for each in servers]
        answers = generations.probe(with_ports, PKI / "ca.crt", CONNECT_S, REQUEST_S * patience(chosen))
        return {_host(server): each for server, each in answers.items()}
    return {}


def describe(chosen: MachineSettings) -> str:
    """Return the accident of this machine with its command; empty if there is none."""
    if not chosen.is_complete:
        return ""
    if problem := location.find_problem():
        return problem
    location.mount_if_present()
    return accidents.describe(local(chosen)) or accidents.describe(observe(chosen))


def check_local(chosen: MachineSettings) -> None:
    """Raise RecoveryError if the services cannot work as they are. A control plane renews its certificates first."""
    if chosen.is_control_plane and not chosen.recovery:
        startup.refresh_certificates(chosen, datetime.now(UTC))
    if problem := accidents.describe(local(chosen)):
        raise RecoveryError(problem)
    if chosen.is_control_plane and chosen.is_complete and not store_directory.has_data(chosen):
        raise RecoveryError(describe(chosen))


def check_membership(chosen: MachineSettings, stores: Mapping[str, StoreStatus]) -> None:
    """Raise RecoveryError if the cluster has gone on without this control plane. `stores` have just answered."""
    seen = local(chosen)
    seen = replace(seen, apiservers=ask_apiservers(chosen, seen.servers), stores=stores)
    if problem := accidents.describe(seen):
        raise RecoveryError(problem)


def check_served(chosen: MachineSettings) -> None:
    """Raise RecoveryError if no apiserver answers because of an accident."""
    if not _is_served(chosen, local(chosen).servers) and (problem := describe(chosen)):
        raise RecoveryError(problem)


def _is_served(chosen: MachineSettings, apiservers: Iterable[str]) -> bool:
    servers = ",".join(f"{each}:{APISERVER_PORT}" for each in apiservers)
    # In a thread, because the caller may have an event loop.
    with ThreadPoolExecutor(1) as thread:
        return bool(servers) and thread.submit(asyncio.run, _answers(chosen, servers)).result()


async def _answers(chosen: MachineSettings, servers: str) -> bool:
    try:
        async with (
            asyncio.timeout(REQUEST_S * patience(chosen)),
            connect(replace(_agent_context(chosen), server=servers)) as api,
        ):
            await api.nodes.get(chosen.name)
    except errors.NotFound:
        return True
    except (errors.ApiError, TLSFileError, TimeoutError):
        return False
    return True


def _agent_context(chosen: MachineSettings) -> Context:
    """Return the node agent's configuration, in which it notes the apiservers and the generation that it has seen."""
    try:
        return config.load(PKI / "nodeagent.config")
    except ConfigError:
        return chosen.client("nodeagent")


def patience(chosen: MachineSettings) -> int:
    """Return the factor for the time in which other machines have to answer."""
    return PATIENT_FACTOR if chosen.cluster.patient else 1


def _host(server: str) -> str:
    return server.rpartition(":")[0]
