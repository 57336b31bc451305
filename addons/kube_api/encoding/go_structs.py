"""Fields that Go always writes, even when they are empty, because they are structs and not pointers.

Generated clients rely on them: `deployment.status.ready_replicas` fails without `status: {}`. In what clients send
they mean nothing, and must not count as a change.
"""

from __future__ import annotations

from functools import cache

from google.protobuf.descriptor import Descriptor, FieldDescriptor
from google.protobuf.message import Message
from steersman.messages import codec

TIMESTAMP = "google.protobuf.Timestamp"
_NAMES = frozenset(
    {
        *("metadata", "spec", "status", "template", "jobTemplate", "strategy", "updateStrategy", "resources"),
        *("state", "lastState", "loadBalancer", "daemonEndpoints", "kubeletEndpoint", "nodeInfo", "conditions"),
        *("current", "acceptedNames", "source", "deprecatedSource", "involvedObject", "regarding", "user", "userInfo"),
    }
)
# Fields with these names that are pointers all the same.
_POINTERS = frozenset(
    {
        *("PodSpec.resources", "PodStatus.resources", "ContainerStatus.resources", "ContainerStatus.user"),
        *("ReplicationControllerSpec.template", "CustomResourceSubresources.status"),
    }
)


@cache
def structs_of(descriptor: Descriptor) -> tuple[FieldDescriptor, ...]:
    """Return the fields of a built-in message that Go always writes."""
    return tuple(
        field
        for field in descriptor.fields
        if field.json_name in _NAMES
        and field.message_type is not None
        and not field.is_repeated
        and f"{descriptor.name}.{field.json_name}" not in _POINTERS
    )


@cache
def _void_when_empty(descriptor: Descriptor) -> frozenset[FieldDescriptor]:
    times = (each for each in descriptor.fields if each.message_type and each.message_type.full_name == TIMESTAMP)
    return frozenset((*structs_of(descriptor), *filter(codec.is_inline, descriptor.fields), *times))


def drop_empty(message: Message) -> None:
    """Clear the empty structs of a built-in message, and its unset times, which would otherwise be in 1970."""
    for field, value in message.ListFields():
        if field.message_type is None or codec.is_map(field):
            continue
        for inner in value if field.is_repeated else (value,):
            drop_empty(inner)
        if not field.is_repeated and field in _void_when_empty(message.DESCRIPTOR) and not value.ListFields():
            message.ClearField(field.name)
