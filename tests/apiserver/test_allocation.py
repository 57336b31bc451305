"""Allocated cluster IPs and node ports."""

import ipaddress
import random

import pytest
from steersman.rules.services.ip_families import IPV4

from apiserver.config import ServiceRange
from apiserver.registry.allocation import CLUSTER_IPS, NODE_PORTS, Allocator
from apiserver.registry.strategy import AllocationRequest
from apiserver.storage.memory import MemoryStorage


async def allocate(name, count, ranges):
    values = []
    requests = [AllocationRequest(name, "", list.append, IPV4)] * count
    await Allocator(MemoryStorage(), ranges, random.Random(1)).assign(values, requests, "owner")
    return values


@pytest.mark.parametrize(
    ("name", "parse", "first"), [(NODE_PORTS, int, "30086"), (CLUSTER_IPS, ipaddress.ip_address, "10.96.0.64")]
)
async def test_the_first_values_are_left_to_manifests_that_name_them(name, parse, first):
    values = await allocate(name, 200, ServiceRange(("10.96.0.0/22",)))
    assert min(map(parse, values)) >= parse(first)


async def test_the_first_values_are_taken_when_no_other_is_free():
    assert len(set(await allocate(NODE_PORTS, 40, ServiceRange(("10.96.0.0/22",), 30000, 30039)))) == 40


class CountedLists(MemoryStorage):
    lists = 0

    async def list(self, *arguments, **more):
        self.lists += 1
        return await super().list(*arguments, **more)


async def test_reservations_are_listed_only_when_the_range_is_nearly_full():
    storage, addresses, lists = CountedLists(), [], []
    allocator = Allocator(storage, ServiceRange(("10.96.0.0/24",)), random.Random(1))
    for _ in range(254):
        [key] = await allocator.assign(addresses, [AllocationRequest(CLUSTER_IPS, "", list.append, IPV4)], "owner")
        await storage.create(key.key, key.value)
        lists.append(storage.lists)
    assert len(set(addresses)) == 254
    assert lists[50] == 0 < lists[-1]
