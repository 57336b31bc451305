"""The volumes on the disks of nodes, where the objects of the cluster may not know them."""

from __future__ import annotations

from contextlib import suppress

from steersman import errors
from steersman.client import connect
from steersman.rules.volumes.local_volumes import ADOPT

from host.plan.common_flags import python
from host.settings import HOME, MachineSettings
from host.subprocesses import run

FOLDER = HOME / "volumes"
_REQUEST = {"metadata": {"annotations": {ADOPT: "true"}}}


def exist() -> bool:
    """Return whether this machine has a pool of volumes."""
    return (FOLDER / "pool.img").exists()


def describe() -> list[str]:
    """Return a line for each volume and snapshot on this machine. Raises CommandFailed."""
    return run(*python("addons.local_volumes", f"--root-dir={FOLDER}", "--list")).splitlines() if exist() else []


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
