"""The keys that all control planes share: CAs, the key of service accounts' tokens, and that of Secrets in the store.

A further control plane gets them through the Secret `control-plane-keys`. It is encrypted with a key that only the join
token contains, so readers of Secrets do not get it. Deleting the bootstrap token deletes the Secret.
"""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from steersman import errors
from steersman.client import Api
from steersman.core.v1 import Secret

from host.errors import ClusterError

NAMESPACE, NAME = "kube-system", "control-plane-keys"
FILES = ("ca.crt", "ca.key", "store-ca.crt", "store-ca.key", "sa.key", "encryption.yaml")
NONCE_BYTES = 12


class KeysUnavailable(ClusterError):
    """The cluster has no keys for this token; the message says why."""


async def upload(api: Api, folder: Path, key: bytes, token: Secret) -> None:
    """Store the keys in a folder, encrypted, and replace earlier ones.

    Args:
        api: client of an administrator.
        folder: the certificates of a control plane.
        key: encrypts them.
        token: the bootstrap token that they are for.

    Raises:
        OSError: a file cannot be read.
        ApiError: the Secret cannot be written.
    """
    wanted = Secret()
    wanted.metadata.name, wanted.metadata.namespace = NAME, NAMESPACE
    wanted.metadata.owner_references.add(
        api_version="v1", kind="Secret", name=token.metadata.name, uid=token.metadata.uid
    )
    for name in FILES:
        nonce = os.urandom(NONCE_BYTES)
        # The name is authenticated too, so that files cannot be exchanged.
        wanted.data[name] = nonce + AESGCM(key).encrypt(nonce, (folder / name).read_bytes(), name.encode())
    with suppress(errors.NotFound):
        await api.secrets.delete(NAME, namespace=NAMESPACE)
    await api.secrets.create(wanted)


async def download(api: Api, key: bytes) -> dict[str, bytes]:
    """Return the keys by file name.

    Raises:
        KeysUnavailable: they belong to another token, or are gone.
        ApiError: the Secret cannot be read.
    """
    newer = "a newer token replaced them, or they expired; run steer token create --control-plane"
    try:
        secret = await api.secrets.get(NAME, namespace=NAMESPACE)
    except errors.NotFound as error:
        raise KeysUnavailable(f"the cluster has no keys for this token: {newer}") from error
    found = {}
    for name in FILES:
        content = secret.data.get(name, b"")
        try:
            found[name] = AESGCM(key).decrypt(content[:NONCE_BYTES], content[NONCE_BYTES:], name.encode())
        except (InvalidTag, ValueError) as error:
            raise KeysUnavailable(f"the keys in the cluster are not for this token: {newer}") from error
    return found
