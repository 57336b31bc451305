"""The proto files in the status of a definition.

They are compressed only in a definition that is too large to store otherwise, such as the one of Argo's Workflows.
Releases that do not know `compressed_protos` refuse such a definition, and do not serve its kind if they meet it.
"""

from __future__ import annotations

import zlib
from collections.abc import Mapping
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from steersman.apiextensions.v1 import CustomResourceDefinition

# The apiserver stores 1,500,000 bytes. The rest is for conditions and the owners of fields.
PLAIN_BYTES_MAX = 1_490_000


def files_of(definition: CustomResourceDefinition) -> dict[str, bytes]:
    """Return the encoded FileDescriptorProto of each version."""
    status = definition.status
    plain = {proto.version: proto.file for proto in status.protos}
    return plain | {proto.version: zlib.decompress(proto.file) for proto in status.compressed_protos}


def set_files(definition: CustomResourceDefinition, files: Mapping[str, bytes]) -> None:
    """Replace the files of a definition."""
    status = definition.status
    del status.protos[:], status.compressed_protos[:]
    is_plain = definition.ByteSize() + sum(map(len, files.values())) <= PLAIN_BYTES_MAX
    for version, file in files.items():
        if is_plain:
            status.protos.add(version=version, file=file)
        else:
            status.compressed_protos.add(version=version, file=zlib.compress(file))
