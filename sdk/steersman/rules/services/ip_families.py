"""IP families of Services: `ipFamilies`, `ipFamilyPolicy` and the second cluster IP.

A Service has as many families as its policy and the cluster allow:

    cluster with IPv4 and IPv6   PreferDualStack                        ->  IPv4, IPv6
    cluster with IPv4            PreferDualStack                        ->  IPv4
    cluster with IPv4 and IPv6   SingleStack, before: PreferDualStack   ->  IPv4; the second cluster IP is released
"""

from __future__ import annotations

import ipaddress
from collections.abc import Sequence
from typing import TYPE_CHECKING

from steersman.errors import FieldViolation

if TYPE_CHECKING:
    from steersman.core.v1 import ServiceSpec

IPV4, IPV6 = FAMILIES = ("IPv4", "IPv6")
SINGLE_STACK, PREFER_DUAL_STACK, REQUIRE_DUAL_STACK = POLICIES = ("SingleStack", "PreferDualStack", "RequireDualStack")


def family_of(address: str) -> str:
    """Return the IP family of an address or network."""
    return IPV6 if ":" in address else IPV4


def canonical(address: str) -> str:
    """Return an address in its canonical form; any other text unchanged."""
    try:
        return str(ipaddress.ip_address(address))
    except ValueError:
        return address


def is_headless_without_selector(spec: ServiceSpec) -> bool:
    """Return whether a Service has only the endpoints that its user writes, which may be of any family."""
    return spec.cluster_ip == "None" and not spec.selector


def complete(spec: ServiceSpec, old: ServiceSpec | None, available: Sequence[str]) -> None:
    """Set the policy and the families of a Service that its user left out.

    Args:
        spec: the Service's spec, with other defaults.
        old: its spec before an update; None for a new Service.
        available: families of the cluster, the default one first.
    """
    if spec.type == "ExternalName":
        _drop_unchanged(spec, old)
        return
    spec.cluster_ip = canonical(spec.cluster_ip)
    addresses = [canonical(address) for address in spec.cluster_ips]
    if old is not None and addresses == [spec.cluster_ip] == old.cluster_ips[:1] and not spec.ip_families:
        # An older client knows only the first of the two.
        addresses = list(old.cluster_ips)
    if addresses != list(spec.cluster_ips):
        del spec.cluster_ips[:]
        spec.cluster_ips.extend(addresses)
    if not spec.HasField("ip_family_policy"):
        if old is not None and old.HasField("ip_family_policy"):
            spec.ip_family_policy = old.ip_family_policy
        else:
            spec.ip_family_policy = REQUIRE_DUAL_STACK if is_headless_without_selector(spec) else SINGLE_STACK
    if old is not None:
        if not spec.ip_families:
            spec.ip_families.extend(old.ip_families)
        if spec.ip_family_policy == SINGLE_STACK:
            # The policy alone says that the second family has to go. The first one never changes.
            for field in ("cluster_ips", "ip_families"):
                if getattr(spec, field) == getattr(old, field):
                    del getattr(spec, field)[1:]
    if spec.cluster_ip != "None":
        spec.ip_families.extend(family_of(address) for address in spec.cluster_ips[len(spec.ip_families) :])
    if not spec.ip_families:
        spec.ip_families.append(available[0])
    is_kept = old is not None and (old.ip_family_policy, old.ip_families) == (spec.ip_family_policy, spec.ip_families)
    if spec.ip_family_policy != SINGLE_STACK and len(spec.ip_families) == 1 and not is_kept:
        # A Service keeps its families when those of the cluster change.
        others = FAMILIES if is_headless_without_selector(spec) else available
        spec.ip_families.extend(family for family in others if family != spec.ip_families[0])


def _drop_unchanged(spec: ServiceSpec, old: ServiceSpec | None) -> None:
    """Clear the fields of a Service that has become an ExternalName, unless the update sets them."""
    if old is None:
        return
    if spec.HasField("ip_family_policy") and spec.ip_family_policy == old.ip_family_policy:
        spec.ClearField("ip_family_policy")
    if spec.ip_families == old.ip_families:
        spec.ClearField("ip_families")


def unavailable(spec: ServiceSpec, available: Sequence[str]) -> list[FieldViolation]:
    """Return the violations of a Service that asks for families that the cluster does not have."""
    if spec.type == "ExternalName" or is_headless_without_selector(spec):
        return []
    cluster = " and ".join(available)
    found = [
        FieldViolation(f"spec.ipFamilies[{index}]", f"this cluster has {cluster}, and not {family}")
        for index, family in enumerate(spec.ip_families)
        if family in FAMILIES and family not in available
    ]
    if spec.ip_family_policy == REQUIRE_DUAL_STACK and len(available) == 1 and not found:
        found.append(FieldViolation("spec.ipFamilyPolicy", f"this cluster has {cluster} alone; use PreferDualStack"))
    return found
