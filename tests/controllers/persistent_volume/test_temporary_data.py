"""The snapshot and the copy of a backup, with the real driver."""

import pytest
from steersman.client import Api
from steersman.core.v1 import Node
from steersman.rules.volumes.local_volumes import TEMPORARY
from steersman.snapshot.v1 import VolumeSnapshot

from controllers.persistent_volume import temporary_data
from tests.controllers.persistent_volume.objects import claim
from tests.support.controllers.local_nodes import bound_volume, new_volume
from tests.support.eventually import eventually
from tests.support.local_volumes import Driver

pytestmark = pytest.mark.root


async def start_backup(api: Api, name: str) -> None:
    metadata = {"name": name, "annotations": {TEMPORARY: "true"}}
    await api.volumesnapshots.create(
        VolumeSnapshot(metadata=metadata, spec={"source": {"persistent_volume_claim_name": "data"}})
    )
    copy = claim(name, storage_class="local", size="5Gi")
    copy.spec.access_modes[:] = ["ReadOnlyMany"]
    copy.spec.data_source.api_group = "snapshot.storage.k8s.io"
    copy.spec.data_source.kind = "VolumeSnapshot"
    copy.spec.data_source.name = name
    await api.persistentvolumeclaims.create(copy)
    await bound_volume(api, name)


async def set_ready(api: Api, status: str) -> None:
    def change(node: Node) -> None:
        node.status.conditions[0].status = status

    await api.nodes.modify("n2", change, status=True)


async def test_a_lost_node_blocks_no_deletion_and_frees_the_space_when_it_returns(
    local_api: Api, drivers: tuple[Driver, Driver], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(temporary_data, "RECHECK_S", 0.2)
    api = local_api

    async def end_backup(name: str, left: int) -> None:
        async def is_gone() -> bool:
            kinds = (api.volumesnapshots, api.volumesnapshotcontents, api.persistentvolumes)
            return [len(await each.list()) for each in kinds] == [left, left, left + 1]

        await api.volumesnapshots.delete(name)
        await api.persistentvolumeclaims.delete(name)
        await eventually(is_gone, 30)

    def stored() -> list[int]:
        return [len(drivers[1].call("Controller", each).entries) for each in ("ListSnapshots", "ListVolumes")]

    await new_volume(api, "data", "n2", "5Gi")
    for name in ("first", "second"):
        await start_backup(api, name)
    await set_ready(api, "Unknown")
    await end_backup("first", 1)
    await set_ready(api, "True")
    await eventually(lambda: stored() == [1, 2], 30)
    await api.nodes.delete("n2")
    await end_backup("second", 0)
