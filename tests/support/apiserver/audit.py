"""An apiserver with an audit log."""

from __future__ import annotations

from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from steersman.server.pki import Authority
from steersman.server.tls import TLSFiles

from apiserver.bootstrap import Apiserver
from apiserver.config import ApiserverSettings, AuditSettings
from apiserver.storage.memory import MemoryStorage
from component_base.node_channels import node_channels
from tests.support.apiserver.server import Served

RULES: list[dict[str, Any]] = [
    {"level": "None", "users": ["system:apiserver"]},
    {"level": "None", "resources": [{"group": "", "resources": ["pods/status"]}]},
    {"level": "Metadata", "resources": [{"group": "", "resources": ["secrets"]}]},
    {"level": "RequestResponse", "namespaces": ["default"], "verbs": ["create", "update"], "omitManagedFields": True},
    {"level": "Request", "userGroups": ["people"], "omitStages": ["ResponseStarted"]},
    {"level": "Metadata"},
]


@pytest.fixture
async def audited(identities: tuple[Path, Authority], tmp_path: Path) -> AsyncIterator[tuple[Served, Path]]:
    folder, authority = identities
    rules, log = tmp_path / "policy.yaml", tmp_path / "log" / "audit.log"
    rules.write_text(yaml.safe_dump({"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": RULES}))
    tls = TLSFiles(folder / "apiserver.pem", folder / "apiserver.pem", folder / "ca.crt")
    settings = ApiserverSettings(addresses=["localhost:0"], tls=tls, audit=AuditSettings(rules, log))
    storage = MemoryStorage()
    apiserver = Apiserver(settings, storage, node_channel=node_channels(tls))
    await apiserver.start()
    await apiserver.ready()
    served = Served(apiserver, storage, folder, authority)
    try:
        yield served, log
    finally:
        for api in served.opened:
            await api.close()
        await apiserver.stop(grace_s=0)
