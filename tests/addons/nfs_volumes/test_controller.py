"""Requests that the driver for NFS volumes refuses before it mounts anything."""

from __future__ import annotations

import asyncio
import socket
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import csi
import pytest
from steersman.errors import Conflict, FailedPrecondition, Invalid
from steersman.rules.volumes.nfs_volumes import Export

from addons.nfs_volumes.controller import Controller
from addons.nfs_volumes.directories import Directories
from addons.nfs_volumes.volume import from_id, from_request
from tests.support.local_volumes import BLOCK, mounted

PARAMETERS = {"server": "127.0.0.1", "share": "/srv"}
ESCAPES = ["", ".", "..", "../a", "a/..", "/etc", "a\0", "a\n", "-rf", "x" * 129]


@pytest.fixture
def threads() -> Iterator[ThreadPoolExecutor]:
    with ThreadPoolExecutor(1) as made:
        yield made


@pytest.fixture
def controller(tmp_path: Path, threads: ThreadPoolExecutor) -> Controller:
    return Controller(Directories(tmp_path), threads, "n1")


@pytest.fixture
def port() -> Iterator[int]:
    """A port that refuses connections."""
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        yield bound.getsockname()[1]


def request(port: int, name: str = "pvc-1", **parameters: str) -> csi.CreateVolumeRequest:
    capability = mounted("", f"port={port}", "noatime")
    return csi.CreateVolumeRequest(name=name, parameters=PARAMETERS | parameters, volume_capabilities=[capability])


@pytest.mark.parametrize(
    ("parameters", "said"),
    [
        ({"server": ""}, "parameter server is missing"),
        ({"share": ""}, "parameter share is missing"),
        ({"server": "127.0.0.1:/srv"}, "is not a host name"),
        ({"share": "srv"}, "is not an absolute path"),
        ({"share": "/srv/../etc"}, "is not an absolute path"),
        ({"share": "/srv#home"}, "is not an absolute path"),
        ({"path": "/srv"}, "'path' is not one of server, share"),
        ({"mountPermissions": "rwx"}, "is not an octal mode"),
    ],
)
async def test_invalid_parameters_are_named_with_the_remedy(
    controller: Controller, port: int, parameters: dict[str, str], said: str
) -> None:
    with pytest.raises(Invalid, match=f"{said}.*create the storage class again"):
        await controller.create_volume(request(port, **parameters))


async def test_block_devices_and_clones_are_refused(controller: Controller, port: int) -> None:
    block, clone = request(port), request(port)
    block.volume_capabilities.append(BLOCK)
    clone.volume_content_source.volume.volume_id = "other"
    with pytest.raises(Invalid, match="use volumeMode Filesystem"):
        await controller.create_volume(block)
    with pytest.raises(Invalid, match="without dataSource"):
        await controller.create_volume(clone)


@pytest.mark.parametrize("name", ESCAPES)
async def test_a_directory_name_cannot_leave_the_export(controller: Controller, port: int, name: str) -> None:
    with pytest.raises(Invalid, match="is not a directory name"):
        await controller.create_volume(request(port, name))
    # It would fail if it went as far as the server.
    await controller.delete_volume(csi.DeleteVolumeRequest(volume_id=f"127.0.0.1#/srv#{name}#port={port}"))


async def test_an_unreachable_server_is_named_with_the_remedy(controller: Controller, port: int) -> None:
    said = f"node n1: cannot reach NFS server 127.0.0.1 at port {port}: .*refused; check the parameter server"
    with pytest.raises(FailedPrecondition, match=said):
        await controller.create_volume(request(port))
    with pytest.raises(FailedPrecondition, match=said):
        await controller.delete_volume(csi.DeleteVolumeRequest(volume_id=from_request(request(port)).id))


async def test_a_retry_does_not_start_beside_the_work_of_a_cancelled_call(
    controller: Controller, threads: ThreadPoolExecutor, port: int
) -> None:
    released = threading.Event()
    threads.submit(released.wait)
    try:
        with pytest.raises(TimeoutError):
            async with asyncio.timeout(0):
                await controller.create_volume(request(port))
        with pytest.raises(Conflict, match="still working on pvc-1"):
            async with asyncio.timeout(0):
                await controller.create_volume(request(port))
    finally:
        released.set()


def test_the_id_has_everything_that_a_deletion_needs() -> None:
    volume = from_request(request(2050, server="fd00::1", share="/a b"))
    assert from_id(volume.id) == volume
    assert (volume.export, volume.options) == (Export.parse("[fd00::1]:/a b"), ("port=2050", "noatime"))
