"""Answers from the cluster's zone, and the names to ask other resolvers for."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from addons.dns.wire import ANY, NOERROR, NXDOMAIN, Answer
from addons.dns.zone import CNAME, ResourceRecord, Zone

ALIASES_MAX = 8


@dataclass(frozen=True)
class ForwardedQuestion:
    """The answer is another resolver's.

    Attributes:
        name: the name to ask for.
        alias: the name differs from that of the query.
        is_guess: the name of the query does not exist, which is the answer unless this name does.
    """

    name: str
    alias: bool = False
    is_guess: bool = False


def lookup(zone: Zone, name: str, kind: int) -> Answer | ForwardedQuestion:
    """Answer a question from the zone, or say which name another resolver has to be asked for."""
    records: list[tuple[str, int, ResourceRecord]] = []
    asked = name
    for _ in range(ALIASES_MAX):
        if not zone.contains(name):
            # An ExternalName of a name outside the cluster.
            return ForwardedQuestion(name, alias=name != asked)
        found = zone.find(name)
        if found is None:
            return Answer(NXDOMAIN, tuple(records), zone.domain)
        records += [(name, each, record) for each, record in _matching(found, kind)]
        aliases = [record.value for record in found.get(CNAME, ())]
        if not aliases or kind == CNAME:
            break
        [name] = aliases[:1]
    return Answer(NOERROR, tuple(records), zone.domain)


def _matching(found: Mapping[int, Iterable[ResourceRecord]], kind: int) -> list[tuple[int, ResourceRecord]]:
    wanted = [each for each in found if kind in (each, ANY) or each == CNAME]
    return [(each, record) for each in wanted for record in sorted(found[each], key=lambda one: (one.value, one.port))]


def search(zone: Zone, name: str, kind: int) -> Answer | ForwardedQuestion:
    """Answer a question of a pod; `example.com.cluster.local` gets the answer for `example.com`.

    The pod would try the node's search domains next, where a wildcard captures every name and an empty answer makes
    musl give up. An earlier step of the search path cannot be cut short: `db-0.dev.shop.svc.cluster.local` may be a
    pod that is not ready, whose clients must not reach the owner of `db-0.dev`.
    """
    found = lookup(zone, name, kind)
    base = name.removesuffix(f".{zone.domain}")
    if not isinstance(found, Answer) or found.code != NXDOMAIN or "." not in base or zone.contains(base):
        return found
    last = base.rpartition(".")[2]
    is_namespace = zone.find(f"{last}.svc.{zone.domain}") is not None
    return found if is_namespace or last == "pod" else ForwardedQuestion(base, alias=True, is_guess=True)
