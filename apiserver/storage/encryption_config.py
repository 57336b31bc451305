"""Kubernetes' EncryptionConfiguration: which kinds are encrypted with which keys. Reloaded when the file changes."""

from __future__ import annotations

import base64
import binascii
import hashlib
from collections.abc import Awaitable, Callable
from contextlib import suppress
from pathlib import Path
from typing import Any

import structlog
from steersman import kinds
from steersman._yaml.text import SyntaxProblem, Unquoted, UnreadableText, load_file

from apiserver import errors
from apiserver.storage.encryption import EncryptedStorage, Keyring
from apiserver.storage.interface import HISTORY_OBJECTS_ROOT, KEY_ROOT, Compacted

log = structlog.get_logger(__name__)

KEY_BYTES = (16, 24, 32)
CHECK_EVERY_S = 1.0


class EncryptionFileError(Exception):
    """The configuration is invalid or cannot be read."""

    def __init__(self, path: Path, reason: str) -> None:
        super().__init__(f"cannot use the encryption configuration {path}: {reason}")
        self.path = path


def read(path: Path) -> dict[str, Keyring]:
    """Read the keyrings by key prefix.

    Raises:
        EncryptionFileError: the file cannot be read or is invalid.
    """
    try:
        document = load_file(path, Unquoted.PREFER_TEXT)
    except (OSError, SyntaxProblem, UnreadableText) as error:
        raise EncryptionFileError(path, str(error)) from error
    if not isinstance(document, dict) or document.get("kind") != "EncryptionConfiguration":
        raise EncryptionFileError(path, "its kind is not EncryptionConfiguration")
    keyrings: dict[str, Keyring] = {}
    for index, entry in enumerate(_list(path, document, "resources")):
        at = f"resources[{index}]"
        keyring = _keyring(path, at, _list(path, entry, "providers", at))
        for name in _list(path, entry, "resources", at):
            for prefix in _prefixes(path, f"{at}.resources", str(name)):
                keyrings.setdefault(prefix, keyring)
    return keyrings


def _list(path: Path, holder: Any, name: str, at: str = "") -> list[Any]:
    value = holder.get(name) if isinstance(holder, dict) else None
    if not isinstance(value, list) or not value:
        where = f"{at}.{name}" if at else name
        raise EncryptionFileError(path, f"{where} must be a non-empty list")
    return value


def _prefixes(path: Path, at: str, name: str) -> list[str]:
    known = {kind.qualified_plural for kind in kinds.every()}
    if name != "*.*" and name not in known:
        raise EncryptionFileError(path, f"{at}: no kind {name!r} is served")
    names = sorted(known) if name == "*.*" else [name]
    return [f"{root}{each}/" for root in (KEY_ROOT, HISTORY_OBJECTS_ROOT) for each in names]


def _keyring(path: Path, at: str, providers: list[Any]) -> Keyring:
    keys: list[tuple[str, bytes]] = []
    read_plaintext = write_plaintext = False
    for index, provider in enumerate(providers):
        where = f"{at}.providers[{index}]"
        if not isinstance(provider, dict) or len(provider) != 1:
            raise EncryptionFileError(path, f"{where} must name one provider")
        ((kind, content),) = provider.items()
        if kind == "identity":
            # Kubernetes' identity provider: no encryption. The first provider writes.
            read_plaintext, write_plaintext = True, index == 0
            continue
        if kind != "aesgcm":
            raise EncryptionFileError(path, f"{where}: {kind!r} is not one of aesgcm, identity")
        for number, key in enumerate(_list(path, content, "keys", f"{where}.aesgcm")):
            keys.append(_key(path, f"{where}.aesgcm.keys[{number}]", key))
    if len({name for name, _ in keys}) != len(keys):
        raise EncryptionFileError(path, f"{at}: two keys have the same name")
    return Keyring(keys, read_plaintext=read_plaintext, write_plaintext=write_plaintext)


def _key(path: Path, at: str, key: object) -> tuple[str, bytes]:
    name, secret = (key.get("name"), key.get("secret")) if isinstance(key, dict) else (None, None)
    if not isinstance(name, str) or not name or ":" in name:
        raise EncryptionFileError(path, f"{at}.name must be a name without ':'")
    try:
        material = base64.b64decode(str(secret), validate=True)
    except (binascii.Error, ValueError) as error:
        raise EncryptionFileError(path, f"{at}.secret is not base64") from error
    if len(material) not in KEY_BYTES:
        raise EncryptionFileError(path, f"{at}.secret is {len(material)} bytes, not one of {KEY_BYTES}")
    return name, material


def reader_of_changes(path: Path) -> Callable[[], dict[str, Keyring] | None]:
    """Return a function that reads the keyrings if the file has changed since its last call, and else returns None."""
    version = _version(path)

    def read_change() -> dict[str, Keyring] | None:
        nonlocal version
        latest = _version(path)
        if latest == version:
            return None
        version = latest
        # `follow` logs that the file is invalid.
        with suppress(EncryptionFileError):
            return read(path)
        return None

    return read_change


async def follow(storage: EncryptedStorage, path: Path, sleep: Callable[[float], Awaitable[None]]) -> None:
    """Reencrypt the stored values at the start and whenever the configuration changes, until cancelled."""
    version = _version(path)
    is_done = False
    while True:
        if not is_done:
            try:
                count = await storage.reencrypt()
                is_done = True
                log.info("reencrypted stored values", written=count)
            except (errors.ApiserverError, Compacted) as error:
                log.warning("cannot reencrypt stored values, retrying", error=str(error))
        await sleep(CHECK_EVERY_S)
        latest = _version(path)
        if latest == version:
            continue
        try:
            storage.replace_keyrings(read(path))
        except EncryptionFileError as error:
            # The file is invalid, or only half written.
            log.error("invalid encryption configuration, keeping the previous one", error=str(error))
        else:
            is_done = False
        version = latest


def _version(path: Path) -> str:
    try:
        return hashlib.sha256(path.read_bytes()).hexdigest()
    except OSError:
        return ""
