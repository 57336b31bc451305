"""Defaults for objects that are read from the store.

Another build may have stored an object with other defaults. Without the current ones, an update that changes nothing
would count as a change: of an immutable field, or of a template, which starts a rollout.

Objects that this build wrote have its defaults, and are not decoded. They are stored with a mark of the build as the
first field of their metadata. The mark is a `resource_version`, which stored objects have no other use for. Every
release clears that field when it writes an object, and appends the real one when it reads, which then wins. So an older
apiserver on the same store shows no mark to clients, and leaves none on an object that it has changed.
"""

from __future__ import annotations

from typing import Any
from zlib import crc32

from google.protobuf.message import DecodeError
from steersman.rules.validation import quantities

from apiserver.registry.strategy import Strategy
from apiserver.watchcache.encoding import METADATA_TAG, RESOURCE_VERSION_TAG, read_varint, varint


class ReadDefaults:
    """Converts between the objects of one kind and their stored bytes."""

    def __init__(self, message: type[Any], strategy: Strategy, build: str) -> None:
        """Create the conversion for a build, which is named by its version."""
        self._message = message
        self._strategy = strategy
        self._mark = b"%b\x08%08x" % (RESOURCE_VERSION_TAG, crc32(build.encode()))

    def to_stored(self, data: bytes) -> bytes:
        """Mark an object, which must have its defaults and a name."""
        start, length = read_varint(data, 1)
        return b"%b%b%b%b" % (METADATA_TAG, varint(length + len(self._mark)), self._mark, data[start:])

    def from_stored(self, stored: bytes) -> bytes:
        """Return a stored object with the current defaults, and without a mark. Undecodable values stay as they are."""
        if not stored.startswith(METADATA_TAG):
            return stored
        try:
            start, length = read_varint(stored, 1)
            if stored.startswith(self._mark, start) and length >= len(self._mark):
                return b"%b%b%b" % (METADATA_TAG, varint(length - len(self._mark)), stored[start + len(self._mark) :])
            obj = self._message.FromString(stored)
        except (IndexError, DecodeError, UnicodeDecodeError):
            return stored
        obj.metadata.ClearField("resource_version")
        quantities.canonicalize(obj)
        self._strategy.default(obj)
        completed: bytes = obj.SerializeToString()
        return completed
