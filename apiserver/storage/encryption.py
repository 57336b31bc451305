"""Encryption at rest: values of some kinds are encrypted with AES-GCM before they are written to the store.

The format is Kubernetes': `k8s:enc:aesgcm:v1:<key name>:`, a nonce of 12 bytes, and the ciphertext. The key in the
store is authenticated with the value, so an encrypted value cannot be moved to another key.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence

import structlog
from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from typing_extensions import override

from apiserver import errors
from apiserver.storage.delegation import DelegatingStorage
from apiserver.storage.interface import CreateKey, KeyChanged, Page, ReplaceKey, Storage, StorageEvent, Stored

log = structlog.get_logger(__name__)

AESGCM_PREFIX = b"k8s:enc:aesgcm:v1:"
ENCRYPTED_PREFIX = b"k8s:enc:"
NONCE_BYTES = 12
PAGE = 200

RandomBytes = Callable[[int], bytes]


def is_encrypted(value: bytes) -> bool:
    """Return whether a value is encrypted. No encoded object begins with the same bytes."""
    return value.startswith(ENCRYPTED_PREFIX)


class Keyring:
    """Encryption keys by name. The first one encrypts, all decrypt."""

    def __init__(
        self, keys: Sequence[tuple[str, bytes]], *, read_plaintext: bool, write_plaintext: bool = False
    ) -> None:
        """Create a keyring.

        Args:
            keys: names and keys of 16, 24 or 32 bytes.
            read_plaintext: whether values that are not encrypted are accepted.
            write_plaintext: whether values are written without encryption.
        """
        self._keys = {name: AESGCM(key) for name, key in keys}
        self._first = "" if write_plaintext or not keys else keys[0][0]
        self._read_plaintext = read_plaintext

    def encrypt(self, key: str, value: bytes, random_bytes: RandomBytes) -> bytes:
        """Encrypt the value of a key in the store."""
        if not self._first:
            return value
        nonce = random_bytes(NONCE_BYTES)
        ciphertext = self._keys[self._first].encrypt(nonce, value, key.encode())
        return b"%b%b:%b%b" % (AESGCM_PREFIX, self._first.encode(), nonce, ciphertext)

    def decrypt(self, key: str, value: bytes) -> bytes:
        """Decrypt the value of a key in the store.

        Raises:
            DecryptionFailed: no encryption key fits, or the value was altered.
        """
        if not value.startswith(ENCRYPTED_PREFIX):
            if self._read_plaintext:
                return value
            raise errors.DecryptionFailed(key, "it is not encrypted, and such values are not accepted")
        if not value.startswith(AESGCM_PREFIX):
            raise errors.DecryptionFailed(key, "it is encrypted in an unsupported way")
        name, _, sealed = value[len(AESGCM_PREFIX) :].partition(b":")
        cipher = self._keys.get(name.decode(errors="replace"))
        if cipher is None:
            raise errors.DecryptionFailed(key, f"there is no key {name.decode(errors='replace')!r}")
        try:
            return cipher.decrypt(sealed[:NONCE_BYTES], sealed[NONCE_BYTES:], key.encode())
        except (InvalidTag, ValueError) as error:
            raise errors.DecryptionFailed(key, "it is damaged, or was copied from another key") from error

    def is_current(self, value: bytes) -> bool:
        """Return whether a stored value is encrypted as it would be written now."""
        if not self._first:
            return not value.startswith(ENCRYPTED_PREFIX)
        return value.startswith(b"%b%b:" % (AESGCM_PREFIX, self._first.encode()))


class EncryptedStorage(DelegatingStorage):
    """A storage that encrypts the values below some prefixes."""

    def __init__(
        self,
        storage: Storage,
        keyrings: Mapping[str, Keyring],
        random_bytes: RandomBytes,
        reload: Callable[[], Mapping[str, Keyring] | None] = lambda: None,
    ) -> None:
        """Create an encrypting storage.

        Args:
            storage: the storage of the encrypted values.
            keyrings: keyrings by key prefix.
            random_bytes: returns a number of random bytes, for nonces.
            reload: returns new keyrings if the configuration has changed, otherwise None. Called for an undecryptable
                value, because another apiserver may have read the new configuration first.
        """
        super().__init__(storage)
        self._keyrings = dict(keyrings)
        self._random_bytes = random_bytes
        self._reload = reload

    def replace_keyrings(self, keyrings: Mapping[str, Keyring]) -> None:
        """Use other keyrings. They must contain the old keys until `reencrypt` has finished."""
        self._keyrings = dict(keyrings)

    def _keyring(self, key: str) -> Keyring | None:
        return next((keyring for prefix, keyring in self._keyrings.items() if key.startswith(prefix)), None)

    def _encrypt(self, key: str, value: bytes) -> bytes:
        keyring = self._keyring(key)
        return value if keyring is None else keyring.encrypt(key, value, self._random_bytes)

    def _decrypt(self, stored: Stored) -> Stored:
        try:
            return self._decrypt_with_current(stored)
        except errors.DecryptionFailed:
            keyrings = self._reload()
            if keyrings is None:
                raise
            self.replace_keyrings(keyrings)
            return self._decrypt_with_current(stored)

    def _decrypt_with_current(self, stored: Stored) -> Stored:
        keyring = self._keyring(stored.key)
        if keyring is not None:
            return stored._replace(value=keyring.decrypt(stored.key, stored.value))
        if is_encrypted(stored.value):
            raise errors.DecryptionFailed(stored.key, "there are no keys for its kind")
        return stored

    def _decrypt_if_possible(self, stored: Stored) -> Stored:
        """Return undecryptable values unchanged, so one bad value does not fail a list or a watch."""
        try:
            return self._decrypt(stored)
        except errors.DecryptionFailed as error:
            log.error("cannot decrypt value", key=stored.key, error=str(error))
            return stored

    def _decrypt_error(self, error: KeyChanged) -> KeyChanged:
        return KeyChanged(error.key, self._decrypt(error.current) if error.current is not None else None)

    def _encrypt_created(self, keys: Sequence[CreateKey]) -> list[CreateKey]:
        return [each._replace(value=self._encrypt(each.key, each.value)) for each in keys]

    def _encrypt_replaced(self, keys: Sequence[ReplaceKey]) -> list[ReplaceKey]:
        return [each._replace(value=self._encrypt(each.key, each.value)) for each in keys]

    @override
    async def get(self, key: str) -> Stored | None:
        stored = await self._storage.get(key)
        return self._decrypt(stored) if stored is not None else None

    @override
    async def list(self, prefix: str, *, after: str = "", limit: int = 0, revision: int = 0) -> Page:
        """Return a page as `Storage.list`. Undecryptable values are returned encrypted; see `is_encrypted`."""
        page = await self._storage.list(prefix, after=after, limit=limit, revision=revision)
        return page._replace(items=[self._decrypt_if_possible(item) for item in page.items])

    @override
    async def create(
        self, key: str, value: bytes, *, also_create: Sequence[CreateKey] = (), also_replace: Sequence[ReplaceKey] = ()
    ) -> int:
        try:
            return await self._storage.create(
                key,
                self._encrypt(key, value),
                also_create=self._encrypt_created(also_create),
                also_replace=self._encrypt_replaced(also_replace),
            )
        except KeyChanged as error:
            raise self._decrypt_error(error) from error

    @override
    async def update(
        self,
        key: str,
        value: bytes,
        *,
        revision: int,
        also_create: Sequence[CreateKey] = (),
        also_delete: Sequence[str] = (),
        also_replace: Sequence[ReplaceKey] = (),
    ) -> int:
        try:
            return await self._storage.update(
                key,
                self._encrypt(key, value),
                revision=revision,
                also_create=self._encrypt_created(also_create),
                also_delete=also_delete,
                also_replace=self._encrypt_replaced(also_replace),
            )
        except KeyChanged as error:
            raise self._decrypt_error(error) from error

    @override
    async def delete(self, key: str, *, revision: int, also_delete: Sequence[str] = ()) -> int:
        try:
            return await self._storage.delete(key, revision=revision, also_delete=also_delete)
        except KeyChanged as error:
            raise self._decrypt_error(error) from error

    @override
    async def _convert_events(self, events: Sequence[StorageEvent]) -> Sequence[StorageEvent]:
        def decrypted(key: str, value: bytes | None) -> bytes | None:
            return self._decrypt_if_possible(Stored(key, value, 0)).value if value is not None else None

        return [event._replace(value=decrypted(event.key, event.value)) for event in events]

    async def reencrypt(self) -> int:
        """Write every value again that is not encrypted with the current key; return their number.

        Objects stay the same, but get new resource versions. Safe beside other writers and apiservers.
        """
        count = 0
        for prefix, keyring in list(self._keyrings.items()):
            after = ""
            while True:
                page = await self._storage.list(prefix, after=after, limit=PAGE)
                for stored in page.items:
                    after = stored.key
                    if not keyring.is_current(stored.value):
                        count += await self._reencrypt_value(keyring, stored)
                if not page.more:
                    break
        return count

    async def _reencrypt_value(self, keyring: Keyring, stored: Stored) -> bool:
        try:
            value = keyring.encrypt(stored.key, keyring.decrypt(stored.key, stored.value), self._random_bytes)
            await self._storage.update(stored.key, value, revision=stored.revision)
        except KeyChanged:
            # Another writer has written it meanwhile, and encrypted it.
            return False
        except errors.DecryptionFailed as error:
            log.error("cannot decrypt value", key=stored.key, error=str(error))
            return False
        return True
