"""The first moments of an apiserver, when it has no roles yet."""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import Any

from steersman._client import versions
from steersman.server.pki import Authority
from steersman.server.tls import TLSFiles

from apiserver.bootstrap import Apiserver
from apiserver.config import ApiserverSettings
from apiserver.storage.memory import MemoryStorage
from component_base.node_channels import node_channels
from tests.support.apiserver.server import Served


async def test_requests_wait_until_the_roles_exist(identities: tuple[Path, Authority]) -> None:
    folder, authority = identities
    storage, may_write = MemoryStorage(), asyncio.Event()
    create = storage.create

    async def delayed(*arguments: Any, **options: Any) -> Any:
        await may_write.wait()
        return await create(*arguments, **options)

    storage.create = delayed  # type: ignore[method-assign]
    tls = TLSFiles(folder / "apiserver.pem", folder / "apiserver.pem", folder / "ca.crt")
    apiserver = Apiserver(
        ApiserverSettings(addresses=["localhost:0"], tls=tls), storage, node_channel=node_channels(tls)
    )
    served = Served(apiserver, storage, folder, authority)
    await apiserver.start()
    try:
        scheduler = served.as_user("system:kube-scheduler")
        nodes = asyncio.create_task(scheduler.nodes.list())
        # This service answers at once, on the same connection, and so after the apiserver has the other request.
        await versions.of_server(scheduler)
        await versions.of_server(scheduler)
        assert not nodes.done()
        may_write.set()
        assert list(await nodes) == []
    finally:
        await scheduler.close()
        await apiserver.stop(grace_s=0)
