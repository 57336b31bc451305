"""The structs that Kubernetes writes even when they are empty, such as `resources: {}`.

JSON patches that were written for Kubernetes add members to them without adding the struct first.
"""

from __future__ import annotations

from google.protobuf.descriptor import Descriptor
from steersman.messages import codec

from apiserver.apply.schema import Document, Json

NAMES = ("metadata", "spec", "status", "resources", "strategy", "updateStrategy", "loadBalancer")


class ImpliedStructs:
    """Adds the empty structs to the JSON form of a built-in object, for the time of a patch."""

    def __init__(self, document: Document, message: Descriptor) -> None:
        self._added: dict[int, Document] = {}
        if message.file.name.startswith("steersman/"):
            self._add(document, message)

    def _add(self, value: Json, message: Descriptor) -> None:
        if isinstance(value, list):
            for element in value:
                self._add(element, message)
        elif isinstance(value, dict):
            for name in {*value, *NAMES}:
                found = codec.field_named(message, name)
                if found is None or found[1].message_type is None or codec.is_map(found[1]):
                    continue
                if name not in value and not found[1].is_repeated:
                    value[name] = {}
                    self._added[id(value[name])] = value[name]
                self._add(value.get(name), found[1].message_type)

    def remove_unused(self, value: Json) -> None:
        """Remove the added structs that are still empty, which would otherwise count as a change."""
        if isinstance(value, list):
            for element in value:
                self.remove_unused(element)
        elif isinstance(value, dict):
            for name, inner in list(value.items()):
                self.remove_unused(inner)
                if id(inner) in self._added and not inner:
                    del value[name]
