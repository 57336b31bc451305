"""Volumes move between two real drivers, and the source is never harmed."""

from __future__ import annotations

import os
import secrets
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import csi
import grpc
import pytest
from steersman import errors
from steersman.client import Api
from steersman.core.v1 import PersistentVolume, Pod
from steersman.rules.volumes import volume_moves as moves
from steersman.rules.volumes.persistent_volumes import UNDO_OF

from controllers.csi.client import CSIClient
from tests.controllers.persistent_volume.objects import claim
from tests.support.controllers.local_nodes import bound_volume, new_volume, staged
from tests.support.eventually import eventually
from tests.support.local_volumes import BLOCK, MIB, Driver

pytestmark = pytest.mark.root

Drivers = tuple[Driver, Driver]


async def cordon(api: Api, *, is_cordoned: bool = True) -> None:
    await api.nodes.modify("n1", lambda node: setattr(node.spec, "unschedulable", is_cordoned))


async def request(api: Api, *volumes: PersistentVolume) -> None:
    await cordon(api)
    move = moves.Move(secrets.token_hex(4), "n1", "n2", tuple(each.metadata.name for each in volumes))
    for name in move.volumes:
        await api.persistentvolumes.modify(
            name, lambda found: found.metadata.annotations.update({moves.REQUEST: move.encode()})
        )


async def run_pod(api: Api, *claims: str) -> None:
    """Create the object of a pod on n1. The test stages its volumes."""
    pod = Pod(metadata={"name": "user"}, spec={"node_name": "n1", "containers": [{"name": "main", "image": "any"}]})
    for name in claims:
        pod.spec.volumes.add(name=name).volume_source.persistent_volume_claim.claim_name = name
    await eventually(lambda: api.serviceaccounts.list(namespace="default"))
    await api.pods.create(pod)


async def reaches(api: Api, volume: PersistentVolume, phase: str, message: str = "") -> None:
    async def has_phase() -> bool:
        status = moves.status_of(await api.persistentvolumes.get(volume.metadata.name))
        return status is not None and status.phase == phase and message in status.message

    await eventually(has_phase, 30)


async def ended(api: Api, volume: PersistentVolume) -> PersistentVolume:
    async def read() -> PersistentVolume | None:
        found = await api.persistentvolumes.get(volume.metadata.name)
        return found if moves.move_of(found) is None else None

    found: PersistentVolume = await eventually(read, 30)
    return found


def image_of(driver: Driver, volume: PersistentVolume) -> Path:
    return driver.image(volume.spec.persistent_volume_source.csi.volume_handle)


def leftovers(drivers: Drivers) -> list[Path]:
    return [path for each in drivers for part in ("incoming", "outgoing") for path in each.root.glob(f"pool/{part}/*")]


async def test_the_volumes_of_a_pod_move_with_what_it_wrote_last(local_api: Api, drivers: Drivers) -> None:
    api, (source, target) = local_api, drivers
    data, logs = await new_volume(api, "data", "n1"), await new_volume(api, "logs", "n1")
    await run_pod(api, "data", "logs")
    with staged(source, data) as folder:
        (folder / "deleted").write_bytes(os.urandom(3 * MIB))
        await request(api, data, logs)
        await reaches(api, logs, moves.SYNCED)
        assert image_of(source, data).exists() and not image_of(target, logs).exists()
        (folder / "deleted").unlink()
        (folder / "last").write_text("words")
        size = csi.CapacityRange(required_bytes=40 * MIB)
        handle = logs.spec.persistent_volume_source.csi.volume_handle
        source.call("Controller", "ControllerExpandVolume", volume_id=handle, capacity_range=size)
    originals = [image_of(source, each).read_bytes() for each in (data, logs)]
    await api.pods.delete("user", grace_period_s=0)
    assert [moves.node_of(await ended(api, each)) for each in (data, logs)] == ["n2", "n2"]
    assert [image_of(target, each).read_bytes() for each in (data, logs)] == originals
    with staged(target, data) as folder:
        assert (folder / "last").read_text() == "words"
    assert (await bound_volume(api, "data")).spec.claim_ref.uid == data.spec.claim_ref.uid
    assert not leftovers(drivers) and not source.call("Controller", "ListVolumes").entries

    # The old copy is kept, under the UID of the volume and its node.
    wanted = claim("old", storage_class="local", size="20Mi")
    wanted.metadata.annotations[UNDO_OF] = f"{data.metadata.uid}/n1"
    await api.persistentvolumeclaims.create(wanted)
    assert image_of(source, await bound_volume(api, "old")).read_bytes() == originals[0]


async def test_uncordon_cancels_a_move_and_unseals_its_volumes(local_api: Api, drivers: Drivers) -> None:
    api, source = local_api, drivers[0]
    sealed, busy = await new_volume(api, "a", "n1"), await new_volume(api, "b", "n1")
    with staged(source, busy):
        await request(api, sealed, busy)
        await eventually(lambda: list(drivers[1].root.glob("pool/incoming/*/progress")))
        with pytest.raises(grpc.RpcError, match="is being moved"), staged(source, sealed):
            pass
        await cordon(api, is_cordoned=False)
    found = await ended(api, sealed)
    assert (moves.node_of(found), found.metadata.annotations[moves.FAILURE]) == ("n1", "node n1 is not cordoned")
    await ended(api, busy)
    with staged(source, sealed):
        assert not leftovers(drivers)


@contextmanager
def full(driver: Driver) -> Iterator[None]:
    free = driver.call("Controller", "GetCapacity").available_capacity
    made = driver.create("filler", free // MIB, BLOCK)
    yield
    driver.call("Controller", "DeleteVolume", volume_id=made.volume_id)


@pytest.mark.parametrize("side", [0, 1], ids=["source", "target"])
async def test_a_move_without_space_fails_and_can_be_repeated(local_api: Api, drivers: Drivers, side: int) -> None:
    api, volume = local_api, await new_volume(local_api, "data", "n1")
    with staged(drivers[0], volume) as folder:
        (folder / "file").write_bytes(os.urandom(2 * MIB))
    await run_pod(api, "data")
    with full(drivers[side]):
        await request(api, volume)
        found = await ended(api, volume)
    assert f"node {drivers[side].node} has " in found.metadata.annotations[moves.FAILURE]
    assert moves.node_of(found) == "n1" and not leftovers(drivers)
    await api.pods.delete("user", grace_period_s=0)
    await request(api, volume)
    assert moves.node_of(await ended(api, volume)) == "n2"


async def test_a_claim_that_is_deleted_during_its_move_is_kept_on_the_source(local_api: Api, drivers: Drivers) -> None:
    api, volume = local_api, await new_volume(local_api, "data", "n1")
    with staged(drivers[0], volume):
        await request(api, volume)
        await reaches(api, volume, moves.COPYING)
        await api.persistentvolumeclaims.delete("data")

        async def is_released() -> bool:
            return (await api.persistentvolumes.get(volume.metadata.name)).status.phase == "Released"

        await eventually(is_released)
    await eventually(lambda: list(drivers[0].root.glob("pool/deleted/*")), 30)
    assert not leftovers(drivers) and not image_of(drivers[1], volume).exists()


async def test_every_call_may_lose_its_response(
    local_api: Api, drivers: Drivers, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The controller starts over after each, as its successor does after a kill."""
    api, volume = local_api, await new_volume(local_api, "data", "n1")
    original, call, lost = image_of(drivers[0], volume).read_bytes(), CSIClient.call, set()

    async def lose_once(client, node, method, sent, response):
        answer = await call(client, node, method, sent, response)
        if method.startswith(("Volume", "Deleted")) and method not in lost:
            lost.add(method)
            raise errors.Unavailable("the response was lost")
        return answer

    monkeypatch.setattr(CSIClient, "call", lose_once)
    await request(api, volume)
    assert moves.node_of(await ended(api, volume)) == "n2"
    assert len(lost) == 7 and image_of(drivers[1], volume).read_bytes() == original and not leftovers(drivers)


async def test_the_node_of_a_volume_changes_only_in_a_move(local_api: Api) -> None:
    volume = await new_volume(local_api, "data", "n1")
    with pytest.raises(errors.Invalid, match="nodeAffinity"):
        await local_api.persistentvolumes.modify(volume.metadata.name, lambda found: moves.set_node(found, "n2"))
