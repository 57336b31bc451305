"""An apiserver that encrypts what it stores."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

from steersman.client import Api
from steersman.core.v1 import Secret
from steersman.server.pki import Authority
from steersman.server.tls import TLSFiles

from apiserver.bootstrap import Apiserver
from apiserver.config import ApiserverSettings
from component_base.node_channels import node_channels
from tests.support.apiserver.server import Served

WORD = b"swordfish-in-the-store"


def secret(name: str = "s") -> Secret:
    made = Secret(data={"password": WORD})
    made.metadata.name, made.metadata.namespace = name, "default"
    return made


@asynccontextmanager
async def serving(storage: Any, folder: Path, authority: Authority, config: Path | None) -> AsyncIterator[Api]:
    """Run an apiserver on a storage, and return the administrator's client."""
    tls = TLSFiles(folder / "apiserver.pem", folder / "apiserver.pem", folder / "ca.crt")
    settings = ApiserverSettings(addresses=["localhost:0"], tls=tls, encryption=config)
    apiserver = Apiserver(settings, storage, node_channel=node_channels(tls))
    await apiserver.start()
    await apiserver.ready()
    served = Served(apiserver, storage, folder, authority)
    try:
        yield served.as_user("admin", "system:masters")
    finally:
        for api in served.opened:
            await api.close()
        await apiserver.stop(grace_s=0)
