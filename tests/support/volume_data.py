"""A real repository of restic, and real local volumes to save and restore."""

from __future__ import annotations

import base64
import functools
import hashlib
import json
import os
import secrets
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

import csi
from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.poly1305 import Poly1305

from addons.backup.model import MoverPaths
from addons.backup.mover import volumes
from addons.backup.mover.restic import Restic
from addons.backup.mover.volumes import MountedClaim, SavedData, Show
from tests.support.local_volumes import Driver, Staged, mounted

_PASSWORD = b"sesame"


class Repository:
    """An empty repository in a directory."""

    def __init__(self, directory: Path) -> None:
        self.paths = MoverPaths(directory / "secret", directory / "repository")
        for name in ("data", "index", "keys", "locks", "snapshots"):
            (self.paths.repository / name).mkdir(parents=True)
        self.paths.secret.mkdir()
        (self.paths.secret / "password").write_bytes(_PASSWORD)
        config, key = _config_and_key()
        (self.paths.repository / "config").write_bytes(config)
        (self.paths.repository / "keys" / hashlib.sha256(key).hexdigest()).write_bytes(key)

    @property
    def restic(self) -> Restic:
        return Restic({"secretName": "restic"}, self.paths)

    def back_up(self, path: Path, show: Show = lambda _: None, *, is_live: bool = False) -> SavedData:
        return volumes.back_up(self.restic, [], MountedClaim("shop", "data", path, not path.is_dir(), is_live), show)

    def restore(self, path: Path, saved: SavedData, show: Show = lambda _: None) -> None:
        volumes.restore(self.restic, MountedClaim("shop", "data", path, not path.is_dir()), saved, show)

    def packs(self) -> list[Path]:
        """Return the files with blobs, the smallest first."""
        return sorted(self.paths.repository.glob("data/*/*"), key=lambda each: each.stat().st_size)


@functools.cache
def _config_and_key() -> tuple[bytes, bytes]:
    """Run `restic init`, and wrap its master key with cheap parameters, which saves half a second in each call."""
    with TemporaryDirectory() as directory:
        paths = MoverPaths(Path(directory), Path(directory, "repository"))
        (paths.secret / "password").write_bytes(_PASSWORD)
        restic = Restic({"secretName": "restic"}, paths)
        restic.run("init")
        master = restic.run("cat", "masterkey", "--no-lock")
        config = (paths.repository / "config").read_bytes()
    salt = os.urandom(64)
    nonce = os.urandom(16)
    keys = hashlib.scrypt(_PASSWORD, salt=salt, n=128, r=1, p=1)
    sealed = Cipher(algorithms.AES(keys[:32]), modes.CTR(nonce)).encryptor().update(master)
    pad = Cipher(algorithms.AES(keys[32:48]), modes.ECB()).encryptor().update(nonce)
    data = nonce + sealed + Poly1305.generate_tag(keys[48:] + pad, sealed)
    encoded = {"salt": base64.b64encode(salt).decode(), "data": base64.b64encode(data).decode()}
    return config, json.dumps({"kdf": "scrypt", "N": 128, "r": 1, "p": 1, **encoded}).encode()


def flip_byte(path: Path, offset: int) -> None:
    path.chmod(0o600)
    with path.open("r+b") as file:
        os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, offset)[0] ^ 1]), offset)


@contextmanager
def published(driver: Driver, volume: str, capability: csi.VolumeCapability | None = None) -> Iterator[Path]:
    """Provide the directory or the device of a volume."""
    staged = Staged(driver, volume, capability or mounted())
    try:
        yield staged.target
    finally:
        staged.end()
        # This also ends the mount in namespaces that copied ours, as a lab does when it starts.
        if staged.staging.exists():
            staged.staging.rmdir()


@contextmanager
def new_volume(driver: Driver, mib: int, capability: csi.VolumeCapability | None = None) -> Iterator[Path]:
    """Provide an empty volume, and delete it afterwards."""
    volume = driver.create(secrets.token_hex(8), mib, capability).volume_id
    try:
        with published(driver, volume, capability) as path:
            yield path
    finally:
        driver.call("Controller", "DeleteVolume", volume_id=volume)
