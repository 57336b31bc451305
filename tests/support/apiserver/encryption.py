"""An apiserver that encrypts what it stores."""

from __future__ import annotations

import base64
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import yaml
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
async def serving(
    storage: Any, folder: Path, authority: Authority, config: Path | None, **more: Any
) -> AsyncIterator[Api]:
    """Run an apiserver on a storage, and return the administrator's client. `more` has further settings."""
    tls = TLSFiles(folder / "apiserver.pem", folder / "apiserver.pem", folder / "ca.crt")
    settings = ApiserverSettings(addresses=["localhost:0"], tls=tls, encryption=config, **more)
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


def configuration(path: Path, *keys: str, identity: bool = True, resources: tuple[str, ...] = ("secrets",)) -> Path:
    """Write a configuration. The bytes of a key are its name, repeated."""
    listed = [{"name": key, "secret": base64.b64encode((key * 32)[:32].encode()).decode()} for key in keys]
    providers: list[Any] = [{"aesgcm": {"keys": listed}}] if keys else []
    providers += [{"identity": {}}] if identity else []
    entry = {"resources": list(resources), "providers": providers}
    path.write_text(yaml.safe_dump({"kind": "EncryptionConfiguration", "resources": [entry]}))
    return path
