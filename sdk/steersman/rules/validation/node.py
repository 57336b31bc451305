"""Rules of nodes."""

from __future__ import annotations

from typing import TYPE_CHECKING

from steersman.errors import FieldViolation
from steersman.rules.services.ip_families import canonical, family_of
from steersman.rules.validation import names, quantities
from steersman.rules.validation.meta import one_of
from steersman.rules.validation.names import violation
from steersman.rules.validation.networking.addresses import network
from steersman.rules.validation.pods.scheduling import EFFECTS

if TYPE_CHECKING:
    from steersman.core.v1 import Node, NodeStatus


def node(obj: Node) -> list[FieldViolation]:
    """Return the violations in a node's taints and pod CIDRs."""
    found: list[FieldViolation] = []
    seen: set[tuple[str, str]] = set()
    for index, taint in enumerate(obj.spec.taints):
        field = f"spec.taints[{index}]"
        found += names.label_key(f"{field}.key", taint.key)
        found += names.label_value(f"{field}.value", taint.value)
        found += one_of(f"{field}.effect", taint.effect, EFFECTS)
        if (taint.key, taint.effect) in seen:
            found += violation(field, f"{taint.key} with {taint.effect} is a duplicate")
        seen.add((taint.key, taint.effect))
    found += status(obj.status)
    cidrs = obj.spec.pod_cidrs
    if len(set(map(family_of, cidrs))) < len(cidrs):
        found += violation("spec.podCIDRs", "only one range of each IP family is allowed")
    for index, cidr in enumerate(cidrs[:2]):
        parsed = network(f"spec.podCIDRs[{index}]", cidr, found)
        if parsed is not None and str(parsed.network_address) != canonical(cidr.partition("/")[0]):
            found += violation(f"spec.podCIDRs[{index}]", f"{cidr} is an address in {parsed}, and not a network")
    if cidrs and cidrs[0] != obj.spec.pod_cidr:
        found += violation("spec.podCIDRs[0]", "must be the same as spec.podCIDR")
    return found


def status(message: NodeStatus) -> list[FieldViolation]:
    """Return the violations in a node's status, such as impossible capacities."""
    found: list[FieldViolation] = []
    for part in ("capacity", "allocatable"):
        for name, amount in getattr(message, part).items():
            here = f"status.{part}[{name}]"
            found += quantities.not_negative(here, amount.value)
    return found
