"""Rules that let pod traffic through a firewall made with iptables, such as Docker's or ufw.

A packet must be accepted by every table at a hook, so these rules have to stand in the firewall's own table. For the
same reason they cannot override NetworkPolicies. Each jump stands behind the administrator's rules, and in front of the
firewall's default:

    -A FORWARD -j DOCKER-USER
    -A FORWARD -j ufw-before-forward
    -A FORWARD -j STEERSMAN-FORWARD
    -A FORWARD -j ufw-after-forward
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from netproxy.rules.arguments import Hook
from netproxy.rules.options import Options

CHAINS = {hook: f"STEERSMAN-{hook}" for hook in (Hook.INPUT, Hook.FORWARD, Hook.OUTPUT)}
# A rule for all packets that no other has matched. ufw logs and rejects them in chains of its own.
_DEFAULT = re.compile(r"(-m comment --comment (\S+|\"[^\"]*\") )?-j (DROP|REJECT( .*)?|ufw6?-after-\S+)")

FirewallRules = Mapping[Hook, Sequence[str]]
"""The rules of each hook's chain, as `iptables-save` prints them."""


@dataclass(frozen=True)
class FilterTable:
    """The filter table of one iptables variant.

    Attributes:
        policies: policy by chain; "-" for a chain that is not built in.
        rules: rules by chain.
    """

    policies: Mapping[str, str]
    rules: Mapping[str, Sequence[str]]

    @property
    def drops_by_default(self) -> bool:
        """Whether pod traffic needs rules here."""
        return any(
            self.policies.get(hook) == "DROP" or any(map(_DEFAULT.fullmatch, self.rules.get(hook, ())))
            for hook in CHAINS
        )


def parse(saved: str) -> FilterTable:
    """Parse the output of `iptables-save -t filter`."""
    policies: dict[str, str] = {}
    rules: dict[str, list[str]] = {}
    for line in saved.splitlines():
        if line.startswith(":"):
            chain, policy = line[1:].split()[:2]
            policies[chain] = policy
        elif line.startswith("-A "):
            chain, _, rule = line[3:].partition(" ")
            rules.setdefault(chain, []).append(rule)
    return FilterTable(policies, rules)


def desired_rules(options: Options, bridge: str) -> FirewallRules:
    """Return the rules for a pod network. They open no port of the node to other machines."""
    return {
        # The cluster DNS, the apiserver, and the addresses of Services in the modes ipvs and userspace.
        Hook.INPUT: [f"-s {options.pods} -i {bridge} -j ACCEPT"],
        Hook.FORWARD: [
            f"-s {options.pods} -j ACCEPT",
            f"-d {options.pods} -j ACCEPT",
            # Node ports of Services whose endpoints are not pods.
            f"-m mark --mark {options.mark:#x}/{options.mark:#x} -j ACCEPT",
            "-m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT",
        ],
        Hook.OUTPUT: [f"-d {options.pods} -j ACCEPT"],
    }


def update_input(desired: FirewallRules, found: FilterTable) -> str:
    """Return the input of `iptables-restore --noflush` that leads to the desired rules; empty if they are in force."""
    lines: list[str] = []
    for hook, chain in CHAINS.items():
        if list(found.rules.get(chain, ())) != list(desired[hook]):
            lines += [f":{chain} - [0:0]", *(f"-A {chain} {rule}" for rule in desired[hook])]
        jump, present = f"-j {chain}", list(found.rules.get(hook, ()))
        others = [rule for rule in present if rule != jump]
        place = next((index for index, rule in enumerate(others) if _DEFAULT.fullmatch(rule)), len(others))
        if present != [*others[:place], jump, *others[place:]]:
            lines += [f"-D {hook} {jump}"] * present.count(jump)
            lines.append(f"-I {hook} {place + 1} {jump}" if place < len(others) else f"-A {hook} {jump}")
    return _transaction(lines)


def removal_input(found: FilterTable) -> str:
    """Return the input that removes the rules; empty if there are none."""
    lines: list[str] = []
    for hook, chain in CHAINS.items():
        if chain in found.policies:
            lines += [f"-D {hook} -j {chain}"] * found.rules.get(hook, ()).count(f"-j {chain}")
            lines += [f"-F {chain}", f"-X {chain}"]
    return _transaction(lines)


def _transaction(lines: Sequence[str]) -> str:
    declarations_first = sorted(lines, key=lambda line: not line.startswith(":"))
    return "\n".join(["*filter", *declarations_first, "COMMIT", ""]) if lines else ""
