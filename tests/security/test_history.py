"""Clients that update large objects constantly, and watchers that never read: memory stays bounded."""

from __future__ import annotations

from datetime import UTC, datetime

from grpcwire import messages
from grpcwire.http2 import frames
from grpcwire.http2.frames import frame
from steersman.client import Api
from steersman.core.v1.config_map_pb2 import ConfigMap
from steersman.meta.v1.requests_pb2 import WatchRequest
from steersman.server.tls import client_context

from apiserver.watchcache import watcher
from apiserver.watchcache.history import BYTES_MAX
from tests.apiserver.objects import config_map
from tests.support.apiserver.server import Served
from tests.support.eventually import eventually
from tests.support.raw_client import RawClient

MEGABYTE = 1_000_000


async def write(api: Api, made: ConfigMap, times: int) -> None:
    for turn in range(times):
        made.metadata.resource_version = ""
        made.data["turn"] = str(turn)
        await api.configmaps.update(made)


async def test_a_large_object_that_changes_often_fills_no_history(served: Served, api: Api) -> None:
    cache = served.apiserver.registries["steersman.core.v1.ConfigMaps"].cache
    made = await api.configmaps.create(config_map(a="x" * MEGABYTE))
    await write(api, made, 50)
    await eventually(lambda: cache.bytes_written > 50 * MEGABYTE)
    assert sum(len(change.new.data) for change in cache._history if change.new) <= BYTES_MAX
    assert cache.size_bytes < 2 * MEGABYTE


async def test_a_watcher_that_never_reads_is_cut_off(served: Served, api: Api) -> None:
    made = await api.configmaps.create(config_map(a="x" * MEGABYTE))
    context = client_context(
        served.ca, *served.authority.issue("idle", groups=["system:masters"], now=datetime.now(UTC))
    )
    client = await RawClient.connect(served.apiserver.ports[0], tls=context, settings={frames.INITIAL_WINDOW_SIZE: 0})
    client.open(1, "/steersman.core.v1.ConfigMaps/Watch")
    request = messages.pack(WatchRequest(namespace="default").SerializeToString())
    client.send(frame(frames.DATA, frames.FLAG_END_STREAM, 1, request))
    cache = served.apiserver.registries["steersman.core.v1.ConfigMaps"].cache
    await eventually(lambda: cache.count_watchers() == 1)
    await write(api, made, watcher.QUEUE_BYTES_MAX // MEGABYTE + 5)
    await eventually(lambda: cache.count_watchers() == 0)
    while b"grpc-status\x018" not in (await client.until(frames.HEADERS))[3]:
        pass
    await client.close()
