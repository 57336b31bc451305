"""The Lease of a release that is being changed.

It expires when its holder dies, so no release stays locked.
"""

from __future__ import annotations

import asyncio
import getpass
import os
import socket
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress

from steersman import errors
from steersman.client import Api
from steersman.clock import current_clock
from steersman.controller.leader_election import LeaderElection, LeaderElector
from steersman.coordination.v1.lease_pb2 import Lease

from steer.errors import NOT_FOUND, CommandError
from steer.output.progress import ProgressLine

PREFIX = "release."


class ReleaseLock:
    """The right to change one release, as long as its Lease is renewed."""

    def __init__(self, elector: LeaderElector, name: str) -> None:
        self._elector = elector
        self._name = name

    def check(self) -> None:
        """Raise an error if somebody else may change the release by now.

        Raises:
            CommandError: the Lease was not renewed in time.
        """
        if not self._elector.leads():
            raise CommandError(f"lost the Lease of release {self._name}: the apiserver did not answer in time")


@asynccontextmanager
async def lock(api: Api, name: str) -> AsyncIterator[ReleaseLock]:
    """Hold the Lease of a release. Wait for the expiry of one whose holder died.

    Raises:
        CommandError: another process changes the release.
        ApiError: the caller may not write Leases, or the namespace does not exist.
    """
    lease = Lease(metadata={"name": PREFIX + name, "namespace": api.namespace})
    try:
        # The elector retries after every error, also after those that stay.
        await api.leases.create(lease, dry_run=True)
    except errors.AlreadyExists:
        pass
    except errors.NotFound as error:
        name = api.namespace
        raise CommandError(f"namespace {name} not found; run steer create namespace {name}", NOT_FOUND) from error
    held, progress = asyncio.Event(), ProgressLine()
    election = LeaderElection(api.namespace, retry_period_s=1.0)
    elector = LeaderElector(
        api.leases,
        current_clock(),
        name=lease.metadata.name,
        identity=f"{getpass.getuser()}@{socket.gethostname()}, process {os.getpid()}",
        election=election,
        on_change=held.set,
    )
    renewal = asyncio.create_task(elector.run())
    try:
        progress.show(f"waiting for another change of release {name}")
        try:
            async with asyncio.timeout(election.lease_duration_s + 2 * election.retry_period_s):
                await held.wait()
        except TimeoutError:
            raise CommandError(await _describe_holder(api, name)) from None
        finally:
            progress.clear()
        yield ReleaseLock(elector, name)
    finally:
        renewal.cancel()
        await asyncio.wait([renewal])
        if elector.leads():
            await elector.resign()
            await _delete_free(api, lease.metadata.name)


async def _describe_holder(api: Api, name: str) -> str:
    holder = (await api.leases.get(PREFIX + name)).spec.holder_identity
    return f"release {name} is being changed by {holder}; nothing was changed. Repeat the command when it has finished"


async def _delete_free(api: Api, name: str) -> None:
    """Delete a Lease unless somebody has taken it meanwhile."""
    with suppress(errors.ApiError):
        lease = await api.leases.get(name)
        if not lease.spec.holder_identity:
            await api.leases.delete(lease, resource_version=lease.metadata.resource_version)
