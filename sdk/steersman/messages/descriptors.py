"""The API's protobuf descriptors, with JSON names and comments, which generated Python code does not have."""

from __future__ import annotations

from functools import cache
from importlib.resources import files

from google.protobuf.descriptor_pb2 import FileDescriptorSet


def serialized() -> bytes:
    """Return the FileDescriptorSet of all files of the API and their imports, dependencies first."""
    return files("steersman").joinpath("_descriptors.binpb").read_bytes()


@cache
def file_set() -> FileDescriptorSet:
    """Return the same as a message, which must not be changed."""
    return FileDescriptorSet.FromString(serialized())
