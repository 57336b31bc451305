"""An apiserver in a test's process, with a storage in memory. `steersman.testing` finds it by its entry point."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from steersman.server.pki import key_pem, new_key, write_private
from steersman.testing.environment import Environment

from apiserver.bootstrap import Apiserver
from apiserver.config import ApiserverSettings, ServiceRange, TokenSettings
from apiserver.storage.memory import MemoryStorage
from component_base.node_channels import node_channels

# Idle watches of all kinds that wake each second take half of the time of a test on virtual time.
STORAGE_PROGRESS_S = 30.0


@asynccontextmanager
async def serve(environment: Environment) -> AsyncIterator[None]:
    """Serve at the environment's address while the block runs."""
    tls = environment.identity("apiserver", "kube-apiserver", "system:masters")
    signing_key = environment.folder / "sa.key"
    write_private(signing_key, key_pem(new_key()))
    settings = ApiserverSettings(
        addresses=[environment.address],
        tls=tls,
        ranges=ServiceRange(("10.96.0.0/16", "fd00:96::/112")),
        # An address reserved for documentation, which no host has.
        advertise_address="192.0.2.1",
        compaction_interval_s=0,
        tokens=TokenSettings(signing_key=signing_key),
    )
    apiserver = Apiserver(
        settings,
        MemoryStorage(progress_s=STORAGE_PROGRESS_S),
        node_channel=node_channels(tls),
        clock=environment.clock,
        source=environment.source,
    )
    try:
        await apiserver.start()
        await apiserver.ready()
        yield
    finally:
        await apiserver.stop(grace_s=0)
