"""The lab's cloud provider: power states, addresses of load balancers, and its callers."""

from __future__ import annotations

import asyncio
import subprocess
import sys
from collections.abc import AsyncIterator
from datetime import UTC, datetime
from pathlib import Path

import pytest
from steersman import errors
from steersman._base.transport import ChannelOptions, open_channel
from steersman.cloud.v1 import (
    INSTANCE_STATE_RUNNING,
    INSTANCE_STATE_SHUT_DOWN,
    INSTANCE_STATE_UNSPECIFIED,
    CreateRouteRequest,
    GetInstanceRequest,
    GetVolumeRequest,
    NodeReference,
)
from steersman.server.tls import client_context

from controllers.cloud.provider_client import ProviderClient
from host.plan.cluster_settings import ClusterSettings
from lab import certificates, state_file
from lab.cloud.provider import VOLUME_DRIVER
from lab.layout import Lab
from lab.machines import power


@pytest.fixture
def lab(tmp_path_factory: pytest.TempPathFactory) -> Lab:
    """Files of a lab with two nodes and no processes. Its sockets need a short path."""
    made = Lab("a", 2, tmp_path_factory.mktemp("lab"))
    made.home.mkdir()
    state_file.write(made, ClusterSettings())
    certificates.ensure(made, datetime.now(UTC))
    return made


@pytest.fixture
async def provider(lab: Lab) -> AsyncIterator[Path]:
    """The provider in a process and a network namespace of its own; the path of its socket."""
    identity = lab.pki / "cloud-provider.pem"
    files = (f"--tls-cert-file={identity}", f"--tls-private-key-file={identity}", f"--client-ca-file={lab.pki}/ca.crt")
    words = (f"--lab={lab.home}", f"--socket={lab.socket(lab.control, 'cloud')}", *files)
    process = await asyncio.create_subprocess_exec("unshare", "--net", sys.executable, "-m", "lab.cloud", *words)
    try:
        yield lab.socket(lab.control, "cloud")
    finally:
        process.terminate()
        assert await process.wait() == 0


def client(lab: Lab, identity: str) -> ProviderClient:
    tls = client_context(lab.pki / "ca.crt", lab.pki / f"{identity}.pem", lab.pki / f"{identity}.pem")
    return ProviderClient(
        open_channel(f"unix:{lab.socket(lab.control, 'cloud')}", ChannelOptions(tls=tls, server_name="cloud-provider"))
    )


def reference(name: str) -> GetInstanceRequest:
    return GetInstanceRequest(node=NodeReference(name=name))


async def answering(lab: Lab) -> ProviderClient:
    """Return the cloud-controller-manager's client once the provider serves."""
    manager = client(lab, "cloud-controllers")
    for _ in range(1000):
        try:
            await manager.get_instance(reference("n1"))
            break
        except errors.Unavailable:
            await asyncio.sleep(0.01)
    return manager


@pytest.mark.root
async def test_a_machine_is_shut_down_when_its_last_process_has_ended(lab: Lab, provider: Path) -> None:
    manager = await answering(lab)
    [machine, _] = lab.nodes

    async def state() -> int:
        return (await manager.get_instance(reference("n1"))).state

    assert await state() == INSTANCE_STATE_UNSPECIFIED, "it was never started"
    with power.switched_on(machine.power_lock) as lock:
        processes = [subprocess.Popen(["cat"], stdin=subprocess.PIPE, pass_fds=[lock]) for _ in range(2)]
    for process in processes:
        assert await state() == INSTANCE_STATE_RUNNING
        process.communicate()
    assert await state() == INSTANCE_STATE_SHUT_DOWN


@pytest.mark.root
async def test_only_the_cloud_controller_manager_may_call(lab: Lab, provider: Path) -> None:
    manager = await answering(lab)
    for stranger in ("admin", "controllers", "apiserver"):
        with pytest.raises(errors.Forbidden):
            await client(lab, stranger).get_instance(reference("n1"))
    with pytest.raises(errors.NotFound, match="no node 'n3'"):
        await manager.get_instance(reference("n3"))
    for bad in ("10.244.0.1/24", "198.18.0.0/24", "--help"):
        with pytest.raises(errors.Invalid, match="destination_cidr"):
            await manager.create_route(CreateRouteRequest(node=NodeReference(name="n1"), destination_cidr=bad))


@pytest.mark.root
async def test_volumes_are_in_the_zone_of_the_lab(lab: Lab, provider: Path) -> None:
    manager = await answering(lab)
    (lab.volumes / "data").mkdir(parents=True)
    location = await manager.get_volume(GetVolumeRequest(driver=VOLUME_DRIVER, volume_handle="data"))
    machine = await manager.get_instance(reference("n1"))
    assert (location.zone, location.region) == (machine.zone, machine.region)
    for driver, handle in (("disks", "data"), (VOLUME_DRIVER, "none"), (VOLUME_DRIVER, ".."), (VOLUME_DRIVER, "")):
        with pytest.raises(errors.NotFound):
            await manager.get_volume(GetVolumeRequest(driver=driver, volume_handle=handle))
