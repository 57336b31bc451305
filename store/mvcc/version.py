"""One version of a key."""

from __future__ import annotations

from functools import lru_cache

from etcd.kv_pb2 import KeyValue

# Memory that Python uses for a version besides its encoding: the object, its integers, its entries in the indexes.
OVERHEAD_BYTES = 240


class Version:
    """The state of a key from `mod_revision` on. Immutable.

    `encoded` is the version as a serialized `mvccpb.KeyValue`: created once, sent to every reader and watcher. A
    deletion is a version too, a tombstone with `version` 0 and no value.
    """

    __slots__ = ("create_revision", "encoded", "key", "lease", "mod_revision", "sub_revision", "version")

    def __init__(
        self,
        key: bytes,
        create_revision: int,
        mod_revision: int,
        sub_revision: int,
        version: int,
        lease: int,
        encoded: bytes,
    ) -> None:
        self.key = key
        self.create_revision = create_revision
        self.mod_revision = mod_revision
        self.sub_revision = sub_revision
        self.version = version
        self.lease = lease
        self.encoded = encoded

    @classmethod
    def put(
        cls, key: bytes, value: bytes, lease: int, mod_revision: int, sub_revision: int, previous: Version | None
    ) -> Version:
        """Create the version of a put; `previous` is the current version, if any."""
        create_revision, version = (
            (previous.create_revision, previous.version + 1) if previous is not None else (mod_revision, 1)
        )
        encoded = KeyValue(
            key=key,
            create_revision=create_revision,
            mod_revision=mod_revision,
            version=version,
            value=value,
            lease=lease,
        ).SerializeToString()
        return cls(key, create_revision, mod_revision, sub_revision, version, lease, encoded)

    @classmethod
    def tombstone(cls, key: bytes, mod_revision: int, sub_revision: int) -> Version:
        """Create the version of a deletion."""
        return cls(
            key, 0, mod_revision, sub_revision, 0, 0, KeyValue(key=key, mod_revision=mod_revision).SerializeToString()
        )

    @classmethod
    def decode(cls, encoded: bytes, sub_revision: int) -> Version:
        """Create a version from its encoding.

        Raises:
            google.protobuf.message.DecodeError: `encoded` is no KeyValue.
        """
        kv = KeyValue.FromString(encoded)
        return cls(kv.key, kv.create_revision, kv.mod_revision, sub_revision, kv.version, kv.lease, encoded)

    @property
    def is_tombstone(self) -> bool:
        """True if this is a deletion."""
        return self.version == 0

    @property
    def value(self) -> bytes:
        """The value. Decodes the version at each call."""
        return KeyValue.FromString(self.encoded).value

    def message(self) -> KeyValue:
        """Return a new message."""
        return KeyValue.FromString(self.encoded)

    def size(self) -> int:
        """Return the approximate memory use in bytes."""
        return len(self.encoded) + OVERHEAD_BYTES


class Change:
    """One event: the key changed from `before` (None if it did not exist) to `after`."""

    __slots__ = ("_plain", "_with_prev_kv", "after", "before")

    def __init__(self, after: Version, before: Version | None) -> None:
        self.after = after
        self.before = before
        self._plain: bytes | None = None
        self._with_prev_kv: bytes | None = None

    def event_field(self, with_prev_kv: bool) -> bytes:
        """Return the event as a serialized element of `WatchResponse.events`. Encoded once for all watchers."""
        if with_prev_kv and self.before is not None:
            if self._with_prev_kv is None:
                self._with_prev_kv = field(11, self._event() + field(3, self.before.encoded))
            return self._with_prev_kv
        if self._plain is None:
            self._plain = field(11, self._event())
        return self._plain

    def _event(self) -> bytes:
        kind = b"\x08\x01" if self.after.version == 0 else b""
        return kind + field(2, self.after.encoded)


@lru_cache(1024)
def varint(number: int) -> bytes:
    """Encode a non-negative integer as protobuf varint."""
    out = bytearray()
    while number >= 0x80:
        out.append(number & 0x7F | 0x80)
        number >>= 7
    out.append(number)
    return bytes(out)


def field(number: int, content: bytes) -> bytes:
    """Encode `content` as a length-delimited protobuf field. `number` must be below 16."""
    return b"%c%b%b" % (number << 3 | 2, varint(len(content)), content)
