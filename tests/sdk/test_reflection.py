"""Reflection serves descriptors from which clients print the field names of manifests."""

from __future__ import annotations

import grpc
from google.protobuf import descriptor_pool, json_format, message_factory
from google.protobuf.descriptor_pb2 import FileDescriptorProto
from grpc_reflection.v1alpha import reflection_pb2, reflection_pb2_grpc
from steersman import kinds
from steersman.messages import codec
from steersman.server.grpc_server import GrpcServer

from tests.sdk import manifests


async def descriptors(api_version: str, kind: str) -> list[FileDescriptorProto]:
    """Return the files that reflection serves for a kind's service."""
    service = kinds.by_api(api_version, kind).message.DESCRIPTOR.file.services_by_name[f"{kind}s"].full_name
    server = GrpcServer([], services=[service])
    port = server.listen("127.0.0.1:0", None)
    await server.start()
    try:
        async with grpc.aio.insecure_channel(f"127.0.0.1:{port}") as channel:
            call = reflection_pb2_grpc.ServerReflectionStub(channel).ServerReflectionInfo(timeout=10)
            await call.write(reflection_pb2.ServerReflectionRequest(file_containing_symbol=service))
            files = (await call.read()).file_descriptor_response.file_descriptor_proto
            await call.done_writing()
    finally:
        await server.stop(0.1)
    assert files, f"no descriptor of {service}"
    return [FileDescriptorProto.FromString(file) for file in files]


def pool_of(files: list[FileDescriptorProto]) -> descriptor_pool.DescriptorPool:
    """Return a pool with the files, as a client without generated code builds it."""
    pool = descriptor_pool.DescriptorPool()
    left = {file.name: file for file in files}
    while left:
        ready = [file for file in left.values() if not left.keys() & set(file.dependency)]
        for file in ready:
            pool.Add(left.pop(file.name))
    return pool


async def test_fields_have_json_names_and_comments() -> None:
    files = {file.name: file for file in await descriptors("v1", "Pod")}
    assert len(files) > 10, "the imports are missing"
    unnamed = [
        f"{message.name}.{field.name}"
        for file in files.values()
        for message in file.message_type
        for field in message.field
        if not field.json_name
    ]
    assert not unnamed
    comments = [at.leading_comments for at in files["steersman/core/v1/pod.proto"].source_code_info.location]
    assert any("Permission: get pods." in comment for comment in comments)


async def test_a_client_by_reflection_prints_the_names_of_manifests() -> None:
    manifest = manifests.of("apps/v1", "ReplicaSet")
    files = await descriptors("apps/v1", "ReplicaSet")
    message = message_factory.GetMessageClass(pool_of(files).FindMessageTypeByName("steersman.apps.v1.ReplicaSet"))()
    message.MergeFromString(codec.decode_object(manifest).SerializeToString())
    printed = json_format.MessageToDict(message)
    assert codec.decode_object({"apiVersion": "apps/v1", "kind": "ReplicaSet", **printed}) == codec.decode_object(
        manifest
    )
