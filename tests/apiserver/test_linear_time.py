"""Writes take linear time in the length of every repeated field of every kind."""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections.abc import Awaitable, Callable, Iterator
from typing import Any

import pytest
from google.protobuf.descriptor import FieldDescriptor
from google.protobuf.message import Message
from steersman import kinds
from steersman.kinds import Kind
from steersman.messages import codec
from steersman.meta.v1 import JSON_PATCH, STRATEGIC_MERGE
from steersman.meta.v1.requests_pb2 import WriteOptions

from apiserver import errors
from apiserver.apply import manifest
from apiserver.authn.user import MASTERS, User
from apiserver.patch import patches
from apiserver.registry.applier import ApplyRequest
from apiserver.registry.registry import Registry
from apiserver.rpc.resources import yield_to_others
from tests.apiserver.objects import pod
from tests.support.apiserver.server import Served

FEW, TIMES = 300, 4
# Linear work has the ratio 4, quadratic 16. Shorter times than this are too inaccurate.
RATIO_MAX, TOO_FAST_S = 9.0, 0.004
ATTEMPTS = 4
WRITER = User("admin", (MASTERS,))
OPTIONS = WriteOptions(dry_run=True, field_manager="test")

Steps = tuple[FieldDescriptor, ...]
Write = Callable[[Any], Awaitable[None]]


def repeated_fields() -> list[tuple[Kind, Steps]]:
    """Return each repeated field of each message once, with a path to it from a kind."""
    seen: set[str] = set()

    def walk(descriptor: Any, way: Steps) -> Iterator[Steps]:
        for field in descriptor.fields:
            if field.full_name in seen:
                continue
            seen.add(field.full_name)
            if field.is_repeated:
                yield (*way, field)
            inner = codec.value_of_map(field).message_type if codec.is_map(field) else field.message_type
            if inner is not None and not (codec.is_map(field) and way):
                yield from walk(inner, (*way, field))

    # Pods first, because many other kinds contain their messages.
    every = sorted(kinds.every(), key=lambda kind: kind.kind != "Pod")
    return [(kind, way) for kind in every for way in walk(kind.message.DESCRIPTOR, ())]


FIELDS = repeated_fields()


def scalar(field: FieldDescriptor, number: int) -> Any:
    if field.cpp_type == FieldDescriptor.CPPTYPE_STRING:
        return f"x{number}".encode() if field.type == FieldDescriptor.TYPE_BYTES else f"x{number}"
    return True if field.cpp_type == FieldDescriptor.CPPTYPE_BOOL else number + 1


def name(message: Any, number: int) -> None:
    """Make an element unique, by all its strings and numbers."""
    for field in message.DESCRIPTOR.fields:
        if not (field.is_repeated or field.message_type or field.enum_type or field.containing_oneof):
            setattr(message, field.name, scalar(field, number))


def grown(kind: Kind, way: Steps, count: int, *, first: int = 0) -> Any:
    """Return an object with `count` elements in one field, numbered from `first` on."""
    obj: Any = kind.message()
    obj.metadata.name, obj.metadata.namespace = "grown", "default" if kind.namespaced else ""
    here = obj
    for step in way[:-1]:
        here = getattr(here, step.name)
        if codec.is_map(step):
            here = here.get_or_create("key")
        elif step.is_repeated:
            here = here[0] if len(here) else here.add()
            name(here, 0)
    last, elements = way[-1], getattr(here, way[-1].name)
    for number in range(first, first + count):
        if codec.is_map(last):
            value = codec.value_of_map(last)
            if value.message_type is None:
                elements[f"x{number}"] = scalar(value, number)
            else:
                name(elements.get_or_create(f"x{number}"), number)
        elif last.message_type is not None:
            name(elements.add(), number)
        else:
            elements.append(scalar(last, number))
    return obj


class Writes:
    """The writes to measure, as dry runs."""

    def __init__(self, registry: Registry) -> None:
        self._registry = registry

    async def create(self, obj: Any) -> None:
        await self._registry.create(WRITER, obj, OPTIONS)

    async def update(self, obj: Any) -> None:
        await self._registry.update(WRITER, obj, OPTIONS)

    async def update_status(self, obj: Any) -> None:
        await self._registry.update_status(WRITER, obj, OPTIONS)

    async def apply(self, obj: Any) -> None:
        await self._registry.apply(
            ApplyRequest(WRITER, obj.metadata.namespace, obj.metadata.name, manifest.of_message(obj), OPTIONS)
        )

    async def patch(self, obj: Any) -> None:
        document = codec.encode(obj)

        async def change(old: Any) -> Any:
            return await patches.apply_patch(
                old,
                document,
                STRATEGIC_MERGE,
                kind=self._registry.kind,
                strict=False,
                warn=lambda _: None,
                pause=yield_to_others,
            )

        await self._registry.modify(WRITER, obj.metadata.namespace, obj.metadata.name, change, OPTIONS)


async def test_a_long_patch_does_not_block_other_requests() -> None:
    turns = 0

    async def take_turns() -> None:
        nonlocal turns
        while True:
            await asyncio.sleep(0)
            turns += 1

    operations = [{"op": "add", "path": "/metadata/labels/a", "value": "b"}] * 5000
    document = [{"op": "add", "path": "/metadata/labels", "value": {}}, *operations]
    other = asyncio.create_task(take_turns())
    await asyncio.sleep(0)
    before = turns
    patching = patches.apply_patch(
        pod(), document, JSON_PATCH, kind=kinds.of(pod()), strict=True, warn=lambda _: None, pause=yield_to_others
    )
    assert (await patching).metadata.labels["a"] == "b"
    other.cancel()
    assert turns - before >= 50


async def store(served: Served, key: str, obj: Message) -> None:
    """Write an object to the store without validation."""
    stored, data = await served.storage.get(key), obj.SerializeToString()
    if stored is None:
        await served.storage.create(key, data)
    else:
        await served.storage.update(key, data, revision=stored.revision)


async def seconds(write: Write, obj: Message) -> float:
    begun = time.process_time()
    # Most of these objects are invalid, which must take linear time to find out as well.
    with contextlib.suppress(errors.ApiserverError):
        await write(obj)
    return time.process_time() - begun


@pytest.mark.slow
async def test_processing_time_is_linear(served: Served) -> None:
    """Each field by one of the writes in turn. All of them validate, and the rest of their work is generic."""
    await measure(served, lambda writes, index: [writes[index % len(writes)]])


@pytest.mark.long
async def test_processing_time_of_every_write_is_linear(served: Served) -> None:
    await measure(served, lambda writes, _: writes)


async def measure(served: Served, choose: Callable[[list[Write], int], list[Write]]) -> None:
    """Compare the times for few and for many elements in each repeated field."""
    slow = []
    for index, (kind, way) in enumerate(FIELDS):
        registry = served.apiserver.registries[kind.service]
        writes = Writes(registry)
        # Half of the elements are in the stored object already.
        few, many = (
            (grown(kind, way, count), grown(kind, way, count, first=count // 2)) for count in (FEW, FEW * TIMES)
        )
        key = registry.key(few[0].metadata.namespace, "grown")
        shown = f"{kind.kind}.{'.'.join(step.json_name for step in way)}"
        whole = [writes.create, writes.update, writes.apply, writes.patch]
        for write in choose([writes.update_status] if way[0].name == "status" else whole, index):
            ratio = 0.0
            for _ in range(ATTEMPTS):
                times = []
                for obj, old in (few, many):
                    if write != writes.create:
                        await store(served, key, old)
                    times.append(await seconds(write, obj))
                ratio = times[1] / max(times[0], TOO_FAST_S / TIMES)
                if ratio <= RATIO_MAX:
                    break
            else:
                slow.append(f"{write.__name__} {shown}: {ratio:.0f} times, {times[1]:.3f} s")
    assert not slow, "\n".join(slow)
