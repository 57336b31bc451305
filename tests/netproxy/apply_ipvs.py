"""Compiles Services and applies them in the mode ipvs: `python -m tests.netproxy.apply_ipvs`.

Tests run it in the network namespace of a node. Each line of its input is JSON: a scheduler, and the objects of a whole
cluster. After each it prints how many characters it wrote to the kernel, and whether the kernel has all rules.
"""

from __future__ import annotations

import asyncio
import json
import sys

from steersman.core.v1 import Node, Service
from steersman.discovery.v1 import EndpointSlice
from steersman.messages import codec
from steersman.server import logs

from netproxy.host.iptables import Iptables
from netproxy.host.ipvs import IpvsBackend
from netproxy.host.kernel import KernelSettings
from netproxy.rules import kernel_settings
from netproxy.rules.options import IpvsScheduler, Options
from tests.netproxy.cluster_objects import Compiler


async def main() -> None:
    logs.configure("netproxy", level="warning")
    assert not await KernelSettings(kernel_settings.sysctls("ipvs", Options("n1"), network_policies=False)).ensure()
    compiler = Compiler("n1")
    backends: dict[str, IpvsBackend] = {}
    print("ready", flush=True)
    while line := await asyncio.to_thread(sys.stdin.readline):
        scheduler, manifests = json.loads(line)
        if scheduler not in backends:
            # A new one reads the kernel's state first, as after a restart.
            options = Options("n1", "10.244.0.0/16", ipvs_scheduler=IpvsScheduler(scheduler))
            backends = {scheduler: IpvsBackend(Iptables("iptables-legacy"), options)}
        objects = [codec.decode_object(each) for each in manifests]
        kinds = [[each for each in objects if isinstance(each, kind)] for kind in (Service, EndpointSlice, Node)]
        written = await backends[scheduler].apply(compiler.compile(*kinds))
        print(json.dumps([written, await backends[scheduler].is_in_force(full=True)]), flush=True)


if __name__ == "__main__":
    asyncio.run(main())
