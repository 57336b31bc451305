"""A node with both IP families."""

from __future__ import annotations

from steersman.core.v1 import Node

from tests.netproxy.namespaces import World
from tests.netproxy.objects import node

POD_NETWORKS = "10.244.0.0/16,fd00:244::/48"


def both(number: int) -> Node:
    """Return a node with an address and a pod network in each family."""
    made = node(f"n{number}", f"192.0.2.1{number}", f"10.244.{number}.0/24")
    made.status.addresses.add(type="InternalIP", address=f"fd00:2::1{number}")
    made.spec.pod_cidrs.extend([f"10.244.{number}.0/24", f"fd00:244:0:{number}::/64"])
    return made


class Machine:
    """A node with a pod."""

    def __init__(self, world: World, number: int) -> None:
        self.host = world.node(f"n{number}", f"192.0.2.1{number}", f"10.244.{number}.1")
        self.pod = world.pod(self.host, f"p{number}", f"10.244.{number}.5")
        self.host.run(f"ip address add fd00:2::1{number}/64 dev eth0 nodad")
        self.host.run(f"ip address add fd00:244:0:{number}::1/64 dev cni0 nodad")
        self.host.run("ip -6 route add default via fd00:2::fe")
        self.pod.run(f"ip address add fd00:244:0:{number}::5/64 dev eth0 nodad")
        self.pod.run(f"ip -6 route add default via fd00:244:0:{number}::1")
        self.pod.serve(8080)
        self.pod.serve(5353, "udp")
