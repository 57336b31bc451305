"""EndpointSlices: endpoints of pods, their distribution over slices, topology hints, and changes of nodes."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Mapping, Sequence
from fractions import Fraction
from itertools import count
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st
from steersman import testing, until
from steersman.client import Api
from steersman.core.v1 import Node, Pod, Service
from steersman.discovery.v1 import Endpoint, EndpointSlice
from steersman.testing import run_virtual

from component_base.certificates.pod_identity import ACCOUNTS, MTLS
from controllers.endpoint_slice import plan as planning
from controllers.endpoint_slice.controller import EndpointSliceController
from controllers.endpoint_slice.distribution import Action, CreateSlice, DeleteSlice, UpdateSlice, distribute
from controllers.endpoint_slice.hints import Topology, set_hints, topology_of
from tests.support.controllers.pods import pod
from tests.support.deployments import deployment
from tests.support.killed_process import run_with_kills

TOPOLOGY = Topology({"n1": "z1"}, {})


def service(*ports: Any, **spec: Any) -> Service:
    made = Service(metadata={"name": "svc", "namespace": "ns", "uid": "uid-svc"}, spec=spec)
    made.spec.selector["app"] = "web"
    for number, target in ports or ((80, 8080),):
        port = made.spec.ports.add(name=f"p{number}", port=number, protocol="TCP")
        if isinstance(target, str):
            port.target_port.type, port.target_port.str_val = 1, target
        else:
            port.target_port.int_val = target
    return made


def plan(
    of: Service | None, pods: Sequence[Pod], slices: Sequence[EndpointSlice] = (), topology: Topology = TOPOLOGY
) -> Sequence[Action]:
    return planning.plan(of, pods, slices, topology).actions


def apply(slices: Sequence[EndpointSlice], actions: Sequence[Action]) -> list[EndpointSlice]:
    """Return the slices after a plan; new ones get names."""
    found = {one.metadata.name: one for one in slices}
    for action in actions:
        match action:
            case CreateSlice(made):
                made.metadata.name = next(name for index in count() if (name := f"s{index}") not in found)
                found[made.metadata.name] = made
            case UpdateSlice(made):
                assert made.metadata.name in found
                found[made.metadata.name] = made
            case DeleteSlice(made):
                del found[made.metadata.name]
    return [found[name] for name in sorted(found)]


# --- endpoints --------------------------------------------------------------------------------------------------------


def test_each_ip_family_has_its_slices() -> None:
    both, old = pod("a", ip="10.0.0.1"), pod("b", ip="10.0.0.2")
    for address in ("10.0.0.1", "fd00::1"):
        both.status.pod_ips.add(ip=address)

    def addresses(slices: Sequence[EndpointSlice]) -> dict[str, list[str]]:
        return {one.address_type: [each.addresses[0] for each in one.endpoints] for one in slices}

    dual = apply([], plan(service(ip_families=["IPv4", "IPv6"]), [both, old]))
    assert addresses(dual) == {"IPv4": ["10.0.0.1", "10.0.0.2"], "IPv6": ["fd00::1"]}
    single = service(ip_families=["IPv6"])
    assert addresses(apply(dual, plan(single, [both, old], dual))) == {"IPv6": ["fd00::1"]}


def test_pods_become_endpoints_with_their_conditions() -> None:
    pods = [
        pod("a", ip="10.0.0.1"),
        pod("b", ip="10.0.0.2", ready=False),
        pod("c", ip="10.0.0.3", going=True),
        pod("d", ip=""),
        pod("e", phase="Succeeded"),
        pod("f", node="deleted"),
    ]

    def conditions(of: Service) -> dict[str, tuple[bool, bool, bool, str]]:
        [made] = apply([], plan(of, pods))
        return {
            e.addresses[0]: (e.conditions.ready, e.conditions.serving, e.conditions.terminating, e.zone)
            for e in made.endpoints
        }

    assert conditions(service()) == {
        "10.0.0.1": (True, True, False, "z1"),
        "10.0.0.2": (False, False, False, "z1"),
        "10.0.0.3": (False, True, True, "z1"),
    }
    published = conditions(service(publish_not_ready_addresses=True))
    assert [ready for ready, *_ in published.values()] == [True, True, True]


def test_endpoints_have_the_hostnames_of_pods_whose_subdomain_is_the_service() -> None:
    pods = [pod("a"), pod("b"), pod("c")]
    for each, subdomain in zip(pods, ("svc", "other", ""), strict=True):
        each.spec.hostname, each.spec.subdomain = each.metadata.name, subdomain
    [made] = apply([], plan(service(cluster_ip="None"), pods))
    assert [endpoint.hostname for endpoint in made.endpoints] == ["a", "", ""]
    assert "service.kubernetes.io/headless" in made.metadata.labels


def test_slices_of_a_service_with_mtls_name_the_accounts_of_its_pods() -> None:
    pods = [pod("a", ip="10.0.0.1"), pod("b", ip="10.0.0.2"), pod("c", ip="")]
    for each, account in zip(pods, ("web", "default", "starting"), strict=True):
        each.spec.service_account_name = account
    of = service()
    slices = apply([], plan(of, pods))
    assert not slices[0].metadata.annotations
    of.metadata.annotations[MTLS] = "true"
    slices = apply(slices, plan(of, pods, slices))
    assert slices[0].metadata.annotations[ACCOUNTS] == "default,web"
    assert not plan(of, pods, slices)


def test_a_named_port_may_differ_from_pod_to_pod() -> None:
    one, other, none, sidecar = (pod(name, ip=f"10.0.0.{index}") for index, name in enumerate("abcd", 1))
    one.spec.containers.add(name="c").ports.add(name="http", container_port=8080, protocol="TCP")
    other.spec.containers.add(name="c").ports.add(name="http", container_port=9090, protocol="TCP")
    proxy = sidecar.spec.init_containers.add(name="proxy", restart_policy="Always")
    proxy.ports.add(name="http", container_port=9090, protocol="TCP")
    made = apply([], plan(service((80, "http")), [one, other, none, sidecar]))
    found = {tuple(port.port for port in one.ports): [e.addresses[0] for e in one.endpoints] for one in made}
    assert found == {(): ["10.0.0.3"], (8080,): ["10.0.0.1"], (9090,): ["10.0.0.2", "10.0.0.4"]}


def test_slices_are_deleted_with_their_service_and_empty_ones_say_that_there_are_no_endpoints() -> None:
    [empty] = apply([], plan(service(), []))
    assert (len(empty.endpoints), len(empty.ports)) == (0, 0)
    assert plan(service(), [], [empty]) == []
    [update] = plan(service(), [pod("a")], [empty])
    assert isinstance(update, UpdateSlice)
    [update] = plan(service(), [], [update.slice])
    assert isinstance(update, UpdateSlice)
    assert plan(None, [], [empty]) == [DeleteSlice(empty)]
    going = service()
    going.metadata.deletion_timestamp.seconds = 5
    assert plan(going, [pod("a")]) == []
    assert len(plan(going, [pod("a")], [empty])) == 1


def test_labels_follow_the_service() -> None:
    of = service()
    of.metadata.labels["team"] = "a"
    [made] = apply([], plan(of, [pod("a")]))
    assert made.metadata.labels["team"] == "a"
    del of.metadata.labels["team"]
    [update] = plan(of, [pod("a")], [made])
    assert "team" not in update.slice.metadata.labels


# --- distribution over slices -----------------------------------------------------------------------------------------

PORTS = (("http", "TCP", 80, ""),)


def spread(slices: Sequence[EndpointSlice], wanted: str, endpoints_max: int = 3) -> Sequence[Action]:
    desired = {PORTS: {name: Endpoint(addresses=[name]) for name in wanted}} if wanted else {(): {}}
    return distribute(
        EndpointSlice(address_type="IPv4"), desired, slices, lambda each: each.addresses[0], endpoints_max
    )


def slices_of(shown: str) -> list[EndpointSlice]:
    """Return slices from their endpoints: "abc de"."""
    found: list[EndpointSlice] = []
    for word in shown.split():
        found = apply(found, [CreateSlice(spread([], word)[0].slice)])
    return found


def shown(slices: Sequence[EndpointSlice]) -> str:
    return " ".join("".join(endpoint.addresses[0] for endpoint in one.endpoints) or "-" for one in slices)


@pytest.mark.parametrize(
    ("existing", "wanted", "result", "writes"),
    [
        ("", "abcdefg", "abc def g", 3),
        ("abc de", "abcde", "abc de", 0),
        ("abc de", "abcdef", "abc def", 1),
        ("abc d e", "abcdefg", "abc dfg e", 1),
        ("abc de", "abdefg", "abf deg", 2),
        ("abc de", "abdef", "abf de", 1),
        ("abc de", "abcdefg", "abc de fg", 1),
        ("abc de", "abc", "abc", 1),
        ("abc de", "abcfgh", "abc fgh", 1),
        ("abc", "", "-", 1),
        ("abc de", "", "-", 2),
    ],
)
def test_few_slices_change(existing: str, wanted: str, result: str, writes: int) -> None:
    before = slices_of(existing)
    actions = spread(before, wanted)
    assert (shown(apply(before, actions)), len(actions)) == (result, writes)


@given(st.lists(st.sets(st.sampled_from("abcdefghijklmnop")), max_size=6))
def test_slices_contain_exactly_the_endpoints_after_any_changes(steps: list[set[str]]) -> None:
    slices: list[EndpointSlice] = []
    for wanted in steps:
        slices = apply(slices, spread(slices, "".join(sorted(wanted))))
        assert sorted(shown(slices).replace(" ", "").replace("-", "")) == sorted(wanted)
        assert len(slices) >= 1
        assert all(len(one.endpoints) <= 3 for one in slices)
        assert spread(slices, "".join(sorted(wanted))) == []


# --- topology ---------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("distribution", "zones", "nodes"),
    [
        ("", [], []),
        ("PreferClose", ["z1"], []),
        ("PreferSameZone", ["z1"], []),
        ("PreferSameNode", ["z1"], ["n1"]),
    ],
)
def test_traffic_distribution(distribution: str, zones: list[str], nodes: list[str]) -> None:
    of = service(traffic_distribution=distribution or None)
    [made] = apply([], plan(of, [pod("a")]))
    hints = made.endpoints[0].hints
    assert ([each.name for each in hints.for_zones], [each.name for each in hints.for_nodes]) == (zones, nodes)
    [update] = plan(service(traffic_distribution=None if distribution else "PreferClose"), [pod("a")], [made])
    assert isinstance(update, UpdateSlice)


def by_cpu(cpu: Mapping[str, int], endpoints: str, known: Mapping[str, str] | None = None) -> tuple[str, str]:
    """Return the zones that endpoints in some zones serve, and the reason if they have no hints."""
    of = service()
    of.metadata.annotations["service.kubernetes.io/topology-mode"] = "Auto"
    made = {str(index): Endpoint(zone=zone) for index, zone in enumerate(endpoints)}
    for endpoint in made.values():
        endpoint.conditions.ready = True
    amounts = {zone: Fraction(amount) for zone, amount in cpu.items()}
    reason = set_hints(of, made, known or {}, Topology({}, amounts))
    return "".join(endpoint.hints.for_zones[0].name for endpoint in made.values() if endpoint.hints.for_zones), reason


def test_zones_get_endpoints_in_proportion_to_their_cpus() -> None:
    assert by_cpu({"a": 1, "b": 1}, "aabb") == ("aabb", "")
    assert Counter(by_cpu({"a": 6, "b": 2}, "aabb")[0]) == {"a": 3, "b": 1}
    assert Counter(by_cpu({"a": 1, "b": 1, "c": 1}, "aaaaaa")[0]) == {"a": 2, "b": 2, "c": 2}
    assert by_cpu({"a": 1, "b": 1}, "aabb", {"0": "b", "2": "a"}) == ("baab", "")
    assert "too few" in by_cpu({"a": 1, "b": 1, "c": 1}, "aabb")[1]
    assert "at least two zones" in by_cpu({"a": 1}, "aa")[1]


def test_cpus_of_zones_are_those_of_ready_workers() -> None:
    nodes = []
    for name, zone, ready, role in (("n1", "a", "True", "worker"), ("n2", "b", "True", "control-plane")):
        labels = {"topology.kubernetes.io/zone": zone, f"node-role.kubernetes.io/{role}": ""}
        node = Node(metadata={"name": name, "labels": labels})
        node.status.conditions.add(type="Ready", status=ready)
        node.status.allocatable["cpu"] = "1500m"
        nodes.append(node)
    assert topology_of(nodes) == Topology({"n1": "a", "n2": "b"}, {"a": Fraction(3, 2)})
    nodes[0].status.conditions[0].status = "False"
    assert topology_of(nodes).cpu == {}


# --- with an apiserver ------------------------------------------------------------------------------------------------


async def endpoints(api: Api, namespace: str = "default") -> list[Endpoint]:
    found = await api.endpointslices.list(namespace=namespace, label_selector="kubernetes.io/service-name=svc")
    return [endpoint for one in found for endpoint in one.endpoints]


def test_endpoints_follow_the_zone_of_their_node() -> None:
    async def main() -> None:
        async with testing.control_plane(seed=1) as plane:
            api = plane.api
            await plane.node("n1")
            of = service(traffic_distribution="PreferClose")
            of.metadata.namespace = "default"
            await api.services.create(of)
            await api.deployments.create(deployment("web", 2))
            await api.deployments.wait("web", until.condition("Available"), timeout_s=60)
            for zone in ("a", "b"):
                await api.nodes.modify(
                    "n1", lambda node, zone=zone: node.metadata.labels.update({"topology.kubernetes.io/zone": zone})
                )
                await asyncio.sleep(5)
                assert [(each.zone, each.hints.for_zones[0].name) for each in await endpoints(api)] == [
                    (zone, zone)
                ] * 2

    run_virtual(main())


def test_slices_survive_a_kill_after_any_write() -> None:
    async def scenario(api: Api, namespace: str) -> int:
        of = service()
        of.metadata.namespace = namespace
        await api.services.create(of)
        for name in "abc":
            made = Pod(metadata={"name": name, "namespace": namespace, "labels": {"app": "web"}})
            made.spec.containers.add(name="main", image="web:1")
            await api.pods.create(made)
            await api.pods.wait(name, until.condition("Ready"), namespace=namespace, timeout_s=60)
        await api.pods.delete("a", namespace=namespace)
        await asyncio.sleep(5)
        return len(await endpoints(api, namespace))

    assert run_with_kills(EndpointSliceController, scenario) == 2
