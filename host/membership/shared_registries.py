"""The configuration of registries for machines that join, in two Secrets of kube-system.

    cluster-registries             mirrors and TLS settings; a join token can read it
    cluster-registry-credentials   the `auth` of each host; for machines that have become nodes

Earlier releases wrote all to the first one, and their `steer join` reads only that.
"""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import steersman
from steersman import errors
from steersman._yaml.text import Unquoted, dump, load
from steersman.client import Api
from steersman.core.v1 import Secret
from steersman.manifests import files

from component_base import registries

ACCESS = Path(__file__).parent / "join_access.yaml"
NAMESPACE, MANAGER = "kube-system", "steer-init"
SETTINGS, CREDENTIALS, KEY = "cluster-registries", "cluster-registry-credentials", "registries.yaml"


def split(text: str) -> tuple[str, str]:
    """Return a configuration without its credentials, and these; a text without any is returned unchanged.

    Raises:
        RegistriesError: the configuration is invalid.
    """
    document = _document(text)
    found = {
        host: {"auth": config.pop("auth")}
        for host, config in (document.get("configs") or {}).items()
        if config and config.get("auth")
    }
    return (dump([document]), dump([{"configs": found}])) if found else (text, "")


def merge(text: str, credentials: str) -> str:
    """Return a configuration with credentials added for each host that has none.

    Raises:
        RegistriesError: one of the two is invalid.
    """
    if not credentials:
        return text
    document = _document(text)
    configs = document.get("configs") or {}
    for host, config in (_document(credentials).get("configs") or {}).items():
        if host in configs:
            configs[host] = (config or {}) | (configs[host] or {})
    return dump([document])


def _document(text: str) -> dict[str, Any]:
    registries.parse(text, "registries.yaml of the cluster")
    # Through JSON, so that hosts which share a YAML anchor get their own copies.
    return dict(json.loads(json.dumps(load(text, Unquoted.PREFER_TEXT) or {})))


async def grant_access(api: Api) -> None:
    """Write the roles of machines that join."""
    for manifest in files.read([str(ACCESS)]):
        await api.resource(type(manifest.obj)).apply(manifest.obj, field_manager=MANAGER, force=True)


async def publish(api: Api, text: str) -> None:
    """Give a configuration to the machines that join later."""
    settings, credentials = split(text)
    # The credentials first: they must not be lost if this is interrupted.
    for name, content in ((CREDENTIALS, credentials), (SETTINGS, settings)):
        secret = Secret(data={KEY: content.encode()})
        secret.metadata.name, secret.metadata.namespace = name, NAMESPACE
        await api.secrets.apply(secret, field_manager=MANAGER, force=True)


async def protect_credentials(api: Api) -> bool:
    """Move the credentials that an earlier release has published out of the reach of join tokens. Idempotent.

    This waits for the end of an upgrade, during which machines of that release may join.

    Returns:
        False if tokens can still read credentials.

    Raises:
        RegistriesError: the published configuration is invalid.
    """
    text = await read(api, SETTINGS)
    if not split(text)[1]:
        return True
    own = f"steersman-{steersman.__version__}"
    if any(node.status.node_info.kubelet_version not in (own, "") for node in await api.nodes.list()):
        return False
    await grant_access(api)
    await publish(api, merge(text, await read(api, CREDENTIALS)))
    return True


async def read(api: Api, name: str) -> str:
    """Return the text of one of the Secrets; empty if it does not exist."""
    try:
        return (await api.secrets.get(name, namespace=NAMESPACE)).data[KEY].decode(errors="replace")
    except errors.NotFound:
        return ""


async def with_credentials(api: Api, text: str) -> str:
    """Return the published configuration with its credentials, as a node or with a token for control planes."""
    try:
        return merge(text, await read(api, CREDENTIALS))
    except errors.Forbidden:
        # A cluster of an earlier release has no role for this, and has published all in one.
        return text
