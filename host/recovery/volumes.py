"""The volumes on the disks of nodes, where the objects of the cluster may not know them."""

from __future__ import annotations

from contextlib import suppress

from steersman import errors
from steersman.client import connect
from steersman.rules.volumes.local_volumes import ADOPT

from host.settings import MachineSettings

_REQUEST = {"metadata": {"annotations": {ADOPT: "true"}}}


async def adopt_on_all_nodes(chosen: MachineSettings) -> None:
    """Let the controllers create objects for the volumes that have none. Raises ApiError."""
    async with connect(chosen.client("admin")) as api:
        for node in await api.nodes.list():
            with suppress(errors.NotFound):
                await api.nodes.patch(node.metadata.name, _REQUEST)


async def adopt_here(chosen: MachineSettings) -> None:
    """Do the same for this machine alone. Raises ApiError."""
    async with connect(chosen.client("nodeagent")) as api:
        await api.nodes.patch(chosen.name, _REQUEST)
