"""Round-trip times between nodes: measured over a slow link, and written for the scheduler."""

from __future__ import annotations

import sys
from collections.abc import Iterator

import pytest
from steersman.core.v1 import Node
from steersman.rules.nodes.round_trips import ANNOTATION, decode, differ, encode
from steersman.testing import control_plane

from nodeagent.node import round_trips
from nodeagent.node.round_trips import RoundTrips
from tests.netproxy.namespaces import Host, World, world
from tests.support.eventually import eventually_sync

MEASURE = "import sys; from nodeagent.node.round_trips import round_trip_ms as m; print(m(sys.argv[1], 10250))"


def test_the_annotation_has_two_digits_and_ignores_what_is_invalid() -> None:
    assert encode({"n2": 0.3123, "n3": 24.4}) == "n2=0.31,n3=24"
    assert decode("n2=0.31,n3=24") == {"n2": 0.31, "n3": 24}
    assert decode("n2=nan,=3,n4=-1,n5,n6=x,n7=1e999,n8=5") == {"n8": 5}
    assert len(decode(",".join(f"n{number}=1" for number in range(10_000)))) == 64


def test_noise_is_no_change() -> None:
    assert not differ({"n2": 0.3}, {"n2": 0.7})
    assert not differ({"n2": 20}, {"n2": 25})
    assert differ({"n2": 0.3}, {"n2": 1.0})
    assert differ({"n2": 20}, {"n2": 40})
    assert differ({}, {"n2": 0.1})


@pytest.fixture
def slow() -> Iterator[tuple[World, Host, Host]]:
    """Two hosts whose packets are fast between 192.0.2.1 and .2, and take 40 ms from 198.51.100.2 to .1."""
    with world() as made:
        hosts = made.outside("a", "192.0.2.1"), made.outside("b", "192.0.2.2")
        for number, host in enumerate(hosts, 1):
            host.run(f"ip address add 198.51.100.{number}/24 dev eth0")
        delay = hosts[0].start([sys.executable, "-m", "tests.support.delayed_packets", "40", "-s", "198.51.100.2"])
        assert delay.stdout is not None and delay.stdout.readline() == "ready\n"
        yield made, *hosts


@pytest.mark.root
def test_a_slow_link_takes_longer(slow: tuple[World, Host, Host]) -> None:
    _, here, there = slow

    def measured(address: str) -> float:
        shown = here.run([sys.executable, "-c", MEASURE, address]).strip()
        return 0.0 if shown == "None" else float(shown)

    # Refused connections answer as fast as accepted ones. A busy computer may delay one measurement.
    assert eventually_sync(lambda: 40 <= measured("198.51.100.2") < 400, 60)
    there.serve(10250)
    assert eventually_sync(lambda: 0 < measured("192.0.2.2") < 20, 60)


async def test_a_node_writes_what_it_measures(monkeypatch: pytest.MonkeyPatch) -> None:
    times = {"192.0.2.12": 0.3, "192.0.2.13": 24.0, "192.0.2.14": None}
    monkeypatch.setattr(round_trips, "round_trip_ms", lambda address, _port: times[address])
    async with control_plane("apiserver") as plane:
        await plane.api.nodes.create(Node(metadata={"name": "n1"}))
        meter = RoundTrips(await plane.connect("system:node:n1", "system:nodes"), "n1", 10250, plane.clock)
        await meter.update([*times])
        first = await plane.api.nodes.get("n1")
        assert first.metadata.annotations[ANNOTATION] == "192.0.2.12=0.3,192.0.2.13=24"
        times["192.0.2.12"] = 0.4
        await meter.update([*times])
        assert (await plane.api.nodes.get("n1")).metadata.resource_version == first.metadata.resource_version
