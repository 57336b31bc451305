"""IP families of Services in a cluster with IPv4 and IPv6, and in one with IPv4 alone."""

from __future__ import annotations

import pytest
from steersman import errors
from steersman.client import Api
from steersman.core.v1 import Service
from steersman.rules.services.ip_families import IPV4, IPV6

from apiserver.strategies.service import ServiceStrategy
from tests.apiserver.objects import service


def of_families(*families: str, policy: str = "", cluster_ip: str = "") -> Service:
    made = service(cluster_ip=cluster_ip)
    made.spec.ip_families.extend(families)
    if policy:
        made.spec.ip_family_policy = policy
    made.spec.selector["app"] = "web"
    return made


def shown(made: Service) -> tuple[str, list[str], list[str]]:
    """Return the policy, the families, and the networks of the cluster IPs."""
    networks = ["IPv4" if each.startswith("10.96.0.") else each[:8] for each in made.spec.cluster_ips]
    assert made.spec.cluster_ip == made.spec.cluster_ips[0]
    return made.spec.ip_family_policy, list(made.spec.ip_families), networks


async def test_a_service_gets_an_address_of_each_of_its_families(api: Api) -> None:
    for asked, expected in (
        (of_families(), ("SingleStack", ["IPv4"], ["IPv4"])),
        (of_families("IPv6"), ("SingleStack", ["IPv6"], ["fd00:96:"])),
        (of_families(policy="PreferDualStack"), ("PreferDualStack", ["IPv4", "IPv6"], ["IPv4", "fd00:96:"])),
        (of_families("IPv6", policy="RequireDualStack"), ("RequireDualStack", ["IPv6", "IPv4"], ["fd00:96:", "IPv4"])),
        (of_families(cluster_ip="FD00:96:0::0009"), ("SingleStack", ["IPv6"], ["fd00:96:"])),
        (of_families(cluster_ip="None"), ("SingleStack", ["IPv4"], ["None"])),
        (of_families(cluster_ip="None", policy="PreferDualStack"), ("PreferDualStack", ["IPv4", "IPv6"], ["None"])),
    ):
        made = await api.services.create(asked)
        assert shown(made) == expected
        await api.services.delete(made.metadata.name)


async def test_an_address_in_another_spelling_is_the_same_address(api: Api) -> None:
    assert (await api.services.create(of_families(cluster_ip="FD00:96:0::0009"))).spec.cluster_ip == "fd00:96::9"
    other = of_families(cluster_ip="fd00:96:0:0::9")
    other.metadata.name = "other"
    with pytest.raises(errors.Conflict, match="fd00:96::9 is allocated to another"):
        await api.services.create(other)


async def test_the_second_family_comes_and_goes_with_the_policy(api: Api) -> None:
    made = await api.services.create(of_families())
    first = made.spec.cluster_ip
    made.spec.ip_family_policy = "PreferDualStack"
    made = await api.services.update(made)
    second = made.spec.cluster_ips[1]
    assert shown(made) == ("PreferDualStack", ["IPv4", "IPv6"], ["IPv4", "fd00:96:"]) and made.spec.cluster_ip == first

    del made.spec.cluster_ips[1:]
    with pytest.raises(errors.Invalid, match="must be SingleStack to release"):
        await api.services.update(made)
    made.spec.ip_family_policy = "SingleStack"
    made.spec.ClearField("cluster_ips")
    made.spec.ClearField("cluster_ip")
    made = await api.services.update(made)
    assert (list(made.spec.cluster_ips), list(made.spec.ip_families)) == ([first], ["IPv4"])

    free = of_families(cluster_ip=second)
    free.metadata.name = "other"
    assert (await api.services.create(free)).spec.cluster_ip == second


async def test_a_service_keeps_its_first_family(api: Api) -> None:
    made = await api.services.create(of_families(policy="PreferDualStack"))
    made.spec.ip_families.reverse()
    with pytest.raises(errors.Invalid, match=r"ipFamilies\[0\]: may not change from IPv4"):
        await api.services.update(made)


async def test_impossible_families_are_refused(api: Api) -> None:
    for wrong, reason in (
        (of_families("IPv5"), "ipFamilies"),
        (of_families("IPv4", "IPv4", policy="PreferDualStack"), "IPv4 is a duplicate"),
        (of_families(*["IPv4"] * 20_000), "at most one for each IP family"),
        (of_families("IPv4", "IPv6"), "two IP families need PreferDualStack"),
        (of_families("IPv4", cluster_ip="fd00:96::9"), "fd00:96::9 is not an IPv4 address"),
        (of_families(policy="Both"), "ipFamilyPolicy"),
        (of_families(cluster_ip="fd00:97::9"), "fd00:97::9 is not an address of"),
    ):
        with pytest.raises(errors.Invalid, match=reason):
            await api.services.create(wrong)


def test_a_cluster_with_one_family_refuses_only_what_needs_the_other() -> None:
    strategy = ServiceStrategy((IPV4,))

    def violations(asked: Service) -> list[str]:
        strategy.prepare_create(asked)
        strategy.default(asked)
        return [each.field for each in strategy.validate(asked) + strategy.validate_create(asked)]

    preferring = of_families(policy="PreferDualStack")
    assert violations(preferring) == [] and list(preferring.spec.ip_families) == [IPV4]
    assert violations(of_families(policy="RequireDualStack")) == ["spec.ipFamilyPolicy"]
    assert violations(of_families(IPV6)) == ["spec.ipFamilies[0]"]
    # Its user writes the endpoints, which may be anywhere.
    anywhere = of_families(cluster_ip="None")
    anywhere.spec.selector.clear()
    assert violations(anywhere) == [] and list(anywhere.spec.ip_families) == [IPV4, IPV6]

    # A Service keeps its families when those of the cluster change.
    old = Service()
    old.CopyFrom(preferring)
    dual = ServiceStrategy((IPV4, IPV6))
    dual.prepare_update(preferring, old)
    assert list(preferring.spec.ip_families) == [IPV4] and dual.validate_update(preferring, old) == []


async def test_a_manifest_in_another_spelling_can_be_applied_again(api: Api) -> None:
    manifest = of_families(cluster_ip="FD00:96:0::0009")
    for _ in range(2):
        made = await api.services.apply(manifest, field_manager="test")
        assert made.spec.cluster_ip == "fd00:96::9"


async def test_an_older_client_keeps_the_second_address(api: Api) -> None:
    made = await api.services.create(of_families(policy="PreferDualStack"))
    addresses = list(made.spec.cluster_ips)
    for field in ("cluster_ips", "ip_families", "ip_family_policy"):
        made.spec.ClearField(field)
    made = await api.services.update(made)
    assert list(made.spec.cluster_ips) == addresses


async def test_an_empty_address_is_none(api: Api) -> None:
    asked = of_families()
    asked.spec.cluster_ips.append("")
    assert shown(await api.services.create(asked)) == ("SingleStack", ["IPv4"], ["IPv4"])
